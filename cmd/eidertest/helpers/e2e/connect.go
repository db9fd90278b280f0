package e2e

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Connect runs `eider connect`, and returns its standard output. It retries if an election interferes.
func Connect(t *testing.T, c *eidertest.Cluster, args ...string) (text string) {
	t.Helper()
	testenv.Until(t, "the client is connected", func() bool {
		var stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), timelimit.Command(c.Bin), slices.Concat([]string{"connect", "-c", c.Config}, args)...)
		cmd.Dir = c.Dir
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil && !strings.Contains(stderr.String(), "not done") && !strings.Contains(stderr.String(), "outcome unknown") {
			t.Fatalf("connect %q: %v\n%s", args, err, &stderr)
		}
		text = string(out)
		return err == nil
	})
	return text
}
