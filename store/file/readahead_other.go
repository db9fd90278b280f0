//go:build !linux

package file

import "os"

// readAhead does nothing on this system.
func readAhead(*os.File, <-chan struct{}) {}
