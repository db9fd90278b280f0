package zones_test

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// `zone dump -o` keeps the type of an existing target. For example, root must not replace /dev/null
// with a regular file.
func TestDumpKeepsFileType(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)

	dir := t.TempDir()
	inDir := func(name string) string { return filepath.Join(dir, name) }
	require.NoError(t, os.Mkdir(inDir("real"), 0o700))
	require.NoError(t, os.WriteFile(inDir("real/old"), []byte("old"), 0o600))
	require.NoError(t, os.Symlink("real/old", inDir("link")))
	require.NoError(t, os.Symlink("real/new", inDir("dangling")))
	require.NoError(t, syscall.Mkfifo(inDir("pipe"), 0o600))
	pipe, err := os.OpenFile(inDir("pipe"), os.O_RDWR, 0) // O_RDWR keeps both ends from blocking
	require.NoError(t, err)
	defer pipe.Close()

	tests := []struct {
		rule, path, to string
		kind           os.FileMode
	}{
		{rule: "a file is replaced", path: "real/old", to: "real/old", kind: 0},
		{rule: "a symlink is kept and its target is written", path: "link", to: "real/old", kind: os.ModeSymlink},
		{rule: "the target of a dangling symlink is created", path: "dangling", to: "real/new", kind: os.ModeSymlink},
		{rule: "a pipe is written to", path: "pipe", to: "pipe", kind: os.ModeNamedPipe},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			RunEider(t, c, "zone", "dump", "-c", c.Config, "-o", inDir(tt.path), "zone.test")

			info, err := os.Lstat(inDir(tt.path))
			require.NoError(t, err)
			require.Equal(t, tt.kind, info.Mode().Type())

			var content []byte
			if tt.kind == os.ModeNamedPipe {
				content = make([]byte, 4096)
				n, err := pipe.Read(content)
				require.NoError(t, err)
				content = content[:n]
			} else {
				content, err = os.ReadFile(inDir(tt.to))
				require.NoError(t, err)
			}
			assert.Contains(t, string(content), "192.0.2.80")
		})
	}
}
