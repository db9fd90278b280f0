package deployment_test

import (
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// `make release` is reproducible in any directory and on any host, and needs no network. This test
// covers the files for this platform; `make release-check` covers all.
func TestLongReleaseIsReproducible(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	RequireTools(t, "git", "hostname")
	RequireNamespaces(t)
	nfpm := releaseTool(t, "nfpm")
	var checksums []string
	source := "../../.."

	for _, path := range []string{"here", "some/where/else"} {
		tree := filepath.Join(t.TempDir(), path)
		if out, err := exec.Command("git", "clone", "-q", source, tree).CombinedOutput(); err != nil {
			t.Skipf("cannot clone the source tree: %v: %s", err, out)
		}
		source = tree // same commit, even if the original tree changes
		require.NoError(t, os.Mkdir(filepath.Join(tree, "bin"), 0o755))
		require.NoError(t, os.Symlink(nfpm, filepath.Join(tree, "bin", "nfpm")))
		cmd := exec.Command("unshare", "--net", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, filepath.Base(path),
			"make", "archives", "packages", "image", "chart", "sums",
			"VERSION=v1.2.3", "SYSTEMS=linux-"+runtime.GOARCH, "LINUX="+runtime.GOARCH)

		cmd.Dir = tree
		cmd.Env = append(os.Environ(), "GOPROXY=off")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "building the release failed:\n%s", out)
		sums, err := os.ReadFile(filepath.Join(tree, "dist", "SHA256SUMS"))
		require.NoError(t, err)
		checksums = append(checksums, string(sums))

		binary, err := elf.Open(filepath.Join(tree, "dist", "linux-"+runtime.GOARCH, "eider"))
		require.NoError(t, err)
		assert.False(t, slices.ContainsFunc(binary.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }),
			"the binary is not static")

		binary.Close()

		trial := exec.Command("sh", "-ec", "tar xf eider-1.2.3-linux-*.tar.gz; cd eider-1.2.3-linux-*/; bin/eider version; "+
			"ls docs/README.md cmd/eider/README.md; ! find . -name '*.go' | grep .")
		trial.Dir = filepath.Join(tree, "dist")
		out, err = trial.CombinedOutput()
		assert.NoError(t, err, "the archive must have bin/eider, the manual and no Go files:\n%s", out)
	}
	assert.Equal(t, checksums[1], checksums[0], "releases built in two directories differ")
}
