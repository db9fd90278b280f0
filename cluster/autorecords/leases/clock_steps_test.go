package leases

import (
	"context"
	"testing"
	"time"
)

func TestOnlyStepsOfTheMajorityAreReported(t *testing.T) {
	t.Parallel()
	c := NewClock(func(context.Context) {})
	for _, tt := range []struct {
		rule    string
		offsets []time.Duration
		want    time.Duration
	}{
		{"the first comparison", []time.Duration{0, 0, 0}, 0},
		{"drift", []time.Duration{0, time.Second, time.Second}, 0},
		{"one clock steps", []time.Duration{0, 0, time.Hour}, 0},
		{"the second one follows", []time.Duration{0, time.Hour, time.Hour}, time.Hour},
		{"the third one follows", []time.Duration{time.Hour, time.Hour, time.Hour}, 0},
		{"all are set back", []time.Duration{0, 0, 0}, -time.Hour},
	} {
		now := time.Now()
		comparison := Comparison{Begin: now, End: now, Nodes: 3}
		for _, offset := range tt.offsets {
			comparison.Clocks = append(comparison.Clocks, now.Add(offset))
		}
		c.Observe(comparison)
		var got time.Duration
		select {
		case got = <-c.Steps():
		default:
		}
		if (got == 0) != (tt.want == 0) || got.Round(time.Minute) != tt.want {
			t.Errorf("%s: step of %v, want %v", tt.rule, got, tt.want)
		}
	}
}
