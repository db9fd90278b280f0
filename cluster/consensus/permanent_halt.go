package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Errors that permanently stop Raft on a disk.
var (
	// ErrRemoved means that an operator removed the node from the cluster.
	ErrRemoved = datadir.ErrRemoved
	// errSuperseded means that the cluster was recovered without this disk.
	errSuperseded = errors.New("left behind by a recovery of the cluster")
	// errConflictingRecovery means that the cluster was also recovered on another disk, and that
	// recovery is active.
	errConflictingRecovery = errors.New("recovered twice")
	// errDuplicateIdentity means that another process is running with the same identity.
	errDuplicateIdentity = errors.New("copied data directory")
	// errSeparateCluster means that the node started its own cluster but must join another one.
	errSeparateCluster = errors.New("separate cluster")
)

// isPermanentHalt reports whether Raft must not run on this disk until the operator has resolved
// err.
func isPermanentHalt(err error) bool {
	for _, reason := range []error{ErrRemoved, errSuperseded, errConflictingRecovery, errDuplicateIdentity, errSeparateCluster} {
		if errors.Is(err, reason) {
			return true
		}
	}
	return errors.As(err, new(lostChangesError))
}

// diskValidator decides from the responses of other nodes whether Raft may run on this disk.
// Silence never counts against the disk, so that a node can start while the others are down.
type diskValidator struct {
	*resources
	state     *nodeState
	addresses *addressBook
	peers     *peerFinder
	conflicts *conflictResolver
	guard     *historyGuard

	removed chan struct{} // closed by persistHalt, which only the supervisor calls
}

// supersededError returns the error for a disk without which the cluster was recovered. id follows the word
// "node" in the message, and is a description if the node that has reported the epoch is no longer known.
func (v *diskValidator) supersededError(id string, epoch uint64) error {
	return &supersededError{
		epoch,
		fmt.Errorf("%w: node %s is at epoch %d and this disk at epoch %d; this node accepts no changes and answers "+
			"from its old state until it rejoins automatically, which requires contact with a leader of that cluster",
			errSuperseded, id, epoch, v.identity.Get().Epoch),
	}
}

// supersededError wraps errSuperseded.
type supersededError struct {
	epoch uint64
	error
}

func (e *supersededError) Unwrap() error { return e.error }

// checkDiskValid checks whether other nodes have rejected this disk: because it was removed,
// because the cluster was recovered without it, because another process is running with a copy of
// it, or because its entries conflict with theirs. Only nodes of the same cluster are considered.
func (v *diskValidator) checkDiskValid(answers map[string]peerInfo) error {
	local := v.identity.Get()
	isChecked := map[string]bool{v.self.RaftLoc: true} // addresses at which no other process has this identity

	for _, id := range slices.Sorted(maps.Keys(answers)) {
		peer := answers[id]
		if !peer.isMember() {
			continue
		}

		if peer.Cluster != local.Cluster {
			if v.addresses.isAlone() && len(v.config.Join) > 0 {
				return fmt.Errorf("%w: the disk in %s was started as a cluster of its own (%.8s), but node %s, which it must join, "+
					"belongs to cluster %.8s; clusters cannot be merged: "+
					"move the data directory away (keep its subdirectory backups) to let this node join",
					errSeparateCluster, v.dir, local.Cluster, id, peer.Cluster)
			}
			continue
		}

		switch {
		case peer.reportsRemoval(local.Cluster, local.Epoch):
			return v.removedError(id)
		case peer.Epoch > local.Epoch:
			return v.supersededError(id, peer.Epoch)
		case v.conflicts.isConflicting(peer):
			if err := v.conflicts.resolve(peer); err != nil {
				return err
			}
		case peer.OriginalAt != "" || peer.MovedTo != "":
			return v.checkOriginal(peer)
		case !isChecked[peer.YourAddress]:
			isChecked[peer.YourAddress] = true
			if v.peers.isRunningAt(peer.YourAddress, local) {
				return v.duplicateError(peer.YourAddress)
			}
		}
	}
	return v.guard.judge(answers)
}

// checkOriginal returns an error if a response says that another copy of this disk counts.
func (v *diskValidator) checkOriginal(peer peerInfo) error {
	switch {
	case peer.OriginalAt != "":
		return v.duplicateError(peer.OriginalAt)
	case peer.MovedTo != "":
		return fmt.Errorf("%w: node %q has moved to %s with a copy of this directory, which is now outdated; "+
			"stop this node; to use this host instead, stop the node there, "+
			"and start this one with an empty data directory (keep its subdirectory backups)",
			errDuplicateIdentity, v.id, peer.MovedTo)
	}
	return nil
}

// duplicateError returns the error for a process whose original runs at an address.
func (v *diskValidator) duplicateError(address string) error {
	return fmt.Errorf("%w: a node %q with the same identity is running at %s; "+
		"use an empty data directory (keep its subdirectory backups) and another ID for this node",
		errDuplicateIdentity, v.id, address)
}

// removedError returns ErrRemoved as reported by another node.
func (res *resources) removedError(id string) error {
	return fmt.Errorf("%w, as reported by node %s; to let this node join as a new one, "+
		"move its data directory %s away (keep its subdirectory backups) and run: %s",
		ErrRemoved, id, res.dir, suggest.Command("eider cluster admit %v", res.id))
}

// persistHalt saves the reason, so that it also applies after a restart.
func (v *diskValidator) persistHalt(reason error) {
	v.state.set(stateFailed, reason.Error())

	if superseded, ok := errors.AsType[*supersededError](reason); ok {
		if err := v.identity.Change(func(i *datadir.Identity) { i.SupersededBy = max(i.SupersededBy, superseded.epoch) }); err != nil {
			v.log.Warn("failed to save that the cluster was recovered without this disk", slog.Any("err", err))
		}
	}
	if lost, ok := errors.AsType[lostChangesError](reason); ok {
		if err := v.identity.Change(func(i *datadir.Identity) { i.LostFrom = uint64(lost) }); err != nil {
			v.log.Warn("failed to save that the leader has lost changes of this node", slog.Any("err", err))
		}
	}
	if conflict, ok := errors.AsType[*conflictingRecoveryError](reason); ok {
		v.conflicts.saveYielded(conflict.winner)
	}

	if !errors.Is(reason, ErrRemoved) {
		return
	}
	if err := v.identity.Change(func(i *datadir.Identity) { i.Removed = true }); err != nil {
		v.log.Warn("failed to save the removal of this node", slog.Any("err", err))
	}
	close(v.removed)
}

// Removed returns a channel that is closed when this node was removed from the cluster. It must
// then stop answering queries.
func (n *Node) Removed() <-chan struct{} { return n.validator.removed }

// Leave removes this node from the cluster. The channel returned by Removed is then closed.
func (n *Node) Leave(ctx context.Context) (uint64, error) {
	if n.Alone() {
		return 0, errors.New("this node is the only one of its cluster, so it cannot leave")
	}

	index, err := n.ChangeMembers(ctx, MemberOp{Kind: MemberRemove, ID: n.id})
	if err == nil {
		n.log.Info("left the cluster", slog.Uint64("index", index))
		n.state.requestHalt(fmt.Errorf("%w: it left the cluster as requested", ErrRemoved))
	}
	return index, err
}
