package consensus

import (
	"cmp"
	"log/slog"
	"math"
	"sync"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/util/sleep"
)

// unknownIndex is the CatchUpTo of a node that must ask a leader for it.
const unknownIndex = math.MaxUint64

// catchUp decides when an empty store has become complete. Until then, it passes through past states
// of the cluster, which must not be served. The index is in the identity, so a restart keeps waiting.
// It is safe for concurrent use.
type catchUp struct {
	*resources
	reader *indexReader

	once sync.Once
	done chan struct{}
}

// CaughtUp returns a channel that is closed once the state may be served: at once if the node has
// started with complete data, however old. After a start with an empty store, the node must first apply
// what the leader that admitted it had applied, or else what it had applied itself.
func (n *Node) CaughtUp() <-chan struct{} { return n.catchUp.done }

func (c *catchUp) isDone() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// isActive reports whether the node is a member that has yet to reach its index.
func (c *catchUp) isActive() bool {
	if c.isDone() {
		return false
	}
	id := c.identity.Get()
	return id.Admitted && id.CatchUpTo > 0
}

// finishIfReached ends the wait if the index is reached. It is called after entries were applied.
func (c *catchUp) finishIfReached() {
	if !c.isDone() && c.fsm.sm.Applied() >= max(c.identity.Get().CatchUpTo, bootstrapIndex) {
		c.finish()
	}
}

func (c *catchUp) finish() { c.once.Do(func() { close(c.done) }) }

// beginAfterLostStore sets the index for a member that has only its log. Call it before the replay.
//
// The index is the one that the node had applied, according to the commit hint. Without a hint, a leader
// must supply it (findIndex). A higher index from an interrupted catch-up stays.
func (c *catchUp) beginAfterLostStore() {
	if id := c.identity.Get(); id.Admitted && c.fsm.sm.Applied() == 0 {
		c.setIndex(max(id.CatchUpTo, cmp.Or(c.fsm.hint.Read(), unknownIndex)))
	}
}

func (c *catchUp) setIndex(index uint64) {
	if err := c.identity.Change(func(i *datadir.Identity) { i.CatchUpTo = index }); err != nil {
		c.log.Warn("failed to save the index up to which the node catches up", slog.Any("err", err))
	}
}

// findIndex replaces an unknown index by that of a leader, unless r is closed first.
func (c *catchUp) findIndex(r *raftInstance) {
	for c.identity.Get().CatchUpTo == unknownIndex {
		if index, err := c.reader.confirmIndex(r.ctx); err == nil {
			c.setIndex(index)
			c.finishIfReached()
		}
		if !sleep.For(r.ctx, retryInterval) {
			return
		}
	}
}
