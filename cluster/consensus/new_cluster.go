package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/record"
)

// A cluster is *new* while it has its first configuration, no feature level and no founding. It has
// no earlier release to return to, and no disk has left it yet. So a majority may set its level,
// whereas an upgrade needs every member.
//
// For example, A and B bootstrap a cluster that also lists C:
//  1. The leader A polls B, and commits the level. Changes have waited for it.
//  2. A binds A and B to their disks, and C to none: C is *vacant* (binding.go).
//  3. A writes the founding with the first table of members.
//  4. C starts. As for a replaced disk, A removes the vacancy, adds a non-voter and promotes it.
//
// Until step 2 is committed, no member changes and no disk is admitted (checkMayChangeServers).
// README.md has the argument for the safety.

var errNewCluster = errors.New("the cluster is new, and this node has not applied its feature level yet")

// isNewCluster reports whether the applied state is that of a new cluster. A negative result is
// final. A positive one may be outdated, as on any node that has applied nothing.
func (a *appliedSettings) isNewCluster() bool {
	return a.level() == 0 && a.value(record.SettingMembers) == nil && a.fsm.configIndex.Load() <= bootstrapIndex
}

// setFirstLevel commits the feature level of a new cluster after a poll. It does nothing if the
// cluster is not new or a node below MinLevel has responded; the level then needs every member.
// After an error, the leader must not write the founding, since the cluster would no longer be new.
func (m *memberManager) setFirstLevel(r *raftInstance, servers []raft.Server, answers map[string]Status) error {
	if !m.settings.isNewCluster() {
		return nil
	}
	common, _ := m.commonLevel(servers, answers)
	if common < MinLevel {
		return nil
	}

	responding := slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool {
		_, hasAnswered := answers[string(s.ID)]
		return !hasAnswered && string(s.ID) != m.id
	})
	if countVoters(responding) < quorumSize(r.raft) {
		return errors.New("no majority of the voters has responded")
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	ctx, cancel := context.WithTimeout(r.ctx, r.scaleTimeout(changeTimeout))
	defer cancel()

	// Entries of a previous leader may have a level, a founding or other members.
	if _, err := r.reads.confirm(ctx); err != nil {
		return err
	}

	// So may an entry of this leader that has timed out.
	var last raft.Log
	if r.logs.GetLog(r.raft.LastIndex(), &last) == nil && last.Type == raft.LogCommand {
		if err := m.waitApplied(ctx, last.Index); err != nil {
			return err
		}
	}
	if !m.settings.isNewCluster() {
		return nil
	}

	_, err := m.commitLevel(ctx, r, common)
	return err
}

// learnFounding stores the founding on a disk that has stopped between steps 2 and 3. Without it, the
// node would refuse the disk that has filled a vacancy (admitDisk), even as its leader.
func (j *joiner) learnFounding(answers map[string]peerInfo) {
	local := j.peers.localInfo()
	if cmp.Or(local.Founding, j.identity.Get().Founding) != (datadir.Token{}) {
		return
	}

	for _, peer := range answers {
		isFounded := peer.isMember() && peer.Founding != (datadir.Token{})
		isOfOwnCluster := peer.BindsCaller && peer.sharesHistory(local)
		if !isFounded || !isOfOwnCluster || !isVacant(j.addresses.server(peer.ID)) {
			continue
		}

		_ = j.identity.Change(func(i *datadir.Identity) { i.Founding = peer.Founding }) // the next contact tries again
		return
	}
}

// waitWhileNew returns nil once the cluster is no longer new, or the obstacle if ctx ends first.
func (n *Node) waitWhileNew(ctx context.Context) error {
	if n.waitForState(ctx, func() bool { return !n.settings.isNewCluster() }) {
		return nil
	}
	_, _, _, err := n.state.findLeader()
	return cmp.Or(err, fmt.Errorf("%w; see `eider cluster health`", errNewCluster))
}

// waitForState reports whether the applied state meets a condition before ctx ends or the node stops.
func (res *resources) waitForState(ctx context.Context, isMet func() bool) bool {
	for {
		applied := res.applied() // first, so that no entry after the check is missed
		if isMet() {
			return true
		}
		if res.waitApplied(ctx, applied+1) != nil {
			return false
		}
	}
}
