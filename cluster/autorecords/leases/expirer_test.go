package leases

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// fixture is a leader that was a follower before, with one zone.
type fixture struct {
	*Expirer
	t         *testing.T
	store     *storetest.Store
	refuse    record.Name // changes of this name are refused
	proposals int
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, store: storetest.New(t)}
	f.store.LoadText("zone.test. 60 SOA ns.zone.test. h.zone.test. 1 60 60 60 60\nzone.test. 60 NS ns.other.test.\n")
	f.elect(time.Time{})
	f.knowsOutage = true
	return f
}

// elect replaces the Expirer with that of a node that has just started.
func (f *fixture) elect(lastContact time.Time) {
	clock := NewClock(nil)
	clock.Observe(comparison(0, 0, 0))
	f.Expirer = NewExpirer(Options{
		Clock: clock, View: f.store.View, Propose: f.propose, CatchUp: func(context.Context) error { return nil },
		Leading: func() bool { return true }, Log: slog.New(slog.DiscardHandler), LastContact: lastContact,
	})
}

// grace returns the stored grace period.
func (f *fixture) grace() gracePeriod { return f.readGrace(Bounds{time.Now(), time.Now()}) }

func (f *fixture) propose(_ context.Context, changes []record.Change) (results []record.Result, err error) {
	f.proposals++
	for _, c := range changes {
		if slices.ContainsFunc(c.Ops, func(op record.Op) bool { return f.refuse != "" && op.Name == f.refuse }) {
			results = append(results, record.Result{Status: record.Refused})
		} else {
			results = append(results, f.store.Apply(c)...)
		}
	}
	return results, nil
}

// lease adds n names whose leases end after d, and returns the first one.
func (f *fixture) lease(prefix string, n int, d time.Duration) record.Name {
	var c record.Change
	for i := range n {
		c.Ops = append(c.Ops, storetest.Add(f.t, fmt.Sprintf("%s%d.zone.test. 60 A 192.0.2.1", prefix, i))...)
	}
	c.SetWriter(record.Writer{Lease: 1, Start: time.Now().Add(d).Unix() - 1})
	res := f.store.Apply(c)[0]
	require.Equal(f.t, record.OK, res.Status, "adding the leased records returned %+v, want OK", res)
	return c.Ops[0].Name
}

// drain proposes removals until the Expirer would wait.
func (f *fixture) drain() {
	for f.removeDue(f.t.Context(), time.Now(), f.grace()) {
	}
}

func TestOnlyEndedLeasesAreRemoved(t *testing.T) {
	f := newFixture(t)
	f.lease("old", maxProposalSets+1, -time.Hour)
	f.lease("new", 1, time.Hour)
	require.Equal(t, Stats{Leased: maxProposalSets + 2, Overdue: maxProposalSets + 1}, f.Stats())

	f.drain()

	assert.Equal(t, Stats{Leased: 1, Expired: maxProposalSets + 1}, f.Stats())
	assert.Equal(t, 2, f.proposals)
}

func TestRefusedRemovalBlocksNoOtherAndIsRetriedLater(t *testing.T) {
	f := newFixture(t)
	f.refuse = f.lease("old", 10, -time.Hour)
	f.drain()
	f.drain()
	got := f.Stats()
	require.Equal(t, 1, got.Leased)
	require.Equal(t, 2, f.proposals)
	f.refuse = ""
	for set := range f.refused {
		f.refused[set] = time.Now()
	}
	f.drain()
	got = f.Stats()
	assert.Zero(t, got.Leased, "after the delay")
	assert.Empty(t, f.refused, "after the delay")
}

func TestLeasesInAZoneOfAnotherSignerAreLeftAlone(t *testing.T) {
	f := newFixture(t)
	f.lease("old", 3, -time.Hour)
	f.store.Must(storetest.Add(t, "zone.test. 60 DNSKEY 257 3 15 AAAA", "zone.test. 60 SOA ns.zone.test. h.zone.test. 100 60 60 60 60",
		"zone.test. 60 RRSIG SOA 15 2 60 20370101000000 20260101000000 1 zone.test. AAAA")...)

	f.drain()

	assert.Zero(t, f.proposals)
	assert.Less(t, f.longestOverdue(time.Now()), time.Minute, "they would count as an outage")
}

func TestGracePeriodSurvivesElections(t *testing.T) {
	tests := map[string]struct {
		overdue time.Duration
		outage  func(*fixture)
	}{
		"no quorum": {
			overdue: time.Hour,
			outage:  func(f *fixture) { f.outages.lastContact = time.Now().Add(-time.Hour) },
		},
		"all nodes stopped":               {overdue: time.Second, outage: func(f *fixture) { f.elect(time.Now().Add(-time.Hour)) }},
		"the time of the stop is unknown": {overdue: time.Hour, outage: func(f *fixture) { f.elect(time.Time{}) }},
	}

	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.lease("old", 1, -tt.overdue)

			tt.outage(f)
			f.step(t.Context())
			end := f.grace().end
			assert.GreaterOrEqual(t, time.Until(end), MaxGrace-time.Minute)

			f.elect(time.Now())
			f.step(t.Context())
			assert.Equal(t, 1, f.proposals, "after a restart")
			assert.WithinDuration(t, end, f.grace().end, 0)
			assert.Equal(t, Stats{Leased: 1}, f.Stats())

			f.store.Must(GraceOp(time.Now().Add(-2 * time.Second)))
			f.step(t.Context())
			assert.Zero(t, f.Stats().Leased, "after the grace period")
		})
	}
}

func TestOutageDoesNotShortenGracePeriod(t *testing.T) {
	f := newFixture(t)
	f.lease("old", 1, -time.Hour)
	f.store.Must(GraceOp(time.Now().Add(MaxGrace)))
	f.elect(time.Now().Add(-time.Minute))
	f.step(t.Context())
	assert.Zero(t, f.proposals)
}

func TestRemovalLosesRaceWithGracePeriod(t *testing.T) {
	f := newFixture(t)
	f.lease("old", 2, -time.Hour)
	outdated := f.grace()
	f.store.Must(GraceOp(time.Now().Add(time.Minute)))

	assert.False(t, f.removeDue(t.Context(), time.Now(), outdated))
	assert.Equal(t, 2, f.Stats().Leased)
	assert.Empty(t, f.refused)
}

func TestGracePeriodOfWrongClockIsIgnored(t *testing.T) {
	f := newFixture(t)
	f.lease("old", 1, -time.Hour)
	f.store.Must(GraceOp(time.Now().Add(40 * 24 * time.Hour)))
	f.step(t.Context())
	assert.Zero(t, f.Stats().Leased, "the lease did not end")
}

func TestGracePeriodLastsAsLongAsOutage(t *testing.T) {
	now := time.Now()
	for outage, want := range map[time.Duration]time.Duration{3 * time.Second: 0, time.Minute: time.Minute, time.Hour: MaxGrace} {
		g := outages{lastContact: now.Add(-outage)}
		g.recordContact(now)
		g.recordContact(now.Add(time.Second))
		assert.Equal(t, want, max(g.graceEnd.Sub(now), 0), "outage of %v", outage)
	}
}
