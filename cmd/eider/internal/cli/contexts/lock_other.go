//go:build !(darwin || dragonfly || freebsd || linux || netbsd || openbsd)

package contexts

import "os"

// waitForLock does nothing: these systems cannot lock a directory.
func waitForLock(*os.File) error { return nil }
