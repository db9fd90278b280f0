package segments

import (
	"errors"
	"os"
	"sync"

	"github.com/eider-dns/eider/store/util/disk"
)

// zeros is the block with which new files are filled.
var zeros [256 << 10]byte

// spareSegment is the next segment. It is created in the background while the current one is being
// filled, so that appends do not wait for it. Only the goroutine that writes to the log uses it.
type spareSegment struct {
	wg            sync.WaitGroup
	preparedAfter uint64 // number of the segment before the prepared one; prevents repeated attempts on a full disk
	file          disk.File
	size          int
}

// prepare starts to create a file.
func (s *spareSegment) prepare(d disk.Disk, path string, size int, seq uint64) {
	if s.preparedAfter == seq {
		return
	}
	s.preparedAfter = seq
	s.wg.Go(func() {
		if f, err := createZeroFile(d, path, size); err == nil { // otherwise, get tries again and returns the error
			s.file = f
			s.size = size
		}
	})
}

// get returns a file of zeros with the given size.
func (s *spareSegment) get(d disk.Disk, path string, size int) (disk.File, error) {
	s.wg.Wait()
	f := s.file
	s.file = nil
	if f != nil && s.size == size {
		return f, nil
	}
	if f != nil {
		if err := f.Close(); err != nil {
			return nil, err
		}
	}
	return createZeroFile(d, path, size)
}

// close closes an unused file. The next Open removes it.
func (s *spareSegment) close() {
	s.wg.Wait()
	if s.file != nil {
		s.file.Close()
		s.file = nil
	}
}

// createZeroFile creates a file of zeros and syncs it. Overwriting the zeros then requires no
// metadata updates of the file system.
func createZeroFile(d disk.Disk, path string, size int) (disk.File, error) {
	f, err := d.OpenFile(path, os.O_CREATE|os.O_RDWR|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	for at := 0; at < size && err == nil; at += len(zeros) {
		_, err = f.Write(zeros[:min(len(zeros), size-at)])
	}
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return nil, errors.Join(err, f.Close(), d.Remove(path))
	}
	return f, nil
}

// syncData calls SyncData, or the corresponding method of a test's file.
func syncData(f disk.File) error {
	if s, ok := f.(interface{ SyncData() error }); ok {
		return s.SyncData()
	}
	return SyncData(disk.Of(f))
}
