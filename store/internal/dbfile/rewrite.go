package dbfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/threshold"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/boltfile"
	"github.com/eider-dns/eider/store/util/disk"
)

// rewriteSuffix is appended to the path of the store while its file is being rewritten.
const rewriteSuffix = spoolSuffix + "rewrite"

const (
	// rewriteShare makes a checkpoint rewrite the file if one in this many pages has changed. In
	// bbolt, a key costs 60 us if it is the only change in its page, and 3 us after another one. In
	// a new file it costs 0.25 us. Rewriting saves time from one in twenty on, but writes all pages
	// to disk.
	rewriteShare = 6
	// rewriteMinPages is the minimum number of changed pages for a rewrite. Below it, creating a
	// file costs more than it saves.
	rewriteMinPages = 500
	// rewriteSpace is the free disk space that a rewrite requires, as a multiple of the pages in
	// memory. The file is twice as large, since it has no prefix compression, and the log also
	// needs space.
	rewriteSpace = 4
)

// shouldRewrite reports whether a new file is cheaper than a transaction, and estimates the number
// of keys changed since the last checkpoint.
func (f *File) shouldRewrite(to State) (keys int, worth bool) {
	changed, all := to.Root.PagesSince(f.checkpointed)
	if changed < threshold.Select(rewriteMinPages, 8) || changed*rewriteShare < all {
		return 0, false
	}
	if info, err := os.Lstat(f.path); err != nil || !info.Mode().IsRegular() {
		return 0, false // do not replace a symbolic link
	}
	free, known := atomicfile.FreeSpace(filepath.Dir(f.path))
	return to.Entries / all * changed, !known || free > rewriteSpace*btree.PageSize*uint64(all)
}

// Rewrite replaces the file with a new one written from a state in memory. It calls keep with the
// path of the old file just before replacing it. On error, the file is unchanged.
func (f *File) Rewrite(to State, keep func(path string)) error { return f.rewrite(to, keep) }

// rewrite implements Rewrite. Views of the old file remain valid. After a crash, one of the two
// files is intact. After an error, the old file is in use, unless unsyncedRename is set.
func (f *File) rewrite(to State, keep func(path string)) error {
	path := f.path + rewriteSuffix
	if err := disk.RemoveIfThere(f.o.Disk, path); err != nil {
		return fmt.Errorf("rewrite store file: %w", err)
	}
	m := fileMeta{Meta: to.At}
	db, err := f.writeAll(path, to, &m)
	if err == nil {
		keep(f.path)
		if err = f.renameOver(path); err != nil {
			db.Close()
		}
	}
	if err != nil {
		return errors.Join(fmt.Errorf("rewrite store file: %w", err), disk.RemoveIfThere(f.o.Disk, path))
	}
	f.swap(db)
	f.checkpointed = to.Root
	f.sum = m.Sum
	f.unsyncedRename = &m.Meta
	return f.SyncName()
}

// SyncName makes the replacement of the file durable. Until then, a crash may restore the old file,
// so the log entries that only the new one contains must be retained.
func (f *File) SyncName() error {
	if f.unsyncedRename == nil {
		return nil
	}
	if err := syncDir(f.o.Disk, filepath.Dir(f.path)); err != nil {
		return err
	}
	f.durable.Store(f.unsyncedRename)
	f.unsyncedRename = nil
	return nil
}

// writeAll writes a state to a new file and opens it. It sets m.Entries and m.Sum.
func (f *File) writeAll(path string, to State, m *fileMeta) (db *handle, err error) {
	file, err := f.o.Disk.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close() // already synced; while it is open, its inode cannot be reused
	if err := f.writeTo(file, to, m); err != nil {
		return nil, err
	}
	written, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if db, err = openFile(path, f.o); err != nil {
		return nil, err
	}
	if !db.isFile(written) { // bbolt creates an empty file if there is none
		db.Close()
		return nil, fmt.Errorf("%s was removed during the rewrite", path)
	}
	return db, nil
}

// writeTo writes a state to an empty file.
func (f *File) writeTo(file disk.File, to State, m *fileMeta) error {
	isNextToStore := filepath.Dir(file.Name()) == filepath.Dir(f.path) // other directories may be open to all users
	if info, err := os.Stat(f.path); err == nil && isNextToStore {     // copy the permissions and owner of the old file
		if err := disk.Of(file).Chmod(info.Mode().Perm()); err != nil {
			return err
		}
		atomicfile.ChownLike(file.Name(), f.path)
	}

	w := boltfile.NewWriterOn(file, os.Getpagesize(), f.o.NoSync)
	if err := w.Bucket(string(dataBucket)); err != nil {
		return err
	}
	var key, stored []byte
	put := func(key, val []byte) error {
		stored = appendWithCRC(stored[:0], key, val)
		return w.Put(key, stored)
	}

	m.Entries = uint64(to.Entries)
	m.Sum = 0
	var c btree.Cursor
	for ok := c.First(to.Root); ok; ok = c.Next() {
		key = c.AppendKey(key[:0])
		if err := put(key, c.Val()); err != nil {
			return err
		}
		m.Sum += mixCRC(binary.BigEndian.Uint32(stored))
	}

	if err := w.Bucket(string(metaBucket)); err != nil {
		return err
	}
	if err := m.each(put); err != nil {
		return err
	}
	return w.Close()
}
