//go:build !linux

package atomicfile

// FreeSpace returns false: free space is only determined on Linux.
func FreeSpace(string) (size uint64, ok bool) { return 0, false }

// DiskSpace returns false, like FreeSpace.
func DiskSpace(string) (free, total uint64, ok bool) { return 0, 0, false }

// SameDisk returns false, like FreeSpace.
func SameDisk(_, _ string) bool { return false }
