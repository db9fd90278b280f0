package dnsseccmd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestExportFindsFormerKeysOfItsZone(t *testing.T) {
	const current, former, ofOtherZone = "Ka.test.+013+00001", "Ka.test.+013+00002", "Ka.test.b.+013+00003"
	dir := t.TempDir()
	for _, name := range []string{current, former, ofOtherZone} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name+".private"), nil, 0o600))
	}

	others := otherKeyFiles(dir, record.MustName("a.test."), []string{current})

	assert.Equal(t, []string{former}, others)
}
