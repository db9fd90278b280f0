//go:build !amd64 && !arm64

package nameindex

import "unsafe"

// prefetch does nothing on this architecture.
func prefetch(*unsafe.Pointer, int) {}
