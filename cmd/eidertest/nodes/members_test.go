package nodes_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// lightLoad is enough to overlap every step of a test without overloading a busy host.
var lightLoad = WorkloadRates{Queries: 20, Changes: 20}

func startWorkload(t *testing.T, nodes ...*eidertest.Node) *Workload {
	return StartWorkloadAt(t, lightLoad, nodes...)
}

// A cluster grows from one node to five and shrinks to three under load. No acknowledged change is
// lost and no query fails.
func TestGrowAndShrink(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	load := startWorkload(t, c.Nodes[0])

	for i := 1; i < 5; i++ {
		id := fmt.Sprint(i)
		if i%2 == 1 { // approve before the join request; otherwise after it
			out := RunEider(t, c, "cluster", "admit", id, SocketOption(c.Nodes[0]))
			assert.Contains(t, out, "node "+id+" has not requested to join yet; start it with --join "+c.Nodes[0].Raft,
				"approval before the join request")
		}
		node := AddNode(t, c, id, nil, c.Nodes[i/2])
		if i%2 == 0 {
			testenv.Until(t, "node "+id+" requests to join", func() bool {
				var m MemberList
				return c.Nodes[i-1].Get("/v1/members", &m) == nil && len(m.JoinRequests) == 1 && m.JoinRequests[0].ID == id
			})
			RunEider(t, c, "cluster", "admit", id, "--wait", SocketOption(c.Nodes[i-1]))
		}

		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
		load.Add(node)
		testenv.Until(t, "all nodes are voters", func() bool { return len(strings.Fields(VoterIDs(node))) == i+1 })
		load.WaitProgress()
	}

	// The leader leaves.
	leader := c.Nodes[LeaderIndex(t, c)]
	remaining := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *eidertest.Node) bool { return n == leader })
	load.Remove(leader)
	RunEider(t, c, "cluster", "leave", SocketOption(leader)) // the leader can leave, even right after a promotion
	require.True(t, leader.Wait(eidertest.Patience), "the node that left is still running")

	_, err := leader.Stop()
	assert.NoError(t, err)
	load.WaitProgress()

	// A dead node is removed.
	load.Remove(remaining[0])
	remaining[0].Kill()
	RunEider(t, c, "cluster", "remove", remaining[0].ID, SocketOption(remaining[1]))
	remaining = remaining[1:]
	load.WaitProgress()
	for _, n := range remaining {
		testenv.Until(t, "node "+n.ID+" reports three voters", func() bool { return len(strings.Fields(VoterIDs(n))) == 3 })
	}

	_, err = c.Run("cluster", "wait", "--all", SocketOption(remaining[0]))
	assert.NoError(t, err, "cluster wait --all waits for removed nodes")

	before := len(leader.Log())
	require.NoError(t, leader.Start()) // its data directory can never rejoin
	assert.True(t, leader.Wait(eidertest.Patience), "the node that left started again:\n%s", Tail(leader.Log(), 1000))
	assert.Contains(t, leader.Log(), "removed from cluster")
	assert.NotContains(t, leader.Log()[before:], "msg=answering")

	// examples/eider.service does not restart on this status
	_, err = leader.Stop()
	assert.EqualError(t, err, "exit status 2")

	load.StopAndVerify(remaining...)
}

// One command replaces a dead node, whose data directory can never rejoin.
func TestReplaceDeadNode(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	load := startWorkload(t, c.Nodes...)
	load.WaitProgress()

	dead := c.Nodes[(LeaderIndex(t, c)+1)%3]
	others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *eidertest.Node) bool { return n == dead })
	load.Remove(dead)
	dead.Kill()
	replacement := AddNode(t, c, "9", nil, others...)
	RunEider(t, c, "cluster", "replace", dead.ID, "9", SocketOption(others[0]))
	want := fmt.Sprintf("%s %s 9", others[0].ID, others[1].ID)
	for _, n := range append(others, replacement) {
		testenv.Until(t, "the new node has replaced the old one", func() bool { return VoterIDs(n) == want })
	}

	load.WaitProgress()
	require.NoError(t, dead.Start())
	assert.True(t, dead.Wait(eidertest.Patience), "the replaced node started again:\n%s", Tail(dead.Log(), 1000))
	assert.Contains(t, dead.Log(), "removed")

	require.NoError(t, os.RemoveAll(dead.DataDir)) // even an empty node needs approval
	require.NoError(t, dead.Start())
	testenv.Until(t, "the log suggests the join command", func() bool {
		return strings.Contains(dead.Log(), "eider cluster admit "+dead.ID)
	})
	dead.Kill()
	load.StopAndVerify(append(others, replacement)...)
}

