package deployment_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The manual's block about a new cluster runs unchanged except for the ports, and matches the
// commands that `cluster init` prints.
func TestManualInit(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("dig"); err != nil {
		t.Skip("dig is not installed")
	}

	block := ManualBlock(t, "init:")
	ports, err := eidertest.FreePorts(9)
	require.NoError(t, err)
	p := func(i int) string { return strconv.Itoa(ports[i]) }
	block = strings.NewReplacer(
		"127.0.0.1:4321:10053", "127.0.0.1:"+p(0)+":"+p(1)+":"+p(2),
		"127.0.0.1:4322:10063", "127.0.0.1:"+p(3)+":"+p(4)+":"+p(5),
		"127.0.0.1:4323:10073", "127.0.0.1:"+p(6)+":"+p(7)+":"+p(8),
		"127.0.0.1:8053", "127.0.0.1:"+p(2), "127.0.0.1:8054", "127.0.0.1:"+p(5), "127.0.0.1:8055", "127.0.0.1:"+p(8),
		"-p 10053", "-p "+p(1),
	).Replace(block)

	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	require.NoError(t, os.Symlink(Binary, filepath.Join(dir, "bin", "eider")))
	cmd := exec.Command("bash", "-c", "set -eu\ntrap 'kill -9 $(jobs -p) 2>/dev/null' EXIT\n"+block)
	cmd.Dir = dir
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "the commands of the manual failed:\n%s", out)
	assert.Contains(t, string(out), "IN\tA\t192.0.2.10\n", "dig did not return 192.0.2.10")

	// The printed commands are those of the manual.
	_, next, _ := strings.Cut(string(out), "\nnext:\n")
	next, _, _ = strings.Cut(next, "\n\n")
	_, lines, _ := strings.Cut(block, "\ncd ")
	want := "cd " + strings.TrimSpace(lines)
	assert.Equal(t, want, strings.TrimSpace(strings.ReplaceAll("\n"+next, "\n  ", "\n")))
}
