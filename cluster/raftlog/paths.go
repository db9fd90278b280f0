package raftlog

import (
	"github.com/eider-dns/eider/store/boltfile"
	"github.com/eider-dns/eider/store/newfile"
)

// CheckPaths returns an error if a file of the log was deleted or replaced since it was opened.
func (l *Store) CheckPaths() error {
	if err := boltfile.CheckPath(l.bolt.file); err != nil || l.segments == nil {
		return err
	}
	return l.segments.CheckPaths()
}

// HasName reports whether File still exists somewhere, as on a volume that was unmounted. Otherwise, it can
// only return as a copy, which lacks the later writes.
func (l *Store) HasName() bool { return newfile.HasName(l.bolt.file) }

func (l *Store) checkDir() error {
	if l.options.CheckDir == nil {
		return nil
	}
	return l.options.CheckDir()
}
