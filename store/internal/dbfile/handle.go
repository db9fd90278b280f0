package dbfile

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/eider-dns/eider/store/util/boltfile"
	"github.com/eider-dns/eider/store/util/disk"
)

const (
	// lockTimeout is the time that Open waits for another process to release the file.
	lockTimeout = time.Second
	// mmapSize is the address space reserved for the file, so that growth never needs a remap. A
	// remap waits for all readers and blocks new ones. The reservation uses no memory, but requires
	// 64-bit addresses.
	mmapSize = 16 << 30
)

// handle is a bbolt database whose file may become corrupt while it is open.
type handle struct {
	*bbolt.DB
	file   *os.File  // the open file, even after a rename
	opened disk.File // the same, as the disk returned it
}

func openFile(path string, o Options) (db *handle, err error) {
	if err := checkFileLength(o.Disk, path); err != nil {
		return nil, fmt.Errorf("open store file %s: %w", path, err)
	}

	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { // bbolt panics on some damage
		if r := recover(); r != nil {
			db = nil
			err = fmt.Errorf("open store file %s: %w: %v", path, ErrDamaged, r)
		}
	}()

	db = new(handle)
	open := func(name string, flag int, mode os.FileMode) (*os.File, error) {
		f, err := o.Disk.OpenFile(name, flag, mode)
		if err != nil {
			return nil, err
		}
		db.file = disk.Of(f)
		db.opened = f
		return db.file, nil
	}

	db.DB, err = bbolt.Open(path, 0o600, &bbolt.Options{
		OpenFile:        open,
		Timeout:         lockTimeout,
		InitialMmapSize: boltfile.MapSize(mmapSize),
		FreelistType:    bbolt.FreelistMapType,
		NoSync:          o.NoSync, //chaos:store-sync
		ReadOnly:        o.ReadOnly,
		PreLoadFreelist: true,
		NoStatistics:    true,
	})
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, fmt.Errorf("open store file %s: %w; is another node running with this data directory?", path, ErrLocked)
	case errors.Is(err, bolterrors.ErrInvalid), errors.Is(err, bolterrors.ErrChecksum), errors.Is(err, bolterrors.ErrVersionMismatch):
		return nil, fmt.Errorf("open store file %s: %w: %w", path, ErrDamaged, err)
	case err != nil:
		return nil, fmt.Errorf("open store file %s: %w", path, err)
	case !db.isAt(path):
		db.Close()
		return nil, fmt.Errorf("open store file %s: %w, which has just rewritten it", path, ErrLocked)
	}
	return db, nil
}

// isAt reports whether path still names this file. Another process may have replaced it while this
// one waited for the lock.
func (h *handle) isAt(path string) bool {
	info, err := os.Stat(path)
	return err == nil && h.isFile(info)
}

func (h *handle) isFile(file os.FileInfo) bool {
	opened, err := h.file.Stat()
	return err == nil && os.SameFile(file, opened)
}

// view runs a read transaction. It converts panics of bbolt to ErrDamaged.
func (h *handle) view(fn func(*bbolt.Tx) error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", ErrDamaged, p)
		}
	}()
	if err := h.checkMeta(); err != nil {
		return err
	}
	return h.View(fn)
}

// begin calls DB.Begin after checking the meta pages.
func (h *handle) begin(writable bool) (*bbolt.Tx, error) {
	if err := h.checkMeta(); err != nil {
		return nil, err
	}
	return h.Begin(writable)
}

// checkMeta returns ErrDamaged if the file has no valid meta page. bbolt would panic in that case
// and never release its lock.
func (h *handle) checkMeta() error {
	if err := boltfile.CheckMeta(h.file); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}

// checkPages returns ErrDamaged for damage that only a write would find, too late to recover.
func (h *handle) checkPages() error {
	err := boltfile.CheckPages(h.file)
	if errors.Is(err, boltfile.ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// checkFileLength refuses a file that is shorter than its newest meta page declares. bbolt does not
// check this, and accessing a missing page of the mapping kills the process with SIGBUS. It also
// refuses a file without meta pages, for which the error of bbolt depends on the page size of the system.
func checkFileLength(d disk.Disk, path string) error {
	f, err := d.OpenFile(path, os.O_RDONLY, 0)
	if os.IsNotExist(err) {
		return nil // it will be created
	}
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return errors.New("it is a directory")
	}
	if info.Size() == 0 {
		return nil // bbolt initializes it
	}
	if err := boltfile.CheckMeta(disk.Of(f)); errors.Is(err, boltfile.ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}
