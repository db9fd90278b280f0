package monitor

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSamplerNeverReturnsOldValue(t *testing.T) {
	t.Parallel()
	const maxAge, maxWait = 5 * time.Second, 3 * time.Second
	const unknown, previous, current = 0, 1, 2
	for _, tt := range []struct {
		rule      string
		age, cost time.Duration // of the previous value, and of the next computation
		want      int
		wait      time.Duration
	}{
		{"a quick computation is awaited", time.Second, time.Millisecond, current, time.Millisecond},
		{"a recent value replaces a slow computation", time.Second, time.Hour, previous, sampleWait},
		{"an old value does not", time.Minute, time.Second, current, time.Second},
		{"nor does one that turns old while waiting", 2*maxAge - time.Millisecond, time.Second, current, time.Second},
		{"a hung computation yields no value", time.Minute, time.Hour, unknown, maxWait},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := Sampler[int]{Compute: func() int { return previous }, MaxAge: maxAge, MaxWait: maxWait}
				s.Get()
				time.Sleep(tt.age)
				s.Compute = func() int { time.Sleep(tt.cost); return current }
				start := time.Now()
				if got := s.Get(); got != tt.want || time.Since(start) != tt.wait {
					t.Errorf("got %d after %v, want %d after %v", got, time.Since(start), tt.want, tt.wait)
				}
				time.Sleep(tt.cost) // until the computation has ended
			})
		})
	}
}
