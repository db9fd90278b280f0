package consensus

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/internal/batch"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// From record.BoundDiskLevel on, the leader binds each server to its disk (bound_disks.go). It takes the
// disks from the list in its identity (unbound_servers.go). That is right at every possible leader, because
// the level only rises while all members have stored the same list, and no member changes until all servers
// are bound.
//
// In a new cluster, the lists may differ, and may lack servers (new_cluster.go). These become vacant.

// bindsServers reports whether the applied feature level has bound servers.
func (m *memberManager) bindsServers() bool {
	_, hasLevel := m.fsm.sm.(settingReader)
	return hasLevel && m.settings.level() >= record.BoundDiskLevel
}

// needsBinding reports whether a server has yet to be bound.
func (m *memberManager) needsBinding(r *raftInstance) bool {
	return m.bindsServers() && !areAllBound(r.servers())
}

// raftAddress returns the address with which a disk is added to the configuration.
func (m *memberManager) raftAddress(address string, disk datadir.Token) raft.ServerAddress {
	if !m.bindsServers() {
		return raft.ServerAddress(address)
	}
	return raftlog.Bind(address, disk.String())
}

// continueBinding binds the remaining servers after a poll.
func (m *memberManager) continueBinding(r *raftInstance) {
	if !m.needsBinding(r) {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.bindServers(r.ctx, r); err != nil {
		m.log.Debug("failed to bind the members to their disks", slog.Any("err", err)) // the next poll retries it
	}
}

// bindServers binds each unbound server with an entry of its own, if the feature level allows it. The
// servers need not be running. The caller holds m.mu.
func (m *memberManager) bindServers(ctx context.Context, r *raftInstance) error {
	if !m.needsBinding(r) {
		return nil
	}

	// A previous leader may have bound some servers in entries that this one has yet to apply.
	if _, err := r.reads.confirm(ctx); err != nil {
		return fmt.Errorf("%w: %w", errRetry, err)
	}

	c, index := r.configuration()
	for _, s := range c.Servers {
		if isBound(s) {
			continue
		}
		disk, isKnown := m.incarnations()[string(s.ID)] // noDisk if it is unknown
		if !isKnown && m.settings.level() < record.VacancyLevel {
			return fmt.Errorf("%w: the leader does not know the data directory of node %s; start that node, or choose another leader",
				errRetry, s.ID)
		}

		// AddNonvoter only changes the address of a voter. AddVoter would promote a non-voter.
		change := r.raft.AddNonvoter(s.ID, raftlog.Bind(addressOf(s), disk.String()), index, changeTimeout)
		if err := r.await(change); err != nil {
			return fmt.Errorf("%w: bind node %s to its disk: %w", errRetry, s.ID, err)
		}
		index = change.Index()
	}

	m.log.Info("members bound to their disks", slog.Uint64("index", index))
	return nil
}

// checkMayChangeServers must precede each admission, and each change of the configuration except a
// binding. The caller holds m.mu, so that the feature level stays as it is.
func (m *memberManager) checkMayChangeServers(ctx context.Context, r *raftInstance) error {
	if !m.bindsServers() {
		if err := m.applyPendingLevel(ctx, r); err != nil {
			return fmt.Errorf("%w: %w", errRetry, err)
		}
	}

	if m.settings.isNewCluster() {
		return fmt.Errorf("%w: %w", errRetry, errNewCluster)
	}

	// Until the last binding is committed, another leader could bind that server to another disk.
	isUncommitted := m.bindsServers() && !areAllBound(m.addresses.appliedServers())
	if m.needsBinding(r) || isUncommitted {
		return fmt.Errorf("%w: the leader is binding the members to their disks", errRetry)
	}
	return nil
}

// applyPendingLevel waits until this leader has applied any entry in its log that raises the feature level:
// one of a previous leader, or one of its own that has timed out. The caller holds m.mu.
func (m *memberManager) applyPendingLevel(ctx context.Context, r *raftInstance) error {
	// A barrier would cover both. But it needs a quorum of the old configuration, unlike the removal of a lost disk.
	if !m.mayHaveRaisedLevel {
		_, err := r.reads.confirm(ctx)
		return err
	}

	if err := batch.Await(ctx, r.raft.Barrier(changeTimeout)); err != nil {
		return err
	}
	m.mayHaveRaisedLevel = false
	return nil
}

// hasConfiguration reports whether the disk that counts as a follower has acknowledged the applied
// configuration to this leader.
func (r *raftInstance) hasConfiguration(id raft.ServerID) bool {
	return r.transport.Notifier.HasEntries(id, r.raft.CurrentTerm(), r.fsm.configIndex.Load())
}
