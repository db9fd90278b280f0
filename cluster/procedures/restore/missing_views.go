package restore

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/cluster/zones/hosts"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Without its view, a record that hides a name no longer does so, and a later view of that name would
// get the others. So a zone with records for a missing view needs consent, and then loses them.

// findMissingViews returns the views of the backup that the cluster lacks, and does not get.
func (insp *inspection) findMissingViews(current *store.View) map[string]bool {
	if insp.restoresGrants() {
		return nil
	}

	missing := map[string]bool{}
	for _, v := range zoneconfig.ClientViews(insp.view) {
		missing[v.Name] = true
	}
	for _, v := range zoneconfig.ClientViews(current) {
		delete(missing, v.Name)
	}
	return missing
}

// missingViewOf returns a missing view for which a zone has records, or "".
func (insp *inspection) missingViewOf(zone *savedZone) string {
	if len(insp.missingViews) == 0 {
		return ""
	}

	for set := range insp.view.RRsets(zone.ID, "") {
		for _, data := range set.Data {
			if view := hosts.RecordOf(set.Type, set.TTL, data).View; insp.missingViews[view] {
				return view
			}
		}
	}
	return ""
}

// withoutMissingViews omits the records of missing views.
func (insp *inspection) withoutMissingViews(sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if len(insp.missingViews) == 0 {
		return sets
	}

	isOfMissingView := func(data []byte) bool { return insp.missingViews[hosts.RecordOf(record.TypeView, 0, data).View] }
	return func(yield func(record.RRset) bool) {
		for set := range sets {
			if set.Type == record.TypeView {
				set.Data = slices.DeleteFunc(slices.Clone(set.Data), isOfMissingView)
			}
			if len(set.Data)+len(set.Sigs) > 0 && !yield(set) {
				return
			}
		}
	}
}
