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
)

// stoppablePollInterval is the interval between requests for the status of all nodes.
const stoppablePollInterval = 250 * time.Millisecond

// waitUntilStoppable waits until the connected node can stop without costing the cluster its quorum or its secret.
func waitUntilStoppable(ctx context.Context, node *client.Client) (monitor.ClusterStatus, error) {
	self, err := node.Status(ctx)
	if err != nil {
		return monitor.ClusterStatus{}, err
	}
	var needed error
	for {
		status, err := node.Cluster(ctx)
		if err != nil {
			return status, cmp.Or(needed, err)
		}
		needed = cmp.Or(checkSecretSurvives(status), checkStoppable(status, self.Commit))
		if needed == nil {
			return status, nil
		}
		select {
		case <-ctx.Done():
			return status, needed
		case <-time.After(stoppablePollInterval):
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
// voters count if they follow the leader and have the entries up to commit.
func checkStoppable(status monitor.ClusterStatus, commit uint64) error {
	at := slices.IndexFunc(status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == status.Asked })
	if at < 0 || !status.Nodes[at].Voter || len(status.Nodes) == 1 {
		return nil
	}
	self, leader := status.Nodes[at], status.Leader()
	reachable, current := 1, 0
	var missing []string
	for _, n := range status.Nodes {
		isVoting := n.Voter && n.Role != monitor.RoleUnreachable
		switch {
		case n.ID == self.ID:
			continue
		case isVoting && leader != "" && n.Leader == leader && n.Commit >= commit:
			current++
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
	case current >= quorum, isQuorumLost:
		return nil
	case missing == nil:
		return fmt.Errorf("the quorum needs node %s: the cluster has only %d voters", self.ID, self.Voters)
	}
	return fmt.Errorf("the quorum needs node %s: not up to date or not voting: %s", self.ID, strings.Join(missing, ", "))
}
