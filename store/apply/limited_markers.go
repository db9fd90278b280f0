package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// linkMarkers extends the conflicts of a plan from names to their markers, and the reverse, since
// external-dns needs both or neither (record.MarkedRRset).
func (lw *limitedWriter) linkMarkers(plan *limitedPlan) {
	hasOtherTypes := map[*limitedName]bool{} // a host may have such a name, and its marker at the same name
	for i := range plan.ops {
		if p := &plan.ops[i]; p.Type != record.TypeTXT {
			hasOtherTypes[p.name] = true
		}
	}
	var pairs [][2]*limitedName // a marker and the name that it marks
	for i := range plan.ops {
		p := &plan.ops[i]
		if hasOtherTypes[p.name] || p.name == nil {
			continue
		}
		name, _ := record.MarkedRRset(p.name.name)
		if name == "" || !name.In(p.name.apex) {
			continue
		}
		s, _ := lw.ch.resolveSet(p.Op) // planOp has checked it
		adds := slices.ContainsFunc(addedData(p.Op), record.IsMarkerText)
		if !adds && !slices.ContainsFunc(lw.ownRecords(s), record.IsMarkerText) {
			continue
		}
		if marked := plan.byName[zonedName{s.z.id, name}]; marked != nil {
			pairs = append(pairs, [2]*limitedName{p.name, marked})
			continue
		}
		if !adds || p.name.hasOwn {
			continue
		}
		// The record was in an earlier request, since external-dns splits large ones.
		marked := lw.inspectName(rrsetRef{z: s.z, name: name.Key()})
		if other := marked.find(func(f foreignSet) bool { return !f.isZoneData }); other != nil && !marked.hasOwn {
			marked.conflict = lw.newConflict(record.ConflictTaken, &limitedOp{Op: p.Op, name: marked}, other)
			p.name.partner = marked
		}
	}
	for _, pair := range pairs {
		if marker, marked := pair[0], pair[1]; marker.conflict != nil {
			marked.partner = marker
		}
	}
	for _, pair := range pairs { // a name may have several markers
		if marker, marked := pair[0], pair[1]; marked.isSkipped() {
			marker.partner = marked
		}
	}
}
