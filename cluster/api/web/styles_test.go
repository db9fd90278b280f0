package web

import (
	"io/fs"
	"path"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOneFileHasAllStyles(t *testing.T) {
	served := string(files()["ui.css"].data)
	assert.NotContains(t, served, "@import")

	err := fs.WalkDir(source, "ui", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) != ".css" || name == stylesheet {
			return err
		}

		styles, err := source.ReadFile(name)
		assert.Contains(t, served, string(minify(styles)), "ui.css must import %s", name)
		return err
	})
	require.NoError(t, err)
}
