package signer

import (
	"bytes"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/internal/due"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Each job that works on all signed zones has an agenda, so that a zone costs nothing between two
// visits. The job says when a zone is due again, and the agenda makes it due earlier if something
// changes that the jobs read:
//
//	change                                      makes due
//	a setting of a zone                         that zone
//	its signing starts or ends                  also its parent and the zones below it
//	it becomes a secondary or a primary zone    also the zones below it
//	it is created, deleted or replaced          that zone, its parent and the zones below it
//	its SOA record, apart from the serial       that zone and the zones below it
//	its DNSKEY or NSEC3PARAM records            that zone and its parent; the first or last DNSKEY also the zones below it
//	NS or DS records at a zone cut              that zone, and the zones at and below the cut
//
// The changed zone need not be signed itself. Other records make nothing due: the entry that changes
// them also signs them.
//
// An agenda compares two views, so it does not see a change that was reverted between them. A job must
// therefore conclude that nothing is to be done from the view of the last update, not from a later one.

// maxComparedSets limits the changed RRsets of a zone that an agenda reads in one update. Beyond it,
// the zone counts as replaced.
const maxComparedSets = 10_000

// agenda contains the signed zones, each with the time of its next visit and the state T that a job
// keeps for it. It is not safe for concurrent use.
type agenda[T any] struct {
	countSigned func() int // Options.SignedZones

	zones       map[record.Name]*agendaZone[T] // by apex in lower case
	signedBelow map[record.Name]int            // number of the zones below each name that has any
	queue       due.Queue[*agendaZone[T]]

	settings store.ZoneWatcher
	last     *store.View // of the previous update; nil unless it reads from memory
	lastID   viewID      // of that view; at first, that of an empty file
}

// viewID is equal only for views with the same content.
type viewID struct {
	version uint64 // store.View.Version; 0 for all views on the file, which differ by index
	index   uint64
}

// agendaZone is a signed zone on an agenda.
type agendaZone[T any] struct {
	apex  record.Name // in the case in which the zone was created
	state T
	item  due.Item[*agendaZone[T]]
}

// newAgenda returns an agenda whose first update makes all signed zones due.
func newAgenda[T any](o *Options) *agenda[T] {
	return &agenda[T]{countSigned: o.SignedZones, zones: map[record.Name]*agendaZone[T]{}, signedBelow: map[record.Name]int{}}
}

// takeDue returns the zones to visit now. The caller must pass each of them to schedule.
func (a *agenda[T]) takeDue(now time.Time) (zones []*agendaZone[T]) {
	for item := a.queue.Due(now); item != nil; item = a.queue.Due(now) {
		item.Remove()
		zones = append(zones, item.Value)
	}
	return zones
}

// schedule sets the time of the next visit. With a time that has passed, it is in the next round.
func (a *agenda[T]) schedule(z *agendaZone[T], at time.Time) { a.queue.Set(&z.item, at) }

// update follows the changes since the previous update. It returns the zones that are no longer
// signed, in lower case. It keeps the view in memory until the next call.
func (a *agenda[T]) update(view *store.View) (removed []record.Name) {
	id := viewID{version: view.Version(), index: view.Index()}
	if id == a.lastID {
		return nil
	}

	canUseCount := len(a.zones) == 0 && a.countSigned != nil && view.Resident()
	if canUseCount && a.countSigned() == 0 {
		// The next signed zone is found by readAll, so no view has to stay in memory until then.
		a.settings = store.ZoneWatcher{}
		a.last = nil
		return nil
	}

	before := a.last
	a.lastID = id
	a.last = nil
	if view.Resident() {
		a.last = view
	}

	follow := func(apex record.Name) {
		if a.followSettings(view, before, apex) {
			removed = append(removed, apex)
		}
	}
	if !a.settings.Changed(view, follow) {
		return a.readAll(view)
	}

	// The watcher knew the difference, so both views read from memory, and before is not nil.
	view.EachZoneSince(before, func(zone record.Zone, exists bool) {
		apex := zone.Apex.Lower()
		old, existed := before.FindZone(apex)
		if exists && existed && old.ID == zone.ID {
			a.followRecords(view, before, zone.ID, apex)
			return
		}
		follow(apex)
		a.makeFamilyDue(view, apex)
	})
	return removed
}

// readAll makes all signed zones due. It returns those that are no longer signed.
func (a *agenda[T]) readAll(view *store.View) (removed []record.Name) {
	for apex := range a.zones {
		if _, isSigned := findSignedZone(view, apex); !isSigned {
			a.remove(apex)
			removed = append(removed, apex)
		}
	}

	for zone := range view.ZoneSettings(record.ZoneDNSSEC) {
		a.add(zone)
	}
	return removed
}

// findSignedZone returns a zone if it exists and has a policy.
func findSignedZone(view *store.View, apex record.Name) (zone record.Zone, ok bool) {
	if view.ZoneSetting(apex, record.ZoneDNSSEC) == nil {
		return record.Zone{}, false
	}
	return view.FindZone(apex)
}

// followSettings handles a zone whose settings may have changed. It reports whether it has removed the zone.
func (a *agenda[T]) followSettings(view, before *store.View, apex record.Name) (isRemoved bool) {
	isSecondary := view.ZoneSetting(apex, record.ZoneSecondary) != nil
	wasSecondary := before.ZoneSetting(apex, record.ZoneSecondary) != nil
	if isSecondary != wasSecondary {
		a.makeDueBelow(view, apex)
	}

	zone, isSigned := findSignedZone(view, apex)
	wasSigned := a.zones[apex] != nil
	if isSigned != wasSigned {
		a.makeParentDue(apex)
		a.makeDueBelow(view, apex)
	}

	switch {
	case isSigned:
		a.add(zone)
	case wasSigned:
		a.remove(apex)
		return true
	}
	return false
}

// followRecords handles a zone whose content has changed, and has the same ID in both views.
func (a *agenda[T]) followRecords(view, before *store.View, id uint32, apex record.Name) {
	concernsSignedZones := a.zones[apex] != nil || a.signedBelow[apex] > 0 || a.signedAbove(apex) != nil
	if !concernsSignedZones {
		return
	}

	compared := 0
	for change := range view.ChangedSets(before, id, id) {
		compared++
		if compared > maxComparedSets {
			a.makeFamilyDue(view, apex)
			return
		}

		switch change.Type {
		case record.TypeSOA:
			if !haveSameTimers(change.Old, change.New) {
				a.makeDue(apex)
				a.makeDueBelow(view, apex)
			}
		case record.TypeDNSKEY, record.TypeNSEC3PARAM:
			if !haveSameRecords(change.Old, change.New) {
				a.makeDue(apex)
				a.makeParentDue(apex)
			}
			if change.Type == record.TypeDNSKEY && (change.Old == nil || change.New == nil) {
				a.makeDueBelow(view, apex)
			}
		case record.TypeNS, record.TypeDS:
			cut, err := record.NameFromKey(change.Key)
			if err == nil && cut != apex && !haveSameRecords(change.Old, change.New) {
				a.makeDue(apex)
				a.makeDue(cut)
				a.makeDueBelow(view, cut)
			}
		}
	}
}

// haveSameRecords reports whether two RRsets, which may be nil, differ at most in their signatures.
func haveSameRecords(a, b record.Set) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return a.TTL() == b.TTL() && slices.EqualFunc(rdataOf(a), rdataOf(b), bytes.Equal)
}

