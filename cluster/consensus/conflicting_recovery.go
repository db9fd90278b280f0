package consensus

import (
	"bytes"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

// If a cluster is recovered on two disks that cannot reach each other, there are two clusters with
// the same epoch. Each recovery has a random ID, which is part of the handshake, so that neither
// cluster accepts nodes of the other. Once they are connected, one of them yields: it accepts no
// further changes, keeps answering queries, and reports how to resolve the conflict. The operator
// decides which one to keep, but the two must not both accept changes.

const (
	// conflictCheckInterval is the interval at which the leader of a recovered cluster looks for a
	// conflicting recovery at the addresses of the former members.
	conflictCheckInterval = 2 * time.Second
	// conflictReportTime is the time for which the status shows a conflicting recovery after the
	// last contact.
	conflictReportTime = 30 * time.Second
)

// conflictingRecoveryError wraps errConflictingRecovery.
type conflictingRecoveryError struct {
	winner datadir.Token
	error
}

func (e *conflictingRecoveryError) Unwrap() error { return e.error }

// conflictResolver decides which of two recoveries yields. It is safe for concurrent use.
type conflictResolver struct {
	*resources
	state     *nodeState
	addresses *addressBook

	latest atomic.Pointer[timedReport] // of a recovery that yields to this one, or nil
}

// isConflicting reports whether a node belongs to another recovery with the same epoch, and neither it nor
// this node has yielded.
func (c *conflictResolver) isConflicting(peer peerInfo) bool {
	local := c.identity.Get()
	otherRecovery := peer.Cluster == local.Cluster && peer.Epoch == local.Epoch && peer.Recovery != local.Recovery
	yielded := peer.YieldedTo != (datadir.Token{}) || local.YieldedTo != (datadir.Token{})
	return otherRecovery && !yielded && peer.isMember()
}

// resolve returns an error if this node yields to a conflicting recovery, and nil if the
// peer must yield. A node without a leader (probably because it is starting) yields to one with a
// leader, then the one with fewer voters yields, then the one with the smaller recovery ID. Both
// nodes reach the same decision if they have the same information about each other; otherwise,
// tryResume corrects it. The decision is saved immediately, so that no node yields to one that has
// yielded.
func (c *conflictResolver) resolve(peer peerInfo) error {
	local := c.identity.Get()
	leader, _ := c.state.knownLeader()
	hasLeader := leader.id != ""
	peerHasLeader := peer.Leader != ""
	voters := countVoters(c.addresses.servers())

	var yields bool
	switch {
	case hasLeader != peerHasLeader:
		yields = peerHasLeader
	case voters != peer.Voters:
		yields = peer.Voters > voters
	default:
		yields = bytes.Compare(peer.Recovery[:], local.Recovery[:]) > 0
	}

	if yields {
		c.saveYielded(peer.Recovery)
		return c.yieldedError(peer.ID, peer.Recovery)
	}
	c.report(peer)
	return nil
}

// yieldedToUs reports whether a node yielded to this recovery. It may have done so while this node
// did not reach it.
func (c *conflictResolver) yieldedToUs(peer peerInfo) bool {
	local := c.identity.Get()
	sameEpoch := peer.Cluster == local.Cluster && peer.Epoch == local.Epoch
	return sameEpoch && peer.YieldedTo != (datadir.Token{}) && peer.YieldedTo == local.Recovery
}

// yieldedError returns the error for a disk whose recovery yielded.
func (c *conflictResolver) yieldedError(id string, winner datadir.Token) error {
	epoch := c.identity.Get().Epoch
	return &conflictingRecoveryError{
		winner,
		fmt.Errorf("%w: the cluster was recovered on this disk and independently on another one (node %s), both to epoch %d; "+
			"the other recovery is active, and the two cannot be merged. To keep the other one, "+
			"save what only this node has (`eider zone dump`), "+
			"move its data directory %s away (keep its subdirectory backups) and start it. To keep this one, "+
			"stop the other cluster and run: %s",
			errConflictingRecovery, id, epoch, c.dir, datadir.RecoveryCommand(c.dir, c.raftDir)),
	}
}

func (c *conflictResolver) saveYielded(winner datadir.Token) {
	if err := c.identity.Change(func(i *datadir.Identity) { i.YieldedTo = winner }); err != nil {
		c.log.Warn("failed to save the conflicting recovery", slog.Any("err", err))
	}
}

// resolveWithCaller resolves a conflict with the recovery of a node that has sent callHello, if there is one.
// If this node yields, it stops Raft.
func (c *conflictResolver) resolveWithCaller(peer peerInfo) {
	if !c.isConflicting(peer) || c.state.running.Load() == nil {
		return
	}
	if err := c.resolve(peer); err != nil {
		c.state.requestHalt(err)
	}
}

// startConflictCheck searches for conflicting recoveries in the background, unless the cluster was never
// recovered or the last search is recent. The leader calls it after each poll.
func (m *memberManager) startConflictCheck(r *raftInstance) {
	wasRecovered := m.identity.Get().Recovery != (datadir.Token{})
	if !wasRecovered || time.Since(m.lastConflictCheck) < conflictCheckInterval {
		return
	}
	if !m.checkingConflict.CompareAndSwap(false, true) {
		return
	}

	m.lastConflictCheck = time.Now()
	r.wg.Go(func() {
		defer m.checkingConflict.Store(false)
		m.resolveConflicts(r)
	})
}

// resolveConflicts queries all known addresses, and halts this node if it yields to another recovery.
func (m *memberManager) resolveConflicts(r *raftInstance) {
	members, _ := r.configuration()
	local := m.peers.localInfo()

	for id, peer := range m.peers.queryAll(local, peerTimeout) {
		m.secondCluster.observeHello(local, peer) // the nodes that seemed lost may have a leader
		m.state.refusals.addEarlierEpoch(local, peer)
		if findServer(members, id) != nil || r.ctx.Err() != nil {
			continue
		}

		if m.conflicts.yieldedToUs(peer) {
			m.conflicts.report(peer)
		}
		if !m.conflicts.isConflicting(peer) {
			continue
		}
		if err := m.conflicts.resolve(peer); err != nil {
			m.state.requestHalt(err)
			return
		}
	}
}

// timedReport describes a problem that the status shows for some time after it was last seen.
type timedReport struct {
	text string
	at   time.Time
}

// report records a node that yields to this recovery.
func (c *conflictResolver) report(peer peerInfo) {
	text := fmt.Sprintf("node %s was recovered independently to epoch %d, like this cluster; the two histories cannot be merged. "+
		"This cluster stays active. Save what only node %s has (`eider zone dump` there), "+
		"move its data directory away (keep its subdirectory backups) and start it",
		peer.ID, peer.Epoch, peer.ID)

	if before := c.latest.Swap(&timedReport{text, time.Now()}); before == nil || before.text != text {
		c.log.Error("found a conflicting recovery of the cluster", slog.String("err", text))
	}
}

// recent returns the description of a recently seen conflicting recovery, or "".
func (c *conflictResolver) recent() string {
	if o := c.latest.Load(); o != nil && time.Since(o.at) < conflictReportTime {
		return o.text
	}
	return ""
}
