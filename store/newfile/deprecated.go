package newfile

// Former names of exported identifiers, for other programs.

// Give is the former name of ChownLike.
//
// Deprecated: Use ChownLike.
func Give(path string, like ...string) { ChownLike(path, like...) }

// Room is the former name of FreeSpace.
//
// Deprecated: Use FreeSpace.
func Room(dir string) (size uint64, ok bool) { return FreeSpace(dir) }
