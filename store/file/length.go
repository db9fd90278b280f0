package file

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"os"

	"github.com/eider-dns/eider/store/disk"
)

// Offsets in a bbolt meta page of the fields that determine the file size (internal/common/meta.go
// of bbolt v1.5.0, whose version is pinned).
const (
	boltMagic      = 0xED0CDAED
	boltHeader     = 16
	boltPageSize   = boltHeader + 8
	boltHighWater  = boltHeader + 40 // number of pages in use
	boltTxID       = boltHeader + 48
	boltChecksum   = boltHeader + 56
	boltMetaLength = boltHeader + 64
)

// checkFileLength refuses a file that is shorter than its newest meta page declares. bbolt does not
// check this, and accessing a missing page of the mapping kills the process with SIGBUS. bbolt
// itself reports a file without meta pages.
func checkFileLength(d disk.Disk, path string) error {
	f, err := d.OpenFile(path, os.O_RDONLY, 0)
	if os.IsNotExist(err) {
		return nil // it will be created
	}
	if err != nil {
		return fmt.Errorf("open store file %s: %w", path, err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("open store file %s: %w", path, err)
	}
	if info.IsDir() {
		return fmt.Errorf("open store file %s: it is a directory", path)
	}
	var need, newest uint64
	for _, at := range []int64{0, int64(os.Getpagesize())} {
		m := make([]byte, boltMetaLength)
		if _, err := f.ReadAt(m, at); err != nil || binary.LittleEndian.Uint32(m[boltHeader:]) != boltMagic {
			continue
		}
		sum := fnv.New64a()
		sum.Write(m[boltHeader:boltChecksum])
		if sum.Sum64() != binary.LittleEndian.Uint64(m[boltChecksum:]) {
			continue
		}
		if tx := binary.LittleEndian.Uint64(m[boltTxID:]); tx >= newest {
			newest = tx
			need = binary.LittleEndian.Uint64(m[boltHighWater:]) * uint64(binary.LittleEndian.Uint32(m[boltPageSize:]))
		}
	}
	if size := uint64(info.Size()); size < need {
		return fmt.Errorf("open store file %s: %w: it has %d bytes, but needs %d", path, ErrDamaged, size, need)
	}
	return nil
}
