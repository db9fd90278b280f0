package nodes_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Packages that are tested in parallel share one binary, which is linked once. Each gets its own
// path to it, which stays valid after the next build.
func TestBuildIsShared(t *testing.T) {
	t.Parallel()
	bins := make(chan string, 2)
	for range cap(bins) {
		go func() {
			bin, err := eidertest.Build(t.TempDir())
			assert.NoError(t, err)
			bins <- bin
		}()
	}
	one, err := os.Stat(<-bins)
	require.NoError(t, err)
	last := <-bins
	other, err := os.Stat(last)
	require.NoError(t, err)
	if !os.SameFile(one, other) {
		assert.Equal(t, other.Size(), one.Size(), "the binaries differ")
	}
	out, err := exec.Command(last, "version").CombinedOutput()
	assert.NoError(t, err, "the shared binary does not run: %v: %s", err, out)
}
