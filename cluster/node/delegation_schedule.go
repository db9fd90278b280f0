package node

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// This file decides when the leader verifies the delegation of each zone (delegation_watch.go). A
// zone is *watched* if the leader does so regularly. Once a verification has found a delegation not
// to be wrong, it is verified daily, since registrations expire and glue ages. A zone with a
// problem is *urgent*, and is verified more often, to notice the correction. Other zones may be
// private, so their names are sent nowhere.
//
// Equal results are not stored, so only the leader knows when it last verified a zone. Its
// successor starts from the stored time. It may thus verify a zone early, but skips none.

const (
	// dailyInterval is the interval between two verifications of a zone without a problem.
	dailyInterval = 24 * time.Hour
	// The interval for a wrong delegation doubles within these limits. The parent may never correct it.
	minWrongInterval, maxWrongInterval = time.Minute, time.Hour
	// The interval for a wrong DS record doubles within these limits.
	minWrongDSInterval, maxWrongDSInterval = 5 * time.Second, time.Minute

	// applyDelay lets the leader apply the entries before its election, or the result that a message announces.
	applyDelay = 5 * time.Second
	// maxZonePause is the pause between two zones. It is shorter if all would take more than half a day.
	maxZonePause = time.Second
)

// cadence is the range of intervals at which a zone is verified. It is zero if the zone is not watched.
type cadence struct{ shortest, longest time.Duration }

var (
	dailyCadence   = cadence{dailyInterval, dailyInterval}
	wrongCadence   = cadence{minWrongInterval, maxWrongInterval}
	wrongDSCadence = cadence{minWrongDSInterval, maxWrongDSInterval}
)

func (c cadence) isUrgent() bool { return c == wrongCadence || c == wrongDSCadence }

// cadenceOf returns the cadence for a zone with a verdict.
func cadenceOf(view *store.View, apex record.Name, verdict signer.ParentVerdict) cadence {
	stored := parent.DecodeObservation(view.ZoneSetting(apex, record.ZoneDelegation))
	isSigned := view.ZoneSetting(apex, record.ZoneDNSSEC) != nil
	hasUncomparedKeys := isSigned && stored.Leads == parent.LeadsToOthers && stored.Keys == ""

	switch {
	case verdict.DS == parent.DSWrong:
		return wrongDSCadence
	case verdict.IsOff:
		return cadence{}
	case verdict.HasBecomeWrong, verdict.LacksKeys, hasUncomparedKeys:
		return wrongCadence
	case stored.DS == parent.DSWrong: // the signer has seen the correction first
		return wrongCadence
	case stored.WasRight:
		return dailyCadence
	}
	return cadence{}
}

// scheduledZone is an entry of a delegationSchedule.
type scheduledZone struct {
	apex      record.Name
	cadence   cadence
	attempted time.Time // the last verification in this term
	due       time.Time
}

// plan sets the cadence and the time of the next verification.
func (z *scheduledZone) plan(view *store.View, now time.Time) {
	z.cadence = cadenceOf(view, z.apex, signer.JudgeParent(view, z.apex))

	stored := parent.DecodeObservation(view.ZoneSetting(z.apex, record.ZoneDelegation)).Checked
	last := z.attempted
	if last.IsZero() || (stored.After(last) && !stored.After(now)) {
		last = stored
	}

	interval := min(max(last.Sub(stored), z.cadence.shortest), z.cadence.longest)
	z.due = last.Add(interval)
	if last.Sub(now) > interval { // the clock has stepped back
		z.due = now
	}
}

// delegationSchedule contains the watched zones of one term.
type delegationSchedule struct {
	queue     []*scheduledZone // a zone moves to the end when it is verified
	byApex    map[record.Name]*scheduledZone
	wasUrgent bool // the zone that was verified last was urgent
}

// update plans some zones again, and drops those that are no longer watched.
func (s *delegationSchedule) update(view *store.View, zones []record.Name, now time.Time) {
	// In a fixed order, frequent elections would keep the last zones from ever being verified.
	for _, i := range rand.Perm(len(zones)) {
		apex := zones[i].Lower()
		if s.byApex[apex] == nil {
			s.byApex[apex] = &scheduledZone{apex: apex}
			s.queue = append(s.queue, s.byApex[apex])
		}
		s.byApex[apex].plan(view, now)
	}

	isUnwatched := func(z *scheduledZone) bool { return z.cadence == cadence{} }
	s.queue = slices.DeleteFunc(s.queue, isUnwatched)
	maps.DeleteFunc(s.byApex, func(_ record.Name, z *scheduledZone) bool { return isUnwatched(z) })
}

