package signer

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// The kinds of alarms. A zone has at most one of each kind.
const (
	alarmRefusal = iota // a change was refused because resolvers would reject the zone after it
	alarmInvalid        // revalidation found an error in the zone
	alarmWrongDS        // a DS was not written into the parent zone, because it matches no key
	alarmTime           // a scan found a signature that has expired or is not valid yet
	alarmKinds
)

// alarms holds the problems that this node found in signed zones, for the status and metrics. It is
// safe for concurrent use.
type alarms struct {
	count  atomic.Int64 // lets callers skip the lock while there are no alarms
	mu     sync.Mutex
	byKind [alarmKinds]map[record.Name]alarm
}

// raise sets the alarm of a kind for a zone. It reports whether the alarm is new or has another text.
func (a *alarms) raise(kind int, apex record.Name, text string) (isNew bool) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.byKind[kind] == nil {
		a.byKind[kind] = make(map[record.Name]alarm)
	}

	apex = apex.Lower()
	previous, known := a.byKind[kind][apex]
	a.byKind[kind][apex] = alarm{text, time.Now()}
	a.updateCount()
	return !known || previous.text != text
}

// clear removes an alarm and reports whether it existed.
func (a *alarms) clear(kind int, apex record.Name) bool {
	if a.count.Load() == 0 {
		return false
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	apex = apex.Lower()
	_, existed := a.byKind[kind][apex]
	delete(a.byKind[kind], apex)
	a.updateCount()
	return existed
}

// zones returns the zones with an alarm of a kind.
func (a *alarms) zones(kind int) map[record.Name]bool {
	if a.count.Load() == 0 {
		return nil
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	zones := make(map[record.Name]bool)
	for apex := range a.byKind[kind] {
		zones[apex] = true
	}
	return zones
}

// updateCount sets a.count. The caller holds a.mu.
func (a *alarms) updateCount() {
	n := 0
	for _, byZone := range a.byKind {
		n += len(byZone)
	}
	a.count.Store(int64(n))
}

// findings returns the active alarms sorted by zone, and the number of zones they concern. It deletes
// the alarms about refusals that are older than refusalAlarmTime.
func (a *alarms) findings() (list []Finding, zones int) {
	if a.count.Load() == 0 {
		return nil, 0
	}

	a.mu.Lock()
	defer a.mu.Unlock()

	affected := make(map[record.Name]bool)
	for kind, byZone := range a.byKind {
		for apex, found := range byZone {
			if kind == alarmRefusal && time.Since(found.at) > refusalAlarmTime {
				delete(byZone, apex)
				continue
			}
			if _, isInvalid := a.byKind[alarmInvalid][apex]; kind == alarmTime && isInvalid {
				continue // usually the same signatures
			}
			list = append(list, Finding{Zone: apex.String(), Text: found.text})
			affected[apex] = true
		}
	}

	a.updateCount()
	slices.SortFunc(list, func(a, b Finding) int { return cmp.Or(cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.Text, b.Text)) })
	return list, len(affected)
}

// maxFindings limits the findings in a status: one cause usually affects all zones.
const maxFindings = 5

// Findings returns the first maxFindings problems that this node found in signed zones: data that
// resolvers reject, or would have rejected.
func (s *Signer) Findings() []Finding {
	list, zones := s.alarms.findings()
	if len(list) <= maxFindings {
		return list
	}
	list = list[:maxFindings]
	list[maxFindings-1].Text += fmt.Sprintf("; %d zones in total are affected", zones)
	return list
}

// AllFindings is like Findings, without its limit.
func (s *Signer) AllFindings() []Finding {
	list, _ := s.alarms.findings()
	return list
}
