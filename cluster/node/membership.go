package node

import (
	"context"
	"fmt"
	"strings"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor/audit"
)

// membership changes the members and the leader of the cluster, and records that in the audit log.
type membership struct {
	raft  *deferredRaft
	audit *audit.Log
}

// Members lists the members of the cluster.
func (m *membership) Members(ctx context.Context) consensus.Members {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return consensus.Members{}
	}
	return n.Members(ctx)
}

// ChangeMembers changes the members of the cluster.
func (m *membership) ChangeMembers(ctx context.Context, op consensus.MemberOp) (uint64, error) {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return 0, err
	}
	index, err := n.ChangeMembers(ctx, op)
	m.audit.LogAction(ctx, strings.TrimSpace(fmt.Sprintf("member %s %s %s", op.Kind, op.ID, op.By)), index, err)
	return index, err
}

// TransferLeadership transfers leadership to another node.
func (m *membership) TransferLeadership(ctx context.Context, id string) error {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return err
	}
	err = n.TransferLeadership(ctx, id)
	m.audit.LogAction(ctx, strings.TrimSpace("leadership transfer "+id), 0, err)
	return err
}

// Leave removes this node from the cluster.
func (m *membership) Leave(ctx context.Context) (uint64, error) {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return 0, err
	}
	index, err := n.Leave(ctx)
	m.audit.LogAction(ctx, "member leave", index, err)
	return index, err
}

// Disks returns the state of the data directory of each reachable node.
func (m *membership) Disks(ctx context.Context) []consensus.Disk {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return nil
	}
	return n.Disks(ctx)
}

// Recover makes this node the only voter of its cluster.
func (m *membership) Recover(ctx context.Context, anyway bool) (uint64, error) {
	n, err := m.raft.wait(ctx)
	if err != nil {
		return 0, err
	}
	index, err := n.Recover(ctx, anyway)
	m.audit.LogAction(ctx, fmt.Sprintf("recover anyway=%t", anyway), index, err)
	return index, err
}
