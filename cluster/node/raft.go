package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
)

// deferredRaft is the access to Raft, which starts last. Until then, calls wait or fail, so that the
// admin socket can respond while a large store is still being loaded. It is safe for concurrent use.
type deferredRaft struct {
	id      string          // ID of this node
	node    *consensus.Node // set before ready is closed
	ready   chan struct{}   // closed once Raft has started
	serving chan struct{}   // closed once the store is complete, and visible to readers (lifecycle.go)

	fsm atomic.Pointer[checkpoint.FSM] // nil until the store is loaded
}

func newDeferredRaft(id string) *deferredRaft {
	return &deferredRaft{id: id, ready: make(chan struct{}), serving: make(chan struct{})}
}

var errChangeDuringStart = fmt.Errorf("%w: this node is still starting; nothing was changed", consensus.ErrNoLeader)

// errCatchingUp is the error of requests that need a complete store.
var errCatchingUp = errors.New("this node has no complete data yet; use another node, or wait until it has caught up")

// servingTimeout limits the wait for the release of the store after the node has applied a current index.
const servingTimeout = 10 * time.Second

// isServing reports whether the store is complete, and therefore no longer withheld.
func (r *deferredRaft) isServing() bool {
	select {
	case <-r.serving:
		return true
	default:
		return false
	}
}

// waitServing waits until the applied entries are visible.
func (r *deferredRaft) waitServing(ctx context.Context) error {
	if r.isServing() {
		return nil
	}

	select {
	case <-r.serving:
		return nil
	case <-ctx.Done():
	case <-time.After(servingTimeout):
	}
	return errCatchingUp
}

// set sets the node. It is called once.
func (r *deferredRaft) set(n *consensus.Node) {
	r.node = n
	close(r.ready)
}

// get returns the consensus node, or nil before Raft has started.
func (r *deferredRaft) get() *consensus.Node {
	select {
	case <-r.ready:
		return r.node
	default:
		return nil
	}
}

// ScaleTimeout implements consensus.Node.ScaleTimeout. Before the node has started, the state of the others
// is unknown.
func (r *deferredRaft) ScaleTimeout(near time.Duration) time.Duration {
	if n := r.get(); n != nil {
		return n.ScaleTimeout(near)
	}
	return near
}

// wait waits until the node has started.
func (r *deferredRaft) wait(ctx context.Context) (*consensus.Node, error) {
	select {
	case <-r.ready:
		return r.node, nil
	case <-ctx.Done():
		return nil, errChangeDuringStart
	}
}

// ReadIndex waits until a leader confirms a read.
func (r *deferredRaft) ReadIndex(ctx context.Context) (uint64, error) {
	n, err := r.wait(ctx)
	if err != nil {
		return 0, err
	}

	index, err := n.ReadIndex(ctx)
	if err == nil && r.waitServing(ctx) != nil {
		return 0, fmt.Errorf("%w: %w", consensus.ErrUnconfirmed, errCatchingUp)
	}
	return index, err
}

// WaitApplied waits until this node has applied index.
func (r *deferredRaft) WaitApplied(ctx context.Context, index uint64) error {
	n, err := r.wait(ctx)
	if err != nil {
		return err
	}
	if err := n.WaitApplied(ctx, index); err != nil || index == 0 {
		return err
	}
	return r.waitServing(ctx)
}

// isLeader reports whether this node is the leader.
func (r *deferredRaft) isLeader() bool {
	c := r.get()
	return c != nil && c.IsLeader()
}

// hasLeader reports whether this node is in contact with a leader.
func (r *deferredRaft) hasLeader() bool {
	c := r.get()
	return c != nil && c.HasLeader()
}

// memberIDs returns the IDs of all members, including this node.
func (r *deferredRaft) memberIDs() []string {
	ids := []string{r.id}
	if c := r.get(); c != nil {
		ids = slices.AppendSeq(ids, maps.Keys(c.Addresses()))
	}
	config.SortIDs(ids)
	return slices.Compact(ids)
}
