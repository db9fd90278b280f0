package poolcheck

import (
	"slices"
	"time"
)

const (
	// An address is flapping if its state changes flapChanges times within flapWindow.
	flapWindow  = 10 * time.Minute
	flapChanges = 4
	// minHold is the time for which a flapping address is held down. It doubles each time, up to
	// maxHold.
	minHold = 10 * time.Minute
	maxHold = 2 * time.Hour
)

// flapHistory contains the recent state changes of an address. Each node derives it from the
// decided states, so that a new leader knows as much as the previous one.
type flapHistory struct {
	changes []time.Time // within flapWindow, oldest first
	holds   int         // number of consecutive times that it was held down
	holdEnd time.Time   // end of the last time
}

// recordChange records a decided state change.
func (h *flapHistory) recordChange(when time.Time) {
	if when.Sub(h.holdEnd) > maxHold {
		h.holds = 0 // it was stable since
	}
	h.changes = append(h.recentChanges(when), when)
}

// recentChanges returns the changes within flapWindow. It filters h.changes in place, which leaves
// zero times at its end; the next call drops these as too old.
func (h *flapHistory) recentChanges(now time.Time) []time.Time {
	return slices.DeleteFunc(h.changes, func(t time.Time) bool { return now.Sub(t) >= flapWindow })
}

// recordHold records that the address is held down.
func (h *flapHistory) recordHold(until time.Time) {
	if until.Equal(h.holdEnd) {
		return
	}
	h.holds = h.holds + 1
	h.holdEnd = until
	h.changes = nil
}

// holdTime returns the time for which the address must be held down if its state changes now, or 0
// if it is not flapping.
func (h *flapHistory) holdTime(now time.Time) time.Duration {
	if len(h.recentChanges(now))+1 < flapChanges {
		return 0
	}

	return min(minHold<<min(h.holds, 10), maxHold) // the limit of the shift prevents an overflow
}

// changeBudget limits how often health checks change a zone: maxZoneChanges per minute. The first
// changes are made immediately. Later ones are collected for coalesceTime, so that a site whose
// addresses fail one after the other does not use up the budget. The zero value is a full budget.
type changeBudget struct {
	tokens   float64   // changes that remain; grows by maxZoneChanges per minute
	refilled time.Time // time of the last call of ready
	lastUse  time.Time // time of the last change
}

const (
	// maxZoneChanges is the maximum number of changes of a zone per minute.
	maxZoneChanges = 20
	// burstChanges is the number of changes that are made immediately, and coalesceTime the interval
	// between later ones.
	burstChanges = 4
	coalesceTime = 600 * time.Millisecond
)

// ready refills the budget for the time that has passed, and reports whether the zone may be changed now.
func (b *changeBudget) ready(now time.Time) bool {
	if b.refilled.IsZero() {
		b.tokens = maxZoneChanges
	} else {
		b.tokens = min(maxZoneChanges, b.tokens+now.Sub(b.refilled).Minutes()*maxZoneChanges)
	}
	b.refilled = now

	return b.tokens >= 1 && (b.tokens > maxZoneChanges-burstChanges || now.Sub(b.lastUse) >= coalesceTime)
}

// use records a change.
func (b *changeBudget) use(now time.Time) {
	b.tokens--
	b.lastUse = now
}
