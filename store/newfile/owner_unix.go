//go:build unix

package newfile

import (
	"os"
	"syscall"
)

// Owner returns the owner of a file. ok is false if it cannot be determined.
func Owner(path string) (uid, gid int, ok bool) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, 0, false
	}
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return int(s.Uid), int(s.Gid), true
}
