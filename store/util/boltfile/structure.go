package boltfile

import (
	"encoding/binary"
	"os"

	"github.com/eider-dns/eider/store/util/disk"
)

// A caller of bbolt can recover from most damage. It cannot if branch pages form a cycle, which
// overflows the stack, or if the length of a page or of the free list is huge, which exhausts the
// memory. The checks in this file find such damage much faster than Walk.

// leafMode selects how much of the leaves below branch pages a walker reads.
type leafMode int

const (
	wholeLeaves leafMode = iota
	leafHeaders
	noLeaves
)

// CheckBranches is like Walk, but reads only the branch pages and the free list. If it succeeds, the
// file is safe to open and read. The file must not have nested buckets.
func CheckBranches(path string) error {
	_, err := walkPath(disk.System{}, path, &walker{fn: ignoreKey, leaves: noLeaves})
	return err
}

// CheckPages is like CheckBranches, but also reads the header of each leaf. If it succeeds, the file
// is safe to write. The caller holds the lock of f, and does not write it in the meantime.
func CheckPages(f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return asDamage((&walker{r: f, size: uint64(info.Size()), fn: ignoreKey, leaves: leafHeaders}).walk())
}

// CheckPath is disk.CheckPath for a file that bbolt has opened.
func CheckPath(f *os.File) error { return disk.CheckPath(f, f.Name()) }

func ignoreKey(_, _, _ []byte) error { return nil }

// skipLeaf marks a leaf as visited without reading its keys.
func (w *walker) skipLeaf(id uint64) error {
	if id < firstDataPage || id >= w.Pages {
		return damaged(id, "is beyond the %d in use", w.Pages)
	}
	if w.leaves == noLeaves {
		return w.visit(id, 1)
	}
	header := make([]byte, pageHeader)
	if _, err := w.r.ReadAt(header, int64(id)*int64(w.PageSize)); err != nil {
		return err
	}
	if binary.LittleEndian.Uint64(header) != id || binary.LittleEndian.Uint16(header[8:]) != flagLeaf {
		return damaged(id, "has an invalid header for a leaf")
	}
	return w.visit(id, uint64(binary.LittleEndian.Uint32(header[12:]))+1)
}
