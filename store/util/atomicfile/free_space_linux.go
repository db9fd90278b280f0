package atomicfile

import "syscall"

// FreeSpace returns the free space in dir in bytes. ok is false if it cannot be determined.
func FreeSpace(dir string) (size uint64, ok bool) {
	size, _, ok = DiskSpace(dir)
	return size, ok
}

// DiskSpace is like FreeSpace, and also returns the size of the file system.
func DiskSpace(dir string) (free, total uint64, ok bool) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(dir, &s); err != nil {
		return 0, 0, false
	}

	// Blocks are counted in Frsize. Bsize is the preferred size of a transfer, 1 MiB on virtiofs.
	return s.Bavail * uint64(s.Frsize), s.Blocks * uint64(s.Frsize), true
}

// SameDisk reports whether two existing paths are known to be on the same file system.
func SameDisk(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Dev == second.Dev
}
