// Package leases tracks the agreed time of the cluster, starts leases of records by it, and removes
// the records when their leases end.
package leases

import (
	"context"
	"iter"
	"log/slog"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/view"
)

// Clients cannot renew their leases while the cluster has no leader. After such an outage, the leader
// therefore stores a grace period, during which no lease ends (see grace.go). Leases and the stored
// grace period use the agreed time (see Clock); outages and retries use the local clock.

// Author is the author of removals in the history.
const Author = "lease expired"

const (
	// maxChangeSets and maxProposalSets limit the RRsets in one change and in one proposal.
	maxChangeSets   = 256
	maxProposalSets = 4 * maxChangeSets
	// retryDelay is the delay after the removal of an RRset was refused.
	retryDelay = 30 * time.Second
	// overdueAfter is the time after its end from which on a lease counts as overdue.
	overdueAfter = time.Minute
	// clockTimeout limits the wait for the agreed time.
	clockTimeout = 5 * time.Second
)

// Options are the dependencies of an Expirer. All but LastContact are required.
type Options struct {
	Clock     *Clock
	View      func() *store.View
	Propose   func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	CatchUp   func(ctx context.Context) error // waits until View includes all committed changes
	Leading   func() bool                     // reports whether this node is the leader
	HasLeader func() bool                     // reports whether this node is in contact with a leader, or is one
	Log       *slog.Logger

	// LastContact is the time of the last contact with a leader before this node was started; zero
	// if it is unknown.
	LastContact time.Time

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// Expirer removes records whose lease has ended, while this node is the leader.
type Expirer struct {
	options Options
	cancel  context.CancelFunc
	running sync.WaitGroup
	expired atomic.Uint64

	// Only used by run.
	outages     outages
	loggedGrace time.Time // end of the last grace period that was logged
	knowsOutage bool      // any outage before the start of this node is accounted for
	// refused holds the time of the next attempt for RRsets of refused changes. Each of them then
	// gets a change of its own.
	refused map[view.LeasedSet]time.Time
}

// NewExpirer returns an Expirer that does no background work until Start.
func NewExpirer(o Options) *Expirer {
	if o.LastContact.IsZero() {
		o.LastContact = time.Now()
	}
	return &Expirer{options: o, cancel: func() {}, outages: outages{lastContact: o.LastContact}, refused: map[view.LeasedSet]time.Time{}}
}

// Start starts ending leases on the leader. Call it at most once, before Close.
func (e *Expirer) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	e.cancel = cancel
	e.running.Go(func() { e.run(ctx) })
}

// Close stops the Expirer. A proposed removal may still be committed.
func (e *Expirer) Close() {
	e.cancel()
	e.running.Wait()
}

func (e *Expirer) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	job := e.options.Jobs.Add("ending leases") // works on the leader
	defer job.End()

	for {
		job.Step()
		select {
		case <-timer.C:
			timer.Reset(e.step(ctx))
		case <-ctx.Done():
			return
		}
	}
}

// step makes at most one proposal, and returns the delay until the next step.
func (e *Expirer) step(ctx context.Context) time.Duration {
	idle := scheduling.UntilNextTick(time.Second)
	leading := e.options.Leading()
	if !leading && !e.options.HasLeader() {
		return idle
	}

	e.outages.recordContact(time.Now())
	if !leading {
		e.knowsOutage = true
		clear(e.refused)
		return idle
	}

	// Whether a grace period is needed depends on the leases and on the stored grace period, so the
	// view must be current for that decision.
	clockCtx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	mayStartGrace := !e.knowsOutage || time.Now().Before(e.outages.graceEnd)
	if mayStartGrace && e.options.CatchUp(clockCtx) != nil {
		return idle
	}
	if !e.hasLeases() {
		e.knowsOutage = true
		e.outages.graceEnd = time.Time{}
		return idle
	}

	now, err := e.options.Clock.Now(clockCtx)
	if err != nil {
		return idle
	}

	began := time.Now()
	grace := e.readGrace(now)
	if !e.knowsOutage { // no node may have been running, and the local clock may have been reset
		e.outages.recordOutage(began, min(e.longestOverdue(now.Earliest), now.Earliest.Sub(grace.end)))
		e.knowsOutage = true
	}

	// No lease ends while a grace period has yet to be stored, or is running.
	if left := e.outages.graceEnd.Sub(began); left > 0 {
		e.storeGrace(ctx, grace, now.Latest.Add(left))
		return idle
	}
	if now.Earliest.Before(grace.end) {
		e.logGrace(grace, now.Earliest)
		return idle
	}

	if more := e.removeDue(ctx, now.Earliest, grace); more {
		return 0
	}
	return time.Second - time.Duration(now.Earliest.Nanosecond()) - time.Since(began) // leases end at full seconds
}

func (e *Expirer) readGrace(now Bounds) gracePeriod {
	v := e.options.View()
	defer v.Close()
	return readGrace(v, now)
}

// storeGrace replicates the grace period for the outages of this node, unless the current one lasts
// longer. After a failure, the next step tries again.
func (e *Expirer) storeGrace(ctx context.Context, current gracePeriod, end time.Time) {
	if end.After(current.end) {
		change := record.Change{Pre: []record.Precondition{current.unchanged}, Ops: []record.Op{GraceOp(end)}}
		results, err := e.options.Propose(ctx, []record.Change{change})
		if err != nil || results[0].Status == record.Refused {
			return
		}
	}
	e.outages.graceEnd = time.Time{}
}

func (e *Expirer) logGrace(grace gracePeriod, now time.Time) {
	if !e.loggedGrace.Equal(grace.end) {
		e.loggedGrace = grace.end
		e.options.Log.Info("suspended the end of leases after an outage", slog.Duration("for", grace.end.Sub(now).Round(time.Second)))
	}
}

