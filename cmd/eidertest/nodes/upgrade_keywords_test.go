package nodes_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/clustertest/testenv"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// Release 0.3.0 accepts a record that 0.4.0 mistakes for a feature of level 6. This release
// applies it if an older leader has committed it, and refuses it as leader.
func TestLongKeywordInRecordDuringUpgrade(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c := StartUpgradingCluster(t, "f4d0e8bb")
	upgraded := c.Nodes[0]
	old := c.Nodes[1]
	Run(t, c, "view", "set", "office", "10.0.0.0/8")
	add := func(label string) string { return "ADD: " + label + `.zone.test@office TXT "v=app1 redirects=off"` }
	// addWithLeader returns the responses of the older node while leader is the leader throughout.
	addWithLeader := func(leader *eidertest.Node, lines ...string) (responses []string) {
		testenv.Until(t, "node "+leader.ID+" stays the leader", func() bool {
			Run(t, c, "cluster", "transfer-leader", leader.ID)
			var err error
			responses, err = old.Lines(lines...)
			return err == nil && c.Nodes[LeaderIndex(t, c)] == leader
		})
		return responses
	}

	addWithLeader(old, add("applied"))
	RequireSameStores(t, c)
	out := Run(t, c, "record", "list", "applied.zone.test", "--socket", upgraded.Socket)
	assert.Contains(t, out, "redirects=off", "the upgraded node lacks the record")

	responses := addWithLeader(upgraded,
		"BEGIN", "ADD: before.zone.test A 192.0.2.1", "COMMIT",
		"BEGIN", add("refused"), "COMMIT",
		"BEGIN", "ADD: after.zone.test A 192.0.2.1", "COMMIT")
	got := responses[5]
	assert.Regexp(t, "^REFUSED", got, "response to the disputed change")
	assert.Contains(t, got, "upgrade", "response to the disputed change")
	for _, got := range []string{responses[2], responses[8]} {
		assert.Regexp(t, "^(OK|UNCHANGED)", got, "response to another change")
	}
	WantLine(t, upgraded, add("local"), "ERROR")
	MustFail(t, c, "could not undo", "record", "set", "applied.zone.test@office", "TXT", "x", "--confirm", "1h",
		"--socket", upgraded.Socket)
	Run(t, c, "record", "set", "other.zone.test@office", "TXT", "x", "--confirm", "1h", "--socket", upgraded.Socket)
	RequireSameStores(t, c)
}

// The steps of the changelog repair a cluster in which most nodes have skipped such a record. The
// emptied node must not replay the entry, which it would apply.
func TestLongRepairAfterKeywordInRecord(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c := StartUpgradingCluster(t, "f4d0e8bb")
	skipping := ReleasedBinary(t, "ff0ed9c0")
	diverged := c.Nodes[1]
	Run(t, c, "view", "set", "office", "10.0.0.0/8")
	RestartWithBinary(t, c, c.Nodes[0], skipping)
	RestartWithBinary(t, c, c.Nodes[2], skipping)

	testenv.Until(t, "the oldest node has committed the record as leader", func() bool {
		Run(t, c, "cluster", "transfer-leader", diverged.ID)
		response, _ := diverged.Line(`ADD: cfg.zone.test@office TXT "v=app1 redirects=off"`)
		return strings.HasPrefix(response, "OK") || strings.HasPrefix(response, "UNCHANGED")
	})

	Run(t, c, "cluster", "wait", "--all")
	for _, node := range c.Nodes {
		RestartWithBinary(t, c, node, Binary)
	}

	for _, node := range c.Nodes {
		testenv.Until(t, "node "+node.ID+" has trimmed its log", func() bool {
			return strings.Contains(node.Log(), "removed log entries that earlier releases apply differently")
		})
	}

	_, err := diverged.Stop()
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(diverged.DataDir))
	require.NoError(t, diverged.Start())
	Run(t, c, "cluster", "wait", "--all")
	RequireSameStores(t, c)
}