// takeDue returns the next zone to verify, or else nil and the time to wait. Zones with and without a
// problem take turns, so that neither kind can hold up the other.
func (s *delegationSchedule) takeDue(now time.Time) (next *scheduledZone, wait time.Duration) {
	wait = dailyInterval
	for _, z := range s.queue {
		if z.cadence == (cadence{}) {
			continue
		}
		if z.due.After(now) {
			wait = min(wait, z.due.Sub(now))
			continue
		}
		if z.cadence.isUrgent() != s.wasUrgent {
			next = z
			break
		}
		next = cmp.Or(next, z)
	}
	if next == nil {
		return nil, wait
	}

	i := slices.Index(s.queue, next)
	s.queue = append(slices.Delete(s.queue, i, i+1), next)
	s.wasUrgent = next.cadence.isUrgent()
	return next, 0
}

// lead runs the verifications of the leader for one term.
func (w *delegationWatch) lead(term context.Context) {
	schedule := delegationSchedule{byApex: map[record.Name]*scheduledZone{}}
	nextUpdate := time.Now().Add(applyDelay)
	var lastFullUpdate time.Time

	for term.Err() == nil {
		if !time.Now().Before(nextUpdate) {
			// A zone that was found right since the last full update is not due before the next
			// one.
			isFull := w.hasClockStepped.Swap(false) || time.Since(lastFullUpdate) >= dailyInterval-maxWrongInterval
			if isFull {
				lastFullUpdate = time.Now()
			}
			w.updateSchedule(&schedule, isFull)
			nextUpdate = time.Now().Add(maxWrongInterval)
		}

		wait := w.verifyNext(term, &schedule)
		select {
		case <-time.After(min(wait, time.Until(nextUpdate))):
		case <-w.wakeups:
			nextUpdate = time.Now().Add(min(applyDelay, time.Until(nextUpdate)))
		case <-term.Done():
		}
	}
}

// replan makes the leader read all stored results and the clock again. It does not block.
func (w *delegationWatch) replan() {
	w.hasClockStepped.Store(true)
	w.wake()
}

// updateSchedule plans the zones with a problem, and with isFull all that have been verified.
func (w *delegationWatch) updateSchedule(schedule *delegationSchedule, isFull bool) {
	view := w.view()
	defer view.Close()

	var zones []record.Name
	for _, urgent := range w.findUrgent(view) {
		zones = append(zones, urgent.zone.Apex)
	}
	if isFull {
		for zone := range view.ZoneSettings(record.ZoneDelegation) {
			zones = append(zones, zone.Apex)
		}
	}
	schedule.update(view, zones, w.now())
}

// verifyNext verifies a confirmed zone and a scheduled one, if they are due. It returns the time until
// it has to be called again.
func (w *delegationWatch) verifyNext(term context.Context, schedule *delegationSchedule) time.Duration {
	confirmed, untilConfirmed := w.confirmed.takeDue()
	if confirmed != "" {
		// An equal result is stored, too: the verdict follows whichever is later, the result or the confirmation.
		w.verifyUnattended(withStoreMode(term, storeAlways), confirmed)
		sleep.For(term, maxZonePause)
	}

	z, untilScheduled := schedule.takeDue(w.now())
	if z == nil {
		return min(untilConfirmed, untilScheduled)
	}

	// Since the zone was planned, a user may have verified it, or have replaced it with a private one.
	w.planZone(z)
	if z.cadence == (cadence{}) || z.due.After(w.now()) {
		return 0
	}

	mode := storeChanged
	pause := min(maxZonePause, dailyInterval/2/time.Duration(len(schedule.queue)))
	if z.cadence == wrongDSCadence {
		mode = storeIfOld
		pause = 0
	}

	w.verifyUnattended(withStoreMode(term, mode), z.apex)
	z.attempted = w.now()
	w.planZone(z)
	sleep.For(term, pause)
	return 0
}

func (w *delegationWatch) planZone(z *scheduledZone) {
	view := w.view()
	defer view.Close()
	z.plan(view, w.now())
}

// verifyUnattended verifies the delegation of a zone. It waits while the node is busy with those of users.
func (w *delegationWatch) verifyUnattended(ctx context.Context, apex record.Name) {
	for {
		child, ok := w.readChild(apex)
		if !ok {
			return
		}

		_, err := w.verify(ctx, child)
		if !errors.Is(err, inspect.ErrTooManyChecks) || !sleep.For(ctx, minWrongDSInterval) {
			return
		}
	}
}

// readChild reads a zone for a verification. ok is false if it was deleted, or has parent=off and no wrong DS record.
func (w *delegationWatch) readChild(apex record.Name) (child *inspect.ChildZone, ok bool) {
	view := w.view()
	defer view.Close()

	zone, ok := view.FindZone(apex)
	verdict := signer.JudgeParent(view, apex)
	if !ok || (verdict.IsOff && verdict.DS != parent.DSWrong) {
		return nil, false
	}
	return inspect.ReadChildZone(view, zone), true
}
