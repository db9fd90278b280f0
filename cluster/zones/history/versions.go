package history

import (
	"fmt"
	"math"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// versions contains the versions of a zone, one for each change, and the diffs between consecutive
// ones, which can be applied in both directions. After a load or a deletion there is no diff, but
// two retained versions can be compared. A retained version is one whose whole content the store
// still has; the content of the others is derived from diffs.
type versions struct {
	view store.Reader
	zone record.Zone
	list []version // oldest first; the last one is the current version
}

// version is one version of a zone.
type version struct {
	serial       uint32
	id           uint32      // ID of the retained content, or 0
	diff         *store.Diff // difference from the previous version, or nil
	entry        *store.Diff // the change that led to this version, or nil
	restoredFrom int         // index of the version that was restored here, or -1
	changedSince *store.Diff // difference from that version except for the serial, or nil
}

// diffPath is a sequence of diffs from one serial to another.
type diffPath []store.Diff

// A full journal takes seconds to decode, and most questions concern its end. If an unbroken chain of
// diffs leads from a version to the current one, the earlier versions do not affect any result about
// it. Otherwise they may: a rollback refers to them, or one of them has the retained content.

// versionsSince returns the versions of a zone from the last one before a log index on. If the chain
// of their diffs is broken, it returns all versions.
func versionsSince(view store.Reader, zone record.Zone, index uint64) *versions {
	vs := readVersions(view, zone, index)
	first := slices.IndexFunc(vs.list, func(v version) bool { return v.entry != nil && v.entry.Index >= index })
	isChain := first > 0 && !slices.ContainsFunc(vs.list[first:], func(v version) bool { return v.diff == nil })
	if index == 0 || isChain {
		return vs
	}
	return readVersions(view, zone, 0)
}

// versionsWith returns versions of a zone that include all those with these serials.
func versionsWith(view store.Reader, zone record.Zone, serials ...uint32) *versions {
	stored, ok := view.(*store.View)
	if !ok {
		return versionsSince(view, zone, 0)
	}

	// The search of the headers starts at the oldest one, since a secondary zone can have a serial twice.
	index := uint64(math.MaxUint64)
	missing := slices.Clone(serials)
	for _, e := range stored.EncodedDiffs(zone) {
		missing = slices.DeleteFunc(missing, func(serial uint32) bool { return serial == e.From() || serial == e.To() })
		if len(missing) < len(serials) {
			index = min(index, e.Index())
		}
		if len(missing) == 0 {
			return versionsSince(view, zone, index)
		}
	}
	return versionsSince(view, zone, 0)
}

// versionsForUndo returns the versions that the undo of a change at a log index needs. These include
// earlier changes that were undone after it (undoneChanges).
func versionsForUndo(view store.Reader, zone record.Zone, index uint64) *versions {
	missing := map[string]bool{} // by Attribution.Undoes
	for entry := range view.Recent(zone.Apex) {
		if entry.Index < index && len(missing) == 0 {
			return versionsSince(view, zone, index)
		}

		index = min(index, entry.Index)
		delete(missing, record.ChangeRef(entry.Change()))
		delete(missing, entry.Attribution.UnconfirmedID)
		for _, ref := range undoneRefs(&entry.Attribution) {
			missing[ref] = true
		}
	}
	return versionsSince(view, zone, 0)
}

// readVersions returns the versions of a zone that are in historySince, retained or current.
func readVersions(view store.Reader, zone record.Zone, index uint64) *versions {
	vs := &versions{view: view, zone: zone}
	vs.addJournal(index)

	retained := view.RetainedOf(zone.Apex)
	vs.prependOlder(retained)
	if !vs.endsWith(zone.Serial) {
		vs.list = append(vs.list, version{serial: zone.Serial, restoredFrom: -1})
	}

	for _, retainedVersion := range retained {
		vs.list[vs.indexOf(retainedVersion.Serial)].id = retainedVersion.ID
	}
	vs.list[len(vs.list)-1].id = zone.ID
	return vs
}

// endsWith reports whether the last version has a serial.
func (vs *versions) endsWith(serial uint32) bool {
	return len(vs.list) > 0 && vs.list[len(vs.list)-1].serial == serial
}

// addJournal adds the versions before and after each change in the journal of the zone since a log index.
func (vs *versions) addJournal(index uint64) {
	for d := range historySince(vs.view, vs.zone.Apex, index) {
		if d.Deleted {
			continue
		}

		// Start marks an entry that is no diff from the previous version, such as a load. If it has
		// restored an earlier version, Like is the serial of that version.
		//
		// At the start of the journal and after a gap, no entry leads to the version before this one.
		isCreation := d.Start && d.From == 0
		if !vs.endsWith(d.From) && !isCreation {
			vs.list = append(vs.list, version{serial: d.From, restoredFrom: -1})
		}

		next := version{serial: d.To, entry: &d, restoredFrom: -1}
		switch {
		case !d.Start:
			next.diff = &d
		case d.Like != 0:
			next.restoredFrom = vs.indexOf(d.Like)
			if next.restoredFrom >= 0 && len(d.Added)+len(d.Removed)+len(d.Attributes) > 0 {
				next.changedSince = &d
			}
		}
		vs.list = append(vs.list, next)
	}
}

// prependOlder adds the retained versions that precede the start of the journal.
func (vs *versions) prependOlder(retained []store.ZoneVersion) {
	var older []version
	for _, retainedVersion := range retained {
		if vs.indexOf(retainedVersion.Serial) < 0 {
			older = append(older, version{serial: retainedVersion.Serial, restoredFrom: -1})
		}
	}

	for i := range vs.list {
		if vs.list[i].restoredFrom >= 0 {
			vs.list[i].restoredFrom += len(older)
		}
	}
	vs.list = slices.Concat(older, vs.list)
}

// preferRetained removes the diffs that follow retained versions from vs, so that earlier states are derived
// from these versions. It reports whether there were any. Such a diff may be too large to be reverted.
func (vs *versions) preferRetained() (found bool) {
	for i := 1; i < len(vs.list); i++ {
		if vs.list[i-1].id != 0 && vs.list[i].diff != nil {
			vs.list[i].diff = nil
			found = true
		}
	}
	return found
}

// indexOf returns the index of the latest version with a serial, or -1.
func (vs *versions) indexOf(serial uint32) int {
	for i, v := range slices.Backward(vs.list) {
		if v.serial == serial {
			return i
		}
	}
	return -1
}

// span returns the indexes of the first and the last version that a change led to, or -1.
func (vs *versions) span(isPart func(*store.Diff) bool) (first, last int) {
	first = -1
	last = -1
	for i, v := range vs.list {
		if v.entry != nil && isPart(v.entry) {
			last = i
			if first < 0 {
				first = i
			}
		}
	}
	return first, last
}

// find returns the index of the last version with a serial specified by a user. Other versions with
// that serial may only differ in their attributes.
func (vs *versions) find(serial uint32) (int, error) {
	i := vs.indexOf(serial)
	if i < 0 {
		return i, fmt.Errorf("serial %d of %s: %w, which range from %d to %d; `eider zone history` lists them",
			serial, vs.zone.Apex, ErrSerialUnavailable, vs.list[0].serial, vs.zone.Serial)
	}

	first := i
	for first > 0 && vs.list[first].diff != nil && vs.list[first].diff.AttributesOnly() {
		first--
	}
	if slices.ContainsFunc(vs.list[:first], func(v version) bool { return v.serial == serial }) {
		return i, fmt.Errorf("the zone %s had serial %d several times with different content", vs.zone.Apex, serial)
	}
	return i, nil
}

// reachable finds the versions to which diffs lead from one version. For each version, the result
// contains the previous one on the path, or -1 if it is not reachable.
func (vs *versions) reachable(from int) []int {
	previous := make([]int, len(vs.list))
	restoredBy := make(map[int][]int)
	for i, v := range vs.list {
		previous[i] = -1
		if v.restoredFrom >= 0 {
			restoredBy[v.restoredFrom] = append(restoredBy[v.restoredFrom], i)
		}
	}

	// A breadth-first search. A diff connects two neighbors, and a restore connects a version with its
	// source; both work in either direction. Only the start refers to itself, which ends a path.
	previous[from] = from
	for queue := []int{from}; len(queue) > 0; queue = queue[1:] {
		i := queue[0]
		next := restoredBy[i]
		if v := vs.list[i]; v.diff != nil {
			next = append(slices.Clip(next), i-1)
		}
		if to := vs.list[i].restoredFrom; to >= 0 {
			next = append(slices.Clip(next), to)
		}
		if i+1 < len(vs.list) && vs.list[i+1].diff != nil {
			next = append(slices.Clip(next), i+1)
		}

		for _, to := range next {
			if previous[to] < 0 {
				previous[to] = i
				queue = append(queue, to)
			}
		}
	}
	return previous
}

// path returns the diffs to a version, based on the result of reachable.
func (vs *versions) path(previous []int, to int) (path diffPath) {
	for ; previous[to] != to; to = previous[to] {
		switch from := previous[to]; {
		case to == from+1 && vs.list[to].diff != nil:
			path = append(path, *vs.list[to].diff)
		case to == from-1 && vs.list[from].diff != nil:
			path = append(path, reversed(vs.list[from].diff))
		default:
			path = append(path, vs.restoreDiff(from, to))
		}
	}
	slices.Reverse(path)
	return path
}

// restoreDiff returns the difference between a version and one that was restored from it, in either
// direction.
func (vs *versions) restoreDiff(from, to int) store.Diff {
	var d store.Diff
	a := &vs.list[from]
	b := &vs.list[to]
	switch {
	case b.restoredFrom == from && b.changedSince != nil:
		d = *b.changedSince
	case a.restoredFrom == to && a.changedSince != nil:
		d = reversed(a.changedSince)
	}

	d.From = vs.list[from].serial
	d.To = vs.list[to].serial
	return d
}

// reversed returns the diff that undoes d. It shares the records with d.
func reversed(d *store.Diff) store.Diff {
	revert := *d
	revert.From = d.To
	revert.To = d.From
	revert.Removed = d.Added
	revert.Added = d.Removed

	revert.Attributes = nil
	for _, a := range d.Attributes {
		revert.Attributes = append(revert.Attributes, a.Reversed())
	}
	return revert
}

// condense combines the records of all diffs into one.
func (path diffPath) condense() store.Diff {
	path = slices.DeleteFunc(slices.Clone(path), func(d store.Diff) bool { return d.AttributesOnly() })
	// A step between identical versions has no records. It gets the SOA record of a neighbor, which
	// is the first RRset of a diff, so that it changes the serial.
	for i := range path {
		if len(path[i].Removed)+len(path[i].Added) > 0 {
			continue
		}
		switch {
		case i > 0 && len(path[i-1].Added) > 0:
			path[i].Removed = path[i-1].Added[:1]
			path[i].Added = withSerial(path[i].Removed[0], path[i].To)
		case i+1 < len(path) && len(path[i+1].Removed) > 0:
			path[i].Added = path[i+1].Removed[:1]
			path[i].Removed = withSerial(path[i].Added[0], path[i].From)
		}
	}

	d, _ := store.Condense(slices.Values(path))
	return d
}

// withSerial returns a list of one SOA RRset with another serial, or nil if soa is not a single SOA record.
func withSerial(soa record.RRset, serial uint32) []record.RRset {
	if soa.Type != record.TypeSOA || len(soa.Data) != 1 {
		return nil
	}
	soa.Data = [][]byte{record.WithSerial(soa.Data[0], serial)}
	return []record.RRset{soa}
}

// between returns the difference between two versions, using diffs and, if necessary, a comparison
// of two retained versions.
func (vs *versions) between(from, to int) (store.Diff, error) {
	fromStart := vs.reachable(from)
	if fromStart[to] >= 0 {
		return vs.path(fromStart, to).condense(), nil
	}

	// No diffs connect the two. The path leads from each of them to a retained version, and the
	// comparison of these closes the gap.
	fromEnd := vs.reachable(to)
	a := vs.latestRetained(fromStart)
	b := vs.latestRetained(fromEnd)
	if a < 0 || b < 0 {
		missing := vs.list[from].serial
		if a >= 0 {
			missing = vs.list[to].serial
		}
		return store.Diff{},
			fmt.Errorf("serial %d of %s: %w: its content was removed when the zone was loaded or created again, and no diff leads to it",
				missing, vs.zone.Apex, ErrSerialUnavailable)
	}

	d, ok := vs.view.Difference(vs.zone.Apex, vs.list[a].id, vs.list[b].id)
	if !ok {
		return d, fmt.Errorf("the versions of %s with serials %d and %d have too many differences",
			vs.zone.Apex, vs.list[from].serial, vs.list[to].serial)
	}
	d.From = vs.list[a].serial
	d.To = vs.list[b].serial

	all := append(vs.path(fromStart, a), d)
	for _, step := range slices.Backward(vs.path(fromEnd, b)) {
		all = append(all, reversed(&step))
	}
	return all.condense(), nil
}

// latestRetained returns the latest reachable version whose content is retained, or -1.
func (vs *versions) latestRetained(previous []int) int {
	for i, v := range slices.Backward(vs.list) {
		if v.id != 0 && previous[i] >= 0 {
			return i
		}
	}
	return -1
}
