package nodes_test

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Two full nodes and a witness survive the loss of each one in turn: no query fails, changes
// continue, and no acknowledged change is lost.
func TestWitnessClusterSurvivesEachLoss(t *testing.T) {
	t.Parallel()
	c, witness, full := NewWitnessCluster(t)
	StartWitnessCluster(t, c)
	_, err := witness.Ask("tcp", "www.zone.test.", dns.TypeA)
	assert.Error(t, err, "the witness answers queries")

	WantLine(t, witness, "ADD: via-witness.zone.test A 192.0.2.1", "OK")
	load := StartWorkloadAt(t, WorkloadRates{Queries: 100, Changes: 50}, full...)
	leader, follower := WaitFullLeader(t, c)

	// Each full node fails in turn.
	for _, pair := range [][2]*eidertest.Node{{leader, follower}, {follower, leader}} {
		lost := pair[0]
		survivor := pair[1]
		load.Remove(lost)
		lost.Kill()
		load.WaitAckedBy(survivor)
		WaitFullLeader(t, c)
		require.NoError(t, lost.Start())
		RunEider(t, c, "cluster", "wait", "--all", SocketOption(lost))
		load.Add(lost)
		load.WaitAckedBy(full...)
	}

	// The witness fails.
	witness.Kill()
	load.WaitAckedBy(full...)
	out := RunEider(t, c, "cluster", "status", SocketOption(leader))
	assert.Regexp(t, `(?m)^0 +unreachable,witness `, out)

	require.NoError(t, witness.Start())
	load.StopAndVerify(full...)
	RunEider(t, c, "cluster", "wait", "--all", SocketOption(witness))
	out = RunEider(t, c, "cluster", "status", SocketOption(leader))
	assert.Regexp(t, `(?m)^0 +\w+,witness +yes `, out)
	assert.Equal(t, 1, strings.Count(out, ",witness"), out)
}

// If only the witness has the last changes, it leads until the full node has them.
func TestWitnessHasOnlyCopyOfLastChange(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil) // the witness gets the flag in place of the key "witness"
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	witness := c.Nodes[0]

	StartWitnessCluster(t, c, "--witness")
	leader, behind := WaitFullLeader(t, c)
	load := startWorkload(t, leader)
	load.WaitProgress()
	behind.Kill()
	load.WaitProgress()
	WantLine(t, leader, "ADD: last.zone.test A 192.0.2.9", "OK")
	load.Remove(leader)
	leader.Kill()

	transfers := strings.Count(witness.Log(), "witness transferred leadership")
	require.NoError(t, behind.Start())
	WaitData(t, behind, "last.zone.test.", dns.TypeA, "192.0.2.9")
	load.Add(behind)
	testenv.Until(t, "the witness transfers leadership", func() bool {
		return strings.Count(witness.Log(), "witness transferred leadership") > transfers
	})
	WaitFullLeader(t, c)
	load.WaitAckedBy(behind)
	require.NoError(t, leader.Start())
	load.StopAndVerify(leader, behind)

	out := RunEider(t, c, "config", "reload", SocketOption(witness))
	assert.NotContains(t, out, "query_loc", "a reload ignores --witness")
	assert.NotContains(t, out, "witness")
	assert.Contains(t, RunEider(t, c, "cluster", "status", SocketOption(witness)), ",witness")
}

// A leader that chooses its successor takes a full node.
func TestWitnessIsNotChosenAsSuccessor(t *testing.T) {
	t.Parallel()
	c, witness, _ := NewWitnessCluster(t)
	StartWitnessCluster(t, c)
	transfers := func() int { return strings.Count(witness.Log(), "witness transferred leadership") }
	before := transfers()
	for range 4 {
		leader, other := WaitFullLeader(t, c)
		RunEider(t, c, "cluster", "wait", "--all", SocketOption(leader))
		out := RunEider(t, c, "cluster", "transfer-leader", SocketOption(leader))
		require.Same(t, other, c.Nodes[LeaderIndex(t, c)], "node %s does not lead after the transfer: %s", other.ID, out)
	}
	leader, other := WaitFullLeader(t, c)
	leader.Signal(syscall.SIGTERM)
	leader.Wait(eidertest.Patience)
	now := c.Nodes[LeaderIndex(t, c)]
	assert.Same(t, other, now)
	assert.Equal(t, before, transfers())

	// An operator may choose the witness, which returns the leadership.
	RunEider(t, c, "cluster", "transfer-leader", witness.ID, SocketOption(other))
	testenv.Until(t, "the witness transfers leadership", func() bool { return transfers() > before })
}

// A witness joins a running cluster with a configuration that has no query_loc.
func TestWitnessJoins(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 2, nil)
	witness := AddNode(t, c, "2", map[string]any{"witness": true, "query_loc": nil}, c.Nodes[0])
	RunEider(t, c, "cluster", "admit", "2", "--wait", SocketOption(c.Nodes[0]))
	WaitVoters(t, witness, "0 1 2")
	witness.Kill()
	testenv.Until(t, "the other nodes remember that it is a witness", func() bool {
		return strings.Contains(RunEider(t, c, "cluster", "status", SocketOption(c.Nodes[LeaderIndex(t, c)])), "unreachable,witness")
	})
	require.NoError(t, witness.Start()) // a member needs no --join
	RunEider(t, c, "cluster", "wait", "--all", SocketOption(witness))
	out, err := c.Run("node", "--witness")
	require.Error(t, err, "a witness without a cluster")
	assert.Contains(t, out, "a witness cannot be the only node", "a witness without a cluster")
}

// The last full node stays in the cluster, since a witness answers no queries.
func TestLastFullNodeCannotLeave(t *testing.T) {
	t.Parallel()
	c, witness, _ := NewWitnessCluster(t)
	StartWitnessCluster(t, c)
	last, other := WaitFullLeader(t, c)
	refused := func(want string, args ...string) {
		t.Helper()
		out, err := c.Run(args...)
		require.Error(t, err, out)
		require.Contains(t, out, want, "%v", args)
	}
	RunEider(t, c, "cluster", "leave", SocketOption(other))
	refused("is the last full node", "cluster", "leave", SocketOption(last))
	refused("is the last full node", "cluster", "remove", last.ID, "--force", SocketOption(witness))
	refused("is the last full node", "cluster", "remove", last.ID, "--force", SocketOption(last))
	WaitData(t, last, "www.zone.test.", dns.TypeA, "192.0.2.80")
	RunEider(t, c, "cluster", "leave", SocketOption(witness))
}
