package zones_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// `zone dump -o` keeps the type of an existing target. For example, root must not replace /dev/null
// with a regular file.
func TestDumpKeepsFileType(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	dir := t.TempDir()
	inDir := func(name string) string { return filepath.Join(dir, name) }
	Must(t, os.Mkdir(inDir("real"), 0o700))
	Must(t, os.WriteFile(inDir("real/old"), []byte("old"), 0o600))
	Must(t, os.Symlink("real/old", inDir("link")))
	Must(t, os.Symlink("real/new", inDir("dangling")))
	Must(t, syscall.Mkfifo(inDir("pipe"), 0o600))
	pipe, err := os.OpenFile(inDir("pipe"), os.O_RDWR, 0) // O_RDWR keeps both ends from blocking
	Must(t, err)
	defer pipe.Close()
	for _, tt := range []struct {
		rule, path, to string
		kind           os.FileMode
	}{
		{"a file is replaced", "real/old", "real/old", 0},
		{"a symlink is kept and its target is written", "link", "real/old", os.ModeSymlink},
		{"the target of a dangling symlink is created", "dangling", "real/new", os.ModeSymlink},
		{"a pipe is written to", "pipe", "pipe", os.ModeNamedPipe},
	} {
		RunEider(t, c, "zone", "dump", "-c", c.Config, "-o", inDir(tt.path), "zone.test")
		if info, err := os.Lstat(inDir(tt.path)); err != nil || info.Mode().Type() != tt.kind {
			t.Errorf("%s: the mode is now %v (%v)", tt.rule, info.Mode(), err)
			continue
		}
		var b []byte
		if tt.kind == os.ModeNamedPipe {
			b = make([]byte, 4096)
			n, err := pipe.Read(b)
			Must(t, err)
			b = b[:n]
		} else {
			b, err = os.ReadFile(inDir(tt.to))
			Must(t, err)
		}
		if !strings.Contains(string(b), "192.0.2.80") {
			t.Errorf("%s: content is %q", tt.rule, b)
		}
	}
}
