package dbfile

import (
	"os"

	"golang.org/x/sys/unix"
)

// readAheadStep is the number of bytes requested from the kernel at once. At most two steps are in
// flight, so that page faults of queries are served in between.
const readAheadStep = 1 << 20

// readAhead loads a file into the page cache sequentially, until done is closed. bbolt maps files
// for random access, which suits queries but makes a full read of an uncached file ten times
// slower. Files larger than half of the memory are skipped, since pages would be evicted before
// they are read.
func readAhead(file *os.File, done <-chan struct{}) {
	var memory unix.Sysinfo_t
	info, err := file.Stat()
	if err != nil || unix.Sysinfo(&memory) != nil ||
		uint64(info.Size()) > uint64(memory.Totalram)*uint64(memory.Unit)/2 { //nolint:unconvert // 32 bits on some platforms
		return
	}
	last := make([]byte, 1)
	for at := int64(0); at < info.Size(); at += readAheadStep {
		select {
		case <-done:
			return
		default:
		}
		if unix.Fadvise(int(file.Fd()), at, readAheadStep, unix.FADV_WILLNEED) != nil {
			return
		}
		if at == 0 {
			continue
		}
		if _, err := file.ReadAt(last, at-1); err != nil { // waits for the previous step
			return
		}
	}
}
