package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// waitPollInterval is the interval between checks of the cluster status while waiting. Each check
// costs a round trip to each node.
const waitPollInterval = 100 * time.Millisecond

// WaitFor contains the conditions to wait for.
type WaitFor struct {
	Index  uint64      // this node has applied this index
	Leader bool        // this node knows a leader and has applied the leader's committed data
	All    bool        // all nodes are reachable, follow the same leader, have applied Index and, unless non-voters, are voters
	Zone   record.Name // the zone exists on this node, with All on every node

}

// Cluster requests the status of all nodes. If a node does not respond, it returns when ctx is
// done.
func (s *Server) Cluster(ctx context.Context) ClusterStatus {
	local := s.Status()
	if s.nodes == nil {
		return ClusterStatus{Asked: local.ID, Nodes: []NodeStatus{local}}
	}
	out := ClusterStatus{Asked: local.ID, Nodes: s.nodes(ctx)}
	newest := out.Applied()
	for i := range out.Nodes {
		n := &out.Nodes[i]
		if n.Lag = newest - n.Applied; n.Role == RoleUnreachable {
			n.Lag = 0
		}
	}
	out.Warnings = MemberWarnings(out.Nodes)
	return out
}

// Applied returns the highest applied index of all nodes. Nodes below feature level 6 may include
// entries that are not passed to the state machine, and other nodes may never reach that index.
func (c ClusterStatus) Applied() (index uint64) {
	for _, n := range c.Nodes {
		index = max(index, n.Applied)
	}
	return index
}

// Wait waits until the conditions are met and returns the status at that time. After a timeout, the
// error names the missing condition.
func (s *Server) Wait(ctx context.Context, f WaitFor) (ClusterStatus, error) {
	if f.Index > 0 && s.wait != nil {
		if err := s.wait(ctx, f.Index); err != nil {
			return ClusterStatus{}, fmt.Errorf("waiting for index %d, at %d: %w", f.Index, s.Status().Applied, err)
		}
	}
	tick := time.NewTicker(waitPollInterval)
	defer tick.Stop()
	for f.Zone != "" {
		index, ok := s.hasZone(f.Zone)
		if ok {
			f.Index = max(f.Index, index)
			break
		}
		select {
		case <-ctx.Done():
			return ClusterStatus{}, fmt.Errorf("this node has no zone %s: %w", f.Zone, ctx.Err())
		case <-tick.C:
		}
	}
	for indexSet := false; ; {
		status, missing := s.checkWait(ctx, &f, &indexSet)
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
func (s *Server) hasZone(apex record.Name) (index uint64, ok bool) {
	view := s.reader()
	if view == nil {
		return 0, false
	}
	defer view.Close()
	_, ok = record.ZoneAt(view, apex)
	return view.Index(), ok
}

// checkWait returns an error for the first condition of f that is not met. The first call that
// finds all nodes following the leader sets the index that they must reach, and *indexSet.
func (s *Server) checkWait(ctx context.Context, f *WaitFor, indexSet *bool) (ClusterStatus, error) {
	if !f.All && !f.Leader {
		local := s.Status()
		status := ClusterStatus{Asked: local.ID, Nodes: []NodeStatus{local}}
		if local.Applied < f.Index {
			return status, fmt.Errorf("this node has applied %d of %d", local.Applied, f.Index)
		}
		return status, nil
	}
	askCtx, cancel := context.WithTimeout(ctx, s.changeTimeout())
	defer cancel()
	status := s.Cluster(askCtx)
	leader := status.Leader()
	if leader == "" {
		return status, errors.New("no node knows a leader")
	}
	nodes := slices.DeleteFunc(slices.Clone(status.Nodes), func(n NodeStatus) bool { return !f.All && n.ID != status.Asked })
	for _, n := range nodes {
		switch {
		case n.Role == RoleUnreachable:
			return status, fmt.Errorf("node %s does not answer", n.ID)
		case n.Leader != leader:
			return status, fmt.Errorf("node %s does not follow %s yet", n.ID, leader)
		}
	}
	if !*indexSet {
		index, err := s.acknowledgedIndex(askCtx, status)
		if err != nil {
			return status, err
		}
		*indexSet, f.Index = true, max(f.Index, index)
	}
	for _, n := range nodes {
		switch {
		case n.Applied < f.Index:
			return status, fmt.Errorf("node %s has applied %d of %d", n.ID, n.Applied, f.Index)
		case f.All && n.ToVote && !n.Voter: // stopping another node could cause a loss of quorum
			return status, fmt.Errorf("node %s has no vote yet", n.ID)
		}
	}
	return status, nil
}

// acknowledgedIndex returns an index that covers every change acknowledged so far by any node.
func (s *Server) acknowledgedIndex(ctx context.Context, status ClusterStatus) (uint64, error) {
	if s.readIndex == nil {
		return status.Applied(), nil
	}
	return s.readIndex(ctx)
}
