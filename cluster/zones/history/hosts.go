package history

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// addHostNames adds the names at which the zone or its retained version may have hosts in a view. A return
// to that version would change them.
func (rb *rollback) addHostNames(names nameSet) {
	if len(rb.hostRules) == 0 {
		return
	}
	for _, zone := range [...]record.Zone{rb.current.zone, rb.past.base} {
		for set := range rb.View.RRsets(zone.ID, zone.Apex) { // InViewsOf omits retained versions
			if rb.mayHaveHosts(set) {
				names[set.Name.Lower()] = true
			}
		}
	}
}

func (rb *rollback) mayHaveHosts(set record.RRset) bool {
	return set.Type == record.TypeView && slices.ContainsFunc(set.Data, func(data []byte) bool {
		v, _ := record.SplitInView(data)
		return rb.hostRules.Covers(set.Name, v.View, v.Type)
	})
}

// keepHosts leaves the hosts of views at a name as they are, and counts those that differ from the earlier
// version. If that version has records at the name, they return. Those of a DHCP client do not count, and
// never return, since another client may have their address now.
func (rb *rollback) keepHosts(name record.Name, wanted, past, current nameState) {
	isCovered := func(id rrsetID) bool { return rb.hostRules.Covers(name, id.view, id.t) }
	wasClient := func(id rrsetID) bool {
		return isCovered(id) && len(past[rrsetID{view: id.view, t: record.TypeDHCID}].records) > 0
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

		wanted[id] = current[id]
		wanted[comments] = current[comments]
		if !slices.EqualFunc(past[id].records, current[id].records, recordState.same) {
			rb.plan.Hosts += len(current[id].records)
		}
	}
}
