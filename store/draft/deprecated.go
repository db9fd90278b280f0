package draft

import "github.com/eider-dns/eider/store/record"

// Former names of exported identifiers, for other programs.

// Made is the former name of Generated.
//
// Deprecated: Use Generated.
type Made = Generated

// MadeOf is the former name of GeneratedIn.
//
// Deprecated: Use GeneratedIn.
func MadeOf(view View, apex record.Name) Generated { return GeneratedIn(view, apex) }
