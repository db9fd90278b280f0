package atomicfile

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCreateNeverOverwrites(t *testing.T) {
	tests := []struct {
		rule   string
		create func(path string, data []byte, mode fs.FileMode) error
	}{
		{rule: "with links", create: Create},
		{rule: "without links", create: write},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "secret")

			require.NoError(t, tt.create(path, []byte("first"), 0o600))
			assert.ErrorIs(t, tt.create(path, []byte("second"), 0o600), fs.ErrExist, "existing file")

			content, err := os.ReadFile(path)
			require.NoError(t, err)
			assert.Equal(t, "first", string(content))

			info, err := os.Stat(path)
			require.NoError(t, err)
			assert.Equal(t, fs.FileMode(0o600), info.Mode().Perm())

			files, _ := os.ReadDir(dir)
			assert.Len(t, files, 1, "a temporary file remains")
		})
	}
}
