package e2e

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// NodeStatus is the response of /v1/status.
type NodeStatus struct {
	ID           string  `json:"id"`
	Role         string  `json:"role"`
	Leader       string  `json:"leader"`
	Term         uint64  `json:"term"`
	Applied      uint64  `json:"applied"`
	Checkpointed uint64  `json:"checkpointed"`
	Staleness    float64 `json:"staleness_seconds"`
}

// LeaderIndex waits until a majority agrees on a running leader and returns its index in c.Nodes.
func LeaderIndex(t *testing.T, c *eidertest.Cluster) int {
	t.Helper()
	leader := -1
	testenv.Until(t, "one leader", func() bool {
		counts := map[string]int{}
		for _, node := range c.Nodes {
			var s NodeStatus
			if node.Running() && node.Get("/v1/status", &s) == nil {
				counts[s.Leader]++
			}
		}
		for i, node := range c.Nodes {
			if counts[node.ID] > len(c.Nodes)/2 && node.Running() {
				leader = i
				return true
			}
		}
		return false
	})
	return leader
}

// RunningFollower returns a running node that is not the leader.
func RunningFollower(t *testing.T, c *eidertest.Cluster) *eidertest.Node {
	t.Helper()
	leader := LeaderIndex(t, c)
	for i, node := range c.Nodes {
		if i != leader && node.Running() {
			return node
		}
	}
	require.FailNow(t, "no follower is running")
	return nil
}

// MetricValue returns a metric of a node. The name includes labels, as in /metrics.
func MetricValue(t *testing.T, n *eidertest.Node, name string) int {
	t.Helper()
	v, err := n.Figure(name)
	require.NoError(t, err)
	return int(v)
}

// Readiness returns a node's response to GET /ready.
func Readiness(node *eidertest.Node) (code int, text string) {
	client := http.Client{Timeout: 2 * time.Second}
	r, err := client.Get("http://" + node.HTTP + "/ready")
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		return 0, err.Error()
	}
	return r.StatusCode, strings.TrimSpace(string(b))
}

// WaitLeaderKnown waits until the first node knows a leader.
func WaitLeaderKnown(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	testenv.Until(t, "the node knows a leader", func() bool {
		var st struct{ Leader string }
		return c.Nodes[0].Get("/v1/status", &st) == nil && st.Leader != ""
	})
}

type MemberList struct {
	Epoch uint64 `json:"epoch"`
	Nodes []struct {
		ID    string `json:"id"`
		In    bool   `json:"in"`
		Voter bool   `json:"voter"`
	} `json:"nodes"`
	JoinRequests []struct {
		ID string `json:"id"`
	} `json:"asking"`
}

// VoterIDs returns the IDs of the voters according to node n.
func VoterIDs(n *eidertest.Node) string {
	var m MemberList
	if n.Get("/v1/members", &m) != nil {
		return "?"
	}
	ids := []string{}
	for _, e := range m.Nodes {
		if e.Voter {
			ids = append(ids, e.ID)
		}
	}
	return strings.Join(ids, " ")
}

// WaitVoters waits until node n reports exactly these voters.
func WaitVoters(t *testing.T, n *eidertest.Node, ids string) {
	t.Helper()
	got := ""
	err := eidertest.Until("the voters are "+ids, func() bool { got = VoterIDs(n); return got == ids })
	require.NoError(t, err, "node %s reports %q", n.ID, got)
}

// WaitLeader waits until node n is the leader.
func WaitLeader(t *testing.T, n *eidertest.Node) {
	t.Helper()
	testenv.Until(t, "node "+n.ID+" is the leader", func() bool {
		var s NodeStatus
		return n.Get("/v1/status", &s) == nil && s.Role == "leader"
	})
}

func FollowerOf(t *testing.T, c *eidertest.Cluster) *eidertest.Node {
	t.Helper()
	return c.Nodes[(LeaderIndex(t, c)+1)%len(c.Nodes)]
}

// WaitFullLeader waits until a full node leads. It returns that node and the other full node.
func WaitFullLeader(t *testing.T, c *eidertest.Cluster) (leader, other *eidertest.Node) {
	t.Helper()
	i := 0
	testenv.Until(t, "a full node leads", func() bool { i = LeaderIndex(t, c); return i != 0 })
	return c.Nodes[i], c.Nodes[3-i]
}
