package clustercmd

import (
	"strconv"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/monitor"
)

func TestNodeCanStopIfAnotherFileHasItsSecret(t *testing.T) {
	replaced := monitor.NodeStatus{ID: "0", SecretID: "b"}
	replaced.Conditions.Secret.Unusable = 1
	replaced.Conditions.Secret.Remembered = 1
	for _, tt := range []struct {
		other   monitor.NodeStatus
		canStop bool
	}{
		{monitor.NodeStatus{SecretID: "a"}, true},
		{monitor.NodeStatus{SecretID: "b", Conditions: replaced.Conditions}, false},
		{monitor.NodeStatus{Role: monitor.RoleUnreachable}, false},
	} {
		err := checkSecretSurvives(monitor.ClusterStatus{Asked: "0", Nodes: []monitor.NodeStatus{replaced, tt.other}})
		if (err == nil) != tt.canStop {
			t.Errorf("beside secret %q: %v", tt.other.SecretID, err)
		}
	}
}

func TestNodeCanStopUnlessQuorumNeedsIt(t *testing.T) {
	const commit = 10
	type node = monitor.NodeStatus
	var (
		healthy  = node{Voter: true, Leader: "0", Commit: commit}
		lagging  = node{Voter: true, Leader: "0", Commit: commit - 1}
		noLeader = node{Voter: true, Commit: commit}
		nonVoter = node{Leader: "0", Commit: commit}
		down     = node{Voter: true, Role: monitor.RoleUnreachable}
	)
	linked := func(link cluster.Link, ids ...string) node {
		n := healthy
		n.Links = map[string]cluster.Link{}
		for _, id := range ids {
			n.Links[id] = link
		}
		return n
	}
	works := cluster.Link{Works: true}
	cut := cluster.Link{}
	old := cluster.Link{Works: true, AgeMS: 2000}
	for _, tt := range []struct {
		rule    string
		nodes   []node // the first one stops
		canStop bool
	}{
		{"all are healthy", []node{healthy, healthy, healthy}, true},
		{"one of three is down", []node{healthy, healthy, down}, false},
		{"one of five is down", []node{healthy, healthy, healthy, healthy, down}, true},
		{"two of five are down", []node{healthy, healthy, healthy, down, down}, false},
		{"a restarted node has not found the leader", []node{healthy, healthy, noLeader}, false},
		{"a restarted node is catching up", []node{healthy, healthy, lagging}, false},
		{"a node has no vote yet", []node{healthy, healthy, nonVoter}, false},
		{"the others reach each other", []node{healthy, linked(works, "2"), linked(works, "1")}, true},
		{"one direction is cut", []node{healthy, linked(works, "2"), linked(cut, "1")}, false},
		{"a cut to an older release", []node{healthy, linked(cut, "2"), healthy}, false},
		{"the check of a link is old", []node{healthy, linked(old, "2"), healthy}, false},
		{"only its own link is cut", []node{linked(cut, "1"), linked(cut, "0"), healthy}, true},
		{"one cut among five", []node{healthy, linked(cut, "2"), healthy, healthy, healthy}, true},
		{"it connects two sites", []node{healthy, linked(cut, "3", "4"), linked(cut, "3", "4"), healthy, healthy}, false},
		{"two voters", []node{healthy, healthy}, false},
		{"an election", []node{noLeader, noLeader, down}, false},
		{"the leader misses a status", []node{healthy, down, down}, false},
		{"the quorum is already lost", []node{noLeader, down, down}, true},
		{"a non-voter", []node{nonVoter, healthy, healthy, down}, true},
		{"a single node", []node{healthy}, true},
	} {
		for i := range tt.nodes {
			tt.nodes[i].ID = strconv.Itoa(i)
			if tt.nodes[i].Voter {
				tt.nodes[0].Voters++
			}
		}
		if err := checkStoppable(monitor.ClusterStatus{Asked: "0", Nodes: tt.nodes}, commit, time.Second); (err == nil) != tt.canStop {
			t.Errorf("%s: %v, want can stop: %v", tt.rule, err, tt.canStop)
		}
	}
}
