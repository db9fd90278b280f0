package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/cluster/node/internal/tuning"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// loop works in the background until ctx ends.
type loop = func(ctx context.Context)

// backgroundJobs returns the jobs that need no [step] of their own in [Node.orderedSteps]. They
// start and stop together.
func (n *Node) backgroundJobs() []loop {
	deletedZones := &deletedZoneKeeper{settings: n.settings, log: n.log, store: n.store, clock: n.clock, proposer: n.proposer}
	unconfirmed := &unconfirmedChanges{settings: n.settings, log: n.log, clock: n.clock, admin: n.admin}
	keys := reencryption{
		secret: n.secret, view: func() access.View { return n.store.View() }, raft: n.raft, proposer: n.proposer,
		jobs: n.settings.Jobs, log: n.log,
	}

	return []loop{
		// These run on every node.
		n.clock.Run,
		n.conditions.sample,
		n.followZones,
		n.backups.keepReserve,
		n.followClockSteps,
		n.appliedSurvey.run,
		n.stale.awaitEarlierCommits,
		func(ctx context.Context) { tuning.TendRuntime(ctx, n.store.ReleaseMemory) },
		processMemory.followLimit,
		n.ifOnline(n.alerts.Run),

		// These run during each term in which this node is the leader.
		n.whileLeader(deletedZones.lead),
		n.whileLeader(unconfirmed.lead),
		n.whileLeader(keys.lead),
		n.ifOnline(n.whileLeader(n.nameKeeper.Lead)),
		n.ifOnline(n.whileLeader(n.delegations.lead)),
		n.ifOnline(n.whileLeader(n.copies.Run)),
		n.ifOnline(n.whileLeader(n.comparer.Run)),
		n.ifOnline(n.runHandOver),
	}
}

// whileLeader returns a loop that calls job for each term in which this node is the leader.
func (n *Node) whileLeader(job func(term context.Context)) loop {
	return func(ctx context.Context) { scheduling.Lead(ctx, n.raft.isLeader, job) }
}

// ifOnline marks a job that contacts other servers. A temporary node does not run it.
func (n *Node) ifOnline(job loop) loop {
	if n.settings.offline {
		return func(context.Context) {}
	}
	return job
}

// leadsOnline is isLeader for the components that contact other servers.
func (n *Node) leadsOnline() bool { return !n.settings.offline && n.raft.isLeader() }

// runHandOver is whileLeader for the one job that also needs a context beyond its term.
func (n *Node) runHandOver(ctx context.Context) {
	scheduling.Lead(ctx, n.raft.isLeader, func(term context.Context) { n.handOver.Lead(ctx, term) })
}

// followZonesInterval limits the time for which an index of zones keeps an outdated view in memory.
const followZonesInterval = 2 * time.Second

// followZones passes the current view to the indexes of zones, which may be searched only rarely.
func (n *Node) followZones(ctx context.Context) {
	ticker := scheduling.NewTicker(followZonesInterval)
	defer ticker.Stop()

	for ticker.Wait(ctx) {
		view := n.store.View()
		n.delegations.wrong.Follow(view)
		n.conditions.secondaries.Follow(view)
		n.validator.Follow(view)
		n.secretSetup.unsettledKeys.Follow(view)
		view.Close()
	}
}

// followClockSteps plans jobs again after each step of the agreed time, until ctx ends. These jobs
// are due at a time of day, but wait by the monotonic clock. Jobs that poll the agreed time, such as
// the ends of leases and of deleted zones, need no notice.
func (n *Node) followClockSteps(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case step := <-n.clock.Steps():
			n.log.Warn("agreed time stepped; scheduled jobs are planned again", slog.Duration("by", step.Round(time.Second)))
			n.signer.Replan()
			n.transfersIn.Replan()
			n.delegations.replan()
			if b := n.backups.schedule.Load(); b != nil {
				b.replan()
			}
		}
	}
}
