// Package raftlog stores the Raft log of a node on disk: the entries (in raft.db or in segments),
// the term and the vote, and the commit hint.
//
// It owns these files and the order in which they are written. Appended entries are durable. Damage
// is always detected and reported. The state of the disk can be queried without waiting for it.
//
// The package does not depend on cluster membership, leadership or the meaning of entries. The
// caller decides to whom a log belongs and what happens to an unusable one.
package raftlog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/raftlog/segments"
	"github.com/eider-dns/eider/store/util/boltfile"
)

const (
	// File contains the term, the vote and the marks, and the entries unless these are in
	// SegmentsDir.
	File = "raft.db"
	// initialMmapSize is mapped when the file is opened, so that a growing log need not be
	// remapped.
	initialMmapSize = 1 << 30
	// lockTimeout is the time to wait for another process to release the file.
	lockTimeout = time.Second
)

// Keys of this package, stored together with Raft's term and vote: the ID of the log and the start
// marks (Mark).
var (
	keyLogID = []byte("eider-log-id")
	keyBoot  = []byte("eider-boot")
)

// Options configures a log.
type Options struct {
	Dir string
	// Kind is the storage for entries, config.LogBolt or config.LogWAL. If it is empty, the current
	// one is kept.
	Kind        string
	KeepEntries uint64        // number of entries that always remain at the end of the log
	HeldBytes   int64         // size of the log up to which it keeps entries for lagging nodes; default: 1 GiB
	CacheBytes  int           // size of the newest entries that are kept in memory; default: 8 MiB
	StallAfter  time.Duration // duration after which a write counts as stalled
	WriteDelay  time.Duration // added to each write, for tests
	WriteError  func() error  // makes writes fail, for tests; may be nil
	Log         *slog.Logger
	// Safe returns the index up to which the checkpoints of all live nodes include the entries.
	// nil: 0.
	Safe func() uint64
	// Snapshot returns the position of the newest snapshot of this node. nil: no snapshot.
	Snapshot func() (index, term uint64)
	// CheckDir is called before writes of Raft, which fail with its error. It may be nil.
	CheckDir func() error
}

// Store implements raft.LogStore and raft.StableStore with raft-boltdb and, optionally, segments
// for the entries. It monitors the duration of writes, deletes in batches and always keeps a
// minimum number of entries. It is safe for concurrent use.
type Store struct {
	raft.LogStore // cache in front of entries
	options       Options
	entries       raft.LogStore
	bolt          *boltStore
	meta          interface{ Set(key, val []byte) error } // bolt, for everything except entries
	segments      *segments.Log                           // nil: the entries are in bolt
	ctx           context.Context                         // ends retries when the Raft instance is closed

	// Failed receives one write error. Afterwards, the log must be reopened.
	Failed chan error
	// Early is called with entries that are about to be appended after last. It may be nil, and
	// must be set before Raft starts.
	Early func(last End, entries []*raft.Log)
	// Hint is the commit hint, which is written before committed entries are applied. Its writes
	// are monitored as well. It may be nil, and must be set before Raft starts.
	Hint *Hint
	// Bytes is the number of bytes appended since the last snapshot. The caller subtracts them
	// after taking one.
	Bytes atomic.Int64

	writeStart          atomic.Int64 // start of the current write, in Unix nanoseconds; 0: none
	lastWriteToSegments atomic.Bool  // whether the current or last write is to the segments
	broken              atomic.Bool
	termNotStored       atomic.Bool  // Raft is in a term that could not be stored
	size                atomic.Int64 // estimated size of the log in bytes
	slowest             atomic.Int64 // duration of the slowest StoreLogs, in nanoseconds
	voteWrite           atomic.Pointer[finishedWrite]

	// Copies of the log's extent for callers that must not wait for the disk: a stalled commit also
	// blocks readers of bbolt.
	first   atomic.Uint64 // segments may contain earlier entries
	end     atomic.Pointer[End]
	toApply atomic.Uint64

	terms    termList
	deleteMu sync.Mutex // held from the deletion of a suffix until first and end reflect it

	tagMu sync.Mutex // protects tag while Raft is running
	tag   storageTag // as stored in bolt
}

// Open opens or creates the log in a directory. ctx ends when the Raft instance is closed.
func Open(ctx context.Context, o Options) (*Store, error) {
	path := filepath.Join(o.Dir, File)
	bolt, err := openBolt(o.Dir, bbolt.Options{
		FreelistType:    bbolt.FreelistMapType, // the array type is ten times slower after truncation
		InitialMmapSize: boltfile.MapSize(initialMmapSize),
	})
	if errors.Is(err, boltfile.ErrLocked) {
		return nil, fmt.Errorf("open the log %s: in use by another process; is this node already running?", path)
	}
	if err != nil {
		return nil, fmt.Errorf("open the log %s: %w", path, err)
	}
	st := &Store{options: o, bolt: bolt, meta: bolt, ctx: ctx, Failed: make(chan error, 1)}
	bolt.onDamage = st.reportFailure
	if err := st.openEntries(); err != nil {
		if st.segments != nil {
			err = errors.Join(err, st.segments.Close())
		}
		return nil, errors.Join(fmt.Errorf("open the log %s: %w", path, err), bolt.Close())
	}
	st.loadTerms()
	return st, nil
}

