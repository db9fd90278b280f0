package signer

import (
	"log/slog"
	"time"

	"github.com/eider-dns/eider/store/dnssec/rollover"
)

const (
	// clockInterval is the interval between comparisons of the nodes' clocks; clockRetryInterval
	// applies until the first one succeeds. A node must report within a minute that its signatures
	// have expired by the clocks of the others.
	clockInterval      = 45 * time.Second
	clockRetryInterval = 200 * time.Millisecond
	// maxClockWait is how long the first signatures wait for a comparison if too few nodes respond.
	maxClockWait = 5 * time.Second
	// clockWarnOffset is the clock offset from which on a warning is logged.
	clockWarnOffset = 5 * time.Minute
)

// clockReading is the time of the majority at one moment of the local clock. Later times are
// calculated with the monotonic clock, so changes of the wall clock do not affect them.
type clockReading struct {
	local   time.Time
	cluster time.Time     // without a monotonic reading
	took    time.Duration // duration of the comparison

	lastStep time.Time      // local time of the latest step
	gaps     []rollover.Gap // known at that step
}

// now returns the time for signatures, which is that of the majority of nodes: a leader whose clock
// is hours ahead would otherwise create signatures that are not yet valid. The first call waits up
// to maxClockWait until the clocks have been compared.
func (cc *clusterClock) now() time.Time {
	if now, compared := cc.Time(); compared {
		return now
	}
	select {
	case <-cc.clocksCompared:
	case <-cc.ctx.Done():
	case <-time.After(maxClockWait):
		cc.markClocksCompared()
	}
	return cc.nowOrLocal()
}

// nowOrLocal returns the cluster time, or the local time if the clocks have not been compared yet.
func (cc *clusterClock) nowOrLocal() time.Time {
	if now, compared := cc.Time(); compared {
		return now
	}
	return time.Now()
}

// Time returns the time of the majority of nodes; compared is false if it is not known yet.
func (cc *clusterClock) Time() (now time.Time, compared bool) {
	if r := cc.reading.Load(); r != nil {
		return r.cluster.Add(time.Since(r.local)), true
	}
	return time.Time{}, false
}

// compareClocks regularly measures the offset of the local clock to the majority. Until the
// first comparison, the signer has used the wall clock, which showed start.
func (cc *clusterClock) compareClocks(start time.Time) {
	previous := &clockReading{local: start, cluster: start.Round(0)}
	warned := false
	for wait := clockRetryInterval; ; {
		local := time.Now()
		if ahead, ok := cc.options.Ahead(cc.ctx); ok {
			// Round(0) removes the monotonic reading, so that a time is compared by the wall clock.
			r := &clockReading{local: local, cluster: local.Round(0).Add(ahead), took: time.Since(local)}
			if jump := time.Since(local.Round(0)) - r.took; jump.Abs() > time.Second {
				continue // the offset may refer to the wall clock before or after its jump
			}

			cc.trackSteps(r, previous)
			previous = r
			cc.reading.Store(r)
			cc.markClocksCompared()
			wait = clockInterval

			isOff := ahead.Abs() > clockWarnOffset
			if isOff && !warned {
				cc.options.Log.Warn("local clock differs from the majority; signatures use the time of the majority",
					slog.Duration("ahead", -ahead.Round(time.Second))) // of the local clock
			}
			warned = isOff
		}

		select {
		case <-time.After(wait):
		case <-cc.compareNow:
		case <-cc.ctx.Done():
			return
		}
	}
}
