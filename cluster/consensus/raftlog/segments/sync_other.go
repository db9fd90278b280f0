//go:build !linux

package segments

import "os"

// SyncData waits until the data of f is on disk.
func SyncData(f *os.File) error { return f.Sync() }
