//go:build !linux && !windows

package boltfile

// MapSize returns the number of bytes to map when bbolt opens a file.
func MapSize(preferred int) int { return preferred }
