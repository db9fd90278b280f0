package dbfile

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/util/disk"
)

// spoolSuffix is appended to the path of the store for temporary copies. Open removes those left by
// a crash.
const spoolSuffix = ".spool-"

// Copy is a copy of the store's file, open for reading. Close deletes it.
type Copy struct {
	*os.File
	disk disk.Disk
	Meta Meta
	Size int64 // in bytes
}

// Close deletes the copy.
func (c *Copy) Close() error {
	err := c.File.Close()
	return errors.Join(err, c.disk.Remove(c.Name()))
}

// Snapshot copies the file to a temporary file. Its transaction ends with the copy, so a slow
// reader blocks nothing. It returns ErrDamaged if the file cannot be read; use Verify to check the
// copy.
func (f *File) Snapshot() (*Copy, error) {
	return f.spool(func(spool disk.File, c *Copy) error {
		return f.db.Load().view(func(tx *bbolt.Tx) error {
			m, _, err := readMeta(tx)
			if err != nil {
				return err
			}
			c.Meta = m.Meta
			k := &errorKeeper{Writer: spool}
			c.Size, err = tx.WriteTo(k)
			return cmp.Or(k.err, err)
		})
	})
}

// SnapshotSize returns the size that the result of Snapshot would have. The file itself may be much longer.
func (f *File) SnapshotSize() (size int64, err error) {
	err = f.db.Load().view(func(tx *bbolt.Tx) error {
		size = tx.Size()
		return nil
	})
	return size, err
}

// errorKeeper keeps the error of a failed write, of which bbolt returns only the text.
type errorKeeper struct {
	io.Writer
	err error
}

func (k *errorKeeper) Write(p []byte) (n int, err error) {
	n, k.err = k.Writer.Write(p)
	return n, k.err
}

// SnapshotOf is like Snapshot for a state in memory. It may be called at any time.
func (f *File) SnapshotOf(state State) (*Copy, error) {
	return f.spool(func(spool disk.File, c *Copy) (err error) {
		m := fileMeta{Meta: state.At}
		if err := f.writeTo(spool, state, &m); err != nil {
			return err
		}
		c.Meta = m.Meta
		c.Size, err = spool.Seek(0, io.SeekEnd)
		return err
	})
}

// spool returns a temporary file with the content that write gives it. It is next to the store if
// possible. A backup can still save the data of a disk that is full or has become read-only.
func (f *File) spool(write func(disk.File, *Copy) error) (*Copy, error) {
	c, err := f.spoolAt(f.path+spoolSuffix+rand.Text(), write)
	if !isUnwritable(err) {
		return c, err
	}

	for _, prefix := range foreignSpoolPrefixes(f.path) {
		c, otherErr := f.spoolAt(prefix+rand.Text(), write)
		if otherErr == nil || errors.Is(otherErr, ErrDamaged) {
			return c, otherErr
		}
	}
	return nil, fmt.Errorf("%w; %s cannot take the copy either, so free some space there", err, os.TempDir())
}

// sharedMemoryDir is in memory on Linux, where the directory for temporary files often shares the full disk.
const sharedMemoryDir = "/dev/shm"

// foreignSpoolPrefixes returns the beginnings of the paths for copies outside the directory of a store.
// Other stores use the same directories, so the names have a checksum of this store's path.
func foreignSpoolPrefixes(path string) []string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}

	sum := sha256.Sum256([]byte(path))
	name := fmt.Sprintf("%s%s%x-", filepath.Base(path), spoolSuffix, sum[:8])
	return []string{filepath.Join(os.TempDir(), name), filepath.Join(sharedMemoryDir, name)}
}

func isUnwritable(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)
}

// spoolAt creates a file with the content that write gives it. After an error, no file remains.
func (f *File) spoolAt(path string, write func(disk.File, *Copy) error) (*Copy, error) {
	spool, err := f.o.Disk.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("create spool file: %w", err)
	}
	c := &Copy{File: disk.Of(spool), disk: f.o.Disk}
	err = write(spool, c)
	if err == nil {
		_, err = spool.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("copy store file %s: %w", f.path, err), c.Close())
	}
	return c, nil
}

// Replace replaces the file with the one at path, a Snapshot of another node that has passed
// Verify, and reads it like Load. On error, nothing changes. The replacement is durable after
// SyncName succeeds.
func (f *File) Replace(path string, each func(key, val []byte)) (btree.Tree, Meta, error) {
	if err := syncFile(f.o.Disk, path); err != nil {
		return btree.Tree{}, Meta{}, err
	}
	db, err := openFile(path, f.o)
	if err != nil {
		return btree.Tree{}, Meta{}, err
	}

	t, at, err := f.read(context.Background(), db, each)
	if err == nil {
		err = f.renameOver(path) //chaos:install-before
	}
	if err != nil {
		db.Close()
		return btree.Tree{}, Meta{}, fmt.Errorf("replace store file %s: %w", f.path, err)
	}

	f.swap(db) //chaos:install-after
	f.checkpointed = t.Freeze()
	f.sum = at.Sum
	f.unsyncedRename = &at // log entries must be retained until the rename is durable
	return t, at, nil
}

func syncFile(d disk.Disk, path string) error {
	f, err := d.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return fmt.Errorf("sync file: %w", err)
	}
	defer f.Close()
	if err := f.Sync(); err != nil {
		return fmt.Errorf("sync file %s: %w", path, err)
	}
	return nil
}
