package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// A node that is no member repeats tryJoin until one of these applies, in this order:
//
//  1. A member of a running cluster responds: the node asks its leader for admission (admission.go).
//  2. The node has state but no log: it waits for such a member. Only the sole node of a cluster continues
//     from its checkpoint instead.
//  3. The node is empty, and its configuration allows it: it founds a cluster (bootstrap.go).
//
// A node that is a member already only asks the others whether its disk still counts (checkMembership).

const (
	// joinInterval is the interval at which a node that is not a member queries the others.
	joinInterval = 150 * time.Millisecond
	// peerTimeout limits a query to a reachable node. A handshake with a busy node takes seconds,
	// and would never complete with a shorter timeout. Admission also waits for commits.
	peerTimeout = 5 * time.Second
	// startupCheckTimeout is the time for which a member that starts waits for other nodes to
	// report whether its disk is still valid. Nodes that are down fail immediately or not at all.
	startupCheckTimeout = 400 * time.Millisecond
	// admitTimeout limits a request for admission, and also a leadership transfer.
	admitTimeout = 10 * time.Second
)

// joiner makes this node a member. Raft does not start until the identity records the admission,
// since a node with an empty log would vote for any candidate.
type joiner struct {
	peerParts
	bootstrapper *bootstrapper
	catchUp      *catchUp
}

// waitForMembership returns nil when this node may run Raft: immediately if it is a member,
// otherwise after bootstrapping the cluster with a majority or being admitted by a leader. A node
// with an empty disk does not bootstrap alone unless it is the only voter, since it cannot
// distinguish a new cluster from one that it has forgotten.
func (j *joiner) waitForMembership(r *raftInstance) error {
	if index := j.identity.Get().LostFrom; index != 0 {
		return lostChangesError(index)
	}
	if id := j.identity.Get(); id.Admitted {
		return j.checkMembership(id)
	}

	if err := j.inspection.CheckDirectories(); err != nil {
		return err
	}

	j.state.setJoining("querying the other nodes")
	start := time.Now()
	tick := time.NewTicker(joinInterval)
	defer tick.Stop()

	for {
		done, err := j.tryJoin(r, start)
		if done || err != nil {
			return err
		}

		select {
		case <-tick.C:
		case reason := <-j.state.haltRequests:
			if errors.Is(reason, ErrRemoved) { // any other refers to the previous incarnation
				return reason
			}
		case <-j.ctx.Done():
			return ErrStopped
		}
	}
}

// checkMembership returns an error if the disk of a member that starts must not run Raft.
func (j *joiner) checkMembership(id datadir.Identity) error {
	// These were reported at an earlier start. The nodes that know of them may be down now.
	if id.SupersededBy > id.Epoch {
		return j.validator.supersededError("of the recovered cluster", id.SupersededBy)
	}
	if id.YieldedTo != (datadir.Token{}) {
		return j.conflicts.yieldedError("of the other recovery", id.YieldedTo)
	}

	hasNobodyToAsk := j.addresses.isAlone() && len(j.config.Join) == 0 && id.Recovery == (datadir.Token{})
	if hasNobodyToAsk {
		return nil
	}

	timeout := startupCheckTimeout
	if j.addresses.stored(j.id) != j.self.RaftLoc { // this may be a copy, which must not vote
		timeout = peerTimeout
	}
	local := j.peers.localInfo()
	answers := j.peers.queryAll(local, timeout)
	if err := j.validator.checkDiskValid(answers); err != nil {
		return err
	}

	maps.DeleteFunc(answers, func(_ string, peer peerInfo) bool { return !isComparable(local, peer) })
	j.followLeader(answers) // before a superseded disk can vote
	return nil
}

// tryJoin makes one attempt to become a member. It reports whether Raft may run. start is the time
// of the first attempt.
func (j *joiner) tryJoin(r *raftInstance, start time.Time) (bool, error) {
	local := j.peers.localInfo()
	answers := j.peers.queryAll(local, peerTimeout)
	if err := j.inspection.CheckDirectories(); err != nil { // after the queries, which may take seconds
		return false, err
	}

	for _, peer := range answers {
		if peer.reportsRemoval(local.Cluster, local.Epoch) {
			return false, j.removedError(peer.ID)
		}
	}

	for _, peer := range answers {
		// A running cluster comes first: a bootstrap could create a second one.
		if peer.State == helloRunning && peer.Name == local.Name {
			j.state.foundMember.Store(&peer)
			return j.requestAdmission(answers)
		}
	}
	j.state.foundMember.Store(nil)

	if j.inspection.Held() != nil {
		// setJoining puts the reason for the hold in front, which says what "then" refers to.
		j.state.setJoining("until then, it keeps its files, and waits for a leader to readmit it")
		return false, nil
	}

	if local.State != helloEmpty {
		if j.addresses.isAlone() {
			return true, j.resumeFromCheckpoint(r)
		}
		j.state.setJoining("this node has state but lost its log; it waits for a leader to readmit it; " +
			"if most voters have lost theirs, run `eider cluster recover`")
		return false, nil
	}
	return j.tryBootstrap(r, local, answers, start)
}

