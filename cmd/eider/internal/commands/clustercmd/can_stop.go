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
	"github.com/eider-dns/eider/store/util/sleep"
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
// If the wait ends early, the error is the last known reason for which the node is needed, if there is one.
func waitUntilStoppable(ctx context.Context, node *client.Client) (monitor.ClusterStatus, error) {
	self, err := node.Status(ctx)
	if err != nil {
		return monitor.ClusterStatus{}, err
	}

	var needed error // why the node cannot stop, according to the last status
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

// checkSecretSurvives returns an error if stopping the node that reported the status may lose a secret
// of the cluster: the node has keys that its secret_file does not decrypt but a secret in its memory
// does, and no node reports that its own file decrypts all keys.
func checkSecretSurvives(status monitor.ClusterStatus) error {
	at := slices.IndexFunc(status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == status.Responder })
	if at < 0 || status.Nodes[at].Conditions.Secret.Remembered == 0 {
		return nil
	}

	// A node with a SecretID has reported on its file. Unusable counts the keys that the file does not decrypt.
	for i := range status.Nodes {
		if n := &status.Nodes[i]; n.SecretID != "" && n.Conditions.Secret.Unusable == 0 {
			return nil
		}
	}
	return fmt.Errorf("node %s would forget a secret that no usable secret_file has; see `eider cluster health`", status.Responder)
}

// checkStoppable returns an error if the quorum depends on the node that reported the status. Other
// voters count if they follow the leader, have the entries up to commit, and reach each other. A
// non-voter and the only node of a cluster may stop, and so may a voter after the quorum is lost.
func checkStoppable(status monitor.ClusterStatus, commit uint64, linkAge time.Duration) error {
	at := slices.IndexFunc(status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == status.Responder })
	if at < 0 || !status.Nodes[at].Voter || len(status.Nodes) == 1 {
		return nil
	}

	self := status.Nodes[at]
	leader := status.Leader()
	reachable := 1                   // voters that respond, including this node
	var current []monitor.NodeStatus // other voters that follow the leader and are up to date
	var missing []string             // IDs of the remaining other nodes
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
		return nil // the cluster has no quorum with this node either, so stopping it takes none away
	case missing == nil:
		return fmt.Errorf("the quorum needs node %s: the cluster has only %d voters", self.ID, self.Voters)
	}
	return fmt.Errorf("the quorum needs node %s: not up to date or not voting: %s", self.ID, strings.Join(missing, ", "))
}

// checkConnected returns an error unless one of the remaining voters could win an election: it has
// links in both directions to a quorum of them, itself included. A link whose check is older than
// linkAge counts as broken.
func checkConnected(stopping string, voters []monitor.NodeStatus, quorum int, linkAge time.Duration) error {
	var broken []string
	reaches := func(from, to *monitor.NodeStatus) bool {
		link, isReported := from.Links[to.ID] // a node that has just started has checked none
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
