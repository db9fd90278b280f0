package history

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// zoneState reads one version of a zone. It starts with a version whose content is stored, the
// base, and reverts the diffs that lead there.
type zoneState struct {
	view    store.Reader
	zone    record.Zone // the current version
	classes record.Classifier

	base           record.Zone
	baseAttributes store.VersionAttributes
	ownAttributes  bool // baseAttributes are those of the base, and not those of the current version

	changed map[record.Name]*nameDiff // by name in lower case
	// releasedOwner is the owner of the records that diffs without attributes have removed.
	releasedOwner record.OwnerID
}

// nameDiff is the difference of one name between a version and its base.
type nameDiff struct {
	removed, added map[record.Type]record.RRset
	attributes     []store.AttributeDiff    // in the order from the version to the base
	unknown        map[record.Type][][]byte // the records that diffs without attributes have removed
}

// stateAt returns the version with index i.
func (vs *versions) stateAt(i int, releasedOwner record.OwnerID) (*zoneState, error) {
	previous := vs.reachable(i)
	base := vs.latestRetained(previous)
	if base < 0 {
		return nil, fmt.Errorf("serial %d of %s: %w: its content was removed when the zone was loaded or created again",
			vs.list[i].serial, vs.zone.Apex, ErrSerialUnavailable)
	}

	state := vs.storedState(base)
	state.releasedOwner = releasedOwner

	path := vs.path(previous, base)
	net := path.condense()
	for _, set := range net.Removed {
		state.diffOf(set.Name).removed[set.Type] = set
	}
	for _, set := range net.Added {
		state.diffOf(set.Name).added[set.Type] = set
	}

	for i := range path {
		for _, a := range path[i].Attributes {
			d := state.diffOf(a.Name)
			d.attributes = append(d.attributes, a)
		}
		if path[i].Attribution.FromText && len(path[i].Attributes) == 0 {
			state.addUnknown(&path[i])
		}
	}
	return state, nil
}

// addUnknown remembers the records that a diff without attributes has removed.
func (z *zoneState) addUnknown(diff *store.Diff) {
	added := map[string][][]byte{} // a new TTL removes and adds all records
	for _, set := range diff.Added {
		added[rrsetKey(set.Name, set.Type)] = set.Data
	}
	for _, set := range diff.Removed {
		d := z.diffOf(set.Name)
		if d.unknown == nil {
			d.unknown = map[record.Type][][]byte{}
		}
		d.unknown[set.Type] = append(d.unknown[set.Type],
			record.WithoutRDataFold(set.Type, set.Data, added[rrsetKey(set.Name, set.Type)])...)
	}
}

// storedState returns the version with index i, whose content is current or retained.
func (vs *versions) storedState(i int) *zoneState {
	state := &zoneState{
		view: vs.view, zone: vs.zone, classes: record.NewClassifier(vs.view, vs.zone.Apex), changed: map[record.Name]*nameDiff{},
		base: record.Zone{Apex: vs.zone.Apex, ID: vs.list[i].id, Serial: vs.list[i].serial},
	}
	state.baseAttributes, state.ownAttributes = vs.view.AttributesOf(vs.zone.Apex, state.base.ID)
	if !state.ownAttributes {
		state.baseAttributes, _ = vs.view.AttributesOf(vs.zone.Apex, vs.zone.ID)
	}
	return state
}

// atBase returns the state of the base itself.
func (z *zoneState) atBase() *zoneState {
	base := *z
	base.changed = nil
	return &base
}

func (z *zoneState) diffOf(name record.Name) *nameDiff {
	name = name.Lower()
	if z.changed[name] == nil {
		z.changed[name] = &nameDiff{removed: map[record.Type]record.RRset{}, added: map[record.Type]record.RRset{}}
	}
	return z.changed[name]
}

// at returns the RRsets of a name in lower case.
func (z *zoneState) at(name record.Name) nameState {
	stored := map[record.Type]record.RRset{}
	for set := range z.view.RRsets(z.base.ID, name) {
		if !set.Name.Equal(name) {
			break
		}
		stored[set.Type] = set
	}

	sets := stored
	attributes := z.baseAttributes.At(name)
	if d := z.changed[name]; d != nil {
		sets = d.revertRecords(z.zone.Apex, stored)
		for _, a := range slices.Backward(d.attributes) {
			a = a.Reversed()
			attributes[a.Type] = a.Apply(attributes[a.Type])
		}
		if d.unknown != nil {
			d.assumeLaterOwnership(attributes, z.baseAttributes.At(name))
		}
		if d.unknown != nil && z.releasedOwner != "" {
			z.assumeOwner(attributes, d, stored)
		}
	}

	state := nameState{}
	for t, set := range sets {
		if t == record.TypeSOA && len(set.Data) == 1 { // the serial is never restored
			set.Data = [][]byte{record.WithSerial(set.Data[0], z.zone.Serial)}
		}
		state.addServed(&set)
	}
	for t, a := range attributes {
		state.addAttributes(t, &a)
	}
	state.markGenerated(name, z.classes)
	return state
}

