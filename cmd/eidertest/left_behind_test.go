package eidertest_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// epochOf returns the epoch that a node reports, or 0 if it does not respond.
func epochOf(n *eidertest.Node) uint64 {
	var m memberList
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
	must(t, err)
	return list
}

// A node that missed a recovery and has a prefix of the recovered history rejoins automatically and
// keeps its data. Until a leader admits it, it is stale and not ready, and reports why.
func TestLeftBehindNodeRejoins(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	b, err := os.ReadFile(c.Config)
	must(t, err)
	var config map[string]any
	must(t, json.Unmarshal(b, &config))
	keys := config["nodes"].(map[string]any)["2"].(map[string]any)
	keys["stale_limit"], keys["stale_answer"] = "2s", "servfail"
	b, err = json.Marshal(config)
	must(t, err)
	must(t, os.WriteFile(c.Config, b, 0o644))
	must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
	for _, n := range c.Nodes {
		must(t, n.Start("-z", zoneFile(c)))
	}
	recovered, second, absent := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	for _, n := range c.Nodes {
		waitData(t, n, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	wantLine(t, recovered, "ADD: one.zone.test A 192.0.2.1", "OK")
	waitData(t, absent, "one.zone.test.", dns.TypeA, "192.0.2.1")
	_, err = absent.Stop()
	must(t, err)
	wantLine(t, recovered, "ADD: two.zone.test A 192.0.2.2", "OK")
	waitData(t, second, "two.zone.test.", dns.TypeA, "192.0.2.2")
	recovered.Kill()
	second.Kill()
	runEider(t, c, "cluster", "recover", "--yes", recovered.DataDir)
	must(t, recovered.Start())
	waitLeader(t, recovered)
	must(t, second.Start()) // it has the complete recovered history
	must(t, eidertest.Until("the second node rejoins as a voter", func() bool { return voterIDs(second) == "0 1" && epochOf(second) == 1 }))
	if countQuarantined(t, second, "store.db") != 0 || countQuarantined(t, second, "raft.db") != 1 {
		t.Errorf("want only the log in quarantine:\n%s", tail(second.Log(), 2000))
	}

	second.Kill() // now there is no leader to admit nodes
	must(t, eidertest.Until("no leader is left", func() bool {
		var s status
		return recovered.Get("/v1/status", &s) == nil && s.Leader == ""
	}))
	must(t, absent.Start())
	must(t, eidertest.Until("the absent node reports why it is not ready", func() bool {
		code, text := readiness(absent)
		return code == http.StatusServiceUnavailable && strings.Contains(text, "left behind by a recovery")
	}))
	must(t, eidertest.Until("the absent node is stale and follows stale_answer", func() bool {
		r, err := absent.Ask("udp", "one.zone.test", dns.TypeA)
		var st struct {
			Stale bool   `json:"stale"`
			Left  uint64 `json:"left_behind"`
		}
		return err == nil && r.Rcode == dns.RcodeServerFailure && absent.Get("/v1/status", &st) == nil && st.Stale && st.Left == 1
	}))
	got, err := absent.Line("ADD: none.zone.test A 192.0.2.9")
	must(t, err)
	if !strings.HasPrefix(got, "UNAVAILABLE") || !strings.Contains(got, "left behind by a recovery") {
		t.Errorf("a change at a node left behind: %s", got)
	}
	pid := absent.Pid()
	must(t, second.Start())
	must(t, eidertest.Until("three nodes are voters again", func() bool { return voterIDs(absent) == "0 1 2" && epochOf(absent) == 1 }))
	waitData(t, absent, "two.zone.test.", dns.TypeA, "192.0.2.2")
	if absent.Pid() != pid || countQuarantined(t, absent, "store.db") != 0 ||
		!logs(absent, "rejoining the recovered cluster with the existing checkpoint") {
		t.Errorf("the node did not keep its data:\n%s", tail(absent.Log(), 2000))
	}
	must(t, eidertest.Until("the node is ready", func() bool {
		code, text := readiness(absent)
		return code == http.StatusOK && text == "ready"
	}))
	wantLine(t, absent, "ADD: three.zone.test A 192.0.2.3", "OK")
}

// A node with changes that the recovered history lacks moves its files to quarantine and rejoins
// automatically without these changes.
func TestLeftBehindNodeDiscardsDivergentState(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	recovered := c.Nodes[0]
	wantLine(t, recovered, "ADD: one.zone.test A 192.0.2.1", "OK")
	waitData(t, recovered, "one.zone.test.", dns.TypeA, "192.0.2.1")
	_, err := recovered.Stop()
	must(t, err)
	for i := range 20 {
		must(t, eidertest.Until("the other two nodes commit a change", func() bool {
			got, err := c.Nodes[1].Line(fmt.Sprintf("ADD: left%d.zone.test A 192.0.2.2", i))
			return err == nil && strings.HasPrefix(got, "OK")
		}))
	}
	for _, n := range c.Nodes[1:] {
		waitData(t, n, "left19.zone.test.", dns.TypeA, "192.0.2.2")
	}
	for _, n := range c.Nodes[1:] { // only now: the follower learns of the commit from the leader
		n.Kill()
	}
	runEider(t, c, "cluster", "recover", "--yes", recovered.DataDir)
	must(t, recovered.Start())
	waitLeader(t, recovered)
	wantLine(t, recovered, "ADD: new.zone.test A 192.0.2.3", "OK")
	for _, n := range c.Nodes[1:] {
		must(t, n.Start())
	}
	for _, n := range c.Nodes[1:] {
		must(t, eidertest.Until("three nodes are voters again", func() bool { return voterIDs(n) == "0 1 2" && epochOf(n) == 1 }))
		waitData(t, n, "new.zone.test.", dns.TypeA, "192.0.2.3")
		waitData(t, n, "left0.zone.test.", dns.TypeA)
		if len(quarantinedFiles(t, n, "store.db", datadir.LeftBehindDir)) != 1 ||
			len(quarantinedFiles(t, n, "raft.db", datadir.LeftBehindDir)) != 1 ||
			!logs(n, "not part of the recovered history") {
			t.Errorf("node %s did not move its files to quarantine:\n%s", n.ID, tail(n.Log(), 3000))
		}
		must(t, eidertest.Until("the node is ready", func() bool {
			code, text := readiness(n)
			return code == http.StatusOK && text == "ready"
		}))
	}
	wantLine(t, c.Nodes[1], "ADD: all.zone.test A 192.0.2.4", "OK")
}
