package tree

import (
	"bufio"
	"bytes"
	"os"
	"strconv"
	"syscall"
	"unsafe"
)

const (
	hugePage  = 2 << 20 // bytes, on all supported systems
	smallPage = 4 << 10
	// madvCollapse is MADV_COLLAPSE (Linux 6.1). It collapses a range into a huge page once and
	// does not affect later allocations, so memory that the runtime releases stays released.
	madvCollapse = 25
	// maxCollapse limits the number of huge pages. It exceeds any realistic heap.
	maxCollapse = 1 << 15
	// hugeSetting is the system setting for transparent huge pages.
	hugeSetting = "/sys/kernel/mm/transparent_hugepage/enabled"
	// minResidentPages is the number of the 512 small pages that must be resident, since collapsing
	// makes all of them resident.
	minResidentPages = 496
)

// CollapseHeap backs the fully used parts of the Go heap with huge pages. It only considers the
// mapping that contains the address inside, which is normally the whole heap. It is best effort:
// nothing changes if the kernel lacks support or huge pages are set to "never". It returns soon
// after stop returns true.
func CollapseHeap(inside unsafe.Pointer, stop func() bool) {
	if os.Getpagesize() != smallPage || !hugePagesEnabled(hugeSetting) {
		return
	}
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return
	}

	var resident [hugePage / smallPage]byte
	left := maxCollapse
	for s := bufio.NewScanner(bytes.NewReader(maps)); s.Scan(); {
		from, to, ok := parseMapping(s.Bytes(), uintptr(inside))
		if !ok {
			continue
		}

		for at := (from + hugePage - 1) &^ (hugePage - 1); at+hugePage <= to && left > 0 && !stop(); at += hugePage {
			if _, _, errno := syscall.Syscall(syscall.SYS_MINCORE, at, hugePage, uintptr(unsafe.Pointer(&resident[0]))); errno != 0 {
				break
			}
			used := 0
			for _, r := range resident {
				used += int(r & 1)
			}
			if used < minResidentPages {
				continue
			}

			left--
			if _, _, errno := syscall.Syscall(syscall.SYS_MADVISE, at, hugePage, madvCollapse); isPermanentCollapseError(errno) {
				return
			}
		}
	}
}

// isPermanentCollapseError reports whether further pages would fail too (madvise(2)): the kernel or
// process has no huge pages, or the host or cgroup lacks memory. Continuing would make the kernel
// search for memory for every page.
func isPermanentCollapseError(errno syscall.Errno) bool {
	switch errno {
	case syscall.EINVAL, syscall.EPERM, syscall.ENOSYS, syscall.ENOMEM, syscall.EBUSY:
		return true
	}
	return false
}

// hugePagesEnabled reports whether the setting in file, such as "always [madvise] never", is not
// "never". MADV_COLLAPSE ignores the setting, but operators expect it to be respected.
func hugePagesEnabled(file string) bool {
	b, err := os.ReadFile(file)
	return err == nil && !bytes.Contains(b, []byte("[never]"))
}

// parseMapping parses a line of /proc/PID/maps. ok reports whether it is an anonymous mapping that
// contains the address inside.
func parseMapping(line []byte, inside uintptr) (from, to uintptr, ok bool) {
	// 3a99e5c00000-3a99f8c00000 rw-p 00000000 00:00 0
	fields := bytes.Fields(line)
	if len(fields) < 5 || string(fields[1]) != "rw-p" || string(fields[4]) != "0" {
		return 0, 0, false
	}
	low, high, cut := bytes.Cut(fields[0], []byte("-"))
	a, err := strconv.ParseUint(string(low), 16, 64)
	b, err2 := strconv.ParseUint(string(high), 16, 64)
	if !cut || err != nil || err2 != nil {
		return 0, 0, false
	}
	return uintptr(a), uintptr(b), uintptr(a) <= inside && inside < uintptr(b)
}
