package consensus

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/sleep"
)

// Raft assumes that a disk never returns to an earlier state. If an operator reverts the disks of a majority
// to older copies, they can elect a leader that lacks committed entries. That leader would overwrite them on
// the remaining nodes, which have the only copies.
//
// A *history* (progress.History) lists the terms of the entries that a node has applied. Two histories
// conflict if they have different terms at one index. For example, A has applied index 90 from term 3, and the
// reverted B and C write their own index 90 in term 4. A refuses to delete its entry (DeleteRange) or to
// install a snapshot without it (checkSnapshot). The nodes then compare their histories (compare), and the
// side without a majority stops Raft until an operator decides.

const (
	// helloTerms is the number of terms in peerInfo, which should remain small.
	helloTerms = 8
	// historyCheckPause is the pause between comparisons, each of which makes other nodes compare.
	historyCheckPause = 500 * time.Millisecond
)

// lostChangesError is the index of the first applied entry that a leader lacks. It stops Raft
// permanently, since further entries or a snapshot would overwrite the only copy of the changes.
type lostChangesError uint64

func (e lostChangesError) Error() string {
	return fmt.Sprintf("it has acknowledged changes from index %d on that the leader has lost, probably because a disk was "+
		"reverted to an earlier copy; it keeps them, and accepts no further changes", uint64(e))
}

// historyGuard keeps a node from dropping entries that it has applied, and stops it if the cluster
// continues without them. It outlives Raft instances, and is safe for concurrent use.
type historyGuard struct {
	node    *Node
	logs    atomic.Pointer[raftlog.Store]    // opened last; it may be closed
	refused atomic.Pointer[refusedOverwrite] // not examined yet
	offered atomic.Pointer[progress.Terms]   // of the last snapshot that was accepted
	wake    chan struct{}                    // requests a comparison; has room for one
}

// refusedOverwrite is a message of a leader that would have replaced applied entries.
type refusedOverwrite struct{ index, term uint64 }

// history returns the history of this node, which is empty if it takes no part in the cluster.
func (g *historyGuard) history() (h progress.History) {
	n := g.node
	logs := g.logs.Load()
	if id := n.identity.Get(); logs == nil || !id.Admitted || id.LostFrom != 0 {
		return h
	}

	r := n.state.running.Load()
	if r == nil {
		return progress.History{Applied: logs.Terms(n.Applied())}
	}

	term := r.raft.CurrentTerm()
	if r.raft.State() == raft.Leader {
		h.Led = r.logs.Terms(r.raft.LastIndex())
	}
	h.Applied = r.logs.Terms(n.Applied())
	h.Term = r.raft.CurrentTerm()

	// The reads are not atomic. After a new term, the log may no longer be that of a leader.
	if h.Term != term {
		h.Led = nil
	}
	return h
}

// summary returns the history for peerInfo.
func (g *historyGuard) summary() progress.History {
	h := g.history()
	h.Applied = h.Applied.Newest(helloTerms)
	h.Led = h.Led.Newest(helloTerms)
	return h
}

// judge returns an error if this node must not run Raft, given the answers of the others.
func (g *historyGuard) judge(answers map[string]peerInfo) error {
	n := g.node
	local := n.peers.localInfo()
	servers := n.addresses.servers()
	if len(servers) == 0 { // nothing was applied yet
		for _, node := range n.config.Nodes {
			servers = append(servers, newServer(node.ID, node.RaftLoc, node.Voter))
		}
	}

	members := []progress.Member{{History: g.history(), IsVoter: hasVoter(servers, n.id)}}
	for id, peer := range answers {
		if isComparable(local, peer) {
			members = append(members, progress.Member{History: peer.History, IsVoter: hasVoter(servers, id)})
		}
	}

	verdict, index := progress.Judge(members, countVoters(servers))
	if verdict == progress.Undecided {
		return fmt.Errorf("its changes from index %d on conflict with those of another node, probably because a disk was reverted to "+
			"an earlier copy; it keeps them, and waits until a majority of the voters has the same changes", index)
	}
	if verdict == progress.Lost {
		return lostChangesError(index)
	}
	return nil
}

// isComparable reports whether another node must have the same entries as the local one.
func isComparable(local, peer peerInfo) bool {
	hasSameFounding := peer.Founding == local.Founding && peer.Founding != (datadir.Token{})
	isOtherMember := peer.ID != local.ID && peer.isMember()
	return isOtherMember && peer.sharesHistory(local) && hasSameFounding
}

