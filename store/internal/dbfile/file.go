// Package dbfile stores an ordered map of keys and values in one bbolt file.
//
// The file always holds one complete state with its log position, regardless of errors and crashes.
// All data that is read is verified by checksums. The package also manages the temporary files next
// to it.
//
// It does not interpret values: Options provides functions that validate a value and list the
// contents in use.
package dbfile

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/threshold"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/disk"
)

// Errors of the store file.
var (
	// ErrLocked means that another process has the file open.
	ErrLocked = errors.New("the store's file is in use by another process")
	// ErrDamaged is wrapped by all errors about a corrupt file.
	ErrDamaged = errors.New("the store's file is damaged")
	// ErrFormat means that the file has an unsupported format version.
	ErrFormat = errors.New("the store's file has a format this release does not support")
)

// Options configures a File.
type Options struct {
	Disk   disk.Disk // nil: disk.System. The writes of bbolt bypass it
	NoSync bool      // checkpoints are not synced
	// LowMemory makes each checkpoint remove the pages of the file from the resident set.
	LowMemory bool
	ReadOnly  bool // the file must exist, and checkpoints fail

	// Check validates a value whose checksum is correct. It must be safe for concurrent use.
	Check func(key, val []byte) error
	// InUse returns the IDs of all contents that a state refers to. The keys of other contents are
	// garbage, which checkpoints delete incrementally.
	InUse func(root *btree.Node) map[uint32]bool
}

// State is a map with its log position.
type State struct {
	Root    *btree.Node // frozen
	Entries int         // number of keys
	At      Meta        // its Entries and Sum are ignored
}

// File is the file of one store. Durable, Scrub and Views are safe for concurrent use. All other
// calls must be serialized.
type File struct {
	path string
	o    Options

	db             atomic.Pointer[handle]
	durable        atomic.Pointer[Meta]
	checkpointed   *btree.Node    // the state in the file; nil before Load
	sum            uint64         // Meta.Sum of checkpointed
	isCommitUnsure bool           // a commit has failed since the last checkpoint, and may have reached the file
	unsyncedRename *Meta          // state of a replacement file whose rename is not durable yet; otherwise nil
	closing        sync.WaitGroup // closing of replaced handles
	parallelKeys   uint64         // minimum number of keys for reading in parallel
}

// Open opens or creates the file at path, without reading its content. It returns ErrLocked if
// another process holds the file for more than a second, and ErrDamaged if it is corrupt.
func Open(path string, o Options) (*File, error) {
	o.Disk = disk.Or(o.Disk)
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) && !o.ReadOnly {
		if err := create(atomicfile.FollowLinks(path), o); err != nil {
			return nil, fmt.Errorf("create store file %s: %w", path, err)
		}
	}

	db, err := openFile(path, o)
	if err != nil {
		return nil, err
	}
	if err := removeLeftovers(o.Disk, path); err != nil && !o.ReadOnly { // safe now that this process holds the lock
		db.Close()
		return nil, err
	}

	f := &File{path: path, o: o, parallelKeys: uint64(threshold.Select(parallelReadKeys, 100))}
	f.db.Store(db)
	var at Meta
	err = db.view(func(tx *bbolt.Tx) error {
		m, _, err := readMeta(tx)
		at = m.Meta
		return err
	})
	if err != nil {
		db.Close()
		return nil, fmt.Errorf("open store file %s: %w", path, err)
	}

	f.durable.Store(&at)
	return f, nil
}

// create writes an empty store under a temporary name, and then gives it the name path. After a
// crash, the file is thus complete or absent. If another process has created it meanwhile, that one
// stays.
func create(path string, o Options) error {
	if err := removeLeftovers(o.Disk, path); err != nil { // the new file may need the space
		return err
	}

	spool := path + spoolSuffix + rand.Text()
	defer os.Remove(spool) // otherwise removeLeftovers does it
	db, err := openFile(spool, o)
	if err != nil {
		return err
	}
	if err := errors.Join(initFile(db), db.Close()); err != nil {
		return err
	}

	// Unlike a rename, a link never overwrites. But some file systems have no links.
	if err := os.Link(spool, path); err != nil && !errors.Is(err, os.ErrExist) {
		if err := o.Disk.Rename(spool, path); err != nil {
			return err
		}
	}
	return syncDir(o.Disk, filepath.Dir(path))
}

