package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/addressbook"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/util/sleep"
)

// A copy of a data directory has the same node ID and incarnation, so Raft would take both for one server.
// This file detects two cases:
//
//   - Both run at once. The *original* is the process that answers at the stored address, and the other is
//     the *duplicate*. Members tell them apart by peerInfo.Process (findOriginal).
//   - The node has moved to another host with a copy, and the old host returns (findLaterCopy).
//
// Either way, the response to a hello informs the wrong process, which stops Raft (checkOriginal). It keeps
// sending hellos, so that the status of the members shows it (reportSelf).

const (
	// duplicateInterval is the interval at which a duplicate reports itself to the members.
	duplicateInterval = 5 * time.Second
	// duplicateReportTime is the time for which the status shows such a report.
	duplicateReportTime = 3 * duplicateInterval
	// maxPastAddresses is the number of its own addresses that a disk remembers.
	maxPastAddresses = 4
)

// duplicateFinder detects a second process with the incarnation of a member. Only the process at the
// stored address counts. It is safe for concurrent use.
type duplicateFinder struct {
	*resources
	addresses *addressBook
	peers     *peerFinder

	mu        sync.Mutex
	originals map[string]datadir.Token // the last process at the stored address, by ID
	reports   map[string]timedReport
}

// findOriginal returns the stored address of a calling member if another process answers there. The
// caller may have restarted in between, so only its own report proves that both run.
func (d *duplicateFinder) findOriginal(ctx context.Context, caller peerInfo, host string) string {
	stored := d.addresses.stored(caller.ID)

	d.mu.Lock()
	isOriginal := d.originals[caller.ID] == caller.Process
	if caller.IsDuplicate {
		d.addReportLocked(caller, host, stored)
	}
	d.mu.Unlock()

	if isOriginal || caller.IsDuplicate || caller.SearchTime <= 0 {
		return ""
	}

	hints := []addressbook.Hint{{ID: caller.ID, Address: stored}}
	original := d.peers.probe(ctx, hints, min(caller.SearchTime, peerTimeout))[stored]
	if original.Incarnation != caller.Incarnation {
		return ""
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.originals[caller.ID] = original.Process
	if original.Process == caller.Process {
		return ""
	}
	return stored
}

// addReportLocked records that a caller has reported to be a duplicate. The caller of this method holds d.mu.
func (d *duplicateFinder) addReportLocked(caller peerInfo, host, stored string) {
	if time.Since(d.reports[caller.ID].at) > duplicateReportTime {
		d.log.Error("rejected a second process with the same identity; its data directory is a copy",
			slog.String("peer", caller.ID), slog.String("at", stored), slog.String("and", caller.Address))
	}

	text := fmt.Sprintf("a second process on host %s runs with a copy of the data directory of node %s (%s)", host, caller.ID, stored)
	d.reports[caller.ID] = timedReport{text, time.Now()}
}

// withAddress returns Identity.Addresses after a start at an address: the latest maxPastAddresses, oldest first.
func withAddress(addresses []string, address string) []string {
	others := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return a == address })
	return append(others[max(0, len(others)+1-maxPastAddresses):], address)
}

// knownIndex returns peerInfo.KnownIndex.
func (f *peerFinder) knownIndex() uint64 {
	if r := f.state.running.Load(); r != nil {
		return r.raft.LastIndex()
	}
	return f.applied()
}

// findLaterCopy returns the stored address of a known member if the peer is an earlier copy of its disk, and
// otherwise "". The cluster only stores an address from which the disk has called. If the peer has never
// run there, the disk was copied and has moved on, with votes and entries that the peer lacks. This holds
// even while the later copy is down, so the host that boots first cannot take the ID back.
func (f *peerFinder) findLaterCopy(peer peerInfo) string {
	// The address of an unbound server may be that of its previous disk.
	if disk, ok := boundDisk(f.addresses.server(peer.ID)); !ok || disk != peer.Incarnation || len(peer.PastAddresses) == 0 {
		return ""
	}

	// If the peer is ahead, the stored address may be so old that it has forgotten it.
	if peer.KnownIndex >= f.fsm.configIndex.Load() {
		return ""
	}

	stored := f.addresses.stored(peer.ID)
	if stored == peer.Address || slices.Contains(peer.PastAddresses, stored) {
		return ""
	}
	return stored
}

// confirmOriginal returns nil once a voter has found no other process with the identity of this node.
// A copy that started without a network has passed the check at its start, and could win an election.
func (r *raftInstance) confirmOriginal(voter raft.ServerID) error {
	// Members only dial the process that counts, and a new cluster has no copies.
	isExempt := r.isRunning() && (!r.raft.LastContact().IsZero() || r.raft.LastIndex() <= bootstrapIndex)
	if _, isConfirmed := r.confirmedBy.Load(voter); isConfirmed || isExempt {
		return nil
	}

	id := string(voter)
	hint := addressbook.Hint{ID: id, Address: r.addresses.Address(id)}
	peer, hasResponded := r.peers.query([]addressbook.Hint{hint}, r.peers.localInfo(), peerTimeout)[id]
	if !hasResponded {
		r.search.request(id)
		return fmt.Errorf("node %s does not respond at %q", id, hint.Address)
	}

	if err := r.validator.checkOriginal(peer); err != nil {
		r.state.requestHalt(err)
		return err
	}
	r.confirmedBy.Store(voter, true)
	return nil
}

// reportSelf reports to the members that this process is a duplicate, until it stops.
func (d *duplicateFinder) reportSelf() {
	d.peers.isDuplicate.Store(true)
	for d.ctx.Err() == nil {
		d.peers.queryAll(d.peers.localInfo(), peerTimeout)
		sleep.For(d.ctx, duplicateInterval)
	}
}

// describe returns Status.Duplicates.
func (d *duplicateFinder) describe() (texts []string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, report := range d.reports {
		if time.Since(report.at) < duplicateReportTime {
			texts = append(texts, report.text)
		}
	}
	slices.Sort(texts)
	return texts
}
