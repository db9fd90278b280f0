package node

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/eider-dns/eider/cluster/inspect"
	"github.com/eider-dns/eider/nameserver/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/sleep"
)

// The leader verifies a delegation daily once a verification has found it right, since registrations
// expire and glue ages. The name of such a zone is public. Other zones may be private, so their names
// are sent nowhere.
//
// Equal results are not stored, so only the leader knows when it last verified a zone. Its successor
// starts from the stored time, and therefore rather verifies a zone early than never.

const (
	// roundInterval is the interval between two verifications of a right delegation.
	roundInterval = 24 * time.Hour
	// The interval for a wrong one doubles within these limits. The parent may never correct it.
	minWrongInterval, maxWrongInterval = time.Minute, time.Hour
	// A round includes the zones that are due within this fraction of their interval. Otherwise each zone
	// would get its own round, which reads the settings of all.
	earlyFraction = 24

	// firstRoundDelay lets a new leader apply all entries.
	firstRoundDelay = 5 * time.Second
	// maxZonePause is the pause between two zones. It is shorter if a round would take more than half a day.
	maxZonePause = time.Second
)

// roundPlan is the next work of repeatDaily.
type roundPlan struct {
	due  []record.Name
	wait time.Duration // until the next zone is due, if none is now
}

// repeatDaily verifies the watched delegations for one term. Without any, it wakes up once a day, which
// is in time for those that are found right in the meantime.
func (w *delegationWatch) repeatDaily(term context.Context) {
	attempts := map[record.Name]time.Time{}
	for more := sleep.For(term, firstRoundDelay); more; more = term.Err() == nil {
		plan := w.planRound(attempts)
		if len(plan.due) > 0 {
			w.runRound(term, plan.due, attempts)
			continue
		}

		timer := time.NewTimer(plan.wait)
		select {
		case <-timer.C:
		case <-w.replans:
			sleep.For(term, firstRoundDelay) // the message may precede the entry with the result
		case <-term.Done():
		}
		timer.Stop()
	}
}

// replan makes repeatDaily read the stored results and the clock again. It does not block.
func (w *delegationWatch) replan() { signalOnce(w.replans) }

// planRound returns the zones to verify. attempts has the times of this term's latest verifications;
// planRound removes the zones that are no longer watched.
func (w *delegationWatch) planRound(attempts map[record.Name]time.Time) roundPlan {
	view := w.view()
	defer view.Close()

	plan := roundPlan{wait: roundInterval}
	if view.Level() < record.DelegationWatchLevel {
		return plan
	}

	now := w.now()
	isWatched := map[record.Name]bool{}
	for zone, value := range view.ZoneSettings(record.ZoneDelegation) {
		stored := parent.DecodeObservation(value)
		if !stored.WasRight || isParentOff(view, zone.Apex) {
			continue
		}
		isWatched[zone.Apex] = true

		last, isAttempted := attempts[zone.Apex]
		isStoredLater := stored.Checked.After(last) && !stored.Checked.After(now)
		if !isAttempted || isStoredLater {
			last = stored.Checked
		}

		interval := roundInterval
		if stored.IsWrong {
			interval = min(max(last.Sub(stored.Checked), minWrongInterval), maxWrongInterval)
		}

		// A time far in the future means that the clock has stepped back.
		left := interval - now.Sub(last).Abs()
		if left <= interval/earlyFraction {
			plan.due = append(plan.due, zone.Apex)
			continue
		}
		plan.wait = min(plan.wait, left)
	}

	for apex := range attempts {
		if !isWatched[apex] {
			delete(attempts, apex)
		}
	}
	return plan
}

// runRound verifies zones one by one, and adds them to attempts.
func (w *delegationWatch) runRound(term context.Context, zones []record.Name, attempts map[record.Name]time.Time) {
	// In a fixed order, frequent elections would keep the last zones from ever being verified.
	rand.Shuffle(len(zones), func(i, j int) { zones[i], zones[j] = zones[j], zones[i] })

	pause := min(maxZonePause, roundInterval/2/time.Duration(len(zones)))
	for _, apex := range zones {
		w.verifyUnattended(withStoreMode(term, storeChanged), apex)
		attempts[apex] = w.now()

		if !sleep.For(term, pause) {
			return
		}
	}
}

// verifyUnattended verifies the delegation of a zone, unless it was deleted or has parent=off.
func (w *delegationWatch) verifyUnattended(ctx context.Context, apex record.Name) {
	for {
		child, ok := w.readChild(apex)
		if !ok {
			return
		}

		_, err := w.verify(ctx, child)
		if !errors.Is(err, inspect.ErrTooManyChecks) || !sleep.For(ctx, minRecheckPause) {
			return
		}
	}
}

func (w *delegationWatch) readChild(apex record.Name) (child *inspect.ChildZone, ok bool) {
	view := w.view()
	defer view.Close()

	zone, ok := view.FindZone(apex)
	if !ok || isParentOff(view, apex) {
		return nil, false
	}
	return inspect.ReadChildZone(view, zone), true
}

// isParentOff reports whether the operator has told the cluster to leave the parent of a zone alone.
func isParentOff(view *store.View, apex record.Name) bool {
	return string(view.ZoneSetting(apex, record.ZoneParent)) == "off"
}
