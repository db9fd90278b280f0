package reverse

import (
	"net/netip"
	"time"
)

// The delay before failed edits are tried again doubles from minRetryDelay to maxRetryDelay.
const (
	minRetryDelay = 250 * time.Millisecond
	maxRetryDelay = time.Minute
)

// retryState describes the failed edits of a zone. It is zero if there are none.
type retryState struct {
	addresses map[netip.Addr]bool
	err       error
	since     time.Time // of the first failure
	delay     time.Duration
	due       time.Time
	guard     string // the zone's guard at the last attempt; another one ends the delay
	reported  bool   // a retry has failed too, which rules out a race with another writer
}

// add records failed edits.
func (r *retryState) add(edits []edit, err error, guard []byte, now time.Time) {
	if r.addresses == nil {
		*r = retryState{
			addresses: map[netip.Addr]bool{},
			since:     now,
			delay:     minRetryDelay,
			due:       now.Add(minRetryDelay),
			guard:     string(guard),
		}
	}
	r.err = err
	for i := range edits {
		r.addresses[edits[i].addr] = true
	}
}

// resolve records that an address needs no retry.
func (r *retryState) resolve(addr netip.Addr) {
	delete(r.addresses, addr)
	if len(r.addresses) == 0 {
		*r = retryState{}
	}
}

// start reports whether a retry is due, and if so schedules the next one.
func (r *retryState) start(guard []byte, now time.Time) bool {
	if now.Before(r.due) && string(guard) == r.guard {
		return false
	}
	r.delay = min(2*r.delay, maxRetryDelay)
	r.due, r.guard = now.Add(r.delay), string(guard)
	return true
}