// tryBootstrap is tryJoin for an empty node that has found no running cluster. It creates one if its
// configuration allows that.
func (j *joiner) tryBootstrap(r *raftInstance, local peerInfo, answers map[string]peerInfo, start time.Time) (bool, error) {
	switch {
	case j.bootstrapper.hasPermit(): // overrides the following cases
	case j.config.NoBootstrap:
		j.state.setJoining(j.bootstrapper.waitingReason())
		return false, nil
	case j.config.Expect > 0:
		return j.bootstrapper.tryExpect(r, local, answers)
	case len(j.config.Join) > 0:
		reason := fmt.Sprintf("no node of a running cluster responds at %s", strings.Join(j.config.Join, ", "))
		for id, peer := range answers {
			reason = fmt.Sprintf("node %s responds, but is not a running member of cluster %q (state %s, cluster %q); "+
				"with --join or \"join\", this node only joins a running cluster",
				id, local.Name, peer.State, peer.Name)
		}
		j.state.setJoining(reason)
		return false, nil
	case j.config.Voters() == 1 && len(j.identity.Get().Nodes) > 0:
		j.state.setJoining("this node has lost its data, and waits for the leader of its cluster; " +
			"add \"join\" with the addresses of other members, " +
			"or empty its data directory (keep its subdirectory backups) to create a new cluster")
		return false, nil
	}
	return j.bootstrapper.tryConfigured(r, local, answers, start)
}

// resumeFromCheckpoint starts the only node of a cluster after its log was lost. No other node
// could readmit it or have newer data, so it continues from its checkpoint.
func (j *joiner) resumeFromCheckpoint(r *raftInstance) error {
	list, err := j.snaps.List()
	if err != nil {
		return fmt.Errorf("resume from the checkpoint: %w", err)
	}
	if len(list) == 0 {
		return errors.New("resume from the checkpoint: no checkpoint found")
	}

	latest := list[0]
	if s := latest.Configuration.Servers; len(s) != 1 || string(s[0].ID) != j.id || s[0].Suffrage != raft.Voter {
		return fmt.Errorf("the checkpoint belongs to a cluster of %d nodes, but the configuration lists only this one; "+
			"add the others, so that they can readmit this node",
			len(s))
	}

	if err := r.logs.SetUint64([]byte(raftlog.KeyCurrentTerm), latest.Term); err != nil {
		return fmt.Errorf("resume from the checkpoint: %w", err)
	}

	id := j.identity.Get()
	if stateCluster := clusterOf(j.fsm.sm); stateCluster != (datadir.Token{}) {
		id.Cluster = stateCluster // the configuration may have changed
	}
	if err := appendResumption(r.logs, latest, id); err != nil {
		return fmt.Errorf("resume from the checkpoint: %w", err)
	}

	j.log.Error("log lost: resumed from the checkpoint; later changes are lost", slog.Uint64("index", latest.Index))
	return j.identity.Change(func(i *datadir.Identity) {
		i.Admitted = true
		i.Cluster = id.Cluster
		i.AdmittedAt = 0
		i.CatchUpTo = 0
	})
}

// appendResumption writes the first entries after the checkpoint of an only node that has lost its log.
func appendResumption(logs *raftlog.Store, checkpoint *raft.SnapshotMeta, id datadir.Identity) error {
	if last, err := logs.LastIndex(); err != nil || last > checkpoint.Index+1 { // an interrupted start has written them
		return err
	}

	// The checkpoint binds the ID to the previous incarnation, so this one could not vote for itself.
	self := newServer(id.ID, addressOf(checkpoint.Configuration.Servers[0]), true)
	configuration := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{self}})

	// The lost entries may have used serials that secondaries have seen.
	serialJump, err := serialJumpEntry(id)
	if err != nil {
		return err
	}

	return logs.StoreLogs([]*raft.Log{
		{Index: checkpoint.Index + 1, Term: checkpoint.Term, Type: raft.LogConfiguration, Data: configuration, AppendedAt: time.Now()},
		{Index: checkpoint.Index + 2, Term: checkpoint.Term, Type: raft.LogCommand, Data: serialJump, AppendedAt: time.Now()},
	})
}