// removeLeftovers deletes the spool files of snapshots that a crash left behind.
func removeLeftovers(d disk.Disk, path string) error {
	leftovers, err := filepath.Glob(globEscape(path) + spoolSuffix + "*")
	if err != nil {
		return fmt.Errorf("look for old spool files: %w", err)
	}
	for _, name := range leftovers {
		if err := disk.RemoveIfThere(d, name); err != nil {
			return fmt.Errorf("remove old spool file: %w", err)
		}
	}

	// Any user can create files in these directories, so an error must not prevent the start.
	for _, prefix := range foreignSpoolPrefixes(path) {
		foreign, _ := filepath.Glob(globEscape(prefix) + "*")
		for _, name := range foreign {
			_ = d.Remove(name)
		}
	}
	return nil
}

func globEscape(path string) string {
	var b []byte
	for _, c := range []byte(path) {
		switch c {
		case '*', '?', '[', '\\':
			b = append(b, '\\')
		}
		b = append(b, c)
	}
	return string(b)
}

// syncDir makes the entries of a directory durable.
func syncDir(d disk.Disk, dir string) error {
	if err := disk.SyncDir(d, dir); err != nil {
		return fmt.Errorf("sync directory %s: %w", dir, err)
	}
	return nil
}

// Durable returns the metadata of the state that would survive a power failure.
func (f *File) Durable() Meta { return *f.durable.Load() }

// checkEvery is the number of keys read between checks of the context.
const checkEvery = 1 << 14

// Load reads and verifies the whole file. Then it calls each, if not nil, for all keys except
// garbage, in order. The returned tree is the base for the next checkpoint.
func (f *File) Load(ctx context.Context, each func(key, val []byte)) (btree.Tree, Meta, error) {
	t, m, err := f.read(ctx, f.db.Load(), each)
	if err == nil {
		err = f.db.Load().checkPages()
	}
	if err != nil {
		return btree.Tree{}, Meta{}, fmt.Errorf("load store file %s: %w", f.path, err)
	}
	f.checkpointed = t.Freeze()
	f.sum = m.Sum
	f.durable.Store(&m)
	return t, m, nil
}

// CheckpointRoot returns the root of the state in the file.
func (f *File) CheckpointRoot() *btree.Node { return f.checkpointed }

// Moved records that the state at root before was copied unchanged to root after.
func (f *File) Moved(before, after *btree.Node) {
	if f.checkpointed == before {
		f.checkpointed = after
	}
}

// renameOver gives the file at path the name of this one. Windows cannot replace an open file, so
// there it first waits for the readers and closes it. Before Load, a View may remain open for ever.
func (f *File) renameOver(path string) error {
	if runtime.GOOS != "windows" || f.checkpointed == nil {
		return f.o.Disk.Rename(path, f.path)
	}
	_ = f.db.Load().Close() // all its commits are synced
	if err := f.o.Disk.Rename(path, f.path); err != nil {
		return errors.Join(err, f.reopen())
	}
	return nil
}

// swap replaces the handle. The old one is closed when its readers have finished.
func (f *File) swap(db *handle) {
	old := f.db.Swap(db)
	f.isCommitUnsure = false
	f.closing.Go(func() {
		defer func() { _ = recover() }() // it may be damaged
		_ = old.Close()
	})
}

// reopen closes the file and opens it again.
func (f *File) reopen() error {
	_ = f.db.Load().Close() // any error is due to the failed commit
	db, err := openFile(f.path, f.o)
	if err != nil {
		return err
	}
	f.db.Store(db)
	return nil
}

// Close waits for all Views to end and closes the file. It writes no checkpoint.
func (f *File) Close() error {
	err := f.db.Load().Close()
	f.closing.Wait()
	if err != nil {
		return fmt.Errorf("close store file: %w", err)
	}
	return nil
}
