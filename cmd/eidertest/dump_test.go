package eidertest_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// `zone dump -o` keeps the type of an existing target. For example, root must not replace /dev/null
// with a regular file.
func TestDumpKeepsFileType(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	dir := t.TempDir()
	inDir := func(name string) string { return filepath.Join(dir, name) }
	must(t, os.Mkdir(inDir("real"), 0o700))
	must(t, os.WriteFile(inDir("real/old"), []byte("old"), 0o600))
	must(t, os.Symlink("real/old", inDir("link")))
	must(t, os.Symlink("real/new", inDir("dangling")))
	must(t, syscall.Mkfifo(inDir("pipe"), 0o600))
	pipe, err := os.OpenFile(inDir("pipe"), os.O_RDWR, 0) // O_RDWR keeps both ends from blocking
	must(t, err)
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
		runEider(t, c, "zone", "dump", "-c", c.Config, "-o", inDir(tt.path), "zone.test")
		if info, err := os.Lstat(inDir(tt.path)); err != nil || info.Mode().Type() != tt.kind {
			t.Errorf("%s: the mode is now %v (%v)", tt.rule, info.Mode(), err)
			continue
		}
		var b []byte
		if tt.kind == os.ModeNamedPipe {
			b = make([]byte, 4096)
			n, err := pipe.Read(b)
			must(t, err)
			b = b[:n]
		} else {
			b, err = os.ReadFile(inDir(tt.to))
			must(t, err)
		}
		if !strings.Contains(string(b), "192.0.2.80") {
			t.Errorf("%s: content is %q", tt.rule, b)
		}
	}
}
