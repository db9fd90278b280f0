package api_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestInterruptedDryRunIsNotDone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool {
		if r.Method == http.MethodPost && r.URL.Path != "/v1/sandboxes" {
			panic(http.ErrAbortHandler) // closes the connection without a response
		}
		return true
	})
	defer stop()

	for _, line := range []string{
		"zone rollback --dry-run zone.test 1", "zone create --dry-run new.test", "api /eider/v1/changes?dry_run=1 {}",
	} {
		t.Run(line, func(t *testing.T) {
			out, err := c.Run(append(strings.Fields(line), "--socket", socket)...)

			require.Error(t, err, out)
			assert.Contains(t, out, "not done")
			assert.NotContains(t, out, "unknown")
		})
	}
}

func TestDelegationsAreVerifiedAtOnceAndPrintedInOrder(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, refusingResolver(t))
	RunLines(t, c, "zone create a.zone.test", "zone create b.zone.test")

	var hasSecond atomic.Bool
	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool {
		if strings.Contains(r.URL.Path, "b.zone.test") {
			hasSecond.Store(true)
		}
		return !strings.Contains(r.URL.Path, "a.zone.test") || eidertest.Until("the second request", hasSecond.Load) == nil
	})
	defer stop()

	// The status does not matter.
	out, _ := TryShell(t, c, `printf 'a.zone.test\nb.zone.test\n' | eider zone delegation --json - --socket `+socket)
	_, rest, _ := strings.Cut(out, `"a.zone.test."`)
	assert.Contains(t, rest, `"b.zone.test."`, "want both reports in the order of the input")
	assert.NotContains(t, out, "interrupted", "want both reports in the order of the input")
}
