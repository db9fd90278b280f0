package raftlog

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/raftlog/segments"
	"github.com/eider-dns/eider/store/newfile"
)

// Limits of a batch when entries are copied.
const (
	copyBatchEntries = 512
	copyBatchBytes   = 1 << 20
)

// migrateToSegments copies the entries of raft.db to segments. If the process stops before the tag
// is written, the next start ignores the segments.
func (l *Store) migrateToSegments(id [16]byte) (err error) {
	start := time.Now()
	l.removeSegments()
	defer func() {
		if err != nil && l.segments == nil && !errors.Is(err, errTagUncertain) {
			l.removeSegments() // they may have filled the disk
		}
	}()

	n, err := l.copyToSegments(id)
	if err != nil {
		return err
	}

	tag := storageTag{id: id, wal: true}
	s, err := openSegments(l.options.Dir, tag, false)
	if err != nil {
		return err
	}
	last, err := s.LastIndex()
	if err == nil {
		tag.newest = s.Newest()
		tag.last = last
		err = l.switchTag(tag, storageTag{id: id})
	}
	if err != nil {
		return errors.Join(err, s.Close())
	}

	l.segments = s
	if n > 0 {
		l.options.Log.Info("migrated log entries to segments", slog.Int("entries", n), slog.Duration("took", time.Since(start)))
	}
	return l.clearBolt()
}

// copyToSegments writes the entries of raft.db to a temporary directory, which it then renames to
// SegmentsDir. It returns the number of entries.
func (l *Store) copyToSegments(id [16]byte) (int, error) {
	temporary := filepath.Join(l.options.Dir, newSegmentsDir)
	s, err := segments.Create(temporary, segments.Options{ID: id})
	if err != nil {
		return 0, err
	}

	n, err := copyEntries(s, l.bolt)
	if err := errors.Join(err, s.Close()); err != nil {
		return 0, err
	}

	if err := os.Rename(temporary, filepath.Join(l.options.Dir, SegmentsDir)); err != nil {
		return 0, err
	}
	return n, newfile.SyncDir(l.options.Dir)
}

// migrateToBolt copies the entries of the segments to raft.db.
func (l *Store) migrateToBolt() error {
	start := time.Now()
	n, err := copyEntries(l.bolt, l.segments)
	if err != nil {
		return errors.Join(err, l.clearBolt())
	}
	if err := l.switchTag(storageTag{id: l.tag.id}, l.tag); err != nil {
		if !errors.Is(err, errTagUncertain) {
			err = errors.Join(err, l.clearBolt())
		}
		return err
	}
	if err := l.segments.Close(); err != nil {
		l.options.Log.Warn("failed to close the segments", slog.Any("err", err))
	}
	l.segments = nil
	l.removeSegments()
	l.options.Log.Info("migrated log entries to "+File, slog.Int("entries", n), slog.Duration("took", time.Since(start)))
	return nil
}

// copyEntries copies all entries of a log to an empty one. It returns the number of entries.
func copyEntries(to, from raft.LogStore) (n int, err error) {
	first, last, err := Span(from)
	if err != nil || last == 0 {
		return 0, err
	}
	var list []*raft.Log
	size := 0
	for i := first; i <= last; i++ {
		e := new(raft.Log)
		if err := from.GetLog(i, e); err != nil {
			return n, fmt.Errorf("entry %d: %w", i, err)
		}
		list = append(list, e)
		size = size + len(e.Data)
		if len(list) < copyBatchEntries && size < copyBatchBytes && i < last {
			continue
		}
		if err := to.StoreLogs(list); err != nil {
			return n, err
		}
		n += len(list)
		list = nil
		size = 0
	}
	return n, nil
}

// tolerateFailedMigration logs an error of a migration and returns nil, since the entries remain
// where they were. It only returns the error if the location of the entries is uncertain.
func (l *Store) tolerateFailedMigration(err error) error {
	if errors.Is(err, errTagUncertain) {
		return err
	}
	if err != nil {
		l.options.Log.Error("failed to migrate log entries; retrying at the next start",
			slog.String("log_store", l.options.Kind), slog.Any("err", err))
	}
	return nil
}

// switchTag writes the tag that refers to the new location of the entries. If the last sync of the
// commit fails, the file may contain either tag, so switchTag writes the previous one again. If
// this fails as well, the log must not be written to until it has been reopened.
func (l *Store) switchTag(tag, previous storageTag) error {
	err := l.meta.Set(keyLogID, tag.encode())
	if err == nil {
		l.tag = tag
		return nil
	}
	if restoreErr := l.meta.Set(keyLogID, previous.encode()); restoreErr != nil {
		return fmt.Errorf("%w: %w", errTagUncertain, errors.Join(err, restoreErr))
	}
	return err
}

// removeSegments removes the segments of an interrupted migration, or those that are no longer
// used.
func (l *Store) removeSegments() {
	for _, name := range []string{newSegmentsDir, SegmentsDir} {
		if err := os.RemoveAll(filepath.Join(l.options.Dir, name)); err != nil {
			l.options.Log.Warn("failed to remove unused segments", slog.Any("err", err))
		}
	}
}

// clearBolt deletes entries in raft.db that are also in segments.
func (l *Store) clearBolt() error {
	first, last, err := Span(l.bolt)
	if err != nil {
		return err
	}
	for ; last > 0 && first <= last; first += deleteBatch {
		if err := l.bolt.DeleteRange(first, min(first+deleteBatch-1, last)); err != nil {
			return err
		}
	}
	return nil
}
