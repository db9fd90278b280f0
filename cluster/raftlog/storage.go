package raftlog

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/raftlog/segments"
	"github.com/eider-dns/eider/store/boltfile"
	"github.com/eider-dns/eider/store/newfile"
)

// The entries of the log are stored either in raft.db or in segments. The term, the vote, the ID of
// the log and the start marks are always in raft.db. A tag in raft.db states where the entries are:
// writing it completes a migration.

const (
	SegmentsDir    = "raft.wal"     // directory of the segments, next to File
	newSegmentsDir = "raft.wal.new" // segments during a migration
)

// errTagUncertain means that the location of the entries is uncertain.
var errTagUncertain = errors.New("failed to store the location of the log entries")

// storageTag is the value of keyLogID: the ID of the log and the location of its entries.
type storageTag struct {
	id  [16]byte
	wal bool
	// For segments: the newest segment and an entry that the log contains. Both may be outdated,
	// but never ahead of the segments.
	newest, last uint64
}

// segmentsTagSize is the size of the tag for segments. Releases without support for segments do not
// accept it as the ID of a log, so they treat the log as lost.
const segmentsTagSize = 16 + 8 + 8 + 4

func (t *storageTag) encode() []byte {
	if !t.wal {
		return t.id[:]
	}
	b := append(make([]byte, 0, segmentsTagSize), t.id[:]...)
	b = binary.BigEndian.AppendUint64(b, t.newest)
	b = binary.BigEndian.AppendUint64(b, t.last)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeTag decodes a tag. found is false for a new log.
func decodeTag(b []byte) (t storageTag, found bool, err error) {
	switch {
	case len(b) == len(t.id):
		return storageTag{id: [16]byte(b)}, true, nil
	case len(b) != segmentsTagSize:
		return t, false, nil
	case crc32.Checksum(b[:segmentsTagSize-4], castagnoli) != binary.BigEndian.Uint32(b[segmentsTagSize-4:]):
		return t, true, fmt.Errorf("%w: wrong checksum of the location of its entries", boltfile.ErrDamaged)
	}
	return storageTag{id: [16]byte(b[:16]), wal: true, newest: binary.BigEndian.Uint64(b[16:]), last: binary.BigEndian.Uint64(b[24:])},
		true, nil
}

func readTag(bolt *boltStore) (storageTag, bool, error) {
	b, err := bolt.Get(keyLogID)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return storageTag{}, false, fmt.Errorf("read the ID of the log: %w", err)
	}
	return decodeTag(b)
}

// openSegments opens the segments to which a tag refers. Missing segments are reported as damage.
func openSegments(dir string, t storageTag, readOnly bool) (*segments.Log, error) {
	path := filepath.Join(dir, SegmentsDir)
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !info.IsDir()) {
		return nil, fmt.Errorf("%w: missing directory %s", segments.ErrDamaged, SegmentsDir)
	}
	if err != nil {
		return nil, err
	}
	return segments.Open(path, segments.Options{ID: t.id, ReadOnly: readOnly, Newest: t.newest, Last: t.last})
}

// openEntries opens the storage of the entries and migrates them if the configuration has changed.
// A failed migration is not an error: the log remains as it is.
func (l *Store) openEntries() error {
	tag, hasID, err := readTag(l.bolt)
	if err != nil {
		return err
	}
	l.tag = tag

	if tag.wal {
		if l.segments, err = openSegments(l.options.Dir, tag, false); err != nil {
			return err
		}
		err := l.clearBolt()
		if err == nil && l.options.Kind == config.LogBolt { // clearBolt has removed old entries from raft.db
			err = l.migrateToBolt()
		}
		if err := l.tolerateFailedMigration(err); err != nil {
			return err
		}
	} else if hasID {
		l.removeSegments()
		if l.options.Kind == config.LogWAL {
			if err := l.tolerateFailedMigration(l.migrateToSegments(tag.id)); err != nil {
				return err
			}
		}
	}

	if l.segments != nil {
		if err := l.saveExtent(); err != nil { // the disk is full: the stored extent is outdated, and the next append retries it
			l.options.Log.Warn("failed to store the extent of the log", slog.Any("err", err))
		}
	}
	l.initCache()
	return nil
}

// initCache creates the cache in front of the storage of the entries.
func (l *Store) initCache() {
	l.entries = l.bolt
	if l.segments != nil {
		l.entries = l.segments
	}
	cache := newCachedLog(l.entries)
	cache.maxBytes = cmp.Or(l.options.CacheBytes, cacheBytes)
	l.LogStore = cache
}

// saveExtent stores the extent of the segments, so that missing ones are detected later.
func (l *Store) saveExtent() error {
	last, err := l.segments.LastIndex()
	if err != nil {
		return err
	}
	l.tagMu.Lock()
	defer l.tagMu.Unlock()
	return l.setExtent(l.segments.Newest(), last)
}

// setExtent writes the tag. The caller holds tagMu.
func (l *Store) setExtent(newest, last uint64) error {
	if l.tag.newest == newest && l.tag.last == last {
		return nil
	}
	tag := storageTag{id: l.tag.id, wal: true, newest: newest, last: last}
	l.lastWriteToSegments.Store(false)
	if err := l.meta.Set(keyLogID, tag.encode()); err != nil {
		return err
	}
	l.tag = tag
	return nil
}

// saveNewSegment stores the extent after a new segment was started. Entries are only acknowledged
// afterwards.
func (l *Store) saveNewSegment() error {
	if l.segments == nil {
		return nil
	}
	l.tagMu.Lock()
	known := l.tag.newest
	l.tagMu.Unlock()
	if l.segments.Newest() == known {
		return nil
	}
	return l.saveExtent()
}

// deleteEntries deletes entries. It reduces the stored extent before it removes entries from the
// end of the log.
func (l *Store) deleteEntries(low, high uint64) error {
	if l.segments != nil {
		first, last, err := Span(l.segments)
		if err != nil {
			return err
		}
		l.tagMu.Lock()
		switch {
		case high < last || low > l.tag.last:
		case low <= first:
			err = l.setExtent(l.tag.newest, 0)
		default:
			err = l.setExtent(l.tag.newest, low-1)
		}
		l.tagMu.Unlock()
		if err != nil {
			return err
		}
	}
	l.lastWriteToSegments.Store(l.segments != nil)
	return l.LogStore.DeleteRange(low, high)
}

// KeptIn returns the storage of the entries as in log_store.
func (l *Store) KeptIn() string {
	if l.segments != nil {
		return config.LogWAL
	}
	return config.LogBolt
}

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
