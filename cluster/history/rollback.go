package history

import (
	"fmt"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Rollback returns the change that restores the content of a zone at a serial. Its precondition is
// the current serial, so that it does not revert concurrent changes. If no diffs lead to the
// serial, it starts with a retained version of the zone. If nothing needs to be changed, the result
// has no operations.
func Rollback(view View, zone record.Zone, serial uint32) (record.Change, error) {
	s := versionsOf(view, zone)
	to, err := s.find(serial)
	if err != nil {
		return record.Change{}, err
	}
	c := record.Change{
		Pre: []record.Precondition{{Kind: record.PreSerialIs, Owner: zone.Apex, Serial: zone.Serial}},
		By:  fmt.Sprintf("rollback to %d", serial),
	}
	previous, from, base := s.reachable(to), len(s.list)-1, zone
	if previous[from] < 0 {
		if from = s.latestRetained(previous); from < 0 {
			return c, fmt.Errorf("serial %d of %s: %w: its content was removed when the zone was loaded or created again", serial, zone.Apex, ErrSerialUnavailable)
		}
		base = record.Zone{Apex: zone.Apex, ID: s.list[from].id, Serial: s.list[from].serial}
		c.Ops = []record.Op{{Kind: record.OpZoneReturn, Owner: zone.Apex, TTL: base.Serial}}
	}
	c.Ops = append(c.Ops, undoOps(view, base, s.path(previous, from).condense())...)
	if err := c.Fits(); err != nil {
		return c, fmt.Errorf("the change to restore serial %d of %s is too large: %w; restore it in steps, or load a zone file", serial, zone.Apex, err)
	}
	return c, nil
}

// undoOps returns the operations that revert a difference leading to the content of zone.
func undoOps(view View, zone record.Zone, d store.Diff) []record.Op {
	added, removed, names := make(map[string]record.RRset), make(map[string]record.RRset), make(map[string]record.RRset)
	for _, set := range d.Added {
		added[rrsetKey(set)], names[rrsetKey(set)] = set, set
	}
	for _, set := range d.Removed {
		removed[rrsetKey(set)], names[rrsetKey(set)] = set, set
	}
	addAddressSources(names)
	var current, previous []record.RRset // in canonical order
	for _, name := range slices.Sorted(maps.Keys(names)) {
		set := names[name]
		currentSet := draft.RRsetIn(view, zone.ID, set.Owner, set.Type)
		if len(currentSet.Data)+len(currentSet.Sigs) > 0 {
			current = append(current, currentSet)
		}
		if restored := previousRRset(zone, currentSet, removed[name], added[name]); len(restored.Data)+len(restored.Sigs) > 0 {
			previous = append(previous, restored)
		}
	}
	generated := draft.GeneratedIn(view, zone.Apex)
	return draft.Compare(zone.Apex, generated.Without(zone.Apex, slices.Values(current)), generated.Without(zone.Apex, slices.Values(previous)), record.OpLenient, false).Ops()
}

var addressSourceTypes = [...]record.Type{record.TypePool, record.TypeAlias}

// addAddressSources adds the POOL and ALIAS RRsets of names with addresses, since they determine
// which addresses are generated.
func addAddressSources(sets map[string]record.RRset) {
	for _, set := range slices.Collect(maps.Values(sets)) {
		for _, t := range addressSourceTypes {
			source := record.RRset{Owner: set.Owner, Type: t}
			if name := rrsetKey(source); set.Type.IsGenerated() && sets[name].Owner == "" {
				sets[name] = source
			}
		}
	}
}

func rrsetKey(s record.RRset) string { return string(record.AppendTypeKey(s.Owner.Key(), s.Type)) }

// previousRRset returns an RRset without the added and with the removed records.
func previousRRset(zone record.Zone, current, removed, added record.RRset) record.RRset {
	if current.Type == record.TypeZONEMD && current.Owner.Equal(zone.Apex) {
		removed = record.RRset{} // a digest is only valid for its serial, which is not restored
	}
	previous := current
	if removed.Owner != "" {
		previous.Owner, previous.TTL = removed.Owner, removed.TTL // in the original letter case
	}
	previous.Data, previous.Sigs = record.PatchRData(current.Type, current.Data, added.Data, removed.Data), record.PatchRData(record.TypeRRSIG, current.Sigs, added.Sigs, removed.Sigs)
	if current.Type == record.TypeSOA && len(removed.Data) == 1 {
		previous.Data = [][]byte{record.WithSerial(removed.Data[0], zone.Serial)} // the serial increases
	}
	return previous
}
