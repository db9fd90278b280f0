// Package reverse keeps the PTR records of reverse zones in step with the A and AAAA records of the
// cluster (record.ZoneReverse).
//
// It runs on the leader and stores nothing but the records, which belong to record.OwnerReverse. It
// must not depend on the interface through which an address has changed.
package reverse

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// pollInterval is the interval at which the leader looks for changes.
	pollInterval = 250 * time.Millisecond
	// editsPerRound is the number of edits after which the leader looks for newer changes.
	editsPerRound = 2 * editsPerChange
)

// Options are the options of a Maintainer. Only Propose may block.
type Options struct {
	View              func() *store.View
	QueryRestrictions func(*store.View) *access.QueryRestrictions // returns the same pointer while the access rules are unchanged
	Propose           func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	Leading           func() bool // reports whether this node is the leader
	Log               *slog.Logger

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// OutdatedZone is a zone whose PTR records are outdated because their updates fail.
type OutdatedZone struct {
	Zone      string    `json:"zone"`
	Addresses int       `json:"addresses"` // number of outdated addresses
	Since     time.Time `json:"since"`
	Error     string    `json:"error"`
}

// Stats is the state of a Maintainer. On other nodes than the leader, only Updates is set.
type Stats struct {
	Zones    int            // number of zones with the setting
	Pending  int            // number of checks of addresses that are queued
	Failures []OutdatedZone // ordered by zone
	Updates  uint64         // number of PTR records that this process has added, changed or removed
}

// Maintainer maintains PTR records while this node is the leader. Its exported methods are safe for
// concurrent use.
type Maintainer struct {
	options Options
	cancel  context.CancelFunc
	running sync.WaitGroup
	stats   atomic.Pointer[Stats]
	updates atomic.Uint64

	// The following fields belong to the goroutine of run.
	tracker tracker
	failing map[*zone]bool // zones that may have failed edits
}

// New returns a Maintainer that does no background work until Start.
func New(o Options) *Maintainer {
	m := &Maintainer{options: o, failing: map[*zone]bool{}}
	m.cancel = func() {}
	return m
}

// Start starts updating PTR records on the leader. Call it at most once, before Close.
func (m *Maintainer) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	m.cancel = cancel
	m.running.Go(func() { scheduling.Lead(ctx, m.options.Leading, m.run) })
}

// Open starts a Maintainer. It runs until Close.
func Open(o Options) *Maintainer {
	m := New(o)
	m.Start()
	return m
}

// Close stops the Maintainer. Changes that were already proposed may still be applied.
func (m *Maintainer) Close() {
	m.cancel()
	m.running.Wait()
}

// Stats returns the current state. The caller must not modify Failures.
func (m *Maintainer) Stats() (s Stats) {
	if current := m.stats.Load(); current != nil {
		s = *current
	}
	s.Updates = m.updates.Load()
	return s
}

// run maintains the records for one term.
func (m *Maintainer) run(term context.Context) {
	job := m.options.Jobs.Add("updating PTR records") // works on the leader
	defer job.End()
	for range scheduling.Ticks(term, pollInterval) {
		job.Step()
		for term.Err() == nil && m.round(term, time.Now()) {
			job.Step()
		}
	}
	m.tracker = tracker{}
	clear(m.failing)
	m.stats.Store(nil)
}

// round looks for changes and proposes a limited number of edits. It reports whether tasks remain.
func (m *Maintainer) round(term context.Context, now time.Time) (more bool) {
	t := &m.tracker
	v := m.options.View()
	defer v.Close() // a resident view remains valid
	if v.Resident() {
		t.advance(v, m.options.QueryRestrictions(v))
	}
	if t.view == nil {
		clear(m.failing)
		m.stats.Store(nil)
		return false
	}
	m.update(term, m.nextTasks, now)
	m.retry(term, now)
	m.publishStats()
	return len(t.tasks) > 0
}

