package poolcheck

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// simulateFlapping returns the state changes of an address whose probes have the results of isDown.
func simulateFlapping(from, to time.Time, isDown func(time.Time) (down bool)) (changes []time.Time, longest time.Duration) {
	var h flapHistory
	var held time.Time
	down := false
	for now := from; now.Before(to); now = now.Add(time.Second) {
		if now.Before(held) || isDown(now) == down {
			continue
		}
		if d := h.holdTime(now); d > 0 {
			held = now.Add(d)
			longest = max(longest, d)
			h.recordHold(held)
			if down {
				continue // the state does not change
			}
		} else {
			h.recordChange(now)
		}
		down = !down
		changes = append(changes, now)
	}
	return changes, longest
}

// An address that fails and recovers at any rate changes the serial at most 20 times per hour.
func TestFlappingIsBounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		up := time.Duration(rapid.IntRange(1, 1000).Draw(t, "up")) * time.Second
		dead := time.Duration(rapid.IntRange(1, 1000).Draw(t, "dead")) * time.Second
		changes, _ := simulateFlapping(noon, noon.Add(12*time.Hour), func(now time.Time) bool { return now.Sub(noon)%(up+dead) >= up })
		for i := range changes {
			if i >= 20 {
				require.GreaterOrEqual(t, changes[i].Sub(changes[i-20]), time.Hour, "healthy for %v, unhealthy for %v", up, dead)
			}
		}
	})
}

func TestHoldTime(t *testing.T) {
	each := func(d time.Duration) func(time.Time) bool {
		return func(now time.Time) bool { return now.Sub(noon)/d%2 == 1 }
	}
	tests := []struct {
		rule       string
		isDown     func(time.Time) bool
		hours      int
		maxChanges int
		longest    time.Duration
	}{
		{rule: "every 15 s, for an hour", isDown: each(15 * time.Second), hours: 1, maxChanges: 12, longest: 40 * time.Minute},
		{rule: "every 15 s, for a day", isDown: each(15 * time.Second), hours: 24, maxChanges: 70, longest: maxHold},
		{rule: "every 5 minutes is not flapping", isDown: each(5 * time.Minute), hours: 1, maxChanges: 12, longest: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			changes, longest := simulateFlapping(noon, noon.Add(time.Duration(tt.hours)*time.Hour), tt.isDown)

			assert.NotEmpty(t, changes)
			assert.LessOrEqual(t, len(changes), tt.maxChanges)
			assert.Equal(t, tt.longest, longest)
		})
	}
}

func TestChangeBudget(t *testing.T) {
	var a changeBudget
	taken := 0
	for now := noon; now.Before(noon.Add(10 * time.Minute)); now = now.Add(250 * time.Millisecond) {
		if a.ready(now) {
			a.use(now)
			taken++
		}
	}
	want := maxZoneChanges * 11
	assert.GreaterOrEqual(t, taken, want-2)
	assert.LessOrEqual(t, taken, want)
}
