package dbfile

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFileWithoutMetaPagesIsDamagedAtAnySize(t *testing.T) {
	page := os.Getpagesize()
	for name, size := range map[string]int{"one byte": 1, "less than two pages": page + page/2, "many pages": 8 * page} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "store.db")
			require.NoError(t, os.WriteFile(path, bytes.Repeat([]byte("x"), size), 0o600))

			_, err := Open(path, Options{})

			assert.ErrorIs(t, err, ErrDamaged)
		})
	}
}
