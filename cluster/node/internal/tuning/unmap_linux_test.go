package tuning

import (
	"slices"
	"testing"
)

func TestOnlyUnmodifiedPagesOfTheExecutableAreUnmapped(t *testing.T) {
	smaps := ""
	for _, m := range [][3]string{
		{"1000-2000 r-xp 0 fe:00 7   /bin/eider", "0", "0"},
		{"2000-3000 r--p 0 fe:00 7   /bin/eider", "4", "0"}, // relocated
		{"3000-4000 r--p 0 fe:00 7   /bin/eider", "0", "4"}, // relocated and swapped out
		{"4000-5000 rw-p 0 fe:00 7   /bin/eider", "0", "0"},
		{"5000-6000 r--s 0 fe:00 8   /data/store.db", "0", "0"},
		{"7000-9000 r--p 3000 fe:00 7   /bin/eider", "0", "0"}, // it ends in a writable segment
		{"9000-a000 r--p 4000 fe:00 7   /bin/eider", "0", "0"}, // relocated, but not reported as such
		{"6000-7000 ---p 0 00:00 0", "0", "0"},
	} {
		smaps += m[0] + "\nRss: 4 kB\nAnonymous: " + m[1] + " kB\nSwap: " + m[2] + " kB\nVmFlags: rd\n"
	}
	if got := unmodifiedMappings(smaps, "/bin/eider", 0x4000); !slices.Equal(got, [][2]uintptr{{0x1000, 0x2000}, {0x7000, 0x8000}}) {
		t.Errorf("got %x", got)
	}
	if readOnlySize("/proc/self/exe") == 0 {
		t.Error("the executable has no read-only part")
	}
}
