package core_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Every node accepts changes on its admin socket and on standard input, and all nodes serve them.
func TestChangeAtEveryNode(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	want := []string{}
	for i, node := range c.Nodes {
		WantLine(t, node, fmt.Sprintf("ADD: all.zone.test 60 IN A 192.0.2.%d", 10+i), "OK index=")
		require.NoError(t, node.Type(fmt.Sprintf("ADD: all.zone.test A 192.0.2.%d\n", 20+i)))
		testenv.Until(t, "a response on standard output", func() bool { return strings.Contains(node.Output(), "OK index=") })
		want = append(want, fmt.Sprintf("192.0.2.%d", 10+i), fmt.Sprintf("192.0.2.%d", 20+i))
	}
	for _, node := range c.Nodes {
		WaitData(t, node, "all.zone.test.", dns.TypeA, want...)
	}
	require.NoError(t, c.Nodes[1].CloseInput())
	WantLine(t, c.Nodes[1], "REMOVE: all.zone.test A", "OK index=")
	for _, node := range c.Nodes {
		WaitData(t, node, "all.zone.test.", dns.TypeA)
	}
}

// If two of three nodes are killed under load, the third answers every query, refuses changes and
// serves no uncommitted one. Changes work again when one node is back.
func TestKillTwoOfThree(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	leader := LeaderIndex(t, c)
	second := c.Nodes[(leader+1)%3]
	survivor := c.Nodes[(leader+2)%3]
	isCorrect := func(m *dns.Msg) bool {
		return m.Rcode == dns.RcodeSuccess && m.Authoritative && len(m.Answer) == 1 && strings.HasSuffix(m.Answer[0].String(), "192.0.2.80")
	}

	var probes []*eidertest.Probe
	for _, node := range []*eidertest.Node{second, survivor} {
		p, err := node.Probe(200, "www.zone.test.", dns.TypeA, isCorrect)
		require.NoError(t, err)
		probes = append(probes, p)
	}

	c.Nodes[leader].Kill()
	LeaderIndex(t, c)
	WantLine(t, survivor, "ADD: two.zone.test A 192.0.2.2", "OK")
	require.NoError(t, probes[0].Stop()) // before its node is killed
	second.Kill()

	WantLine(t, survivor, "ADD: lost.zone.test A 192.0.2.3", "UNAVAILABLE")
	WantLine(t, survivor, "REMOVE: www.zone.test A", "UNAVAILABLE")
	r, err := survivor.Ask("udp", "lost.zone.test.", dns.TypeA)
	require.NoError(t, err)
	assert.Equal(t, dns.RcodeNameError, r.Rcode, "an uncommitted change is visible")

	require.NoError(t, probes[1].Stop())

	require.NoError(t, c.Nodes[leader].Start())
	WantLine(t, survivor, "ADD: back.zone.test A 192.0.2.4", "OK")

	WaitData(t, c.Nodes[leader], "back.zone.test.", dns.TypeA, "192.0.2.4")
	require.NoError(t, second.Start())
	WaitData(t, second, "back.zone.test.", dns.TypeA, "192.0.2.4")
	WaitData(t, second, "www.zone.test.", dns.TypeA, "192.0.2.80")
}

// All nodes get SIGKILL in the middle of 1,000 changes. A node that restarts alone serves
// everything that it had applied. With all nodes back, no acknowledged change is lost and every
// change is atomic.
func TestRacedKillAllInTheMiddle(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"bolt", "wal"} {
		t.Run("log_store="+kind, func(t *testing.T) { killAllInTheMiddle(t, kind) })
	}
}

