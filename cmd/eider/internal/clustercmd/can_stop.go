package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/sleep"
)

const (
	// stoppablePollInterval is the longest interval between requests for the status of all nodes.
	stoppablePollInterval = 250 * time.Millisecond
	// Each request makes the voters check their links. A check is accepted if it started at most
	// minLinkAge before the command, and is not older than maxLinkAge.
	minLinkAge = 500 * time.Millisecond
	maxLinkAge = 10 * time.Second
)

// waitUntilStoppable waits until the connected node can stop without costing the cluster its quorum or its secret.
func waitUntilStoppable(ctx context.Context, node *client.Client) (monitor.ClusterStatus, error) {
	self, err := node.Status(ctx)
	if err != nil {
		return monitor.ClusterStatus{}, err
	}
	var needed error
	start := time.Now()
	for pause := waitPollInterval; ; pause = min(2*pause, stoppablePollInterval) {
		linkAge := min(minLinkAge+time.Since(start), maxLinkAge)
		status, err := node.Cluster(ctx)
		if err != nil {
			return status, cmp.Or(needed, err)
		}
		needed = cmp.Or(checkSecretSurvives(status), checkStoppable(status, self.Commit, linkAge))
		if needed == nil {
			return status, nil
		}
		if !sleep.For(ctx, pause) {
			return status, needed
		}
	}
}

// checkSecretSurvives returns an error if the node that reported the status remembers a secret that
// is in the file of no node.
func checkSecretSurvives(status monitor.ClusterStatus) error {
	at := slices.IndexFunc(status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == status.Asked })
	if at < 0 || status.Nodes[at].Conditions.Secret.Remembered == 0 {
		return nil
	}
	for i := range status.Nodes {
		if n := &status.Nodes[i]; n.SecretID != "" && n.Conditions.Secret.Unusable == 0 {
			return nil
		}
	}
	return fmt.Errorf("node %s would forget a secret that no usable secret_file has; see `eider cluster health`", status.Asked)
}

// checkStoppable returns an error if the quorum depends on the node that reported the status. Other
// voters count if they follow the leader, have the entries up to commit, and reach each other.
func checkStoppable(status monitor.ClusterStatus, commit uint64, linkAge time.Duration) error {
	at := slices.IndexFunc(status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == status.Asked })
	if at < 0 || !status.Nodes[at].Voter || len(status.Nodes) == 1 {
		return nil
	}

	self := status.Nodes[at]
	leader := status.Leader()
	reachable := 1
	var current []monitor.NodeStatus
	var missing []string
	for _, n := range status.Nodes {
		isVoting := n.Voter && n.Role != monitor.RoleUnreachable
		followsLeader := leader != "" && n.Leader == leader
		switch {
		case n.ID == self.ID:
			continue
		case isVoting && followsLeader && n.Commit >= commit:
			current = append(current, n)
		default:
			missing = append(missing, n.ID)
		}
		if isVoting {
			reachable++
		}
	}

	quorum := self.Voters/2 + 1
	isQuorumLost := leader == "" && reachable < quorum
	switch {
	case len(current) >= quorum:
		return checkConnected(self.ID, current, quorum, linkAge)
	case isQuorumLost:
		return nil
	case missing == nil:
		return fmt.Errorf("the quorum needs node %s: the cluster has only %d voters", self.ID, self.Voters)
	}
	return fmt.Errorf("the quorum needs node %s: not up to date or not voting: %s", self.ID, strings.Join(missing, ", "))
}

// checkConnected returns an error unless one of the remaining voters is connected to a quorum of them.
func checkConnected(stopping string, voters []monitor.NodeStatus, quorum int, linkAge time.Duration) error {
	var broken []string
	reaches := func(from, to *monitor.NodeStatus) bool {
		link, isReported := from.Links[to.ID] // older releases report none
		if !isReported || (link.Works && link.AgeMS <= linkAge.Milliseconds()) {
			return true
		}
		broken = append(broken, from.ID+" does not reach "+to.ID)
		return false
	}
	for i := range voters {
		votes := 0
		for j := range voters {
			if reaches(&voters[i], &voters[j]) && reaches(&voters[j], &voters[i]) {
				votes++
			}
		}
		if votes >= quorum {
			return nil
		}
	}
	slices.Sort(broken)
	return fmt.Errorf("the quorum needs node %s: %s; open the cluster port between these nodes",
		stopping, strings.Join(slices.Compact(broken), ", "))
}
