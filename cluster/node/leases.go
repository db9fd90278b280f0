package node

import (
	"context"
	"fmt"
	"time"

	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/record"
)

// newExpirer returns the component that ends leases while this node is the leader.
func (n *Node) newExpirer() *leases.Expirer {
	return leases.NewExpirer(leases.Options{
		Clock: n.clock, View: n.store.View, Propose: n.proposer.Propose,
		CatchUp: func(ctx context.Context) error { _, err := n.raft.ReadIndex(ctx); return err },
		Leading: n.raft.isLeader, HasLeader: n.raft.hasLeader, Log: n.log,
		LastContact: consensus.LastContact(n.settings.Node.DataDir),
		Jobs:        n.settings.Jobs,
	})
}

// startLeases sets the start of the leases in changes to the agreed time.
func (w *writePath) startLeases(ctx context.Context, changes []record.Change) ([]record.Change, error) {
	changes, err := w.clock.Start(ctx, changes, w.settings.Config.Timeouts.Propose)
	if err != nil {
		err = fmt.Errorf("%w: %w; changes require a majority of the nodes, see `eider cluster status`", consensus.ErrNoLeader, err)
	}
	return changes, err
}

// observeClocks passes the clocks of the nodes, which were queried since begin, to the agreed clock.
func (m *memberSurvey) observeClocks(nodes []monitor.NodeStatus, begin time.Time) {
	c := leases.Comparison{Begin: begin, End: time.Now(), Nodes: len(nodes), LastEntry: m.raft.get().LastEntryTime}
	for i := range nodes {
		st := &nodes[i]
		if !st.Clock.IsZero() {
			c.Clocks = append(c.Clocks, st.Clock)
		}
		if st.ID == m.settings.Node.ID {
			c.SoleVoter = st.Voter && st.Voters == 1
		}
	}
	m.clock.Observe(c)
}
