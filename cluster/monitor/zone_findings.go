package monitor

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// maxFixedFindings limits the work of a status after many findings were fixed. The next scan removes the others.
const maxFixedFindings = 200

// findingList contains the findings of package diagnose about the zones that the leader has scanned.
// Only current, allWithCode and surveys are safe for concurrent use.
type findingList struct {
	surveys diagnose.Surveys

	byZone  map[record.Name][]diagnose.Finding
	byCut   map[record.Name][]diagnose.Finding // by the apex of the child zone
	recheck map[record.Name]int64              // Unix time at which the findings of a zone change, since signatures age
	nextDue int64                              // at most the earliest of these; 0: there is none

	mu  sync.Mutex
	all []diagnose.Finding // see publish
}

func (l *findingList) reset() {
	l.surveys.Clear()
	l.byZone = map[record.Name][]diagnose.Finding{}
	l.recheck = map[record.Name]int64{}
	l.nextDue = 0
	l.byCut = map[record.Name][]diagnose.Finding{}
}

// examine replaces the findings about a zone, which may have been deleted. It passes each RRset to visit, which may be nil.
func (l *findingList) examine(view *store.View, apex record.Name, now time.Time, visit func(*record.RRset)) {
	found, recheck := l.surveys.Scan(view, apex, now, visit)
	apex = apex.Lower()
	delete(l.byZone, apex)
	delete(l.recheck, apex)
	if len(found) > 0 {
		l.byZone[apex] = found
	}
	if !recheck.IsZero() {
		l.schedule(apex, recheck.Unix())
	}
}

// examineCut replaces the findings about the cut at the apex of a zone, which may have been deleted.
func (l *findingList) examineCut(view *store.View, apex record.Name) {
	apex = apex.Lower()
	delete(l.byCut, apex)
	if found := diagnose.ExamineCut(view, apex); len(found) > 0 {
		l.byCut[apex] = found
	}
}

// examineCutsAround examines the cuts that a change of a zone affects: its own, and those of its child zones.
func (l *findingList) examineCutsAround(view *store.View, apex record.Name) {
	l.examineCut(view, apex)

	var child record.Name
	for zone := range view.ZonesAfter(apex) {
		if !zone.Apex.In(apex) {
			return
		}
		if child == "" || !zone.Apex.In(child) {
			child = zone.Apex
			l.examineCut(view, child)
		}
	}
}

func (l *findingList) schedule(apex record.Name, at int64) {
	l.recheck[apex] = at
	l.nextDue = min(cmp.Or(l.nextDue, at), at)
}

// examineDue examines the zones whose time has come, until pause returns true. It reports whether there were any.
func (l *findingList) examineDue(view *store.View, now time.Time, pause func() bool) (hasExamined bool) {
	if l.nextDue == 0 || now.Unix() < l.nextDue {
		return false
	}
	l.nextDue = 0
	for apex, at := range l.recheck {
		if at > now.Unix() || (hasExamined && pause()) {
			l.schedule(apex, at)
			continue
		}
		l.examine(view, apex, now, nil)
		hasExamined = true
	}
	return hasExamined
}

// publish updates the findings for current. Those that a short status lists come first. The others are
// not sorted, since a scan publishes after each step.
func (l *findingList) publish() {
	firstByCode := map[string][]diagnose.Finding{}
	var others []diagnose.Finding
	for _, found := range slices.AppendSeq(slices.Collect(maps.Values(l.byZone)), maps.Values(l.byCut)) {
		for _, f := range found {
			list := firstByCode[f.Code]
			at, _ := slices.BinarySearchFunc(list, f, func(a, b diagnose.Finding) int {
				return cmp.Or(strings.Compare(a.Zone, b.Zone), strings.Compare(a.Cause, b.Cause))
			})
			list = slices.Insert(list, at, f)

			end := min(len(list), maxListed)
			firstByCode[f.Code] = list[:end]
			others = append(others, list[end:]...)
		}
	}

	var all []diagnose.Finding
	for _, code := range slices.Sorted(maps.Keys(firstByCode)) {
		all = append(all, firstByCode[code]...)
	}
	all = append(all, others...)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = all
}

func (l *findingList) published() []diagnose.Finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all
}

// current returns the published findings. It verifies those that a short status lists, so that a fix shows at once.
func (l *findingList) current(view store.Reader, now time.Time) nodestatus.ZoneFindings {
	all := l.published()
	verified := map[string]int{} // by code
	isFixed := map[int]bool{}
	for i := range all {
		switch f := &all[i]; {
		case verified[f.Code] == maxListed, len(isFixed) == maxFixedFindings:
		case f.StillHolds(view, now):
			verified[f.Code]++
		default:
			isFixed[i] = true
		}
	}
	if len(isFixed) == 0 {
		return nodestatus.ZoneFindings{First: all}
	}

	var remaining []diagnose.Finding
	for i := range all {
		if !isFixed[i] {
			remaining = append(remaining, all[i])
		}
	}
	return nodestatus.ZoneFindings{First: remaining}
}

// allWithCode returns the findings with one code, and verifies each.
func (l *findingList) allWithCode(view store.Reader, code string, now time.Time) (found []diagnose.Finding) {
	for _, f := range l.published() {
		if f.Code == code && f.StillHolds(view, now) {
			found = append(found, f)
		}
	}
	return found
}

// findingCodes are the codes of the findings of a scan.
var findingCodes = []code{
	codeSignaturesExpiring, codeZoneIncomplete, codeRecordsHidden, codeGuardHidden,
	codeWeakAlgorithm, codeChildZoneBogus, codeDNSSECInvalid,
}

func isFindingCode(name string) bool {
	return slices.ContainsFunc(findingCodes, func(c code) bool { return c.name == name })
}

// addFindings adds the findings about zones that the leader reports.
func (l *problemList) addFindings(n *NodeStatus) {
	l.addIncompleteExamination(n)

	isRefused := map[string]bool{}
	for _, refused := range n.Conditions.Affected.Refused.First {
		isRefused[refused.Zone] = true
	}

	for _, f := range n.Findings.First {
		c := code{f.Code, Severity(f.Severity)}
		if c == codeSignaturesExpiring && isRefused[f.Zone] {
			continue // addZoneConditions has the cause
		}
		next := f.Fix
		if text, command, ok := strings.Cut(next, "eider "); ok {
			next = cmp.Or(text, "run ") + "`eider " + command + "`"
		}

		isAboutSignatures := c == codeSignaturesExpiring || c == codeDNSSECInvalid
		l.add(c, Problem{
			Kind: textIf(isAboutSignatures, kindDNSSEC), Zone: f.Zone, Cause: f.Cause, Next: next,
			Subject: textIf(c == codeChildZoneBogus, f.Subject), // a zone may have many child zones
		})
	}
}
