package clustercmd

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/consensus"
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
		err := checkSecretSurvives(monitor.ClusterStatus{Responder: "0", Nodes: []monitor.NodeStatus{replaced, tt.other}})
		assert.Equal(t, tt.canStop, err == nil, "beside secret %q", tt.other.SecretID)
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

	linked := func(link consensus.Link, ids ...string) node {
		n := healthy
		n.Links = map[string]consensus.Link{}
		for _, id := range ids {
			n.Links[id] = link
		}
		return n
	}

	works := consensus.Link{Works: true}
	cut := consensus.Link{}
	old := consensus.Link{Works: true, AgeMS: 2000}
	tests := []struct {
		rule    string
		nodes   []node // the first one stops
		canStop bool
	}{
		{rule: "all are healthy", nodes: []node{healthy, healthy, healthy}, canStop: true},
		{rule: "one of three is down", nodes: []node{healthy, healthy, down}, canStop: false},
		{rule: "one of five is down", nodes: []node{healthy, healthy, healthy, healthy, down}, canStop: true},
		{rule: "two of five are down", nodes: []node{healthy, healthy, healthy, down, down}, canStop: false},
		{rule: "a restarted node has not found the leader", nodes: []node{healthy, healthy, noLeader}, canStop: false},
		{rule: "a restarted node is catching up", nodes: []node{healthy, healthy, lagging}, canStop: false},
		{rule: "a node has no vote yet", nodes: []node{healthy, healthy, nonVoter}, canStop: false},
		{rule: "the others reach each other", nodes: []node{healthy, linked(works, "2"), linked(works, "1")}, canStop: true},
		{rule: "one direction is cut", nodes: []node{healthy, linked(works, "2"), linked(cut, "1")}, canStop: false},
		{rule: "a cut to an older release", nodes: []node{healthy, linked(cut, "2"), healthy}, canStop: false},
		{rule: "the check of a link is old", nodes: []node{healthy, linked(old, "2"), healthy}, canStop: false},
		{rule: "only its own link is cut", nodes: []node{linked(cut, "1"), linked(cut, "0"), healthy}, canStop: true},
		{rule: "one cut among five", nodes: []node{healthy, linked(cut, "2"), healthy, healthy, healthy}, canStop: true},
		{
			rule:    "it connects two sites",
			nodes:   []node{healthy, linked(cut, "3", "4"), linked(cut, "3", "4"), healthy, healthy},
			canStop: false,
		},
		{rule: "two voters", nodes: []node{healthy, healthy}, canStop: false},
		{rule: "an election", nodes: []node{noLeader, noLeader, down}, canStop: false},
		{rule: "the leader misses a status", nodes: []node{healthy, down, down}, canStop: false},
		{rule: "the quorum is already lost", nodes: []node{noLeader, down, down}, canStop: true},
		{rule: "a non-voter", nodes: []node{nonVoter, healthy, healthy, down}, canStop: true},
		{rule: "a single node", nodes: []node{healthy}, canStop: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for i := range tt.nodes {
				tt.nodes[i].ID = strconv.Itoa(i)
				if tt.nodes[i].Voter {
					tt.nodes[0].Voters++
				}
			}

			err := checkStoppable(monitor.ClusterStatus{Responder: "0", Nodes: tt.nodes}, commit, time.Second)

			if tt.canStop {
				assert.NoError(t, err)
			} else {
				assert.Error(t, err)
			}
		})
	}
}
