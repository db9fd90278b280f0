package nodes_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The texts differ in one bit.
const rightText, flippedText = "a bit of this text flips: 0", "a bit of this text flips: 1"

// flipInMemory changes rightText everywhere in the heap of a node, once it is also in its checkpoint.
func flipInMemory(t *testing.T, n *eidertest.Node) {
	t.Helper()
	testenv.Until(t, "the text is in the checkpoint", func() bool {
		var s NodeStatus
		return n.Get("/v1/status", &s) == nil && s.Checkpointed == s.Applied && len(n.Data("flips.zone.test.", dns.TypeTXT)) > 0
	})
	err := n.ReplaceInMemory([]byte(rightText), []byte(flippedText))
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip(err)
	}
	require.NoError(t, err)
}

func waitComparison(t *testing.T, n *eidertest.Node, what string, isWanted func(monitor.NodeStatus) bool) {
	t.Helper()
	var st monitor.NodeStatus
	err := eidertest.Until(what, func() bool {
		st = monitor.NodeStatus{}
		return n.Get("/v1/status", &st) == nil && isWanted(st)
	})
	require.NoError(t, err, "the last comparison was %+v\n%s", st.Content, Tail(n.Log(), 3000))
}

func waitHealthReports(t *testing.T, c *eidertest.Cluster, at *eidertest.Node, parts ...string) {
	t.Helper()
	out := ""
	err := eidertest.Until(fmt.Sprintf("health reports %q", parts), func() bool {
		out, _ = c.Run("cluster", "health", "--socket", at.Socket)
		for _, part := range parts {
			if !strings.Contains(out, part) {
				return false
			}
		}
		return true
	})
	require.NoError(t, err, "%v; the last health report was:\n%s", err, out)
}

// A leader with a flipped bit steps down, and replaces only its store while changes and queries
// continue. The second time, it waits for the operator, also after a restart.
func TestFlippedBitIsRepairedOnce(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the leader refuses to sign a damaged zone")
	c := StartCluster(t, 3, map[string]any{"limits": map[string]any{"verify_every": "1s"}})
	leader := LeaderIndex(t, c)
	n := c.Nodes[leader]
	other := c.Nodes[(leader+1)%3]
	WantLine(t, n, `ADD: flips.zone.test TXT "`+rightText+`"`, "OK")
	for _, node := range c.Nodes { // the others no longer need the entry from its memory
		WaitData(t, node, "flips.zone.test.", dns.TypeTXT, `"`+rightText+`"`)
	}

	RunEider(t, c, "acl", "add", "--socket", n.Socket, "--allow", "transfer", "--prefix", "127.0.0.0/8", "--zone", "zone.test")
	incarnation := func() string {
		var identity struct{ Incarnation string }
		text, err := os.ReadFile(filepath.Join(n.DataDir, "identity.json"))
		require.NoError(t, errors.Join(err, json.Unmarshal(text, &identity)))
		return identity.Incarnation
	}

	// The first flip is repaired.
	before := incarnation()
	flipInMemory(t, n)
	answersOrIsSilent := func(m *dns.Msg) bool { return len(m.Answer) == 1 || m.Rcode == dns.RcodeServerFailure }
	probe, err := n.Probe(50, "flips.zone.test.", dns.TypeTXT, answersOrIsSilent)
	require.NoError(t, err)
	added := 0

	waitComparison(t, n, "the store is replaced", func(st monitor.NodeStatus) bool {
		added++
		WantLine(t, other, fmt.Sprintf("ADD: h%d.zone.test A 192.0.2.1", added), "OK")
		return strings.Contains(n.Log(), "store replaced by that of the majority") && st.Diverged == 0
	})

	WaitData(t, n, "flips.zone.test.", dns.TypeTXT, `"`+rightText+`"`)
	require.NoError(t, probe.Stop())
	RequireSameStores(t, c)
	waitHealthReports(t, c, other, "node "+n.ID, "differed from that of the majority")

	// The node keeps the old store in quarantine, and its incarnation.
	saved, _ := filepath.Glob(filepath.Join(n.DataDir, "quarantine", "left-behind", "*"))
	require.Len(t, saved, 1, "saved files")

	_, err = store.Verify(saved[0])
	assert.NoError(t, err)
	after := incarnation()
	assert.Equal(t, before, after)
	assert.NotEmpty(t, after)

	// The second flip is left to the operator.
	_, err = n.Stop()
	require.NoError(t, err)
	require.NoError(t, n.Start())
	waitComparison(t, n, "the node is compared again", func(st monitor.NodeStatus) bool { return st.Content.Outcome == "equal" })
	flipInMemory(t, n)
	waitHealthReports(t, c, other, "CRITICAL", "node "+n.ID+": its data differs", "it was already repaired")
	waitComparison(t, n, "the node is stale", func(st monitor.NodeStatus) bool { return st.Staleness > 4 })
	waitSilent(t, n)

	r, err := n.Ask("tcp", "zone.test.", dns.TypeAXFR)
	require.NoError(t, err)
	assert.Equal(t, dns.RcodeServerFailure, r.Rcode, "the diverged node transfers the zone")

	out, err := c.Run("cluster", "transfer-leader", n.ID, "--socket", other.Socket)
	assert.Error(t, err, "the diverged node became the leader: %s", out)

	n.Kill() // its store differs
}

// A leader that finds damage in its memory sends no snapshots, so it has to make way for another node,
// long before the next comparison is due.
func TestDamagedLeaderDoesNotBlockASnapshot(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the leader refuses to sign a damaged zone")
	c := StartCluster(t, 3, map[string]any{"limits": map[string]any{"trailing_entries": 16, "snapshot_entries": 32}})
	leader := LeaderIndex(t, c)
	n := c.Nodes[leader]
	other := c.Nodes[(leader+1)%3]
	late := c.Nodes[(leader+2)%3]
	late.Kill()
	require.NoError(t, os.RemoveAll(late.DataDir))
	WantLine(t, n, `ADD: flips.zone.test TXT "`+rightText+`"`, "OK")
	for i := range 100 { // one log entry each
		WantLine(t, n, fmt.Sprintf("ADD: h%d.zone.test A 192.0.2.1", i), "OK")
	}
	for _, node := range []*eidertest.Node{n, other} {
		waitComparison(t, node, "the log is compacted", func(st monitor.NodeStatus) bool {
			return st.LogFirst > 50 && st.Content.Outcome == "equal"
		})
	}
	flipInMemory(t, n)
	WantLine(t, n, `ADD: flips.zone.test TXT "z"`, "OK")
	waitComparison(t, n, "the damage is in the file", func(st monitor.NodeStatus) bool { return st.Checkpointed == st.Applied })
	require.NoError(t, late.Start())
	WaitData(t, late, "flips.zone.test.", dns.TypeTXT, `"`+rightText+`"`, `"z"`)
	n.Kill() // its store may still differ
}

// A single node has no peers, but notices that its memory contradicts its checkpoint.
func TestSingleNodeNoticesFlippedBit(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"verify_every": "1s"}})
	n := c.Nodes[0]
	WantLine(t, n, `ADD: flips.zone.test TXT "`+rightText+`"`, "OK")
	flipInMemory(t, n)
	waitHealthReports(t, c, n, "CRITICAL", "the data in its memory has changed", "systemctl restart eider")
	_, err := n.Stop()
	require.NoError(t, err)
	require.NoError(t, n.Start())
	waitComparison(t, n, "the node is compared again", func(st monitor.NodeStatus) bool { return st.Content.Outcome == "equal" })
	WaitData(t, n, "flips.zone.test.", dns.TypeTXT, `"`+rightText+`"`)
}
