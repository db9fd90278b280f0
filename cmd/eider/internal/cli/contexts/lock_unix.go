//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package contexts

import (
	"os"
	"syscall"
)

// waitForLock takes an exclusive lock until f is closed.
func waitForLock(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX) }
