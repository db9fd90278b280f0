package tree

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// The setting "never" is respected, although MADV_COLLAPSE ignores it.
func TestHugePageSettingIsRespected(t *testing.T) {
	file := filepath.Join(t.TempDir(), "enabled")
	for text, want := range map[string]bool{
		"[always] madvise never\n": true,
		"always [madvise] never\n": true,
		"always madvise [never]\n": false,
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := hugePagesEnabled(file); got != want {
			t.Errorf("hugePagesEnabled(%q) = %v, want %v", text, got, want)
		}
	}
	if hugePagesEnabled(filepath.Join(t.TempDir(), "enabled")) {
		t.Error("a kernel without the setting")
	}
}

// Lack of memory stops collapsing; a temporarily unavailable page does not.
func TestPermanentCollapseErrors(t *testing.T) {
	for errno, want := range map[syscall.Errno]bool{
		0:              false,
		syscall.EAGAIN: false,
		syscall.EINVAL: true,
		syscall.EPERM:  true,
		syscall.ENOMEM: true,
		syscall.EBUSY:  true,
	} {
		if got := isPermanentCollapseError(errno); got != want {
			t.Errorf("isPermanentCollapseError(%v) = %v, want %v", errno, got, want)
		}
	}
}

func TestParseMapping(t *testing.T) {
	for _, c := range []struct {
		line string
		ok   bool
	}{
		{"3a99e5c00000-3a99f8c00000 rw-p 00000000 00:00 0 ", true},
		{"3a99e5c00000-3a99f8c00000 rw-p 00000000 00:00 0                          [anon: Go: heap]", true},
		{"3a99e5c00000-3a99e5e00000 rw-p 00000000 00:00 0 ", false},                    // another address range
		{"3a99e5c00000-3a99f8c00000 ---p 00000000 00:00 0 ", false},                    // reserved
		{"3a99e5c00000-3a99f8c00000 rw-s 00000000 fe:00 9988526   /x/store.db", false}, // a file
		{"3a99e5c00000 rw-p", false},
		{"", false},
	} {
		from, to, ok := parseMapping([]byte(c.line), 0x3a99e5e00000)
		if ok != c.ok || (ok && (from != 0x3a99e5c00000 || to != 0x3a99f8c00000)) {
			t.Errorf("%q: %x to %x, %v", c.line, from, to, ok)
		}
	}
}