func killAllInTheMiddle(t *testing.T, logStore string) {
	c := StartCluster(t, 3, map[string]any{"log_store": logStore})
	const changes = 1000
	var acked [changes]atomic.Bool
	var count atomic.Int64
	half := make(chan struct{})
	var wg sync.WaitGroup

	for w := range 6 {
		wg.Go(func() {
			for i := w; i < changes; i += 6 {
				// A transaction adds both names or neither.
				lines := []string{
					"BEGIN", fmt.Sprintf("ADD: a%d.zone.test A 192.0.2.1", i), fmt.Sprintf("ADD: b%d.zone.test A 192.0.2.1", i), "COMMIT",
				}
				responses, err := c.Nodes[w%3].Lines(lines...)
				if err != nil {
					return // the node was killed
				}

				if strings.HasPrefix(responses[3], "OK") {
					acked[i].Store(true)
					if count.Add(1) == changes/2 {
						close(half)
					}
				}
			}
		})
	}

	select {
	case <-half:
	case <-time.After(2 * eidertest.Patience):
		require.FailNow(t, "timed out waiting for 500 changes")
	}

	var applied NodeStatus
	require.NoError(t, c.Nodes[0].Get("/v1/status", &applied))
	c.StopAll()
	wg.Wait()

	// Alone, a node gets back to where it was.
	require.NoError(t, c.Nodes[0].Start())
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	var restarted NodeStatus
	err := eidertest.Until("the node has reapplied its log", func() bool { // on a slow host it answers queries before that
		return c.Nodes[0].Get("/v1/status", &restarted) == nil && restarted.Applied >= applied.Applied
	})
	require.NoError(t, err, "the node is a %s at index %d; before the kill it had applied %d", restarted.Role, restarted.Applied,
		applied.Applied)
	assert.NotEqual(t, "leader", restarted.Role)

	require.NoError(t, c.Nodes[1].Start())
	require.NoError(t, c.Nodes[2].Start())
	LeaderIndex(t, c)
	RequireSameStores(t, c)

	lost := 0
	partial := 0
	for i := range changes {
		a := len(c.Nodes[i%3].Data(fmt.Sprintf("a%d.zone.test.", i), dns.TypeA))
		b := len(c.Nodes[i%3].Data(fmt.Sprintf("b%d.zone.test.", i), dns.TypeA))
		if a != b {
			partial++
		}
		if acked[i].Load() && a != 1 {
			lost++
		}
	}
	assert.Zero(t, lost, "lost changes, of %d that were acknowledged", count.Load())
	assert.Zero(t, partial, "partially applied changes")
}

// A node with a wiped data directory and a node that fell behind the compacted log both catch up
// from a snapshot while the others keep serving.
func TestWipedAndLaggingNodes(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"limits": map[string]any{"trailing_entries": 50, "snapshot_entries": 100}})
	leader := LeaderIndex(t, c)
	wiped := c.Nodes[(leader+1)%3]
	lagging := c.Nodes[(leader+2)%3]
	lagging.Kill()

	for round := range 20 {
		lines := make([]string, 20)
		for i := range lines {
			lines[i] = fmt.Sprintf("ADD: r%d-%d.zone.test A 192.0.2.1", round, i)
		}
		for _, line := range lines { // one at a time: one log entry each
			WantLine(t, c.Nodes[leader], line, "OK")
		}
	}

	for _, node := range []*eidertest.Node{c.Nodes[leader], wiped} { // either may be the leader by now
		testenv.Until(t, "the log is compacted", func() bool {
			var s struct {
				FirstLog uint64 `json:"log_first"`
			}
			return node.Get("/v1/status", &s) == nil && s.FirstLog > 100
		})
	}

	require.NoError(t, lagging.Start())
	WaitData(t, lagging, "r19-19.zone.test.", dns.TypeA, "192.0.2.1")
	testenv.Until(t, "the lagging node installs a snapshot", func() bool {
		return strings.Contains(lagging.Log(), "installed a snapshot")
	})

	wiped.Kill()
	require.NoError(t, os.RemoveAll(wiped.DataDir))
	require.NoError(t, wiped.Start())
	WaitData(t, wiped, "r0-0.zone.test.", dns.TypeA, "192.0.2.1")
	WaitData(t, wiped, "www.zone.test.", dns.TypeA, "192.0.2.80")
	WantLine(t, c.Nodes[leader], "ADD: after.zone.test A 192.0.2.1", "OK")
	WaitData(t, wiped, "after.zone.test.", dns.TypeA, "192.0.2.1")

	type member struct {
		ID    string `json:"id"`
		Voter bool   `json:"voter"`
	}
	isNonVoter := func(m member) bool { return !m.Voter }
	testenv.Until(t, "the wiped node is a voter again", func() bool {
		var s struct {
			Nodes []member `json:"nodes"`
		}
		return c.Nodes[leader].Get("/v1/cluster", &s) == nil && len(s.Nodes) == 3 && !slices.ContainsFunc(s.Nodes, isNonVoter)
	})
}
