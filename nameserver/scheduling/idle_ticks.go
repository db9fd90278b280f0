package scheduling

import (
	"sync"
	"sync/atomic"
	"time"
)

// Idle nodes mostly wake up to check for changes of the store and the leader. After idleAfter
// without a change, tickers with a shorter interval than idleInterval slow down to that.
const (
	idleAfter    = 5 * time.Second
	idleInterval = time.Second
)

// activity tracks changes and the tickers that have slowed down.
var activity idleTracker

type idleTracker struct {
	changed   atomic.Bool // a change occurred since a ticker last checked
	hasSlowed atomic.Bool // slowed may contain tickers

	mu         sync.Mutex
	lastChange time.Duration // time of the last change, since epoch
	slowed     map[*Ticker]struct{}
}

// RecordActivity reports a change of the store or of the leader. It costs two atomic loads, and
// more only for the first change after an idle period.
func RecordActivity() {
	if !activity.changed.Load() {
		activity.changed.Store(true)
	}
	if activity.hasSlowed.Load() {
		activity.resume()
	}
}

// nextWait returns the time until the next tick of t.
func (p *idleTracker) nextWait(t *Ticker) time.Duration {
	if t.interval >= idleInterval {
		return UntilNextTick(t.interval)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.slowed, t)
	now := time.Since(epoch)
	if p.changed.Swap(false) {
		p.lastChange = now
	}
	if now-p.lastChange < idleAfter {
		return UntilNextTick(t.interval)
	}
	p.hasSlowed.Store(true)
	if p.changed.Load() { // changes after this point see hasSlowed
		return UntilNextTick(t.interval)
	}
	if p.slowed == nil {
		p.slowed = make(map[*Ticker]struct{})
	}
	p.slowed[t] = struct{}{}
	return UntilNextTick(idleInterval)
}

// resume returns all tickers to their normal interval.
func (p *idleTracker) resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hasSlowed.Store(false)
	for t := range p.slowed {
		t.timer.Reset(UntilNextTick(t.interval))
	}
	clear(p.slowed)
}

// remove forgets a stopped ticker.
func (p *idleTracker) remove(t *Ticker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.slowed, t)
}
