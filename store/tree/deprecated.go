package tree

import "unsafe"

// CollapseHeap does nothing.
//
// Deprecated: huge pages do not make queries measurably faster.
func CollapseHeap(unsafe.Pointer, func() bool) {}
