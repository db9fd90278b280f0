package nodes_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// None of 90 concurrent ADDs to one RRset on three nodes is lost, because the log contains the
// operation and not the resulting RRset.
func TestConcurrentAddsToOneRRset(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	var wg sync.WaitGroup
	want := []string{}

	for i := range 90 {
		addr := fmt.Sprintf("10.0.%d.%d", i/10, i%10)
		want = append(want, addr)
		wg.Go(func() {
			line := "ADD: many.zone.test A " + addr
			got := ""
			retried := false
			err := eidertest.Until(line, func() bool { // retry after an election; the change may have been applied
				var err error
				got, err = c.Nodes[i%3].Line(line)
				if err != nil || strings.HasPrefix(got, "UNAVAILABLE") {
					retried = true
					return false
				}
				return true
			})
			assert.NoError(t, err, "%s: got %s", line, got)

			wantResponse := "^OK"
			if retried {
				wantResponse = "^(OK|UNCHANGED)"
			}
			assert.Regexp(t, wantResponse, got, line)
		})
	}

	wg.Wait()
	for _, node := range c.Nodes {
		WaitData(t, node, "many.zone.test.", dns.TypeA, want...)
	}
}

// A zone file is imported only once: a removed record stays removed when the node restarts with the
// same file.
func TestRemoveStaysRemoved(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	WantLine(t, c.Nodes[1], "REMOVE: gone.zone.test A 192.0.2.99", "OK")
	WaitData(t, c.Nodes[0], "gone.zone.test.", dns.TypeA)
	for _, stop := range []func(){c.Nodes[0].Kill, func() { c.Nodes[0].Stop() }} {
		stop()
		require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
		WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
		WantLine(t, c.Nodes[0], "ADD: marker.zone.test TXT x", "")
		testenv.Until(t, "the node has skipped the zone file", func() bool {
			return strings.Contains(c.Nodes[0].Log(), "already exists")
		})
		WaitData(t, c.Nodes[0], "gone.zone.test.", dns.TypeA)
	}
}

// stopAttempts is the number of attempts in TestGracefulStop. An overloaded host is sometimes slow;
// a node that hangs always is.
const stopAttempts = 3

// On SIGTERM a node exits with status 0 within five seconds. A leader transfers leadership first.
func TestGracefulStop(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	var leader *eidertest.Node
	for try := 1; ; try++ {
		leader = c.Nodes[LeaderIndex(t, c)]
		took, err := leader.Stop()
		require.NoError(t, err, "the leader exited after %v with %v, want status 0", took, err)
		if took <= 5*time.Second {
			break
		}
		require.NotEqual(t, stopAttempts, try, "the leader exited after %v, want at most 5 s", took)
		require.NoError(t, leader.Start())
	}
	for _, node := range c.Nodes {
		if node != leader {
			waitWritable(t, node, "ADD: next.zone.test A 192.0.2.5")
		}
	}
	require.NoError(t, leader.Start())
	WaitData(t, leader, "next.zone.test.", dns.TypeA, "192.0.2.5")
}
