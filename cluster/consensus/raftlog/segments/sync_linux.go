package segments

import (
	"os"
	"syscall"
)

// SyncData waits until the data of f is on disk. It does not sync the size and times of the file,
// since these do not change.
func SyncData(f *os.File) error {
	for {
		err := syscall.Fdatasync(int(f.Fd())) //chaos:segment-sync
		if err != syscall.EINTR {
			return os.NewSyscallError("fdatasync", err)
		}
	}
}