// Nodes are promoted and demoted under load. A non-voter accepts changes and answers queries.
func TestPromoteDemoteTransfer(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	load := startWorkload(t, c.Nodes...)

	nonVoter := AddNode(t, c, "read", nil, c.Nodes[0])
	RunEider(t, c, "cluster", "admit", "read", "--non-voter", "--wait", SocketOption(c.Nodes[1]))
	WaitData(t, nonVoter, "www.zone.test.", dns.TypeA, "192.0.2.80")
	load.Add(nonVoter)
	WantLine(t, nonVoter, "ADD: at-reader.zone.test A 192.0.2.3", "OK")
	WaitVoters(t, nonVoter, "0 1 2")

	// The leader is demoted, then promoted and made the leader again.
	leader := LeaderIndex(t, c)
	RunEider(t, c, "cluster", "demote", c.Nodes[leader].ID, SocketOption(nonVoter)) // the leader transfers leadership first
	testenv.Until(t, "two voters after the demotion", func() bool { return len(strings.Fields(VoterIDs(nonVoter))) == 2 })
	out := RunEider(t, c, "cluster", "status", SocketOption(nonVoter))
	assert.Contains(t, out, "2 voters tolerate no more failures than 1", "no warning about two voters")

	load.WaitProgress()
	RunEider(t, c, "cluster", "promote", c.Nodes[leader].ID, SocketOption(nonVoter))
	RunEider(t, c, "cluster", "transfer-leader", c.Nodes[leader].ID, SocketOption(nonVoter))

	testenv.Until(t, "the former leader is elected again", func() bool {
		var s NodeStatus
		return nonVoter.Get("/v1/status", &s) == nil && s.Leader == c.Nodes[leader].ID
	})
	load.WaitProgress()

	// Requests that make no sense change nothing.
	MustFail(t, c, "there is no node", "cluster", "promote", "nobody", SocketOption(nonVoter))
	MustFail(t, c, "node read is not a voter", "cluster", "transfer-leader", "read", SocketOption(nonVoter))
	out = RunEider(t, c, "cluster", "admit", "1", SocketOption(nonVoter))
	assert.Regexp(t, "^UNCHANGED: node 1 is already a member", out)
	MustFail(t, c, "invalid node ID", "cluster", "admit", "a/b", SocketOption(nonVoter))
	load.StopAndVerify(c.Nodes...)

	// A node that does not respond cannot become the leader.
	paused := c.Nodes[(leader+1)%3]
	paused.Signal(syscall.SIGSTOP)
	MustFail(t, c, "node "+paused.ID+" does not respond", "cluster", "transfer-leader", paused.ID, SocketOption(nonVoter))
	WantLine(t, nonVoter, "ADD: after-transfer.zone.test A 192.0.2.3", "OK")
	paused.Signal(syscall.SIGCONT)

	// With one voter dead, demotion is refused even before the failure is detected. The remaining
	// nodes would have no quorum.
	c.Nodes[(leader+1)%3].Kill()
	testenv.Until(t, "demotion is refused with a reason", func() bool {
		out, err := c.Run("cluster", "demote", c.Nodes[(leader+2)%3].ID, SocketOption(nonVoter))
		require.Error(t, err, "demoted a voter that the quorum needs: %s", out)
		return strings.Contains(out, "voters is not reachable")
	})
}

