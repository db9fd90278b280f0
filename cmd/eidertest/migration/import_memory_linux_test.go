package migration_test

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The dry run of an import uses less than ten times the size of the file.
func TestImportMemory(t *testing.T) {
	t.Parallel()

	const size = 24 << 20
	var text strings.Builder
	text.WriteString("$TTL 60\n@ SOA ns.example. h.example. 1 2 3 4 5\n@ NS ns.example.\n")
	for i := 0; text.Len() < size; i++ {
		fmt.Fprintf(&text, "%x A 10.0.0.1\n", i)
	}

	for _, mode := range []string{"replace", "merge"} {
		t.Run(mode, func(t *testing.T) {
			c := NewCluster(t, 1, nil)
			require.NoError(t, c.StartAll())
			WaitLeaderKnown(t, c)
			Run(t, c, "zone", "create", "large.test")

			out, err := RunProgram(t, nil, text.String(), c.Bin, "api", "POST",
				"/eider/v1/zones/large.test/import?dry_run=1&mode="+mode, "-", "-c", c.Config, "--timeout=5m")
			require.NoError(t, err, out)
			require.Contains(t, out, `"dry_run":true`)

			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.Nodes[0].Pid()))
			require.NoError(t, err)
			peakKB, err := strconv.Atoi(regexp.MustCompile(`VmHWM:\s+(\d+) kB`).FindStringSubmatch(string(status))[1])
			require.NoError(t, err)

			t.Logf("%d MB for a file of %d MB", peakKB>>10, size>>20)
			assert.LessOrEqual(t, peakKB<<10, 10*size)
		})
	}
}
