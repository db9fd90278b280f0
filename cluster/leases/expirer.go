// Package leases tracks the agreed time of the cluster, starts leases of records by it, and removes
// the records when their leases end.
package leases

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/scheduling"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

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

// Options are the dependencies of an Expirer. All are required.
type Options struct {
	Clock     *Clock
	View      func() *store.View
	Propose   func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	CatchUp   func(ctx context.Context) error // waits until View includes all committed changes
	Leading   func() bool                     // reports whether this node is the leader
	HasLeader func() bool                     // reports whether this node is in contact with a leader, or is one
	Log       *slog.Logger
}

// Expirer removes records whose lease has ended, while this node is the leader.
type Expirer struct {
	options Options
	cancel  context.CancelFunc
	running sync.WaitGroup
	expired atomic.Uint64

	// Only used by run.
	grace       gracePeriod
	loggedGrace time.Time // end of the last grace period that was logged
	knowsOutage bool      // any outage before the start of this node is accounted for
	// refused holds the time of the next attempt for RRsets of refused changes. Each of them then
	// gets a change of its own.
	refused map[view.LeasedSet]time.Time
}

// Open starts an Expirer, which runs until Close.
func Open(o Options) *Expirer {
	e := newExpirer(o)
	var ctx context.Context
	ctx, e.cancel = context.WithCancel(context.Background())
	e.running.Go(func() { e.run(ctx) })
	return e
}

func newExpirer(o Options) *Expirer {
	return &Expirer{options: o, grace: gracePeriod{lastContact: time.Now()}, refused: map[view.LeasedSet]time.Time{}}
}

// Close stops the Expirer. A proposed removal may still be committed.
func (e *Expirer) Close() {
	e.cancel()
	e.running.Wait()
}

func (e *Expirer) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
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
	e.grace.recordContact(time.Now())
	if !leading {
		e.knowsOutage = true
		clear(e.refused)
		return idle
	}
	if e.knowsOutage && !e.hasLeases() {
		return idle
	}
	clockCtx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	if !e.knowsOutage && e.options.CatchUp(clockCtx) != nil {
		return idle
	}
	now, err := e.options.Clock.Now(clockCtx)
	if err != nil {
		return idle
	}
	began := time.Now()
	if !e.knowsOutage { // no node may have been running
		e.grace.recordOutage(began, e.longestOverdue(now.Earliest))
		e.knowsOutage = true
	}
	if e.inGracePeriod(began) {
		return idle
	}
	if more := e.removeDue(ctx, now.Earliest); more {
		return 0
	}
	return time.Second - time.Duration(now.Earliest.Nanosecond()) - time.Since(began) // leases end at full seconds
}

func (e *Expirer) inGracePeriod(now time.Time) bool {
	left := e.grace.end.Sub(now)
	if left > 0 && !e.loggedGrace.Equal(e.grace.end) && e.hasLeases() {
		e.loggedGrace = e.grace.end
		e.options.Log.Info("suspended the end of leases after an outage", slog.Duration("for", left.Round(time.Second)))
	}
	return left > 0
}

func (e *Expirer) hasLeases() bool {
	v := e.options.View()
	defer v.Close()
	for range v.Leases(math.MaxInt64) {
		return true
	}
	return false
}

// longestOverdue returns the time since the end of the oldest lease.
func (e *Expirer) longestOverdue(now time.Time) time.Duration {
	v := e.options.View()
	defer v.Close()
	oldest := now.Unix()
	for set := range v.Leases(oldest) {
		oldest = min(oldest, set.Expires)
	}
	return now.Sub(time.Unix(oldest, 0))
}

// removeDue proposes the removal of records whose lease has ended at the time now. It reports
// whether others can be removed at once.
func (e *Expirer) removeDue(ctx context.Context, now time.Time) (more bool) {
	groups, more := e.dueGroups(now)
	if len(groups) == 0 {
		return false
	}
	changes := make([]record.Change, len(groups))
	for i, group := range groups {
		changes[i].By = Author
		for _, set := range group {
			changes[i].Ops = append(changes[i].Ops, record.Expire(set.Zone, set.Name, set.Type, now))
		}
	}
	results, err := e.options.Propose(ctx, changes)
	for i := range results {
		switch group := groups[i]; {
		case results[i].Status == record.OK:
			e.expired.Add(uint64(len(group)))
		case len(group) > 1:
			for _, set := range group {
				e.refused[set], more = time.Now(), true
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
// change covers one zone.
func (e *Expirer) dueGroups(now time.Time) (groups [][]view.LeasedSet, more bool) {
	v := e.options.View()
	defer v.Close()
	local, count := time.Now(), 0
	open := -1 // index of the group that takes further RRsets
	for set := range v.Leases(now.Unix()) {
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
			open, groups = len(groups), append(groups, []view.LeasedSet{set})
		}
		count++
	}
	maps.DeleteFunc(e.refused, func(_ view.LeasedSet, retry time.Time) bool { return !local.Before(retry) })
	return groups, false
}

// Stats contains numbers of RRsets.
type Stats struct {
	Leased  int    // with a lease
	Overdue int    // with a lease that ended more than a minute ago
	Expired uint64 // in removals that this node has committed as the leader
}

// Stats returns the current numbers. It reads all leases.
func (e *Expirer) Stats() Stats {
	stats := Stats{Expired: e.expired.Load()}
	var limit int64
	if r := e.options.Clock.last.Load(); r != nil {
		limit = r.now().Latest.Add(-overdueAfter).Unix() // Latest, so that disputed clocks are noticed
	}
	v := e.options.View()
	defer v.Close()
	for set := range v.Leases(math.MaxInt64) {
		stats.Leased++
		if set.Expires < limit {
			stats.Overdue++
		}
	}
	return stats
}
