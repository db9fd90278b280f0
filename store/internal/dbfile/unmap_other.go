//go:build !linux

package dbfile

import "go.etcd.io/bbolt"

// unmapPages does nothing on this system.
func unmapPages(*bbolt.Tx) {}
