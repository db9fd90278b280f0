package leases

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// comparison returns a comparison in a cluster of three or more nodes whose clocks have these
// offsets.
func comparison(offsets ...time.Duration) Comparison {
	now := time.Now()
	c := Comparison{Begin: now, End: now, Nodes: max(3, len(offsets))}
	for _, offset := range offsets {
		c.Clocks = append(c.Clocks, now.Add(offset))
	}
	return c
}

func TestOneWrongClockOnlyLengthensLeases(t *testing.T) {
	const h = time.Hour
	for _, tt := range []struct {
		offsets          []time.Duration
		earliest, latest time.Duration
	}{
		{[]time.Duration{h, 0, 0}, 0, 0},
		{[]time.Duration{0, -h, 0}, 0, 0},
		{[]time.Duration{0, 0, h, 0}, 0, 0},
		{[]time.Duration{h, 0}, 0, h},
		{[]time.Duration{0, -h}, -h, 0},
	} {
		c, cmp := NewClock(nil), comparison(tt.offsets...)
		c.Observe(cmp)
		if r := c.last.Load(); r.Earliest.Sub(cmp.End) != tt.earliest || r.Latest.Sub(cmp.End) != tt.latest || r.disputed != (tt.earliest != tt.latest) {
			t.Errorf("offsets %v: got %+v at %v", tt.offsets, r, cmp.End)
		}
	}
}

func TestUpperBoundIncludesDurationOfComparison(t *testing.T) {
	c, cmp := NewClock(nil), comparison(0, 0, 0)
	cmp.End = cmp.Begin.Add(time.Second)
	c.Observe(cmp)
	if r := c.last.Load(); !r.Earliest.Equal(cmp.Clocks[0]) || r.Latest.Sub(r.Earliest) != time.Second {
		t.Errorf("got %+v", r)
	}
}

func TestDisputedComparisonIsRepeated(t *testing.T) {
	var c *Clock
	c = NewClock(func(context.Context) { c.Observe(comparison(time.Hour, 0, 0)) })
	c.Observe(comparison(time.Hour, 0))
	c.last.Load().local = time.Now().Add(-disputedLifetime)
	if now, err := c.Now(t.Context()); err != nil || !now.Earliest.Equal(now.Latest) {
		t.Errorf("got %+v, %v", now, err)
	}
}

func TestOnlySoleVoterTrustsItsOwnClock(t *testing.T) {
	var c *Clock
	soleVoter := false
	c = NewClock(func(context.Context) {
		cmp := comparison(time.Hour)
		cmp.SoleVoter = soleVoter
		c.Observe(cmp)
	})
	changes := make([]record.Change, 2)
	if _, err := c.Start(t.Context(), changes, 0); err != nil {
		t.Errorf("changes without leases: %v", err)
	}
	changes[1].SetWriter(record.Writer{Lease: 60})
	if _, err := c.Start(t.Context(), changes, 50*time.Millisecond); !errors.Is(err, ErrTimeUnknown) {
		t.Errorf("without other nodes: %v", err)
	}
	soleVoter = true
	before := time.Now().Add(time.Hour)
	started, err := c.Start(t.Context(), changes, time.Minute)
	if w, _ := started[1].Writer(); err != nil || time.Unix(w.Start, 0).Before(before) {
		t.Errorf("sole voter: %+v, %v", w, err)
	}
	if w, _ := changes[1].Writer(); w.Start != 0 || len(started[0].Ops) != 0 {
		t.Error("Start modified its argument, or a change without a lease")
	}
}