// haveSameTimers reports whether two SOA RRsets exist, and have the same TTL and the same numbers
// after the serial.
func haveSameTimers(a, b record.Set) bool {
	if a == nil || b == nil {
		return false
	}

	first, _ := record.ParseSOA(a.First())
	second, _ := record.ParseSOA(b.First())
	second.Serial = first.Serial
	return a.TTL() == b.TTL() && first == second
}

// add makes a signed zone due. A zone that is on the agenda already keeps its state.
func (a *agenda[T]) add(zone record.Zone) {
	apex := zone.Apex.Lower()
	z := a.zones[apex]
	if z == nil {
		z = &agendaZone[T]{}
		z.item.Value = z
		a.zones[apex] = z
		a.countBelowAncestors(apex, 1)
	}

	z.apex = zone.Apex
	a.makeDue(apex)
}

func (a *agenda[T]) remove(apex record.Name) {
	a.zones[apex].item.Remove()
	delete(a.zones, apex)
	a.countBelowAncestors(apex, -1)
}

// countBelowAncestors adds n to signedBelow for each name above an apex.
func (a *agenda[T]) countBelowAncestors(apex record.Name, n int) {
	for name := apex; name != record.Root; {
		name = name.Parent()
		a.signedBelow[name] += n
		if a.signedBelow[name] == 0 {
			delete(a.signedBelow, name)
		}
	}
}

// signedAbove returns the closest signed zone above an apex, or nil.
func (a *agenda[T]) signedAbove(apex record.Name) *agendaZone[T] {
	for name := apex; name != record.Root; {
		name = name.Parent()
		if z := a.zones[name]; z != nil {
			return z
		}
	}
	return nil
}

// makeDue makes the zone with an apex in lower case due, if it is signed.
func (a *agenda[T]) makeDue(apex record.Name) {
	if z := a.zones[apex]; z != nil {
		a.schedule(z, time.Time{})
	}
}

func (a *agenda[T]) makeParentDue(apex record.Name) {
	if z := a.signedAbove(apex); z != nil {
		a.schedule(z, time.Time{})
	}
}

// makeDueBelow makes the signed zones below a name in lower case due.
func (a *agenda[T]) makeDueBelow(view *store.View, name record.Name) {
	if a.signedBelow[name] == 0 {
		return
	}

	for zone := range view.ZonesAfter(name) {
		if !zone.Apex.In(name) {
			return
		}
		a.makeDue(zone.Apex.Lower())
	}
}

// makeFamilyDue makes a zone, its parent and the zones below it due.
func (a *agenda[T]) makeFamilyDue(view *store.View, apex record.Name) {
	a.makeDue(apex)
	a.makeParentDue(apex)
	a.makeDueBelow(view, apex)
}

// makeAllDue makes all zones due.
func (a *agenda[T]) makeAllDue() {
	for _, z := range a.zones {
		a.schedule(z, time.Time{})
	}
}
