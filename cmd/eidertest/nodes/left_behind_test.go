package nodes_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// epochOf returns the epoch that a node reports, or 0 if it does not respond.
func epochOf(n *eidertest.Node) uint64 {
	var m MemberList
	if n.Get("/v1/members", &m) != nil {
		return 0
	}
	return m.Epoch
}

// countQuarantined counts the quarantined copies of a file, including those from a recovery.
func countQuarantined(t *testing.T, n *eidertest.Node, file string) int {
	t.Helper()
	return len(quarantinedFiles(t, n, file, "")) + len(quarantinedFiles(t, n, file, datadir.LeftBehindDir))
}

func quarantinedFiles(t *testing.T, n *eidertest.Node, file, subdir string) []string {
	t.Helper()
	list, err := filepath.Glob(filepath.Join(n.DataDir, datadir.QuarantineDir, subdir, file+"-*"))
	require.NoError(t, err)
	return list
}

// A node that missed a recovery and has a prefix of the recovered history rejoins automatically and
// keeps its data. Until a leader admits it, it is stale and not ready, and reports why.
func TestLeftBehindNodeRejoins(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil)
	b, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	var config map[string]any
	require.NoError(t, json.Unmarshal(b, &config))
	keys := config["nodes"].(map[string]any)["2"].(map[string]any)
	keys["stale_limit"] = "2s"
	keys["stale_answer"] = "servfail"
	b, err = json.Marshal(config)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, b, 0o644))

	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	for _, n := range c.Nodes {
		require.NoError(t, n.Start("-z", ZoneFile(c)))
	}

	recovered := c.Nodes[0]
	second := c.Nodes[1]
	absent := c.Nodes[2]
	for _, n := range c.Nodes {
		WaitData(t, n, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}

	// One node misses a change and the recovery.
	WantLine(t, recovered, "ADD: one.zone.test A 192.0.2.1", "OK")
	WaitData(t, absent, "one.zone.test.", dns.TypeA, "192.0.2.1")
	_, err = absent.Stop()
	require.NoError(t, err)
	WantLine(t, recovered, "ADD: two.zone.test A 192.0.2.2", "OK")
	WaitData(t, second, "two.zone.test.", dns.TypeA, "192.0.2.2")
	recovered.Kill()
	second.Kill()
	RunEider(t, c, "cluster", "recover", "--yes", recovered.DataDir)
	require.NoError(t, recovered.Start())
	WaitLeader(t, recovered)

	t.Run("a node with the complete history discards only its log", func(t *testing.T) {
		require.NoError(t, second.Start())
		testenv.Until(t, "the second node rejoins as a voter", func() bool {
			return VoterIDs(second) == "0 1" && epochOf(second) == 1
		})
		assert.Zero(t, countQuarantined(t, second, "store.db"), "want only the log in quarantine:\n%s", Tail(second.Log(), 2000))
		assert.Equal(t, 1, countQuarantined(t, second, "raft.db"), "log:\n%s", Tail(second.Log(), 2000))
	})

	t.Run("without a leader, the absent node is stale and reports why", func(t *testing.T) {
		second.Kill()
		testenv.Until(t, "no leader is left", func() bool {
			var s NodeStatus
			return recovered.Get("/v1/status", &s) == nil && s.Leader == ""
		})

		require.NoError(t, absent.Start())
		testenv.Until(t, "the absent node reports why it is not ready", func() bool {
			code, text := Readiness(absent)
			return code == http.StatusServiceUnavailable && strings.Contains(text, "left behind by a recovery")
		})

		testenv.Until(t, "the absent node is stale and follows stale_answer", func() bool {
			r, err := absent.Ask("udp", "one.zone.test", dns.TypeA)
			var st struct {
				Stale bool   `json:"stale"`
				Left  uint64 `json:"left_behind"`
			}
			return err == nil && r.Rcode == dns.RcodeServerFailure && absent.Get("/v1/status", &st) == nil && st.Stale && st.Left == 1
		})

		got, err := absent.Line("ADD: none.zone.test A 192.0.2.9")
		require.NoError(t, err)
		assert.Regexp(t, "^UNAVAILABLE", got, "a change at a node left behind")
		assert.Contains(t, got, "left behind by a recovery")
	})

	t.Run("with a leader, it rejoins and keeps its data", func(t *testing.T) {
		pid := absent.Pid()
		require.NoError(t, second.Start())
		testenv.Until(t, "three nodes are voters again", func() bool { return VoterIDs(absent) == "0 1 2" && epochOf(absent) == 1 })
		WaitData(t, absent, "two.zone.test.", dns.TypeA, "192.0.2.2")
		assert.Equal(t, pid, absent.Pid(), "the process exited:\n%s", Tail(absent.Log(), 2000))
		assert.Zero(t, countQuarantined(t, absent, "store.db"), "log:\n%s", Tail(absent.Log(), 2000))
		assert.True(t, Logs(absent, "rejoining the recovered cluster with the existing checkpoint"), "log:\n%s", Tail(absent.Log(), 2000))

		testenv.Until(t, "the node is ready", func() bool {
			code, text := Readiness(absent)
			return code == http.StatusOK && text == "ready"
		})

		WantLine(t, absent, "ADD: three.zone.test A 192.0.2.3", "OK")
	})
}

