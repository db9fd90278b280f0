package raftlog

import "github.com/eider-dns/eider/store/boltfile"

// CheckPaths returns an error if a file of the log was deleted or replaced since it was opened.
func (l *Store) CheckPaths() error {
	if err := boltfile.CheckPath(l.bolt.file); err != nil || l.segments == nil {
		return err
	}
	return l.segments.CheckPaths()
}

func (l *Store) checkDir() error {
	if l.options.CheckDir == nil {
		return nil
	}
	return l.options.CheckDir()
}