func (e *Expirer) hasLeases() bool {
	v := e.options.View()
	defer v.Close()
	for range v.Leases(math.MaxInt64) {
		return true
	}
	return false
}

// removableLeases iterates over the RRsets with a lease that ends by a time. It omits the zones that another
// server has signed, since the state machine would refuse their removal at each attempt.
func removableLeases(v *store.View, until int64) iter.Seq[view.LeasedSet] {
	return func(yield func(view.LeasedSet) bool) {
		var apex record.Name
		var isFrozen bool
		for set := range v.Leases(until) {
			if set.Zone != apex {
				apex = set.Zone
				zone, exists := v.FindZone(apex)
				isFrozen = exists && validation.RefusesEdits(v, zone)
			}
			if !isFrozen && !yield(set) {
				return
			}
		}
	}
}

// longestOverdue returns the time since the end of the oldest lease.
func (e *Expirer) longestOverdue(now time.Time) time.Duration {
	v := e.options.View()
	defer v.Close()
	oldest := now.Unix()
	for set := range removableLeases(v, oldest) {
		oldest = min(oldest, set.Expires)
	}
	return now.Sub(time.Unix(oldest, 0))
}

// removeDue proposes the removal of records whose lease has ended at the time now, unless
// another grace period has started. It reports whether others can be removed at once. RRsets whose
// removal has no effect or is refused are noted in e.refused.
func (e *Expirer) removeDue(ctx context.Context, now time.Time, grace gracePeriod) (more bool) {
	groups, more := e.dueGroups(now)
	if len(groups) == 0 {
		return false
	}

	changes := make([]record.Change, len(groups))
	for i, group := range groups {
		changes[i].By = Author
		changes[i].Pre = []record.Precondition{grace.unchanged}
		for _, set := range group {
			changes[i].Ops = append(changes[i].Ops, record.Expire(set.Zone, set.Name, set.Type, now))
		}
	}

	results, err := e.options.Propose(ctx, changes)
	for i := range results {
		switch group := groups[i]; {
		case results[i].Status == record.OK:
			e.expired.Add(uint64(len(group)))
		case results[i].Cause == record.CauseSetting: // the next step reads the new grace period
			more = false
		case len(group) > 1: // try again at once, with a change for each RRset
			for _, set := range group {
				e.refused[set] = time.Now()
				more = true
			}
		default: // also without an effect, so that no result can cause a busy loop
			set := group[0]
			e.refused[set] = time.Now().Add(retryDelay)
			if results[i].Status == record.Refused {
				e.options.Log.Warn("failed to remove an expired record", slog.String("zone", set.Zone.String()),
					slog.String("name", set.Name.String()), slog.String("type", set.Type.String()), slog.String("why", results[i].Reason))
			}
		}
	}

	if err != nil {
		e.options.Log.Debug("failed to propose the end of leases", slog.Any("err", err))
	}
	return more && err == nil
}

// dueGroups returns the RRsets for the changes of one proposal, and whether others are due. A
// change covers one zone. If no others are due, it also drops the entries of e.refused whose delay
// has passed.
func (e *Expirer) dueGroups(now time.Time) (groups [][]view.LeasedSet, more bool) {
	v := e.options.View()
	defer v.Close()

	local := time.Now()
	count := 0
	open := -1 // index of the group that takes further RRsets
	for set := range removableLeases(v, now.Unix()) {
		retry, wasRefused := e.refused[set]
		switch {
		case wasRefused && local.Before(retry):
			continue
		case count == maxProposalSets:
			return groups, true
		case wasRefused:
			groups = append(groups, []view.LeasedSet{set})
		case open >= 0 && groups[open][0].Zone == set.Zone && len(groups[open]) < maxChangeSets:
			groups[open] = append(groups[open], set)
		default:
			open = len(groups)
			groups = append(groups, []view.LeasedSet{set})
		}
		count++
	}

	maps.DeleteFunc(e.refused, func(_ view.LeasedSet, retry time.Time) bool { return !local.Before(retry) })
	return groups, false
}

// Stats contains numbers of RRsets.
type Stats struct {
	Leased  int    // with a lease
	Overdue int    // with a lease that ended more than a minute ago, as has the grace period
	Expired uint64 // in removals that this node has committed as the leader
}

// Stats returns the current numbers. It reads all leases.
func (e *Expirer) Stats() Stats {
	stats := Stats{Expired: e.expired.Load()}
	v := e.options.View()
	defer v.Close()

	limit := e.overdueLimit(v)
	for set := range v.Leases(math.MaxInt64) {
		stats.Leased++
		if set.Expires < limit {
			stats.Overdue++
		}
	}
	return stats
}

// OverdueZones returns the zones of the RRsets that Stats counts as overdue.
func (e *Expirer) OverdueZones() (zones []record.Name) {
	v := e.options.View()
	defer v.Close()
	for set := range v.Leases(e.overdueLimit(v) - 1) {
		if len(zones) == 0 || zones[len(zones)-1] != set.Zone {
			zones = append(zones, set.Zone)
		}
	}
	return zones
}

// overdueLimit returns the time, in Unix seconds, before which all leases should have been removed.
// It returns 0 if the agreed time is unknown, or until overdueAfter has passed since the grace period.
func (e *Expirer) overdueLimit(v *store.View) int64 {
	if r := e.options.Clock.last.Load(); r != nil {
		now := r.now()
		overdue := now.Latest.Add(-overdueAfter) // Latest, so that disputed clocks are noticed
		if readGrace(v, now).end.Before(overdue) {
			return overdue.Unix()
		}
	}
	return 0
}
