package dbfile

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/util/disk"
)

// CheckStructure returns ErrDamaged if the file was deleted or replaced, or for damage that Load
// refuses and Scrub does not see, such as a wrong free list.
func (f *File) CheckStructure() error {
	if err := f.db.Load().checkPages(); errors.Is(err, ErrDamaged) {
		return fmt.Errorf("verify store file %s: %w", f.path, err)
	}
	return f.checkPath()
}

// checkPath returns ErrDamaged and disk.ErrReplaced if the file was deleted or replaced.
func (f *File) checkPath() error {
	if err := disk.CheckPath(f.db.Load().opened, f.path); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}

// Scrub verifies the checksums, order, number and sum of all keys in a read transaction, which
// blocks nothing. It returns ErrDamaged for any mismatch. It cannot detect damage in pages without
// keys, or on disk while the pages are cached.
func (f *File) Scrub(ctx context.Context) error {
	err := f.db.Load().view(func(tx *bbolt.Tx) error {
		m, data, err := readMeta(tx)
		if err != nil {
			return err
		}

		var entries, total uint64
		var last []byte
		c := data.Cursor()
		for key, stored := c.First(); key != nil; key, stored = c.Next() {
			if entries%checkEvery == 0 && ctx.Err() != nil {
				return ctx.Err()
			}
			if last != nil && string(key) <= string(last) { // damaged pages may form a cycle
				return fmt.Errorf("%w: its keys are not in order", ErrDamaged)
			}
			last = key

			if m.isGarbage(key) {
				continue
			}
			_, crc, err := verifyValue(key, stored)
			if err != nil {
				return err
			}
			entries++
			total += mixCRC(crc)
		}
		return m.checkTotals(entries, total)
	})

	switch {
	case err == nil || ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, ErrDamaged):
		return fmt.Errorf("verify store file %s: %w", f.path, err)
	}
	return nil // closed or replaced in the meantime; the next scrub checks the new file
}