// A node with changes that the recovered history lacks moves its files to quarantine and rejoins
// automatically without these changes.
func TestRacedLeftBehindNodeDiscardsDivergentState(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	recovered := c.Nodes[0]
	WantLine(t, recovered, "ADD: one.zone.test A 192.0.2.1", "OK")
	WaitData(t, recovered, "one.zone.test.", dns.TypeA, "192.0.2.1")
	_, err := recovered.Stop()
	require.NoError(t, err)

	for i := range 20 {
		testenv.Until(t, "the other two nodes commit a change", func() bool {
			got, err := c.Nodes[1].Line(fmt.Sprintf("ADD: left%d.zone.test A 192.0.2.2", i))
			return err == nil && strings.HasPrefix(got, "OK")
		})
	}

	for _, n := range c.Nodes[1:] {
		WaitData(t, n, "left19.zone.test.", dns.TypeA, "192.0.2.2")
	}
	for _, n := range c.Nodes[1:] { // only now: the follower learns of the commit from the leader
		n.Kill()
	}

	// The cluster is recovered from the node that lacks these changes.
	RunEider(t, c, "cluster", "recover", "--yes", recovered.DataDir)
	require.NoError(t, recovered.Start())
	WaitLeader(t, recovered)
	WantLine(t, recovered, "ADD: new.zone.test A 192.0.2.3", "OK")
	for _, n := range c.Nodes[1:] {
		require.NoError(t, n.Start())
	}

	for _, n := range c.Nodes[1:] {
		testenv.Until(t, "three nodes are voters again", func() bool { return VoterIDs(n) == "0 1 2" && epochOf(n) == 1 })
		WaitData(t, n, "new.zone.test.", dns.TypeA, "192.0.2.3")
		WaitData(t, n, "left0.zone.test.", dns.TypeA)
		assert.Len(t, quarantinedFiles(t, n, "store.db", datadir.LeftBehindDir), 1, "node %s:\n%s", n.ID, Tail(n.Log(), 3000))
		assert.Len(t, quarantinedFiles(t, n, "raft.db", datadir.LeftBehindDir), 1, "node %s:\n%s", n.ID, Tail(n.Log(), 3000))
		assert.True(t, Logs(n, "not part of the recovered history"), "node %s:\n%s", n.ID, Tail(n.Log(), 3000))

		testenv.Until(t, "the node is ready", func() bool {
			code, text := Readiness(n)
			return code == http.StatusOK && text == "ready"
		})
	}

	WantLine(t, c.Nodes[1], "ADD: all.zone.test A 192.0.2.4", "OK")

	health, _ := c.Run("cluster", "health", SocketOption(c.Nodes[1]))
	_, advice, _ := strings.Cut(health, "sudo eider restore --dry-run --exact ")
	backup, _, _ := strings.Cut(advice, "`")
	out, _ := c.Run("restore", "--dry-run", "--exact", backup, SocketOption(c.Nodes[1]))
	assert.Contains(t, out, "left0", "the advice does not show the discarded changes:\n%s", health)
}
