package signer

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// Each step of the leader should bring a zone closer to rest. If a bug or damaged data prevents that,
// the steps would raise the serial many times a second. Such a zone is stalled: the leader pauses
// between its attempts, and health reports the job. Each attempt still renews the signatures that are due.

const (
	// maxAttempts is the number of consecutive passes that may find work. A new NSEC3 chain needs three.
	maxAttempts = 8
	// maxStateChanges is the number of rollover steps that may follow each other without a wait.
	maxStateChanges = 32
	// The pause of a stalled zone doubles within these limits.
	minStallPause, maxStallPause = time.Minute, time.Hour
)

// stall counts the work on a zone since it was last at rest.
type stall struct {
	attempts     int // since a pass has found nothing
	stateChanges int

	pause       time.Duration // 0 unless the zone is stalled
	pausedUntil time.Time
}

func (s *stall) isStalled() bool { return s.pause != 0 }

func (s *stall) recordRest() { *s = stall{} }

// recordAttempt counts a pass or a step that should not have to be repeated.
func (s *stall) recordAttempt(p Policy) {
	s.attempts++
	if s.attempts >= maxAttempts {
		s.backOff(p)
	}
}

func (s *stall) recordStateChange(p Policy) {
	s.stateChanges++
	if s.stateChanges >= maxStateChanges {
		s.backOff(p)
	}
}

// backOff starts a pause. It is never longer than the regular interval between two passes.
func (s *stall) backOff(p Policy) {
	s.pause = min(max(2*s.pause, minStallPause), maxStallPause, p.validity()/scansPerValidity)
	s.pausedUntil = time.Now().Add(s.pause)
}

// stalledZones contains the apexes of the stalled zones, in lower case.
type stalledZones map[record.Name]bool

// report drops the zones that are no longer stalled, and returns an error that names the others.
func (s stalledZones) report(zones *agenda[zoneProgress]) error {
	maps.DeleteFunc(s, func(apex record.Name, _ bool) bool {
		z := zones.zones[apex]
		return z == nil || !z.state.stall.isStalled()
	})
	if len(s) == 0 {
		return nil
	}

	var names []string
	for apex := range s {
		names = append(names, apex.String())
	}
	slices.Sort(names)
	return fmt.Errorf("the steps for %s make no progress, so rollovers wait; signatures are still renewed. %s",
		phrase.ListFirst(names, maxListed, " "), bogusAdvice)
}
