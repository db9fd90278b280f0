//go:build !linux

package file

import "go.etcd.io/bbolt"

// unmapPages does nothing on this system.
func unmapPages(*bbolt.Tx) {}
