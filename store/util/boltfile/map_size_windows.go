package boltfile

// MapSize returns the number of bytes to map when bbolt opens a file. It is 0, for the size of the
// file, since bbolt extends a file to the size of its mapping on Windows.
func MapSize(int) int { return 0 }
