package leases

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	tests := []struct {
		offsets          []time.Duration
		earliest, latest time.Duration
	}{
		{offsets: []time.Duration{h, 0, 0}, earliest: 0, latest: 0},
		{offsets: []time.Duration{0, -h, 0}, earliest: 0, latest: 0},
		{offsets: []time.Duration{0, 0, h, 0}, earliest: 0, latest: 0},
		{offsets: []time.Duration{h, 0}, earliest: 0, latest: h},
		{offsets: []time.Duration{0, -h}, earliest: -h, latest: 0},
	}

	for _, tt := range tests {
		t.Run(fmt.Sprint(tt.offsets), func(t *testing.T) {
			c := NewClock(nil)
			cmp := comparison(tt.offsets...)

			c.Observe(cmp)

			r := c.last.Load()
			assert.Equal(t, tt.earliest, r.Earliest.Sub(cmp.End))
			assert.Equal(t, tt.latest, r.Latest.Sub(cmp.End))
			assert.Equal(t, tt.earliest != tt.latest, r.disputed)
		})
	}
}

func TestUpperBoundIncludesDurationOfComparison(t *testing.T) {
	c := NewClock(nil)
	cmp := comparison(0, 0, 0)
	cmp.End = cmp.Begin.Add(time.Second)
	c.Observe(cmp)
	r := c.last.Load()
	assert.WithinDuration(t, cmp.Clocks[0], r.Earliest, 0)
	assert.Equal(t, time.Second, r.Latest.Sub(r.Earliest))
}

func TestDisputedComparisonIsRepeated(t *testing.T) {
	var c *Clock
	c = NewClock(func(context.Context) { c.Observe(comparison(time.Hour, 0, 0)) })
	c.Observe(comparison(time.Hour, 0))
	c.last.Load().local = time.Now().Add(-disputedLifetime)
	now, err := c.Now(t.Context())
	require.NoError(t, err)
	assert.WithinDuration(t, now.Earliest, now.Latest, 0)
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
	_, err := c.Start(t.Context(), changes, 0)
	assert.NoError(t, err, "changes without leases")
	changes[1].SetWriter(record.Writer{Lease: 60})
	_, err = c.Start(t.Context(), changes, 50*time.Millisecond)
	assert.ErrorIs(t, err, ErrTimeUnknown, "without other nodes")
	soleVoter = true
	before := time.Now().Add(time.Hour)
	started, err := c.Start(t.Context(), changes, time.Minute)
	require.NoError(t, err)
	writer, _ := started[1].Writer()
	assert.False(t, time.Unix(writer.Start, 0).Before(before), "sole voter: %+v", writer)
	w, _ := changes[1].Writer()
	assert.Zero(t, w.Start)
	assert.Empty(t, started[0].Ops)
}

const wrongBy = 40 * 24 * time.Hour

func wantOffset(t *testing.T, c *Clock, want time.Duration) {
	t.Helper()
	got := time.Until(c.Time())
	assert.LessOrEqual(t, (got - want).Abs(), time.Hour)
}

func TestTimeFollowsTheMajority(t *testing.T) {
	for _, offset := range []time.Duration{wrongBy, -wrongBy} {
		c := NewClock(nil)
		wantOffset(t, c, 0)
		c.Observe(comparison(0, offset, offset))
		wantOffset(t, c, offset)
		c.Observe(comparison(0)) // isolated
		wantOffset(t, c, offset)
		c.Observe(comparison(0, offset, 0))
		wantOffset(t, c, 0)
	}
}

// The local clock is wrong, and only one other node responds.
func TestTimeOfTwoClocks(t *testing.T) {
	for _, correct := range []time.Duration{wrongBy, -wrongBy} {
		c := NewClock(nil)
		c.Observe(comparison(0, correct, correct+3*time.Second))
		c.Observe(comparison(0, correct))
		wantOffset(t, c, correct)

		restarted := NewClock(nil)
		cmp := comparison(0, correct)
		cmp.LastEntry = func() time.Time { return time.Now().Add(correct - 24*time.Hour) }
		restarted.Observe(cmp)
		wantOffset(t, restarted, correct)

		empty := NewClock(nil)
		empty.Observe(comparison(0, correct))
		wantOffset(t, empty, min(0, correct))
	}
}

// Writes wait for the first comparison, but not for later ones, and not repeatedly.
func TestAgreedWaitsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *Clock
		offsets := []time.Duration{0}
		comparisons := 0
		compare := func(context.Context) {
			comparisons++
			c.Observe(comparison(offsets...))
		}

		c = NewClock(compare)
		start := time.Now()
		for range 3 {
			_, ok := c.Agreed(t.Context())
			assert.False(t, ok, "without other nodes")
			assert.Equal(t, maxAgreedWait, time.Since(start))
		}

		c = NewClock(compare)
		offsets = []time.Duration{0, -wrongBy}
		comparisons = 0
		for range 3 {
			now, ok := c.Agreed(t.Context())
			require.True(t, ok)
			assert.Equal(t, -wrongBy, time.Until(now))
			assert.Equal(t, 1, comparisons)
			time.Sleep(disputedLifetime) // uses the fake clock
		}
	})
}

func TestRunSettlesDispute(t *testing.T) {
	var c *Clock
	settled := make(chan struct{})
	c = NewClock(func(context.Context) {
		c.Observe(comparison(0, wrongBy, wrongBy))
		close(settled)
	})
	c.Observe(comparison(0, wrongBy))
	c.last.Load().local = time.Now().Add(-disputedLifetime)
	go c.Run(t.Context())
	<-settled
	wantOffset(t, c, wrongBy)
}
