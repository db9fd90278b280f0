package boltfile

import "os"

// Former names of exported identifiers, for other programs.

// Begins is the former name of CheckMeta.
//
// Deprecated: Use CheckMeta.
func Begins(f *os.File) error { return CheckMeta(f) }
