package notify

import "time"

// maxConfirmations limits the stored confirmations. Callers usually check soon after the secondary
// has transferred the zone.
const maxConfirmations = 10_000

// confirmations stores when secondaries were last found to have the current version of a zone.
type confirmations struct {
	byJob map[jobKey]confirmation
	order []jobKey // keys of byJob, as a ring buffer
	next  int      // index of the oldest element in order
}

type confirmation struct {
	serial uint32
	time   time.Time
}

func (a *confirmations) add(k jobKey, serial uint32, now time.Time) {
	if a.byJob == nil {
		a.byJob = make(map[jobKey]confirmation)
	}
	if _, known := a.byJob[k]; !known {
		if len(a.order) < maxConfirmations {
			a.order = append(a.order, k)
		} else {
			delete(a.byJob, a.order[a.next])
			a.order[a.next] = k
			a.next = (a.next + 1) % maxConfirmations
		}
	}
	a.byJob[k] = confirmation{serial, now}
}
