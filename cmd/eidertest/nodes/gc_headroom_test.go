package nodes_test

import (
	"io"
	"net/http"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A node with a small heap raises GOGC to allow a fixed amount of garbage, and recalculates it
// after every collection.
func TestGCHeadroom(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	metric := regexp.MustCompile(`(?m)^go_gc_gogc_percent (\S+)$`)
	get := func(path string) string {
		r, err := http.Get("http://" + c.Nodes[0].HTTP + path)
		require.NoError(t, err)
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		require.NoError(t, err)
		return string(b)
	}

	gcPercent := func() float64 {
		m := metric.FindStringSubmatch(get("/metrics"))
		require.NotNil(t, m, "/metrics has no go_gc_gogc_percent")
		p, err := strconv.ParseFloat(m[1], 64)
		require.NoError(t, err)
		return p
	}

	assert.Greater(t, gcPercent(), float64(100))

	for range 3 {
		_, err := c.Nodes[0].Fetch("/debug/pprof/heap?gc=1", eidertest.Patience) // runs the garbage collector
		require.NoError(t, err)
	}

	testenv.Until(t, "GOGC stays above 100", func() bool { return gcPercent() > 100 })
}
