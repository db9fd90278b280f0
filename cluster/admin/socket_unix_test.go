//go:build unix

package admin

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// socketIn returns the path of a socket in a new directory with a mode.
func socketIn(t *testing.T, mode fs.FileMode) string {
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, mode))
	return filepath.Join(dir, "admin.sock")
}

func unsupportedChmod(string, fs.FileMode) error { return syscall.EINVAL }

func TestSocketInAPrivateDirectoryNeedsNoChmod(t *testing.T) {
	path := socketIn(t, 0o700)

	assert.NoError(t, restrictSocket(path, unsupportedChmod))
}

func TestSocketThatOthersCanReachNeedsChmod(t *testing.T) {
	for name, mode := range map[string]fs.FileMode{"the group": 0o710, "all users": 0o701} {
		t.Run(name, func(t *testing.T) {
			path := socketIn(t, mode)

			err := restrictSocket(path, unsupportedChmod)

			require.ErrorIs(t, err, syscall.EINVAL)
			assert.Contains(t, err.Error(), "admin_loc")
		})
	}
}
