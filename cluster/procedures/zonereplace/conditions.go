package zonereplace

import (
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// AllowOtherChanges makes a plan depend only on the RRsets that it writes, so that others may change the rest
// of the zone. current is the version from which it was computed. Where that is not safe, the plan still
// depends on the serial.
func (p Plan) AllowOtherChanges(current *draft.Content) {
	p.Draft.DiffPre = rrsetConditions(p.Draft.Diff, current)
}

// rrsetConditions returns one precondition for each RRset that a difference writes: that it is still as in
// current. The result is nil if the difference has signatures or a digest, which depend on the rest of the zone.
func rrsetConditions(d *draft.Diff, current *draft.Content) (conditions []record.Precondition) {
	type rrsetID struct {
		name record.Name // in lower case
		t    record.Type
	}

	var written []rrsetID
	for _, op := range d.Ops() {
		if op.Type == record.TypeRRSIG || op.Type == record.TypeZONEMD {
			return nil
		}

		name := op.Name.Lower()
		written = append(written, rrsetID{name, op.Type})
		if op.Type.IsAddressSource() { // it replaces the addresses without an op
			written = append(written, rrsetID{name, record.TypeA}, rrsetID{name, record.TypeAAAA})
		}
	}

	stored := map[rrsetID]record.RRset{}
	hasSource := map[record.Name]bool{}
	for set := range current.RRsets() {
		stored[rrsetID{set.Name.Lower(), set.Type}] = set
		if set.Type.IsAddressSource() {
			hasSource[set.Name.Lower()] = true
		}
	}

	isCovered := map[rrsetID]bool{}
	for _, id := range written {
		isGenerated := id.t.IsGenerated() && hasSource[id.name] // the leader may change these at any time
		if isGenerated || isCovered[id] {
			continue
		}
		isCovered[id] = true

		condition := record.Precondition{Kind: record.PreRRsetAbsent, Zone: d.Apex, Name: id.name, Type: id.t}
		if set := stored[id]; len(set.Data) > 0 {
			condition.Kind = record.PreRRsetAndTTL
			condition.Serial = set.TTL
			condition.Data = set.Data
		}
		conditions = append(conditions, condition)
	}
	return conditions
}
