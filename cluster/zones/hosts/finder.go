package hosts

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Finder finds hosts by the access rules and the zones of one state. It is not safe for concurrent use.
type Finder struct {
	view   store.Reader
	scopes map[record.Name]access.UpdateScopes

	unmarked map[record.Name]map[record.Name]bool // caches namesThatLostMarkers, by apex
}

// In returns the Finder for a state, which must stay open while the Finder and its results are used.
func In(view store.Reader) *Finder {
	return &Finder{view: view, scopes: access.UpdateScopesIn(view), unmarked: map[record.Name]map[record.Name]bool{}}
}

// Current returns the Zone for the records that a zone has now.
func (f *Finder) Current(apex record.Name) Zone {
	return Zone{Apex: apex, Scopes: slices.Concat(f.scopes[apex.Lower()], f.scopes[access.EveryZone]), IsHostName: f.IsHostName}
}

// Earlier returns the Zone for an earlier version or a backup of a zone. Its PTR records may also point to hosts
// that have left since.
func (f *Finder) Earlier(apex record.Name) Zone {
	z := f.Current(apex)
	z.IsHostName = func(name record.Name) bool { return f.IsHostName(name) || f.HasLeft(name) }
	return z
}

// Live returns the hosts that a zone has now, in canonical order.
func (f *Finder) Live(zone record.Zone) iter.Seq[Host] {
	return func(yield func(Host) bool) {
		for candidate := range f.Current(zone.Apex).All(f.view.RRsets(zone.ID, "")) {
			found := f.LiveAt(zone, candidate.Name) // without generated records
			if len(found) > 0 && !yield(Host{candidate.Name, found}) {
				return
			}
		}
	}
}

// LiveAt returns the hosts that a zone has at a name now.
func (f *Finder) LiveAt(zone record.Zone, name record.Name) Records {
	return f.Current(zone.Apex).At(name, WrittenAt(f.view, zone, name))
}

// WrittenAt returns the records that a zone serves at a name, except for those that the cluster generates.
func WrittenAt(view store.Reader, zone record.Zone, name record.Name) (records Records) {
	classes := draft.ClassesIn(view, zone.Apex)
	for set := range rrsetsAt(view, zone, name) {
		set.Data = record.WithoutRData(set.Type, set.Data, classes.GeneratedOf(&set))
		records = records.With(set)
	}
	return records
}

func rrsetsAt(view store.Reader, zone record.Zone, name record.Name) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		for set := range view.RRsets(zone.ID, name) {
			if !set.Name.Equal(name) || !yield(set) {
				return
			}
		}
	}
}

// recordsAt returns all records of a name in the current or a retained version of a zone.
func (f *Finder) recordsAt(zone record.Zone, name record.Name) (records Records) {
	for set := range rrsetsAt(f.view, zone, name) {
		records = records.With(set)
	}
	return records
}

// zoneOf returns the zone that contains a name. ok is false unless it may have hosts.
func (f *Finder) zoneOf(name record.Name) (stored record.Zone, z Zone, ok bool) {
	stored, ok = f.view.ZoneOf(name)
	if !ok {
		return stored, z, false
	}
	z = f.Current(stored.Apex)
	return stored, z, z.MayHaveHosts()
}

// IsHostName reports whether a name has a host now, in any view or outside all views.
func (f *Finder) IsHostName(name record.Name) bool {
	stored, z, ok := f.zoneOf(name)
	return ok && z.IsMarked(name, f.recordsAt(stored, name))
}

// HasLeft reports whether the history shows a host at a name that has no records now.
func (f *Finder) HasLeft(name record.Name) bool {
	stored, z, ok := f.zoneOf(name)
	if !ok || len(f.recordsAt(stored, name)) > 0 {
		return false
	}

	if f.unmarked[z.Apex] == nil {
		f.unmarked[z.Apex] = f.namesThatLostMarkers(z)
	}
	if f.unmarked[z.Apex][name.Lower()] {
		return true
	}

	// The history does not list the records that a large load has removed.
	return slices.ContainsFunc(f.view.RetainedOf(z.Apex), func(version store.ZoneVersion) bool {
		return z.IsMarked(name, f.recordsAt(version.Zone, name))
	})
}

// namesThatLostMarkers returns the names, in lower case, from which a change in the history has removed the marker of a host.
func (f *Finder) namesThatLostMarkers(z Zone) map[record.Name]bool {
	names := map[record.Name]bool{}
	for diff := range f.view.History(z.Apex) {
		for _, set := range diff.Removed {
			if z.IsMarked(set.Name, Records{}.With(set)) {
				names[set.Name.Lower()] = true
			}
		}
	}
	return names
}
