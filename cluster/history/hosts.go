package history

import (
	"github.com/eider-dns/eider/store/record"
)

// addHostNames adds the names at which the zone may have hosts in a view. A return to a retained
// version would remove them.
func (rb *rollback) addHostNames(names nameSet) {
	if len(rb.hostRules) == 0 {
		return
	}
	for name, data := range complete(rb.View).InViewsOf(rb.current.zone) {
		if v, _ := record.SplitInView(data); rb.hostRules.Covers(name, v.View, v.Type) {
			names[name.Lower()] = true
		}
	}
}

// keepHosts leaves the hosts of views at a name as they are, and counts them.
func (rb *rollback) keepHosts(name record.Name, wanted, past, current nameState) {
	for _, set := range past {
		if set.hasWritten() {
			return
		}
	}

	comments := rrsetID{t: record.TypeView}
	for id, set := range current {
		if !rb.hostRules.Covers(name, id.view, id.t) {
			continue
		}
		wanted[id] = set
		wanted[comments] = current[comments]
		rb.plan.Hosts += len(set.records)
	}
}