// requestAdmission asks the leader, if there is one, to admit this node.
func (j *joiner) requestAdmission(answers map[string]peerInfo) (bool, error) {
	leaderAddress := ""
	for _, peer := range answers {
		if peer.Leads {
			leaderAddress = peer.Address
			break
		}
		if peer.Leader != "" && peer.Leader != j.id {
			leaderAddress = peer.LeaderAddress
		}
	}

	if leaderAddress == "" {
		j.state.setJoining(j.explainMissingLeader(answers))
		return false, nil
	}

	if err := j.requestAdmissionFrom(leaderAddress); err != nil {
		j.state.setJoining(err.Error())
		return false, nil
	}
	return true, nil
}

// requestAdmissionFrom asks a leader to admit this node, and saves the cluster that it then belongs
// to.
func (j *joiner) requestAdmissionFrom(leaderAddress string) error {
	ctx, cancel := context.WithTimeout(j.ctx, admitTimeout)
	defer cancel()

	leader, err := j.peers.sendHello(ctx, leaderAddress, callAdmit, j.peers.localInfo())
	if err != nil {
		if peerconn.IsRemote(err, errReplaced) {
			j.state.replaced.Store(new(err.Error()))
		}
		return fmt.Errorf("not admitted yet: %w", err)
	}
	j.state.replaced.Store(nil)

	if stateCluster := clusterOf(j.fsm.sm); stateCluster != (datadir.Token{}) && stateCluster != leader.Cluster {
		return fmt.Errorf("the state in %s belongs to cluster %.8s, and this is cluster %.8s; "+
			"move the data directory away (keep its subdirectory backups) to let this node join",
			j.dir, stateCluster, leader.Cluster)
	}

	j.log.Info("admitted to the cluster", slog.String("leader", leader.ID))
	// The local configuration may still list this node as a voter, from before its readmission.
	j.fsm.setHasVote(false)
	return j.identity.Change(func(i *datadir.Identity) {
		i.Admitted = true
		i.Cluster = leader.Cluster
		i.Epoch = leader.Epoch
		i.Recovery = leader.Recovery
		i.Founding = leader.Founding

		i.NeedsAdmission = false
		i.PreRecoveryPeers = nil
		i.ConfirmedAt = nil

		i.AdmittedAt = leader.applied()
		i.AdmissionTerm = leader.AdmissionTerm
		i.SetPeer(leader.ID, leader.Incarnation, i.AdmittedAt)
		if !j.catchUp.isDone() {
			i.CatchUpTo = cmp.Or(i.AdmittedAt, unknownIndex)
		}
	})
}

// contactPeers is called when a member has not heard from a leader for some time: its address may
// have changed, or other nodes reject its incarnation. It announces its address to every node.
func (j *joiner) contactPeers(r *raftInstance) {
	answers := j.peers.queryAll(j.peers.localInfo(), peerTimeout)
	if err := j.validator.checkDiskValid(answers); err != nil {
		j.state.requestHalt(err)
		return
	}

	j.state.absentVoters.Store(j.findAbsentVoters(r, answers))
	j.learnFounding(answers)
	j.followLeader(answers)
	for _, peer := range answers {
		if isLaterIncarnation(r, peer) {
			j.acceptDisk(peer, peer.AdmittedAt)
		}
	}
}

// followLeader accepts the disk of a leader that counts this incarnation as a member, and otherwise asks
// it for readmission.
func (j *joiner) followLeader(answers map[string]peerInfo) {
	local := j.peers.localInfo()
	for _, id := range slices.Sorted(maps.Keys(answers)) {
		leader := answers[id]
		if !leader.Leads || leader.Cluster != local.Cluster {
			continue
		}

		if leader.Known {
			j.state.replaced.Store(nil)
			j.acceptDisk(leader, leader.applied())
			continue
		}
		j.requestReadmission(local, leader)
		return
	}
}

// requestReadmission asks a leader that counts another disk as this node, or none, to admit this one.
func (j *joiner) requestReadmission(local, leader peerInfo) {
	err := j.requestAdmissionFrom(leader.Address)
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}

	j.log.Warn("leader rejected this node", slog.String("leader", leader.ID), slog.Any("err", err))
	if isComparable(local, leader) && !leader.countsCaller() { // its ID was removed after a replacement
		j.state.replaced.Store(new("the ID of this node was removed from the cluster; " + err.Error()))
	}
}

// isAnotherHost reports whether the stored address of this node is not its own.
func (j *joiner) isAnotherHost(stored string) bool {
	return stored != "" && stored != addressbook.Placeholder(j.id) && stored != j.self.RaftLoc
}
