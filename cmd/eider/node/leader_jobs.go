package node

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/scheduling"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/sleep"
)

// isLeader reports whether this node is the leader.
func (res *resources) isLeader() bool {
	c := res.proposer.get()
	return c != nil && c.IsLeader()
}

// leadsOnline is isLeader for the components that contact other servers.
func (res *resources) leadsOnline() bool { return !res.settings.offline && res.isLeader() }

// backgroundJobs runs the loops of this package, and of the components that start none themselves. Some
// run on every node, others on the leader. They must be stopped before Raft and the store.
type backgroundJobs struct {
	*resources
	servers    *servers
	workers    *workers
	backups    *backupWriter
	conditions *conditionCollector

	stop func() // the result of start; nil before
}

// start starts all jobs. stop cancels their proposals and waits for them.
func (j *backgroundJobs) start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup

	// These run on every node.
	if !j.settings.offline {
		running.Go(j.directory.Start(ctx)) // Start sets the addresses of this node at once, and returns the loop
		running.Go(func() { j.workers.alerts.Run(ctx) })
	}
	running.Go(func() { j.clock.Run(ctx) })
	running.Go(func() { j.conditions.sample(ctx) })
	running.Go(func() { j.followZones(ctx) })
	running.Go(func() { tendRuntime(ctx, j.store.ReleaseMemory) })
	running.Go(func() { j.followClockSteps(ctx) })
	running.Go(func() { j.workers.appliedSurvey.run(ctx) })

	// These run during each term in which this node is the leader.
	running.Go(func() { scheduling.Lead(ctx, j.leadsOnline, j.workers.nameKeeper.Lead) })
	running.Go(func() {
		scheduling.Lead(ctx, j.leadsOnline, func(term context.Context) { j.workers.handOver.Lead(ctx, term) })
	})
	running.Go(func() { scheduling.Lead(ctx, j.isLeader, j.keepDeletedZones) })
	running.Go(func() { scheduling.Lead(ctx, j.isLeader, j.undoUnconfirmedChanges) })
	running.Go(func() {
		view := func() access.View { return j.store.View() }
		scheduling.Lead(ctx, j.isLeader, reencryption{j.secret, view, j.proposer, j.settings.Jobs, j.log}.lead)
	})
	running.Go(func() { scheduling.Lead(ctx, j.leadsOnline, j.workers.delegations.lead) })
	running.Go(func() { scheduling.Lead(ctx, j.leadsOnline, j.workers.copies.Run) })
	running.Go(func() { scheduling.Lead(ctx, j.leadsOnline, j.workers.comparer.Run) })

	return func() {
		cancel()
		running.Wait()
		j.workers.copies.Close()
	}
}

// followZonesInterval limits the time for which an index of zones keeps an outdated view in memory.
const followZonesInterval = 2 * time.Second

// followZones passes the current view to the indexes of zones, which may be searched only rarely.
func (j *backgroundJobs) followZones(ctx context.Context) {
	ticker := scheduling.NewTicker(followZonesInterval)
	defer ticker.Stop()

	for ticker.Wait(ctx) {
		view := j.store.View()
		j.workers.delegations.wrong.Follow(view)
		j.conditions.secondaries.Follow(view)
		j.proposer.validator.Follow(view)
		j.unsettledKeys.Follow(view)
		view.Close()
	}
}

const (
	// deletedZonesInterval is the interval at which the leader updates the limits for deleted
	// zones, removes expired ones, and continues pending serial jumps.
	deletedZonesInterval = 10 * time.Second
)

// keepDeletedZones applies the leader's configuration for deleted zones to the cluster, for one term.
// Every log entry removes expired zones; if there are no other changes, it adds an entry. The same
// loop continues pending serial jumps.
func (j *backgroundJobs) keepDeletedZones(term context.Context) {
	jump := serialJump{resources: j.resources}
	job := j.settings.Jobs.Add("expiring deleted zones")
	defer job.End()

	for {
		job.Step()
		if !sleep.For(term, deletedZonesInterval) { // first, since a new leader may not have applied all entries
			return
		}

		jump.run(term)

		if op, due := j.deletedZonesOp(j.clock.Time()); due && term.Err() == nil {
			if _, err := j.proposer.Propose(term, []record.Change{{Ops: []record.Op{op}}}); err != nil {
				j.log.Debug("failed to set the limits for deleted zones", slog.Any("err", err)) // retried at the next tick
			}
		}
	}
}

// deletedZonesOp returns the operation to propose, and whether it is necessary now.
func (j *backgroundJobs) deletedZonesOp(now time.Time) (op record.Op, due bool) {
	view := j.store.View()
	defer view.Close()
	if operator.FeatureLevel(view) < record.UndeleteLevel {
		return op, false
	}

	limits := j.settings.Config.Limits
	configured := record.KeptBounds{Age: uint32(limits.DeletedFor / time.Second), Octets: uint64(limits.DeletedMemory)}
	stored, _ := record.DecodeKeptBounds(view.Setting(record.SettingKept))

	nextExpiry, hasRetainedVersions := view.KeptDue()
	hasExpiredVersion := hasRetainedVersions && !now.Before(nextExpiry)
	return record.SetSettingOp(record.SettingKept, configured.Append(nil)), stored != configured || hasExpiredVersion
}

// undoCheckInterval is the interval at which the leader checks for expired unconfirmed changes.
const undoCheckInterval = 250 * time.Millisecond

// undoRetryDelay is the delay after a failed attempt to undo a change.
const undoRetryDelay = 5 * time.Second

// undoUnconfirmedChanges undoes unconfirmed changes after their time has expired, for one term.
func (j *backgroundJobs) undoUnconfirmedChanges(term context.Context) {
	job := j.settings.Jobs.Add("undoing unconfirmed changes")
	defer job.End()

	var pausedUntil time.Time
	loggedError := "" // a repeated error is logged only once
	for now := range scheduling.Ticks(term, undoCheckInterval) {
		job.Step()
		if now.Before(pausedUntil) {
			continue
		}
		agreed, ok := j.clock.Agreed(term)
		if !ok {
			continue
		}

		undone, err := j.servers.admin.RevertExpiredTrials(term, agreed)
		if len(undone) > 0 {
			j.log.Info("undid unconfirmed changes", slog.String("ids", strings.Join(undone, " ")))
		}
		if err == nil || term.Err() != nil { // after the end of the term, the next leader continues
			loggedError = ""
			continue
		}

		pausedUntil = time.Now().Add(undoRetryDelay)
		if text := err.Error(); text != loggedError {
			loggedError = text
			j.log.Warn("failed to undo an unconfirmed change", slog.Any("err", err))
		}
	}
}