// observeHello requests a comparison if the history of a node that calls conflicts with the local one.
func (g *historyGuard) observeHello(peer peerInfo) {
	if g.history().Conflict(peer.History) != 0 {
		g.requestComparison()
	}
}

func (g *historyGuard) requestComparison() { signal(g.wake) }

// refuse returns the error for a leader that would replace the applied entries from index on.
func (g *historyGuard) refuse(index uint64) error {
	if r := g.node.state.running.Load(); r != nil { // otherwise the leader tries again
		g.refused.Store(&refusedOverwrite{index, r.raft.CurrentTerm()})
		g.requestComparison()
	}
	return lostChangesError(index)
}

// run compares the histories of the nodes on request, until r is closed.
func (g *historyGuard) run(r *raftInstance) {
	for {
		select {
		case <-g.wake:
		case <-r.ctx.Done():
			return
		}

		if err := g.compare(r); err != nil && r.ctx.Err() == nil {
			g.node.state.requestHalt(err)
			return
		}
		sleep.For(r.ctx, historyCheckPause)
	}
}

// compare queries the other nodes, and returns an error if this node must stop Raft.
func (g *historyGuard) compare(r *raftInstance) error {
	n := g.node
	refused := g.refused.Swap(nil)
	answers := n.peers.queryAll(n.peers.localInfo(), n.ScaleTimeout(pollTimeout))
	if err := g.judgeOnlyVoter(r, answers); err != nil {
		return err
	}
	if err := g.judge(answers); err != nil || refused == nil {
		return err
	}

	// The summary of the leader's history may not reach the conflict.
	_, id := r.raft.LeaderWithID()
	leader := answers[string(id)]
	isJudged := isComparable(n.peers.localInfo(), leader) && g.history().Conflict(leader.History) != 0
	if leader.Leads && r.raft.CurrentTerm() == refused.term && !isJudged {
		return lostChangesError(refused.index)
	}
	return nil
}

// judgeOnlyVoter returns an error if this node takes itself for the only voter, but a majority of a larger
// configuration counts it, and has applied other entries. In judge, such a node is its own majority. It would
// follow their leader without applying anything, and seem current, since its own entries have the same indexes.
func (g *historyGuard) judgeOnlyVoter(r *raftInstance, answers map[string]peerInfo) error {
	if !r.isOnlyVoter() {
		return nil
	}

	local := g.node.peers.localInfo()
	applied := g.history().Applied
	against := 0
	for _, peer := range answers {
		index := applied.Conflict(peer.History.Applied)
		isFellowVoter := isComparable(local, peer) && peer.Voter && peer.countsCaller()
		if index == 0 || !isFellowVoter || g.node.settings.isFenced(peer.Incarnation) {
			continue
		}

		against++
		if peer.Voters > 1 && against > peer.Voters/2 {
			return lostChangesError(index)
		}
	}
	return nil
}

// isOnlyVoter reports whether the latest configuration has no voter but this node.
func (r *raftInstance) isOnlyVoter() bool {
	servers := r.servers()
	return countVoters(servers) == 1 && hasVoter(servers, r.id)
}

// checkSnapshot refuses a snapshot that lacks entries that this node has applied. terms are those of
// the snapshot.
func (g *historyGuard) checkSnapshot(terms progress.Terms) error {
	if index := g.history().Applied.Conflict(terms); index != 0 {
		return g.refuse(index)
	}
	g.offered.Store(&terms)
	return nil
}

// DeleteRange refuses to replace entries that this node has applied. Raft calls it both to remove entries that
// conflict with those of a leader, and to compact the log after a snapshot. progress.Truncation tells them apart.
func (l *observedLog) DeleteRange(from, to uint64) error {
	r := l.instance
	first, last, err := raftlog.Span(l.Store)
	if err != nil {
		return err
	}

	request := progress.Truncation{From: from, To: to, First: first, Last: last, Applied: r.applied(), MayCompact: l.isInstalling.Load()}
	if index, term := r.lastSnapshot(); index >= from {
		var e raft.Log
		request.MayCompact = true
		request.Superseded = index > last || l.Store.GetLog(index, &e) != nil || e.Term != term
	}

	if request.DropsApplied() {
		return r.guard.refuse(from)
	}
	return l.Store.DeleteRange(from, to)
}