// nextTasks iterates over the queued tasks, newest first, and removes them.
func (m *Maintainer) nextTasks(yield func(task) bool) {
	for t := &m.tracker; len(t.tasks) > 0; {
		next := t.tasks[len(t.tasks)-1]
		t.tasks = t.tasks[:len(t.tasks)-1]
		if !yield(next) {
			return
		}
	}
	m.tracker.tasks = nil // releases the memory of a backlog
}

// update plans tasks until it has editsPerRound edits, and proposes these. It reports whether all
// of them succeeded.
func (m *Maintainer) update(ctx context.Context, tasks iter.Seq[task], now time.Time) (ok bool) {
	batches := m.planBatches(tasks)

	var running sync.WaitGroup
	for _, b := range batches {
		running.Go(func() { // concurrent changes share log entries
			for edits := range slices.Chunk(b.edits, editsPerChange) {
				m.propose(ctx, b, edits)
			}
		})
	}
	running.Wait()

	ok = true
	for _, b := range batches {
		if len(b.failed) > 0 {
			b.zone.retry.add(b.failed, b.err, m.tracker.view.ZoneSetting(b.zone.apex, record.ZoneGuard), now)
			m.failing[b.zone] = true
			ok = false
		}

		for i := range b.applied {
			b.zone.retry.resolve(b.applied[i].addr)
			m.tracker.written = append(m.tracker.written, task{b.zone, b.applied[i].addr})
		}
		m.updates.Add(uint64(len(b.applied)))
	}
	return ok
}

// planBatches returns up to editsPerRound edits for tasks, grouped by zone and kind of op. A task
// that needs no edit is no longer retried.
func (m *Maintainer) planBatches(tasks iter.Seq[task]) (batches []*batch) {
	planned := map[task]bool{}
	for next := range tasks {
		if planned[next] {
			continue
		}
		e, needed := m.tracker.plan(next.zone, next.addr)
		if !needed {
			next.zone.retry.resolve(next.addr)
			continue
		}

		at := slices.IndexFunc(batches, func(b *batch) bool { return b.zone == next.zone && b.edits[0].op.Kind == e.op.Kind })
		if at < 0 {
			at = len(batches)
			batches = append(batches, &batch{zone: next.zone})
		}
		batches[at].edits = append(batches[at].edits, e)

		planned[next] = true
		if len(planned) == editsPerRound {
			break
		}
	}
	return batches
}

// retry tries the failed edits of zones again whose delay has passed.
func (m *Maintainer) retry(term context.Context, now time.Time) {
	for z := range m.failing {
		r := &z.retry
		if r.addresses == nil || m.tracker.zones.byApex[z.apex] != z {
			delete(m.failing, z)
			continue
		}
		if !r.start(m.tracker.view.ZoneSetting(z.apex, record.ZoneGuard), now) {
			continue
		}
		ok := m.update(term, func(yield func(task) bool) {
			for addr := range r.addresses { // in random order, so that none is always last
				if !yield(task{z, addr}) {
					return
				}
			}
		}, now)
		switch {
		case ok:
			for addr := range r.addresses {
				m.tracker.tasks = append(m.tracker.tasks, task{z, addr})
			}
			*r = retryState{}
		case !r.reported && term.Err() == nil:
			r.reported = true
			m.options.Log.Warn("failed to update PTR records",
				slog.String("zone", z.apex.String()), slog.Int("addresses", len(r.addresses)), slog.Any("err", r.err))
		}
	}
}

func (m *Maintainer) publishStats() {
	s := &Stats{Zones: len(m.tracker.zones.byApex), Pending: len(m.tracker.tasks)}
	for z := range m.failing {
		if r := &z.retry; r.reported {
			s.Failures = append(s.Failures,
				OutdatedZone{z.apex.String(), len(r.addresses), r.since.UTC().Truncate(time.Second), r.err.Error()})
		}
	}
	slices.SortFunc(s.Failures, func(a, b OutdatedZone) int { return cmp.Compare(a.Zone, b.Zone) })
	m.stats.Store(s)
}
