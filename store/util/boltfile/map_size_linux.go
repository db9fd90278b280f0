package boltfile

import "syscall"

// addressSpaceShare is the inverse of the part of a limited address space that one file reserves. A
// node has several files open, and needs most of the space for its heap.
const addressSpaceShare = 32

// MapSize returns the number of bytes to map when bbolt opens a file: preferred, or less if the
// address space is limited (`ulimit -v`). bbolt enlarges the mapping when the file outgrows it.
func MapSize(preferred int) int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_AS, &limit); err != nil {
		return preferred
	}
	return int(min(uint64(preferred), limit.Cur/addressSpaceShare))
}
