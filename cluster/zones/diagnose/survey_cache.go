package diagnose

import (
	"sync"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Surveys keeps the result of the last scan of each large zone, so that later examinations need not
// read the zone again. The zero value is empty. It is safe for concurrent use.
type Surveys struct {
	mu     sync.Mutex
	byZone map[record.Name]savedSurvey // by apex in lower case
}

type savedSurvey struct {
	*survey // is not modified
	basis   surveyBasis
	at      time.Time
}

// surveyBasis is everything except the time on which a survey depends.
type surveyBasis struct {
	zone       record.Zone // its ID and serial identify the records
	isSigned   bool        // by the cluster
	childZones uint64      // sum of the hashes of their apexes
}

func basisOf(view *store.View, apex record.Name) surveyBasis {
	basis := surveyBasis{isSigned: view.ZoneSetting(apex, record.ZoneDNSSEC) != nil}
	basis.zone, _ = view.FindZone(apex)

	for zone := range view.ZonesAfter(apex) {
		if !zone.Apex.In(apex) {
			break
		}
		basis.childZones += hashName(zone.Apex)
	}
	return basis
}

// Scan is Examine for InHealth. It reads the zone exactly once, and passes each RRset to visit, which
// must retain neither the RRset nor its lists. For a deleted zone, it only discards the last scan.
func (s *Surveys) Scan(view *store.View, apex record.Name, now time.Time, visit func(*record.RRset)) ([]Finding, time.Time) {
	e := examination{view: view, now: now}
	if !e.start(apex, "") {
		s.discard(apex)
		return nil, time.Time{}
	}

	e.survey = e.runSurvey(visit).survey
	if e.survey.rrsets > maxFocusedRRsets {
		s.save(apex, savedSurvey{e.survey, basisOf(view, apex), now})
	} else {
		s.discard(apex)
	}
	return e.runChecks(InHealth)
}

// Examine is like the function Examine, but reuses the last scan of the zone while that is current.
func (s *Surveys) Examine(view store.Reader, apex record.Name, place Place, now time.Time) []Finding {
	e := examination{view: view, now: now}
	if !e.start(apex, "") {
		return nil
	}

	// Other views are filtered for their caller, who must not learn more from a scan.
	if stored, ok := view.(*store.View); ok {
		e.survey = s.current(stored, apex, now)
	}

	found, _ := e.runChecks(place)
	return found
}

// Clear discards all scans.
func (s *Surveys) Clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byZone = nil
}

// current returns the survey of a zone if a new one would be equal, and otherwise nil.
func (s *Surveys) current(view *store.View, apex record.Name, now time.Time) *survey {
	s.mu.Lock()
	saved, ok := s.byZone[apex.Lower()]
	s.mu.Unlock()

	if !ok || saved.basis != basisOf(view, apex) {
		return nil
	}

	isClockSetBack := now.Unix() < saved.at.Unix()
	haveSignaturesAged := !saved.recheck.IsZero() && !now.Before(saved.recheck)
	if isClockSetBack || haveSignaturesAged {
		return nil
	}
	return saved.survey
}

func (s *Surveys) save(apex record.Name, saved savedSurvey) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.byZone == nil {
		s.byZone = map[record.Name]savedSurvey{}
	}
	s.byZone[apex.Lower()] = saved
}

func (s *Surveys) discard(apex record.Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byZone, apex.Lower())
}
