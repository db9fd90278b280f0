package tuning

import (
	"debug/elf"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
)

// unmapStartupPages removes the pages of the executable from the resident set. The start touches
// most of them, but a witness uses only a part afterwards, which the kernel maps again on demand.
// It is best effort.
func unmapStartupPages() {
	executable, err := os.Executable()
	if err != nil {
		return
	}
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return
	}

	for _, addresses := range unmodifiedMappings(string(smaps), executable, readOnlySize("/proc/self/exe")) {
		start := addresses[0]
		length := addresses[1] - start
		_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, start, length, syscall.MADV_DONTNEED)
	}
}

// readOnlySize returns the offset of the first page of an ELF file that belongs to a writable
// segment, or 0 if it is unknown. The loader relocates such segments, and may then make them read-only.
func readOnlySize(path string) uint64 {
	f, err := elf.Open(path)
	if err != nil {
		return 0
	}
	defer f.Close()

	var offsets []uint64
	for _, p := range f.Progs {
		if p.Type == elf.PT_LOAD && p.Flags&elf.PF_W != 0 {
			offsets = append(offsets, p.Off)
		}
	}

	if len(offsets) == 0 {
		return 0
	}
	return slices.Min(offsets) &^ uint64(os.Getpagesize()-1)
}

// unmodifiedMappings returns the address ranges in smaps (proc_pid_smaps(5)) that map the first size
// bytes of a file, are read-only, and have no private copies of pages, which must not be discarded.
// The limit is necessary because emulations of Linux may not report these copies.
func unmodifiedMappings(smaps, file string, size uint64) (ranges [][2]uintptr) {
	// These describe the current mapping, which takes several lines.
	var from, to, offset uint64
	var isCandidate, isModified bool

	for line := range strings.Lines(smaps) {
		switch f := strings.Fields(line); {
		case len(f) < 2:
		case !strings.HasSuffix(f[0], ":"): // the first line of a mapping
			var permissions string
			_, err := fmt.Sscanf(line, "%x-%x %s %x", &from, &to, &permissions, &offset)
			mapsFile := err == nil && offset < size && strings.HasSuffix(line, " "+file+"\n")
			isCandidate = mapsFile && !strings.Contains(permissions, "w")
			isModified = true // until its line "Anonymous:" shows otherwise
		case f[0] == "Anonymous:":
			isModified = f[1] != "0"
		case f[0] == "Swap:": // follows "Anonymous:"
			isSwapped := f[1] != "0"
			if isCandidate && !isModified && !isSwapped {
				ranges = append(ranges, [2]uintptr{uintptr(from), uintptr(min(to, from+size-offset))})
			}
		}
	}
	return ranges
}
