//go:build amd64 || arm64

package nameindex

import "unsafe"

// prefetch requests the two cache lines at each of n addresses without waiting. The addresses need
// not be valid.
//
//go:noescape
func prefetch(at *unsafe.Pointer, n int)
