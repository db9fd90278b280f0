package server

import (
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/util/scheduling"
)

// clockTick is the resolution of the coarse clock. Rate limits and cookies need no better one, and
// reading the system clock for every query would cost as much as a lookup.
const clockTick = 50 * time.Millisecond

const (
	// floodInterval is the interval at which the flood filter is updated.
	floodInterval = 5 * clockTick
	// quietTicks is the number of clock ticks without a query after which the clock slows down to
	// floodInterval.
	quietTicks = 20
	// quietInterval is the interval of the clock after 2*quietTicks ticks without a query.
	quietInterval = time.Second
)

// clock is a coarse clock that one goroutine updates (runClock), so that queries only load a value.
// Before Serve it shows the time when the server was created.
type clock struct {
	start        time.Time
	microseconds atomic.Uint64 // since start, monotonic
	unix         atomic.Uint32 // seconds since 1970 modulo 2^32 (RFC 9018 section 4.3)
}

func (c *clock) set(now time.Time) {
	if c.start.IsZero() {
		c.start = now
	}
	c.microseconds.Store(uint64(max(now.Sub(c.start), 0) / time.Microsecond))
	c.unix.Store(uint32(now.Unix()))
}

// runClock updates the clock and the flood filter until Shutdown. Without traffic it does so less
// often; rate limits and cookies tolerate the delay.
func (s *Server) runClock() {
	t := time.NewTimer(clockTick)
	defer t.Stop()

	nextFloodUpdate := s.responder.clock.start.Add(floodInterval)
	quiet := 0            // number of ticks since the last query
	received := uint64(0) // number of queries at the last tick
	for {
		select {
		case <-t.C:
		case <-s.closed:
			return
		}

		now := time.Now() // the time received from the timer may be old
		s.responder.clock.set(now)
		if now.After(nextFloodUpdate) {
			s.floodFilter.update()
			nextFloodUpdate = now.Add(floodInterval)
		}

		quiet++
		if n := s.responder.stats.received(); n != received {
			received = n
			quiet = 0
		}

		switch {
		case quiet < quietTicks:
			t.Reset(clockTick)
		case quiet < 2*quietTicks:
			t.Reset(scheduling.UntilNextTick(floodInterval))
		default:
			t.Reset(scheduling.UntilNextTick(quietInterval))
		}
	}
}
