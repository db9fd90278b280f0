package eidertest_test

import (
	"os"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// startUpgradingCluster starts three nodes of a release with zone.test, and upgrades the first one.
func startUpgradingCluster(t *testing.T, commit string) *eidertest.Cluster {
	t.Helper()
	skipIfShort(t)
	old, err := eidertest.Released(commit)
	if err != nil {
		t.Skipf("release binary unavailable: %v", err)
	}
	c := newCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
	run(t, c, "key", "init-secret")
	for _, node := range c.Nodes {
		node.Bin = old
		must(t, node.Start())
	}
	run(t, c, "cluster", "wait", "--all")
	run(t, c, "zone", "load", zoneFile(c))
	restartWithBinary(t, c, c.Nodes[0], eider)
	return c
}

func restartWithBinary(t *testing.T, c *eidertest.Cluster, node *eidertest.Node, bin string) {
	t.Helper()
	_, err := node.Stop()
	must(t, err)
	node.Bin = bin
	must(t, node.Start())
	run(t, c, "cluster", "wait", "--all", "-n", node.ID)
}

// Release 0.3.0 accepts a record that 0.4.0 mistakes for a feature of level 6. This release
// applies it if an older leader has committed it, and refuses it as leader.
func TestKeywordInRecordDuringUpgrade(t *testing.T) {
	t.Parallel()
	c := startUpgradingCluster(t, "f4d0e8bb")
	upgraded, old := c.Nodes[0], c.Nodes[1]
	run(t, c, "view", "set", "office", "10.0.0.0/8")
	add := func(label string) string { return "ADD: " + label + `.zone.test@office TXT "v=app1 redirects=off"` }
	// addWithLeader returns the responses of the older node while leader is the leader throughout.
	addWithLeader := func(leader *eidertest.Node, lines ...string) (responses []string) {
		must(t, eidertest.Until("node "+leader.ID+" stays the leader", func() bool {
			run(t, c, "cluster", "transfer-leader", leader.ID)
			var err error
			responses, err = old.Lines(lines...)
			return err == nil && c.Nodes[leaderIndex(t, c)] == leader
		}))
		return responses
	}

	addWithLeader(old, add("applied"))
	requireSameStores(t, c)
	if out := run(t, c, "record", "list", "applied.zone.test", "--socket", upgraded.Socket); !strings.Contains(out, "redirects=off") {
		t.Errorf("the upgraded node lacks the record:\n%s", out)
	}

	responses := addWithLeader(upgraded,
		"BEGIN", "ADD: before.zone.test A 192.0.2.1", "COMMIT",
		"BEGIN", add("refused"), "COMMIT",
		"BEGIN", "ADD: after.zone.test A 192.0.2.1", "COMMIT")
	if got := responses[5]; !strings.HasPrefix(got, "REFUSED") || !strings.Contains(got, "upgrade") {
		t.Errorf("response to the disputed change: %s", got)
	}
	for _, got := range []string{responses[2], responses[8]} {
		if !strings.HasPrefix(got, "OK") && !strings.HasPrefix(got, "UNCHANGED") {
			t.Errorf("response to another change: %s", got)
		}
	}
	wantLine(t, upgraded, add("local"), "ERROR")
	mustFail(t, c, "could not undo", "record", "set", "applied.zone.test@office", "TXT", "x", "--confirm", "1h",
		"--socket", upgraded.Socket)
	run(t, c, "record", "set", "other.zone.test@office", "TXT", "x", "--confirm", "1h", "--socket", upgraded.Socket)
	requireSameStores(t, c)
}

// The steps of the changelog repair a cluster in which most nodes have skipped such a record. The
// emptied node must not replay the entry, which it would apply.
func TestRepairAfterKeywordInRecord(t *testing.T) {
	t.Parallel()
	c := startUpgradingCluster(t, "f4d0e8bb")
	skipping, err := eidertest.Released("ff0ed9c0")
	must(t, err)
	diverged := c.Nodes[1]
	run(t, c, "view", "set", "office", "10.0.0.0/8")
	restartWithBinary(t, c, c.Nodes[0], skipping)
	restartWithBinary(t, c, c.Nodes[2], skipping)
	must(t, eidertest.Until("the oldest node has committed the record as leader", func() bool {
		run(t, c, "cluster", "transfer-leader", diverged.ID)
		response, _ := diverged.Line(`ADD: cfg.zone.test@office TXT "v=app1 redirects=off"`)
		return strings.HasPrefix(response, "OK") || strings.HasPrefix(response, "UNCHANGED")
	}))
	run(t, c, "cluster", "wait", "--all")
	for _, node := range c.Nodes {
		restartWithBinary(t, c, node, eider)
	}
	for _, node := range c.Nodes {
		must(t, eidertest.Until("node "+node.ID+" has trimmed its log", func() bool {
			return strings.Contains(node.Log(), "removed log entries that earlier releases apply differently")
		}))
	}
	_, err = diverged.Stop()
	must(t, err)
	must(t, os.RemoveAll(diverged.DataDir))
	must(t, diverged.Start())
	run(t, c, "cluster", "wait", "--all")
	requireSameStores(t, c)
}
