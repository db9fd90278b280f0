package zones_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

// The delegation queries in docs/zones.md return what that page describes.
func TestManualDelegation(t *testing.T) {
	t.Parallel()
	parent := StartCluster(t, 1, nil)
	child := StartCluster(t, 1, nil)
	Run(t, parent, "zone", "create", "com", "--ns", "a.example.net")

	runQueries := func() string {
		t.Helper()
		lines := strings.NewReplacer("@192.0.2.53", "@"+parent.Nodes[0].Query, "@192.0.2.1",
			"@"+child.Nodes[0].Query).Replace(ManualBlock(t, "delegated:"))
		dir := t.TempDir()
		require.NoError(t, os.Symlink(timelimit.Command(Binary), filepath.Join(dir, "eider")))
		out, err := RunProgram(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH")}, "", "sh", "-eu", "-c", lines)
		require.NoError(t, err, "the commands of the manual failed:\n%s", out)
		return out
	}

	out := runQueries()
	assert.Contains(t, out, "status: NXDOMAIN", "without delegation and zone")
	assert.Contains(t, out, "status: REFUSED")

	Run(t, child, "zone", "create", "example.com", "--ns", "ns1.example.com=192.0.2.1", "--ns", "ns2.example.com=192.0.2.2")
	Run(t, parent, "record", "add", "example.com", "NS", "ns1.example.com")
	Run(t, parent, "record", "add", "ns1.example.com", "A", "192.0.2.1")
	out = runQueries()

	for _, want := range []string{
		";; AUTHORITY SECTION:\nexample.com.\t3600\tIN\tNS\tns1.example.com.",
		";; ADDITIONAL SECTION:\nns1.example.com.\t3600\tIN\tA\t192.0.2.1",
		"SOA\tns1.example.com.",
	} {
		assert.Contains(t, out, want, "with a delegation")
	}
}
