package api

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// changeInterval is the minimum average time between changes of one caller, after changeBurst
	// changes without a limit: some clients send a separate change for each name, all at once.
	changeInterval = time.Second / 100
	changeBurst    = 1000
	// maxIdleCallers is the number of callers at which idle ones are removed from the map.
	maxIdleCallers = 1024
)

// rateLimiter limits the changes of each caller, so that one caller cannot delay those of others.
type rateLimiter struct {
	mu            sync.Mutex
	reservedUntil map[string]time.Time // time at which all reserved changes are done at a rate of one per changeInterval
}

// reserve reserves a change and returns how long it must wait. It returns false, and reserves
// nothing, if that exceeds endpoint.WriteLeaderWait.
func (l *rateLimiter) reserve(caller string, now time.Time) (wait time.Duration, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reservedUntil == nil {
		l.reservedUntil = map[string]time.Time{}
	}
	if len(l.reservedUntil) >= maxIdleCallers {
		for idle, until := range l.reservedUntil {
			if !until.After(now) {
				delete(l.reservedUntil, idle)
			}
		}
	}
	until := l.reservedUntil[caller]
	if until.Before(now) {
		until = now
	}
	until = until.Add(changeInterval)
	wait = until.Sub(now) - changeBurst*changeInterval
	if wait > endpoint.WriteLeaderWait {
		return wait, false
	}
	l.reservedUntil[caller] = until
	return max(wait, 0), true
}

// wait blocks until the caller may submit another change.
func (l *rateLimiter) wait(ctx context.Context, caller string) error {
	wait, ok := l.reserve(caller, time.Now())
	if !ok {
		return endpoint.Errorf(http.StatusTooManyRequests, "%s has sent more than %d changes, followed by more than %d per second",
			caller, changeBurst, time.Second/changeInterval)
	}
	if wait == 0 {
		return nil
	}
	if !sleep.For(ctx, wait) {
		return ctx.Err()
	}
	return nil
}