// ID returns the ID of the log. ok is false for a new log.
func (st *Store) ID() (id [16]byte, ok bool) {
	return st.tag.id, st.tag.id != ([16]byte{})
}

// SetID sets the ID of a new log. Raft must not be running.
func (st *Store) SetID(id [16]byte) error {
	if st.options.Kind == config.LogWAL {
		if err := st.tolerateFailedMigration(st.migrateToSegments(id)); err != nil {
			return err
		}
		if st.segments != nil {
			st.initCache()
			return nil
		}
	}
	tag := storageTag{id: id}
	if err := st.meta.Set(keyLogID, tag.encode()); err != nil {
		return err
	}
	st.tag = tag
	return nil
}

// Mark stores the ID of a start, and the one that the node's identity contains. Raft must not be
// running.
func (st *Store) Mark(boot, prior [16]byte) error {
	return st.bolt.Set(keyBoot, append(append([]byte(nil), boot[:]...), prior[:]...))
}

// Close stores the extent of the segments, so that the next start detects missing ones, and closes
// the files. st may be nil.
func (st *Store) Close() error {
	if st == nil {
		return nil
	}
	if st.segments == nil {
		return st.bolt.Close()
	}
	var err error
	if !st.broken.Load() {
		err = st.saveExtent()
	}
	return errors.Join(err, st.segments.Close(), st.bolt.Close())
}

func (st *Store) StoreLog(e *raft.Log) error { return st.StoreLogs([]*raft.Log{e}) }

// placeholderMark marks entries that GetLog creates. CheckSendable rejects them.
const placeholderMark = "eider: stands for an entry of the checkpoint"

// GetLog reads an entry. If the log does not contain the last entry of the checkpoint, GetLog
// returns a placeholder with its term. When the log is not empty, Raft looks up the entry before
// new ones only in the log. Without the placeholder, a log that was lost or that starts after a
// snapshot would reject all entries.
func (st *Store) GetLog(index uint64, e *raft.Log) error {
	err := st.LogStore.GetLog(index, e)
	if !errors.Is(err, raft.ErrLogNotFound) || st.options.Snapshot == nil {
		return err
	}
	if at, term := st.options.Snapshot(); at == index && term > 0 {
		*e = raft.Log{Index: at, Term: term, Type: raft.LogNoop, Extensions: []byte(placeholderMark)}
		return nil
	}
	return err
}

// StoreLogs appends entries durably. After an error, Raft may have a wrong last index, so it must
// be restarted.
func (st *Store) StoreLogs(entries []*raft.Log) error {
	if st.termNotStored.Load() {
		return errTermNotStored
	}
	if last := st.end.Load(); last != nil && st.Early != nil {
		st.Early(*last, entries)
	}

	err := st.timeWrite(func() error { return st.store(entries) }) //chaos:append-before
	if err != nil {
		st.reportFailure(fmt.Errorf("append to the log: %w", err))
		return err
	}

	// The copies in memory change only now, so that Ends never reports an entry before it is
	// durable.
	st.addTerms(entries)
	n := 0
	for _, e := range entries {
		n += len(e.Data)
	}
	st.Bytes.Add(int64(n))
	st.size.Add(int64(n))
	st.first.CompareAndSwap(0, entries[0].Index) //chaos:append-after
	end := entries[len(entries)-1]
	st.end.Store(&End{end.Index, end.Term})
	for _, e := range slices.Backward(entries) {
		if Applies(e) {
			st.toApply.Store(e.Index)
			break
		}
	}
	return nil
}

// Applies reports whether Raft passes an entry to the state machine: barriers and the first entry
// of a term contain no changes.
func Applies(e *raft.Log) bool { return e.Type == raft.LogCommand || e.Type == raft.LogConfiguration }

// ToApply returns the index of the newest entry that Raft passes to the state machine once it is
// committed, or 0 if there is none. It does not wait for the disk.
func (st *Store) ToApply() uint64 { return st.toApply.Load() }

// End is the position of the last entry of a log.
type End struct{ Index, Term uint64 }

// Ends returns the first index and the last entry as of the last completed write. It does not wait
// for the disk.
func (st *Store) Ends() (first uint64, last End) { return st.first.Load(), *st.end.Load() }

// Span returns the first and the last index of a log, or zeros if it is empty.
func Span(logs raft.LogStore) (first, last uint64, err error) {
	if first, err = logs.FirstIndex(); err == nil {
		last, err = logs.LastIndex()
	}
	return first, last, err
}

// ReadEnds reads the values that Ends and ToApply return. They are 0 for an empty log.
func (st *Store) ReadEnds() error {
	first, last, err := Span(st)
	if err != nil {
		return err
	}
	var e raft.Log
	if last > 0 {
		if err := st.LogStore.GetLog(last, &e); err != nil {
			return fmt.Errorf("read entry %d of the log: %w", last, err)
		}
	}
	st.first.Store(first)
	st.end.Store(&End{last, e.Term})
	for last > 0 && !Applies(&e) {
		last--
		if last < first {
			last = 0
		} else if err := st.LogStore.GetLog(last, &e); err != nil {
			return fmt.Errorf("read entry %d of the log: %w", last, err)
		}
	}
	st.toApply.Store(last)
	return nil
}

func (st *Store) store(entries []*raft.Log) error {
	st.lastWriteToSegments.Store(st.segments != nil)
	if err := st.LogStore.StoreLogs(entries); err != nil {
		return err
	}
	return st.saveNewSegment()
}
