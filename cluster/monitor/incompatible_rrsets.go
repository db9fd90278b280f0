package monitor

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/sleep"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/interop"
)

// IncompatibleRRset is an RRset because of which secondaries may refuse the whole zone. Some are refused only
// by PowerDNS. Others were stored by an earlier release, transferred from a primary or loaded
// leniently.
type IncompatibleRRset = nodestatus.IncompatibleRRset

const (
	// scanInterval is the interval between scans for changed zones on the leader.
	scanInterval = 10 * time.Second
	// A scan pauses after maxScanTime for scanIdleFactor times as long, and thus uses at most 0.3%
	// of a core.
	maxScanTime    = 10 * time.Millisecond
	scanIdleFactor = 300
	// firstScanIdleFactor replaces it until all zones have been scanned, since health is incomplete
	// until then. The work is the same, at 10% of a core.
	firstScanIdleFactor = 9
)

// compatibilityScanner scans the zones on the leader for incompatible RRsets and other findings:
// first all zones in steps, then the changed ones.
type compatibilityScanner struct {
	mu        sync.Mutex
	published []IncompatibleRRset // one for each affected zone, in canonical order
	coversAll bool                // the published results cover all zones

	findings findingList

	byZone   map[record.Name]IncompatibleRRset // by apex, one per affected zone
	mark     *store.View                       // marks the scanned version; later changes are scanned next; nil: not started
	next     record.Name                       // zones after this one have not been scanned
	complete bool                              // all zones have been scanned
	scanned  int                               // total number of scanned zones, for tests
}

// results returns the findings so far, and the number of affected zones.
func (s *compatibilityScanner) results() ([]IncompatibleRRset, int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.published, len(s.published)
}

// hasCompleteResults reports whether the published results cover all zones.
func (s *compatibilityScanner) hasCompleteResults() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.coversAll
}

// run scans zones for one term.
func (s *compatibilityScanner) run(term context.Context, reader func() store.Reader) {
	for term.Err() == nil {
		idleFactor := time.Duration(firstScanIdleFactor)
		if s.complete {
			idleFactor = scanIdleFactor
		}

		start := time.Now()
		watch := scheduling.StartStopwatch()
		if view := reader(); view != nil {
			if v, ok := view.(*store.View); ok && v.Resident() {
				s.scan(v, func() bool { return time.Since(start) >= maxScanTime })
			}
			view.Close()
		}

		delay := idleFactor * watch.Cost()
		if s.complete || s.mark == nil {
			delay = max(delay, scanInterval)
		}
		sleep.For(term, delay)
	}
	s.reset()
	s.publish()
}

// reset discards all findings.
func (s *compatibilityScanner) reset() {
	s.byZone = make(map[record.Name]IncompatibleRRset)
	s.mark = nil
	s.next = ""
	s.complete = false
	s.findings.reset()
}

// publish updates the data returned by results.
func (s *compatibilityScanner) publish() {
	s.findings.publish()
	apexes := slices.SortedFunc(maps.Keys(s.byZone), func(a, b record.Name) int { return bytes.Compare(a.Key(), b.Key()) })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.published = nil
	s.coversAll = s.complete
	for _, apex := range apexes {
		s.published = append(s.published, s.byZone[apex])
	}
}

// scan checks the zones that changed since the last call, then zones that have not been scanned,
// until pause returns true.
func (s *compatibilityScanner) scan(view *store.View, pause func() bool) {
	if s.mark == nil {
		s.reset()
		s.mark = view
	}
	changed := s.findings.examineDue(view, time.Now(), pause)
	parents := map[record.Name]bool{} // of new and deleted zones, which hide records there
	view.EachZoneSince(s.mark, func(zone record.Zone, exists bool) {
		changed = true
		if _, existed := s.mark.FindZone(zone.Apex); existed != exists {
			if parent, ok := view.ZoneOf(zone.Apex.Parent()); ok {
				parents[parent.Apex] = true
			}
		}
		s.findings.examineCutsAround(view, zone.Apex)
		switch {
		case !exists:
			s.findings.examine(view, zone.Apex, time.Now(), nil)
			delete(s.byZone, zone.Apex.Lower())
		case s.complete || bytes.Compare(zone.Apex.Key(), s.next.Key()) <= 0: // later zones are scanned in order
			s.scanZone(view, zone)
		}
	})
	for apex := range parents {
		s.findings.examine(view, apex, time.Now(), nil)
	}
	s.mark = view.ZonesOnly()
	if !s.complete {
		s.complete = true
		changed = true
		for zone := range view.ZonesAfter(s.next) {
			s.scanZone(view, zone)
			s.findings.examineCut(view, zone.Apex)
			s.next = zone.Apex
			if pause() {
				s.complete = false
				break
			}
		}
	}
	if changed {
		s.publish()
	}
}

// scanZone checks one zone, in one pass.
func (s *compatibilityScanner) scanZone(view *store.View, zone record.Zone) {
	s.scanned++

	var first *IncompatibleRRset
	s.findings.examine(view, zone.Apex, time.Now(), func(set *record.RRset) {
		if first == nil {
			first = asIncompatible(view, zone, set)
		}
	})

	if first == nil {
		delete(s.byZone, zone.Apex.Lower())
		return
	}
	s.byZone[zone.Apex.Lower()] = *first
}

// placeholderSOAReason describes a zone that became primary before its first transfer, and is served
// because it got single records.
const placeholderSOAReason = "its EXPIRE is 0, since the zone was never transferred; it denies all names except those added since"

// asIncompatible describes an RRset of a zone if it is incompatible, and otherwise returns nil.
func asIncompatible(view *store.View, z record.Zone, set *record.RRset) *IncompatibleRRset {
	for _, data := range set.Data {
		if set.Type == record.TypeSOA && record.IsPlaceholderSOA(data) && !draft.IsPlaceholder(view, z) {
			return &IncompatibleRRset{Zone: z.Apex.String(), Name: set.Name.String(), Type: "SOA", Why: placeholderSOAReason}
		}
		if reason := secondary.Uncomputed(set.Name, set.Type, data); reason != "" {
			return &IncompatibleRRset{
				Zone:      z.Apex.String(),
				Name:      set.Name.String(),
				Type:      zonefile.TypeString(set.Type),
				Why:       reason,
				NoAddress: true,
			}
		}
	}

	if t, reason := incompatibility(set); reason != "" {
		return &IncompatibleRRset{Zone: z.Apex.String(), Name: set.Name.String(), Type: zonefile.TypeString(t), Why: reason}
	}
	return nil
}

// incompatibility returns the reason why secondaries may refuse an RRset or its signatures, or "".
func incompatibility(set *record.RRset) (t record.Type, reason string) {
	if len(set.Data) > zonefile.MaxRecordsPerType {
		return set.Type, zonefile.TooManyRecords(set.Name, set.Type)
	}
	for _, data := range set.Data {
		if err := interop.Check(set.Name, set.Type, data); err != nil {
			return set.Type, err.Error()
		}
		if f := interop.CheckPowerDNS(set.Name, set.Type, data); f != nil {
			return set.Type, f.Error()
		}
	}
	for _, data := range set.Sigs {
		if err := interop.Check(set.Name, record.TypeRRSIG, data); err != nil {
			return record.TypeRRSIG, err.Error()
		}
	}
	return 0, ""
}
