package consensus

import (
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

// The only voter of a cluster refuses changes once the leader of a larger cluster counts it, since these
// changes would be lost when an operator joins the two. Silence and restarts do not end the refusal: the
// larger cluster may be accepting changes behind a partition. It ends when
//   - the leader of that cluster responds, and this node no longer has to yield to it,
//   - so many of its voters keep responding without that leader that it cannot have one, or
//   - an operator chooses this node with `eider cluster recover`.

// leaderlessTime is the time for which voters must respond without a leader. It exceeds that of an election.
const leaderlessTime = 15 * time.Second

// refusalWatch decides whether this node refuses changes. Only secondClusterResolver.run uses it.
type refusalWatch struct {
	resolver *secondClusterResolver

	larger          *datadir.LargerCluster // nil: changes are accepted
	leaderlessSince time.Time              // start of the responses that rule out its leader; zero: none
}

// update takes the result of one check into account.
func (w *refusalWatch) update(r *raftInstance, found sighting) {
	// A cluster of several voters may have been restored to replace the other one. One returning
	// node must not be able to stop it.
	if servers := r.servers(); countVoters(servers) != 1 || !hasVoter(servers, r.id) {
		w.larger = nil
		return
	}

	n := w.resolver.node
	if !n.IsLeader() { // mustYieldTo calls Alone, which is only certain at a leader
		return
	}

	if found.leader.Leads {
		w.larger = nil
		w.leaderlessSince = time.Time{}
		if w.resolver.mustYieldTo(found.leader) {
			w.larger = newLargerCluster(n.id, found.leader)
		}
		return
	}

	switch {
	case w.larger == nil || !rulesOutLeader(w.larger, found):
		w.leaderlessSince = time.Time{}
	case w.leaderlessSince.IsZero():
		w.leaderlessSince = time.Now()
	case time.Since(w.leaderlessSince) >= leaderlessTime:
		w.larger = nil
	}
}

// save stores the refusal for later starts.
func (w *refusalWatch) save() {
	n := w.resolver.node
	if reflect.DeepEqual(n.identity.Get().LargerCluster, w.larger) {
		return
	}
	if err := n.identity.Change(func(i *datadir.Identity) { i.LargerCluster = w.larger }); err != nil {
		n.log.Debug("failed to save a second cluster", slog.Any("err", err)) // diskErrors reports it, and the next check retries it
	}
}

// mustYieldTo reports whether the only voter must refuse changes because of another cluster's leader.
func (sc *secondClusterResolver) mustYieldTo(leader peerInfo) bool {
	// A later epoch means that an operator has chosen this node for a recovery.
	if sc.node.identity.Get().Epoch > leader.Epoch {
		return false
	}

	otherIsLarger := leader.Voters > 1 || sc.node.Alone()
	return leader.countsCaller() && otherIsLarger
}

// refuseFor refuses changes because of a larger cluster, and returns the reason. With nil, it accepts them again.
func (sc *secondClusterResolver) refuseFor(larger *datadir.LargerCluster) string {
	if larger == nil {
		sc.changes.refusal.Store(nil)
		return ""
	}

	var ids []string
	for _, voter := range larger.Voters {
		ids = append(ids, voter.ID)
	}
	refusal := describeSecondCluster(ids...) + "; this node refuses changes while that cluster may have a leader; " +
		"if its nodes are gone for good, run `eider cluster recover --yes` here"
	sc.changes.refusal.Store(&refusal)
	return refusal
}

// newLargerCluster describes the cluster of a leader that counts node id.
func newLargerCluster(id string, leader peerInfo) *datadir.LargerCluster {
	voters := map[string]string{leader.ID: leader.Address}
	maps.Copy(voters, leader.VotersAt)

	others := leader.Voters
	if _, isVoter := voters[id]; isVoter {
		delete(voters, id)
		others--
	}

	// This node does not vote in that cluster, so the others must form its quorum. Spare is their surplus.
	quorum := leader.Voters/2 + 1
	larger := &datadir.LargerCluster{Spare: max(others-quorum, 0)}
	for _, voter := range slices.Sorted(maps.Keys(voters)) {
		larger.Voters = append(larger.Voters, datadir.FormerPeer{ID: voter, Address: voters[voter]})
	}
	return larger
}

// rulesOutLeader reports whether too many voters of a cluster have responded without a leader that counts this node.
func rulesOutLeader(larger *datadir.LargerCluster, found sighting) bool {
	leaderless := 0
	for _, voter := range larger.Voters {
		peer, hasResponded := found.answers[voter.ID]
		followsLeader := slices.Contains(found.ids, voter.ID) && peer.Leader != ""
		if hasResponded && !followsLeader {
			leaderless++
		}
	}
	return leaderless > larger.Spare
}

// voterAddresses returns peerInfo.VotersAt.
func voterAddresses(servers []raft.Server) map[string]string {
	addresses := map[string]string{}
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			addresses[string(s.ID)] = addressOf(s)
		}
	}
	return addresses
}