// The cluster updates the address of a node that restarts elsewhere with the same data directory.
func TestNodeChangesAddress(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	node := c.Nodes[(LeaderIndex(t, c)+1)%3]
	node.Signal(syscall.SIGTERM)
	node.Wait(eidertest.Patience)
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	b, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	oldAddr := node.Raft
	newAddr := fmt.Sprintf("127.0.0.1:%d", ports[0])
	require.NoError(t, os.WriteFile(c.Config, []byte(strings.ReplaceAll(string(b), oldAddr, newAddr)), 0o644))
	node.Raft = newAddr
	require.NoError(t, node.Start())
	waitWritable(t, node, "ADD: moved.zone.test A 192.0.2.1")
	WaitOutput(t, newAddr, func() string { return RunEider(t, c, "cluster", "members", SocketOption(node)) })
}

// Automatic cleanup removes dead nodes, but keeps a minimum number of voters.
func TestDeadNodeCleanup(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 4, nil)
	RunEider(t, c, "cluster", "cleanup", "10s", SocketOption(c.Nodes[0]))
	MustFail(t, c, "it must be between", "cluster", "cleanup", "1s", SocketOption(c.Nodes[0]))
	leader := LeaderIndex(t, c)
	c.Nodes[(leader+1)%4].Kill()
	testenv.Until(t, "the dead node is removed", func() bool { return len(strings.Fields(VoterIDs(c.Nodes[leader]))) == 3 })
	killed := time.Now()
	c.Nodes[(leader+2)%4].Kill()
	testenv.Until(t, "the cleanup delay has passed", func() bool { return time.Since(killed) > 13*time.Second })
	got := len(strings.Fields(VoterIDs(c.Nodes[leader])))
	assert.Equal(t, 3, got, "%d voters, want cleanup to leave 3", got)
}

// A tie-breaker votes and replicates all data, but serves no DNS. With it, either of two sites may
// fail.
func TestTieBreaker(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	second := AddNode(t, c, "1", nil, c.Nodes[0])
	third, err := c.Add("2", map[string]any{"query_loc": []string{}})
	require.NoError(t, err)
	require.NoError(t, third.Top(map[string]any{"join": []string{c.Nodes[0].Raft}}))
	require.NoError(t, third.Start())
	for _, id := range []string{"1", "2"} {
		RunEider(t, c, "cluster", "admit", id, "--wait", SocketOption(c.Nodes[0]))
	}
	WaitVoters(t, third, "0 1 2")
	_, err = third.Ask("tcp", "www.zone.test.", dns.TypeA)
	assert.Error(t, err, "the tie-breaker answers queries")
	c.Nodes[0].Kill()
	waitWritable(t, second, "ADD: tie.zone.test A 192.0.2.1")
	WaitData(t, second, "tie.zone.test.", dns.TypeA, "192.0.2.1")
}

// Removing a healthy node requires --force, because it should leave instead. Removing a dead node
// does not.
func TestRemoveHealthyNodeRequiresForce(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	leader := c.Nodes[LeaderIndex(t, c)]
	dead := c.Nodes[(LeaderIndex(t, c)+1)%3]
	healthy := c.Nodes[(LeaderIndex(t, c)+2)%3]
	testenv.Until(t, "three voters", func() bool { return VoterIDs(leader) == "0 1 2" })

	out, err := c.Run("cluster", "remove", healthy.ID, SocketOption(leader))
	require.Error(t, err, out)
	assert.Contains(t, out, "eider cluster leave -n "+healthy.ID)
	assert.Contains(t, out, "--force")

	out, err = c.Run("cluster", "leave", healthy.ID, SocketOption(leader))
	require.Error(t, err, out)
	assert.Contains(t, out, "connected to node "+leader.ID+",")

	dead.Kill()
	RunEider(t, c, "cluster", "remove", dead.ID, SocketOption(leader))
	RunEider(t, c, "cluster", "remove", "--force", healthy.ID, SocketOption(leader))
	testenv.Until(t, "one voter", func() bool { return VoterIDs(leader) == leader.ID })
}
