package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/eider-dns/eider/cluster/consensus/internal/nosync"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// boltStore is an open File. Where bbolt would panic or fault, it returns boltfile.ErrDamaged.
type boltStore struct {
	store    *raftboltdb.BoltStore
	file     *os.File
	onDamage func(error) // may be nil; set before concurrent use
	damage   atomic.Pointer[error]
}

// openBolt verifies and opens File in dir. When bbolt opens it, it reads all pages on a goroutine of
// its own, whose panic could not be recovered. The error is boltfile.ErrLocked if the file is in use.
func openBolt(dir string, o bbolt.Options) (*boltStore, error) {
	if _, err := readFileFacts(dir); err != nil {
		return nil, err
	}
	b := &boltStore{}
	o.Timeout = lockTimeout
	o.NoFreelistSync = true // the free list would be written with each append
	o.NoGrowSync = nosync.IsActive()
	o.OpenFile = func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		b.file, err = os.OpenFile(name, flag, mode)
		return b.file, err
	}
	err := b.guard(func() (err error) {
		options := raftboltdb.Options{Path: filepath.Join(dir, File), BoltOptions: &o, MsgpackUseNewTimeFormat: true}
		options.NoSync = nosync.IsActive()
		b.store, err = raftboltdb.New(options) //chaos:open-votes
		return err
	})
	if errors.Is(err, bolterrors.ErrTimeout) {
		err = boltfile.ErrLocked
	}
	return b, err
}

// guard runs a call of bbolt, unless the file is known to be damaged.
func (b *boltStore) guard(call func() error) (err error) {
	if damage := b.damage.Load(); damage != nil {
		return *damage
	}
	if b.file != nil {
		if err := boltfile.CheckMeta(b.file); errors.Is(err, boltfile.ErrDamaged) {
			return b.markDamaged(err)
		}
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = b.markDamaged(fmt.Errorf("%w: %v", boltfile.ErrDamaged, p))
		}
	}()
	return call()
}

func (b *boltStore) markDamaged(cause error) error {
	err := fmt.Errorf("%s: %w", File, cause)
	if b.damage.CompareAndSwap(nil, &err) && b.onDamage != nil {
		b.onDamage(err)
	}
	return err
}

// guardRead is guard for a call with a result.
func guardRead[T any](b *boltStore, read func() (T, error)) (value T, err error) {
	err = b.guard(func() (err error) {
		value, err = read()
		return err
	})
	return value, err
}

func (b *boltStore) FirstIndex() (uint64, error) { return guardRead(b, b.store.FirstIndex) }

func (b *boltStore) LastIndex() (uint64, error) { return guardRead(b, b.store.LastIndex) }

func (b *boltStore) GetLog(index uint64, e *raft.Log) error {
	return b.guard(func() error { return b.store.GetLog(index, e) })
}

func (b *boltStore) StoreLog(e *raft.Log) error { return b.StoreLogs([]*raft.Log{e}) }

func (b *boltStore) StoreLogs(entries []*raft.Log) error {
	return b.guard(func() error { return b.store.StoreLogs(entries) })
}

func (b *boltStore) DeleteRange(low, high uint64) error {
	return b.guard(func() error { return b.store.DeleteRange(low, high) })
}

func (b *boltStore) Get(key []byte) ([]byte, error) {
	return guardRead(b, func() ([]byte, error) { return b.store.Get(key) })
}

func (b *boltStore) Set(key, value []byte) error {
	return b.guard(func() error { return b.store.Set(key, value) })
}

func (b *boltStore) Close() error { return b.store.Close() }
