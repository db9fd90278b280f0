package nodes_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// UDP workers request a higher scheduling priority unless worker_nice is 0. /metrics reports the
// method in use.
func TestUDPWorkerPriority(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("worker priority is only supported on Linux")
	}
	const workers = 2
	methods := []string{"nothing", "nice", "slice", "nice and slice"}

	tests := []struct {
		rule  string
		nice  any
		count int
	}{
		{rule: "by default", nice: nil, count: workers},
		{rule: "worker_nice 0 keeps the normal priority", nice: 0, count: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			limits := map[string]any{"workers": workers}
			if tt.nice != nil {
				limits["worker_nice"] = tt.nice
			}
			c := StartCluster(t, 1, map[string]any{"limits": limits})
			node := c.Nodes[0]

			testenv.Until(t, "all workers have started", func() bool {
				r, err := http.Get("http://" + node.HTTP + "/metrics")
				require.NoError(t, err)
				defer r.Body.Close()

				text, err := io.ReadAll(r.Body)
				require.NoError(t, err)
				if tt.count == 0 { // the node has already answered a query
					return !strings.Contains(string(text), "\neider_dns_udp_workers{")
				}

				for _, method := range methods {
					if strings.Contains(string(text), fmt.Sprintf("\neider_dns_udp_workers{ahead_by=%q} %d\n", method, tt.count)) {
						return true
					}
				}
				return false
			})
		})
	}
}

// While UDP queries arrive, a node raises GOMAXPROCS above the CPU count so that workers never wait
// for the Go scheduler. It restores the value when the queries stop.
func TestGOMAXPROCSRisesDuringQueries(t *testing.T) {
	t.Parallel()
	if os.Getenv("GOMAXPROCS") != "" {
		t.Skip("nodes do not change a GOMAXPROCS that is set in the environment")
	}
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	before := runtime.GOMAXPROCS(0) // the node's value may already be higher: startCluster queried it
	conn, err := net.Dial("udp", node.Query)
	require.NoError(t, err)
	defer conn.Close()
	query, err := new(dns.Msg).SetQuestion("www.example.org.", dns.TypeA).Pack()
	require.NoError(t, err)
	testenv.Until(t, "GOMAXPROCS is raised", func() bool {
		for range 200 {
			_, err := conn.Write(query)
			require.NoError(t, err)
		}
		return MetricValue(t, node, "go_sched_gomaxprocs_threads") >= before+4 // and one for each worker, if there are few
	})
	testenv.Until(t, "GOMAXPROCS is restored", func() bool { return MetricValue(t, node, "go_sched_gomaxprocs_threads") == before })
}
