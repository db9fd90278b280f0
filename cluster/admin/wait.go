package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// waitPollInterval is the interval between checks of the cluster status while waiting. Each check
// costs a round trip to each node.
const waitPollInterval = 100 * time.Millisecond

// Wait waits until the conditions are met and returns the status at that time. After a timeout, the
// error names the missing condition.
func (w *propagationWatcher) Wait(ctx context.Context, f client.WaitFor) (monitor.ClusterStatus, error) {
	if f.Index > 0 && w.wait != nil {
		if err := w.wait(ctx, f.Index); err != nil {
			return monitor.ClusterStatus{}, fmt.Errorf("waiting for index %d, at %d: %w", f.Index, w.status.Status().Applied, err)
		}
	}
	tick := time.NewTicker(waitPollInterval)
	defer tick.Stop()
	for f.Zone != "" {
		index, ok := w.hasZone(f.Zone)
		if ok {
			f.Index = max(f.Index, index)
			break
		}
		select {
		case <-ctx.Done():
			return monitor.ClusterStatus{}, fmt.Errorf("this node has no zone %s: %w", f.Zone, ctx.Err())
		case <-tick.C:
		}
	}
	for indexSet := false; ; {
		status, missing := w.checkWait(ctx, &f, &indexSet)
		if missing == nil {
			return status, nil
		}
		select {
		case <-ctx.Done():
			return status, fmt.Errorf("%w: %w", missing, ctx.Err())
		case <-tick.C:
		}
	}
}

// hasZone reports whether this node has a zone, and the index of the view.
func (w *propagationWatcher) hasZone(apex record.Name) (index uint64, ok bool) {
	view := w.reader()
	if view == nil {
		return 0, false
	}
	defer view.Close()
	_, ok = record.ZoneAt(view, apex)
	return view.Index(), ok
}

// checkWait returns an error for the first condition of f that is not met. The first call that
// finds all nodes following the leader sets the index that they must reach, and *indexSet.
func (w *propagationWatcher) checkWait(ctx context.Context, f *client.WaitFor, indexSet *bool) (monitor.ClusterStatus, error) {
	if !f.All && !f.Leader {
		local := w.status.Status()
		status := monitor.ClusterStatus{Responder: local.ID, Nodes: []monitor.NodeStatus{local}}
		if local.Applied < f.Index {
			return status, fmt.Errorf("this node has applied %d of %d", local.Applied, f.Index)
		}
		return status, nil
	}

	statusCtx, cancel := context.WithTimeout(ctx, w.changeTimeout())
	defer cancel()
	status := w.status.Cluster(statusCtx)
	leader := status.Leader()
	if leader == "" {
		return status, errors.New("no node knows a leader")
	}

	nodes := slices.DeleteFunc(slices.Clone(status.Nodes), func(n monitor.NodeStatus) bool { return !f.All && n.ID != status.Responder })
	for _, n := range nodes {
		switch {
		case n.Role == monitor.RoleUnreachable:
			return status, fmt.Errorf("node %s does not answer", n.ID)
		case n.Leader != leader:
			return status, fmt.Errorf("node %s does not follow %s yet", n.ID, leader)
		}
	}

	if !*indexSet {
		index, err := w.acknowledgedIndex(statusCtx, status)
		if err != nil {
			return status, err
		}
		f.Index = max(f.Index, index)
		*indexSet = true
	}

	for _, n := range nodes {
		switch {
		case n.Applied < f.Index:
			return status, fmt.Errorf("node %s has applied %d of %d", n.ID, n.Applied, f.Index)
		case f.All && n.ToVote && !n.Voter: // stopping another node could cause a loss of quorum
			return status, fmt.Errorf("node %s has no vote yet", n.ID)
		}
	}

	if f.All && w.membership != nil {
		return status, checkNoneMissing(status, w.membership.Members(statusCtx))
	}
	return status, nil
}

// checkNoneMissing returns an error if a status lacks a member. A status lists the nodes of Raft's
// configuration, which a node with an empty disk leaves for a moment. members must be the newer of the two.
func checkNoneMissing(status monitor.ClusterStatus, members MemberList) error {
	for _, member := range members.Nodes {
		isListed := slices.ContainsFunc(status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == member.ID })
		if member.Rejoining || (member.In && !isListed) {
			return fmt.Errorf("node %s has not joined yet", member.ID)
		}
	}
	return nil
}

// acknowledgedIndex returns an index that covers every change acknowledged so far by any node.
func (w *propagationWatcher) acknowledgedIndex(ctx context.Context, status monitor.ClusterStatus) (uint64, error) {
	if w.readIndex == nil {
		return status.Applied(), nil
	}
	return w.readIndex(ctx)
}

// minServedInterval and maxServedInterval limit the interval at which [propagationWatcher.Served]
// requests the status of all nodes. It starts short, since most nodes apply a change within a
// millisecond.
const (
	minServedInterval = 2 * time.Millisecond
	maxServedInterval = 50 * time.Millisecond
	// servedStatusTimeout is the timeout of these requests. Slower nodes count as unreachable.
	servedStatusTimeout = 500 * time.Millisecond
)

// Served waits until all reachable nodes have applied an index, or ctx is done. It returns the IDs
// of the nodes that have applied it and of the others. It ignores witnesses.
func (w *propagationWatcher) Served(ctx context.Context, index uint64) (serving, behind []string) {
	for pause := minServedInterval; ; pause = min(2*pause, maxServedInterval) {
		statusCtx, cancel := context.WithTimeout(ctx, servedStatusTimeout)
		status := w.status.Cluster(statusCtx)
		cancel()
		serving = nil
		behind = nil
		lagging := false
		for _, n := range status.Nodes {
			switch {
			case n.Witness:
			case n.Role == monitor.RoleUnreachable:
				behind = append(behind, n.ID)
			case n.Applied >= index:
				serving = append(serving, n.ID)
			default:
				behind = append(behind, n.ID)
				lagging = true
			}
		}
		if !lagging {
			return serving, behind
		}
		if !sleep.For(ctx, pause) {
			return serving, behind
		}
	}
}
