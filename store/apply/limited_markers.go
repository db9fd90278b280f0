package apply

import (
	"bytes"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// external-dns marks its records at NAME with a TXT record at TYPE-NAME. It never removes a marker
// without its record, and never changes a record without its marker, so both are skipped together.

// markerPrefixes are the starts of the first label of a marker.
var markerPrefixes = [...]string{"a-", "aaaa-", "cname-", "mx-", "naptr-", "ns-", "ptr-", "srv-", "txt-"}

// markedName returns the name that a marker at a name in lower case would mark, or "".
func markedName(name record.Name) record.Name {
	for _, prefix := range markerPrefixes {
		if length := int(name[0]) - len(prefix); length > 0 && strings.HasPrefix(string(name[1:]), prefix) {
			return record.Name([]byte{byte(length)}) + name[1+len(prefix):]
		}
	}
	return ""
}

func isMarkerText(rdata []byte) bool { return bytes.Contains(rdata, []byte("heritage=external-dns")) }

// linkMarkers extends the conflicts of a plan from names to their markers, and the reverse.
func (b *batchState) linkMarkers(plan *limitedPlan) {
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
		name := markedName(p.name.name)
		if name == "" || !name.In(p.name.apex) {
			continue
		}
		s, _ := b.resolveSet(p.Op) // planOp has checked it
		adds := slices.ContainsFunc(addedData(p.Op), isMarkerText)
		if !adds && !slices.ContainsFunc(b.ownRecords(s), isMarkerText) {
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
		marked := b.inspectName(claimedSet{z: s.z, name: name.Key()})
		if other := marked.find(func(f foreignSet) bool { return !f.isZoneData }); other != nil && !marked.hasOwn {
			marked.conflict = b.newConflict(record.ConflictTaken, &limitedOp{Op: p.Op, name: marked}, other)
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
