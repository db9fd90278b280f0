//go:build !linux

package tree

import "unsafe"

// CollapseHeap does nothing on this system.
func CollapseHeap(unsafe.Pointer, func() bool) {}
