package raftlog

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/raftlog/segments"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

// Limits of a batch when entries are copied.
const (
	copyBatchEntries = 512
	copyBatchBytes   = 1 << 20
)

// migrateToSegments copies the entries of raft.db to segments. The [storageTag] records which of
// the two has the log. If the process stops before it is written, the next start ignores the segments.
func (st *Store) migrateToSegments(id [16]byte) (err error) {
	start := time.Now()
	st.removeSegments()
	defer func() {
		if err != nil && st.segments == nil && !errors.Is(err, errTagUncertain) {
			st.removeSegments() // they may have filled the disk
		}
	}()

	n, err := st.copyToSegments(id)
	if err != nil {
		return err
	}

	tag := storageTag{id: id, wal: true}
	s, err := openSegments(st.options.Dir, tag, false)
	if err != nil {
		return err
	}
	last, err := s.LastIndex()
	if err == nil {
		tag.newest = s.Newest()
		tag.last = last
		err = st.switchTag(tag, storageTag{id: id})
	}
	if err != nil {
		return errors.Join(err, s.Close())
	}

	st.segments = s
	if n > 0 {
		st.options.Log.Info("migrated log entries to segments", slog.Int("entries", n), slog.Duration("took", time.Since(start)))
	}
	return st.clearBolt()
}

// copyToSegments writes the entries of raft.db to a temporary directory, which it then renames to
// SegmentsDir. It returns the number of entries.
func (st *Store) copyToSegments(id [16]byte) (int, error) {
	temporary := filepath.Join(st.options.Dir, newSegmentsDir)
	s, err := segments.Create(temporary, segments.Options{ID: id})
	if err != nil {
		return 0, err
	}

	n, err := copyEntries(s, st.bolt)
	if err := errors.Join(err, s.Close()); err != nil {
		return 0, err
	}

	if err := os.Rename(temporary, filepath.Join(st.options.Dir, SegmentsDir)); err != nil {
		return 0, err
	}
	return n, atomicfile.SyncDir(st.options.Dir)
}

// migrateToBolt copies the entries of the segments to raft.db.
func (st *Store) migrateToBolt() error {
	start := time.Now()
	n, err := copyEntries(st.bolt, st.segments)
	if err != nil {
		return errors.Join(err, st.clearBolt())
	}
	if err := st.switchTag(storageTag{id: st.tag.id}, st.tag); err != nil {
		if !errors.Is(err, errTagUncertain) {
			err = errors.Join(err, st.clearBolt())
		}
		return err
	}
	if err := st.segments.Close(); err != nil {
		st.options.Log.Warn("failed to close the segments", slog.Any("err", err))
	}
	st.segments = nil
	st.removeSegments()
	st.options.Log.Info("migrated log entries to "+File, slog.Int("entries", n), slog.Duration("took", time.Since(start)))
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
func (st *Store) tolerateFailedMigration(err error) error {
	if errors.Is(err, errTagUncertain) {
		return err
	}
	if err != nil {
		st.options.Log.Error("failed to migrate log entries; retrying at the next start",
			slog.String("log_store", st.options.Kind), slog.Any("err", err))
	}
	return nil
}

// switchTag writes the tag that refers to the new location of the entries. If the last sync of the
// commit fails, the file may contain either tag, so switchTag writes the previous one again. If
// this fails as well, the log must not be written to until it has been reopened.
func (st *Store) switchTag(tag, previous storageTag) error {
	err := st.meta.Set(keyLogID, tag.encode())
	if err == nil {
		st.tag = tag
		return nil
	}
	if restoreErr := st.meta.Set(keyLogID, previous.encode()); restoreErr != nil {
		return fmt.Errorf("%w: %w", errTagUncertain, errors.Join(err, restoreErr))
	}
	return err
}

// removeSegments removes the segments of an interrupted migration, or those that are no longer
// used.
func (st *Store) removeSegments() {
	for _, name := range []string{newSegmentsDir, SegmentsDir} {
		if err := os.RemoveAll(filepath.Join(st.options.Dir, name)); err != nil {
			st.options.Log.Warn("failed to remove unused segments", slog.Any("err", err))
		}
	}
}

// clearBolt deletes entries in raft.db that are also in segments.
func (st *Store) clearBolt() error {
	first, last, err := Span(st.bolt)
	if err != nil {
		return err
	}
	for ; last > 0 && first <= last; first += deleteBatch {
		if err := st.bolt.DeleteRange(first, min(first+deleteBatch-1, last)); err != nil {
			return err
		}
	}
	return nil
}
