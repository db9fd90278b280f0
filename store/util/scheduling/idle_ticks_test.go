package scheduling

import (
	"testing"
	"testing/synctest"
	"time"
)

// Tickers slow down to one tick per second without changes, and resume immediately after one.
func TestTickersSlowDownWhileIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		epoch = time.Now()
		var activity Activity
		k := activity.NewTicker(250 * time.Millisecond)
		defer k.Stop()
		ticks := func(d time.Duration) (n int) {
			for end := time.After(d); ; {
				select {
				case <-k.C:
					n++
				case <-end:
					return n
				}
			}
		}
		if n := ticks(idleAfter); n < 18 {
			t.Errorf("%d ticks in the first %v", n, idleAfter)
		}
		if n := ticks(10 * time.Second); n > 11 {
			t.Errorf("%d ticks in 10 s without a change", n)
		}
		ticks(300 * time.Millisecond) // wait until the slow interval has started
		activity.Record()
		if n := ticks(300 * time.Millisecond); n != 1 {
			t.Errorf("%d ticks in 0.3 s after a change", n)
		}
		if n := ticks(4 * time.Second); n < 15 {
			t.Errorf("%d ticks in the 4 s after a change", n)
		}
	})
}

// A ticker that was stopped while slowed down is not resumed by a change.
func TestStoppedTickerStaysStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		epoch = time.Now()
		var activity Activity
		k := activity.NewTicker(250 * time.Millisecond)
		time.Sleep(2*idleAfter + idleInterval/2)
		k.Stop()
		for len(k.C) > 0 {
			<-k.C
		}
		activity.Record()
		time.Sleep(3 * time.Second)
		if len(k.C) > 0 || len(activity.slowed) > 0 {
			t.Error("the ticker still ticks")
		}
	})
}
