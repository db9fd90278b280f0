package node

import (
	"fmt"
	"os"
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
	for _, m := range unmodifiedMappings(string(smaps), executable) {
		_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, m[0], m[1]-m[0], syscall.MADV_DONTNEED)
	}
}

// unmodifiedMappings returns the address ranges in smaps (proc_pid_smaps(5)) of the read-only
// mappings of a file that have no private copies of pages. Such copies contain the relocations of a
// position-independent executable, and must not be discarded.
func unmodifiedMappings(smaps, file string) (ranges [][2]uintptr) {
	var from, to uintptr
	matches, modified := false, false
	for line := range strings.Lines(smaps) {
		switch f := strings.Fields(line); {
		case len(f) < 2:
		case !strings.HasSuffix(f[0], ":"): // the first line of a mapping
			_, err := fmt.Sscanf(f[0], "%x-%x", &from, &to)
			matches, modified = err == nil && !strings.Contains(f[1], "w") && strings.HasSuffix(line, " "+file+"\n"), false
		case f[0] == "Anonymous:":
			modified = f[1] != "0"
		case f[0] == "Swap:" && matches && !modified && f[1] == "0": // follows Anonymous
			ranges = append(ranges, [2]uintptr{from, to})
		}
	}
	return ranges
}
