//go:build unix

package zonefile

import (
	"errors"
	"os"
	"syscall"
)

// openOrRead reads a file that is smaller than b into b and returns a nil f. Otherwise, it returns
// the open file, of which the first n bytes are in b. It avoids os.Open, whose system calls for the
// poller cost more than reading a small file.
func openOrRead(path string, b []byte) (n int, f *os.File, err error) {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	for errors.Is(err, syscall.EINTR) {
		fd, err = syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	}
	if err != nil {
		return 0, nil, &os.PathError{Op: "open", Path: path, Err: err}
	}

	var st syscall.Stat_t
	if syscall.Fstat(fd, &st) == nil && st.Mode&syscall.S_IFMT == syscall.S_IFREG && st.Size < int64(len(b)) {
		n, err = syscall.Read(fd, b)
		if err == nil && int64(n) == st.Size {
			_ = syscall.Close(fd) // read-only
			return n, nil, nil
		}
		n = max(n, 0) // the error recurs when the rest is read
	}
	return n, os.NewFile(uintptr(fd), path), nil
}