// revertRecords returns the RRsets without the added and with the removed records.
func (d *nameDiff) revertRecords(apex record.Name, stored map[record.Type]record.RRset) map[record.Type]record.RRset {
	sets := maps.Clone(stored)
	for _, side := range [...]map[record.Type]record.RRset{d.removed, d.added} {
		for t, changed := range side {
			set := stored[t]
			removed := d.removed[t]
			added := d.added[t]
			if t == record.TypeZONEMD && changed.Name.Equal(apex) {
				removed = record.RRset{} // a digest is only valid for its serial, which is not restored
			}
			if removed.Name != "" {
				set.Name = removed.Name
				set.TTL = removed.TTL
			}
			set.Type = t
			set.Data = record.PatchRData(t, set.Data, added.Data, removed.Data)
			set.Sigs = record.PatchRData(record.TypeRRSIG, set.Sigs, added.Sigs, removed.Sigs)
			if t == record.TypeSOA && len(removed.Data) == 1 {
				set.Data = removed.Data
			}
			sets[t] = set
		}
	}
	return sets
}

// assumeLaterOwnership gives the records whose owners and leases are unknown those that they have in
// the base, if they were added again. Otherwise, a rollback would take away their owners and leases.
func (d *nameDiff) assumeLaterOwnership(attributes, base map[record.Type]record.Attributes) {
	for t, list := range d.unknown {
		a := attributes[t]
		for _, data := range list {
			at, hasOwnership := base[t].Ownerships.Search(t, data)
			if _, hadOwnership := a.Ownerships.Search(t, data); hasOwnership && !hadOwnership {
				a.Ownerships = a.Ownerships.With(t, base[t].Ownerships[at])
			}
		}
		attributes[t] = a
	}
}

// assumeOwner gives releasedOwner to the removed records that have no owner or lease.
func (z *zoneState) assumeOwner(attributes map[record.Type]record.Attributes, d *nameDiff, stored map[record.Type]record.RRset) {
	for t, set := range d.removed {
		a := attributes[t]
		for _, data := range record.WithoutRDataFold(t, set.Data, stored[t].Data) {
			if _, hasOwnership := a.Ownerships.Search(t, data); !hasOwnership && record.IsOwnable(t, set.Name.Equal(z.zone.Apex)) {
				a.Ownerships = a.Ownerships.With(t, record.Ownership{RData: data, Owner: z.releasedOwner})
			}
		}
		attributes[t] = a
	}
}

// nameSet is a set of names in lower case.
type nameSet map[record.Name]bool

// addChanged adds the names that differ between a version and its base.
func (names nameSet) addChanged(z *zoneState) {
	for name := range z.changed {
		names[name] = true
	}
}

// addDiff adds the names in a diff.
func (names nameSet) addDiff(d *store.Diff) {
	for _, set := range slices.Concat(d.Removed, d.Added) {
		names[set.Name.Lower()] = true
	}
	for i := range d.Attributes {
		names[d.Attributes[i].Name] = true
	}
}

// addByOwnership adds the names at which the base of a version has a matching owner or lease.
func (names nameSet) addByOwnership(z *zoneState, match func(record.Ownership) bool) {
	for set := range z.baseAttributes.Ownerships() {
		if slices.ContainsFunc(set.Ownerships, match) {
			names[set.Name] = true
		}
	}
}

// addAbove adds the ancestors of a name in a zone.
func (names nameSet) addAbove(name, apex record.Name) {
	for name.Labels() > apex.Labels() {
		name = name.Parent()
		names[name] = true
	}
}

// addBelow adds the names at and below a name in the base of a version.
func (names nameSet) addBelow(name record.Name, z *zoneState) {
	for set := range z.view.RRsets(z.base.ID, name) {
		if !set.Name.In(name) {
			return
		}
		names[set.Name.Lower()] = true
	}
}

// sorted returns the names in canonical order.
func (names nameSet) sorted() []record.Name {
	keys := make(map[record.Name][]byte, len(names))
	for name := range names {
		keys[name] = name.Key()
	}
	return slices.SortedFunc(maps.Keys(names), func(a, b record.Name) int { return bytes.Compare(keys[a], keys[b]) })
}
