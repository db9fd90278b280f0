//go:build !linux

package dbfile

import "os"

// readAhead does nothing on this system.
func readAhead(*os.File, <-chan struct{}) {}
