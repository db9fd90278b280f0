package history

import (
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/zones/hosts"
	"github.com/eider-dns/eider/store/record"
)

// A rollback and the undo of a load leave DHCP hosts as they are now. They get this result by restoring
// earlier states in which the current hosts have taken the place of the earlier ones.
//
// For example, the earlier version had the host pc with the address a, and the static name nas. Now pc has
// the address b, and a DHCP client has taken the name nas. The state to restore then has both current hosts.
// The earlier address of nas is *blocked*: it cannot return, which the plan reports.

// hostKeeper identifies the hosts of one zone. The zero value finds none.
type hostKeeper struct{ earlier, current hosts.Zone }

func (r *Restorer) newHostKeeper(apex record.Name) hostKeeper {
	finder := hosts.In(r.View)
	return hostKeeper{earlier: finder.Earlier(apex), current: finder.Current(apex)}
}

// addNames adds the names at which the zone or its retained version may have hosts. A return to that version
// would change them.
func (k hostKeeper) addNames(names nameSet, z *zoneRestore) {
	for _, zone := range [...]record.Zone{z.current.zone, z.past.base} {
		for name := range k.earlier.Candidates(z.View.RRsets(zone.ID, zone.Apex)) {
			names[name.Lower()] = true
		}
	}
}

// hadHost reports whether an earlier state of a name has a host.
func (k hostKeeper) hadHost(name record.Name, past nameState) bool {
	return k.earlier.MayHaveHosts() && len(k.earlier.At(name, past.writtenRecords())) > 0
}

// hostDifference describes an RRset that is not restored because of hosts.
type hostDifference struct {
	id        rrsetID
	kept      int  // number of records of current hosts
	absent    int  // number of records of earlier hosts that no current one has replaced
	isBlocked bool // another record cannot return
}

// withCurrentHosts returns an earlier state of a name with the current hosts in place of its own.
func (k hostKeeper) withCurrentHosts(name record.Name, past, current nameState) (nameState, []hostDifference) {
	if !k.current.MayHaveHosts() {
		return past, nil
	}
	h := hostsOfName{earlier: k.earlier.At(name, past.writtenRecords()), live: k.current.At(name, current.writtenRecords())}
	if len(h.earlier)+len(h.live) == 0 {
		return past, nil
	}

	var differences []hostDifference
	adjusted := maps.Clone(past)
	for _, id := range rrsetsOf(past, current) {
		set, difference := h.adjust(id, past[id], current[id])
		adjusted[id] = set
		if difference != (hostDifference{id: id}) {
			differences = append(differences, difference)
		}
	}

	viewComments := rrsetID{t: record.TypeView}
	switch {
	case slices.ContainsFunc(h.live, func(r record.InView) bool { return r.View != "" }):
		adjusted[viewComments] = current[viewComments]
	case !adjusted.hasViews():
		delete(adjusted, viewComments)
	}
	return adjusted, differences
}

// hostsOfName are the hosts of a name in an earlier version, and now.
type hostsOfName struct{ earlier, live hosts.Records }

// adjust is withCurrentHosts for one RRset.
func (h hostsOfName) adjust(id rrsetID, past, current rrsetState) (rrsetState, hostDifference) {
	adjusted := past
	difference := hostDifference{id: id}
	for _, data := range rdataOf(id.t, &past, &current) {
		r := record.InView{View: id.view, Type: id.t, RData: data}
		was := past.written(id.t, data)
		is := current.written(id.t, data)
		_, conflicts := h.live.Conflict(r)
		returns := was.isServed() && !is.isServed()

		switch {
		case h.live.Has(r):
			difference.kept++
		case h.earlier.Has(r) && returns:
			difference.absent++
		case h.earlier.Has(r): // it has lost its marker, and is a static record now
		case conflicts && returns:
			difference.isBlocked = true
		default:
			continue
		}
		adjusted.put(id.t, data, is)
	}

	if difference.kept == 0 {
		if len(adjusted.records) == 0 && len(past.records) > 0 { // the comments go with the last record
			adjusted = rrsetState{}
		}
		return adjusted, difference
	}

	// The TTL and the comments belong to the host, too.
	difference.absent = 0
	if past.ttl == current.ttl && slices.EqualFunc(past.records, adjusted.records, recordState.same) {
		difference.kept = 0
	}
	current.records = adjusted.records
	return current, difference
}

// writtenRecords returns the served records of a name that are not generated.
func (n nameState) writtenRecords() (records hosts.Records) {
	for _, id := range rrsetsOf(n) {
		for _, r := range n[id].records {
			if r.isServed() && !r.generated {
				records = append(records, record.InView{View: id.view, Type: id.t, TTL: n[id].ttl, RData: r.RData})
			}
		}
	}
	return records
}

// addHostDifference reports an RRset of a name that is not restored because of hosts.
func (om *Omissions) addHostDifference(apex, name record.Name, d hostDifference) {
	om.Hosts += d.kept
	om.AbsentHosts += d.absent
	if d.isBlocked {
		om.add(omission{Zone: apex.String(), Subject: d.id.describe(name), refusal: "a DHCP client has the name now"})
	}
}

// withCurrentHosts returns the states before and after a change with the current hosts, so that the undo sees no
// change of these. It reports the hosts that the change has affected.
//
// Unlike a load, a change of records at a host has named them, so its undo is a request for them. It only spares
// a host that has taken the name later.
func (c *contentUndo) withCurrentHosts(name record.Name, before, after, current nameState) (nameState, nameState) {
	if !c.isLoad && (c.hosts.hadHost(name, before) || c.hosts.hadHost(name, after)) {
		return before, after
	}

	adjustedBefore, differences := c.hosts.withCurrentHosts(name, before, current)
	adjustedAfter, _ := c.hosts.withCurrentHosts(name, after, current)
	for _, d := range differences {
		if !sameWritten(d.id.t, before[d.id], after[d.id]) {
			c.plan.addHostDifference(c.before.zone.Apex, name, d)
		}
	}
	return adjustedBefore, adjustedAfter
}

// hasLoad reports whether a load has led to one of the versions after first, up to last.
func (vs *versions) hasLoad(first, last int) bool {
	return slices.ContainsFunc(vs.list[first+1:last+1], func(v version) bool {
		return v.entry != nil && (v.entry.Start || v.entry.Replaced)
	})
}

// keepUnmarkedHosts leaves the records of views at a name as they are if updates can write them, and counts
// those that would have changed. If the earlier version has records at the name, they return. Those of a DHCP
// client do not count, and never return.
func (rb *rollback) keepUnmarkedHosts(name record.Name, wanted, past, current nameState) {
	if !rb.hosts.current.MayHaveHosts() {
		return
	}

	pastRecords := past.writtenRecords()
	isCovered := func(id rrsetID) bool { return rb.hosts.current.CoversInView(name, id.view, id.t) }
	wasClient := func(id rrsetID) bool {
		isMarker := func(r record.InView) bool { return r.View == id.view && hosts.IsMarker(r) }
		return isCovered(id) && slices.ContainsFunc(pastRecords, isMarker)
	}

	hadRecords := false
	for id, set := range past {
		hadRecords = hadRecords || (set.hasWritten() && !wasClient(id))
	}

	comments := rrsetID{t: record.TypeView}
	for _, id := range rrsetsOf(past, current) {
		isHost := wasClient(id) || (isCovered(id) && !hadRecords)
		if !isHost {
			continue
		}

		if !slices.EqualFunc(wanted[id].records, current[id].records, recordState.same) {
			rb.plan.Hosts += len(current[id].records)
		}
		wanted[id] = current[id]
		wanted[comments] = current[comments]
	}
}
