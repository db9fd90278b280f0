package history

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Journals drop old entries. This file finds the zones in which a list or an undo of a period may be
// incomplete for that reason, and the time from which on they are complete.

// Start is the start of the journal of a zone that has dropped changes.
type Start struct {
	Zone  string    `json:"zone"`
	Since time.Time `json:"complete_since"` // the history has all changes from this time on
	Index uint64    `json:"index"`          // of the first log entry that it covers

	apex record.Name
}

// StartOf returns the start of the journal of a zone, or false if the zone has dropped nothing.
func StartOf(view store.Reader, zone record.Zone) (start Start, hasDropped bool) {
	start = Start{Zone: zone.Apex.String(), Since: nextSecond(time.Now()), Index: view.Index(), apex: zone.Apex}
	stored, ok := view.(*store.View)
	if !ok {
		return start, true
	}

	firstComplete := stored.AttributesCompleteFrom(zone) - 1 // the number of a change is one above its position
	for seq, e := range stored.EncodedDiffs(zone) {
		if seq >= firstComplete && !e.IsSigning() {
			start.Since = nextSecond(time.Unix(0, e.Time()))
			start.Index = e.Index()
			isCreation := e.IsStart() && e.From() == 0
			return start, firstComplete > 0 || !isCreation
		}
	}
	return start, true
}

// nextSecond rounds a time up, since a change earlier in the same second may have been dropped.
func nextSecond(t time.Time) time.Time { return t.UTC().Truncate(time.Second).Add(time.Second) }

// maxStarts is the maximum number of zones in a ShortHistory.
const maxStarts = 10

// ShortHistory names the zones whose journals do not cover the period of a list of changes.
type ShortHistory struct {
	Starts     []Start `json:"history_starts,omitempty"`      // the latest first
	MoreStarts int     `json:"more_history_starts,omitempty"` // number of further zones, which reach further back
}

// ShortHistory returns the zones of the filter whose journals do not cover its period. If a list has
// ended at its limit, f.Since must be the time of its last entry. isVisible may be nil.
func (f *Filter) ShortHistory(view store.Reader, isVisible func(zone record.Name, index uint64) bool) ShortHistory {
	period := Selection{Since: f.Since, Until: f.Until, Zone: f.Zone}
	starts := period.shortJournals(view, f.inZone)
	if isVisible != nil {
		starts = slices.DeleteFunc(starts, func(s Start) bool { return !isVisible(s.apex, s.Index) })
	}

	slices.SortStableFunc(starts, func(a, b Start) int { return b.Since.Compare(a.Since) })
	listed := min(len(starts), maxStarts)
	return ShortHistory{Starts: starts[:listed], MoreStarts: len(starts) - listed}
}

// Notices returns one sentence for each zone, and one for the further zones.
func (h ShortHistory) Notices() (texts []string) {
	const ofZone = "the history of %s is complete since %s; any older entries in `eider changes` are only those by people"
	const further = "further zones whose history does not cover the period: %d; select one with --zone"
	for _, s := range h.Starts {
		texts = append(texts, fmt.Sprintf(ofZone, s.Zone, s.Since.Format(time.RFC3339)))
	}
	if h.MoreStarts > 0 {
		texts = append(texts, fmt.Sprintf(further, h.MoreStarts))
	}
	return texts
}

// ZonesWithShortHistory returns the zones whose journals may have dropped changes of the period. It
// omits deleted zones, and secondary zones and catalogs, whose changes are automatic.
func (s *Selection) ZonesWithShortHistory(view store.Reader) (zones []record.Name) {
	hasChangesOfUsers := func(apex record.Name) bool {
		_, exists := record.ZoneAt(view, apex)
		return exists && view.ZoneSetting(apex, record.ZoneSecondary) == nil && view.ZoneSetting(apex, record.ZoneCatalog) == nil
	}
	for _, start := range s.shortJournals(view, hasChangesOfUsers) {
		zones = append(zones, start.apex)
	}
	return zones
}

// shortJournals returns the starts of the journals that may have dropped changes of the period, among the
// zones that isWanted accepts.
func (s *Selection) shortJournals(view store.Reader, isWanted func(record.Name) bool) (starts []Start) {
	if s.Zone != "" {
		starts = s.lateStarts(view, []record.Zone{zoneWithJournal(view, s.Zone)}, isWanted)
		if len(starts) == 0 { // this saves the search for a gap, which reads the period in all zones
			return nil
		}
	}

	gap, hasGap := s.oldestGap(view)
	if !hasGap {
		return nil
	}

	if s.Zone == "" {
		starts = s.lateStarts(view, zonesWithJournal(view), isWanted)
	}
	return slices.DeleteFunc(starts, func(start Start) bool { return start.Index < gap })
}

// lateStarts returns the starts of the journals that have dropped changes, and start within the period or after it.
func (s *Selection) lateStarts(view store.Reader, zones []record.Zone, isWanted func(record.Name) bool) (starts []Start) {
	for _, zone := range zones {
		if zone.ID == 0 || !isWanted(zone.Apex) {
			continue
		}
		if start, hasDropped := StartOf(view, zone); hasDropped && start.Since.After(s.Since) {
			starts = append(starts, start)
		}
	}
	return starts
}

// zoneWithJournal returns the zone at an apex, or else the deleted one that has its journal. It may be zero.
func zoneWithJournal(view store.Reader, apex record.Name) record.Zone {
	if zone, exists := record.ZoneAt(view, apex); exists {
		return zone
	}
	deleted, _ := LastDeleted(view, apex)
	return deleted.Zone
}

// zonesWithJournal returns the result of zoneWithJournal for all names.
func zonesWithJournal(view store.Reader) []record.Zone {
	zones := slices.Collect(view.Zones())
	for version := range view.Retained() {
		if zoneWithJournal(view, version.Apex).ID == version.ID {
			zones = append(zones, version.Zone)
		}
	}
	return zones
}

// oldestGap finds the first place in the sequence of all diffs at which some of the period may have been
// dropped. It returns the log index of the diff before that gap, or 0 if there is none. The diffs of
// all zones are numbered consecutively, so the neighbors of a missing one limit its time.
func (s *Selection) oldestGap(v store.Reader) (previous uint64, exists bool) {
	if s.Since.IsZero() && s.Until.IsZero() { // any dropped diff is in the period
		return 0, true
	}

	next := uint64(math.MaxUint64)
	for {
		_, seq, index, when, ok := v.ChangeBefore(next)
		if !ok {
			if next > 0 {
				return 0, true
			}
			return previous, exists
		}

		isFollowedByGap := seq != next-1
		if next == math.MaxUint64 {
			_, isComplete := v.Since(index)
			isFollowedByGap = !isComplete
		}

		at := time.Unix(0, when)
		if isFollowedByGap && (s.Until.IsZero() || at.Before(s.Until)) {
			previous = index
			exists = true
		}
		if at.Before(s.Since) {
			return previous, exists
		}
		next = seq
	}
}
