package console

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// The state machine has no op that changes only a TTL. Instead, an OpAdd of an existing record sets
// the TTL of its RRset. The parser does not know the records, so it returns an OpAdd without Data,
// which setTTL completes just before the change is proposed.
//
// For example, "TTL: www.example.com A 60" becomes "add www.example.com 60 A 192.0.2.1", with the
// precondition that the RRset is still the one that was read. Without it, the change could add a
// record again that another client has just removed. If it fails, proposeGroups builds a new change.

func isTTLChange(op *record.Op) bool { return op.Kind == record.OpAdd && len(op.Data) == 0 }

// setTTL adds the missing data and preconditions to the TTL changes in c. If that is not possible,
// it returns the response; otherwise an empty string.
func setTTL(c *record.Change, view store.Reader) (response string) {
	if view == nil {
		return "UNAVAILABLE: not done, may be repeated: the node has no data yet"
	}

	// The ops are copied, since another attempt must start from the incomplete ones.
	ops := make([]record.Op, len(c.Ops))
	earlier := make(map[record.Name][]*record.Op) // by name, in order
	for i := range ops {
		ops[i] = c.Ops[i]
		op := &ops[i]
		name := op.Name.Lower()
		if isTTLChange(op) && !completeTTLChange(c, op, earlier[name], view) {
			if len(ops) == 1 {
				return fmt.Sprintf("NOT-FOUND index=%d", view.Index())
			}
			reason := fmt.Sprintf("%s %s does not exist, so its TTL cannot be changed; nothing of the transaction was done",
				op.Name, op.Type)
			return "REFUSED: " + operator.Sanitize(reason)
		}
		earlier[name] = append(earlier[name], op)
	}

	c.Ops = ops
	return ""
}

// completeTTLChange gives op its data, and adds its precondition to c. earlier are the preceding ops
// of c for the same name. It returns false if the RRset does not exist after these.
func completeTTLChange(c *record.Change, op *record.Op, earlier []*record.Op, view store.Reader) bool {
	name := op.Name.Lower()
	stored, zone, _ := operator.LookupRRset(view, name, op.Type)
	if op.Zone != "" { // the name may also be in a child zone
		zone, _ = record.ZoneAt(view, op.Zone)
		stored = draft.RRsetIn(view, zone.ID, name, op.Type)
	}
	atApex := name.Equal(zone.Apex)

	data := stored.Data
	for _, earlierOp := range earlier {
		data = applyToRRset(data, earlierOp, op.Type, atApex)
	}
	if len(data) == 0 {
		return false
	}

	pre := record.Precondition{Kind: record.PreRRsetEquals, Zone: op.Zone, Name: name, Type: op.Type, Data: stored.Data}
	if len(stored.Data) == 0 {
		pre.Kind = record.PreRRsetAbsent
	}
	c.Pre = append(c.Pre, pre)
	op.Data = data[:1] // any one record sets the TTL of the whole RRset

	if !record.IsOwnable(op.Type, atApex) {
		return true
	}
	involvesOwners := c.Marked(record.OpWriter) || len(view.OwnershipsOf(zone.Apex, name, op.Type)) > 0
	if involvesOwners {
		keepAttributes(op, data, view, zone.Apex)
	}
	return true
}

// keepAttributes makes a TTL change keep the owners and leases of the records of its RRset.
func keepAttributes(op *record.Op, data [][]byte, view store.Reader, apex record.Name) {
	isAutomatic := len(view.OwnershipsOf(apex, op.Name, op.Type).OwnedBy(record.OwnerReverse)) > 0
	if isAutomatic {
		op.Kind = record.OpReplaceRRset // it keeps leases, and makes an automatic record manual
		op.Data = data
		return
	}
	op.Flags |= record.OpIfAbsent // on an OpAdd, it means that existing records keep their owners and leases
}

// applyToRRset returns the records of an RRset of type t after an op on the same name.
func applyToRRset(data [][]byte, op *record.Op, t record.Type, atApex bool) [][]byte {
	survivesRemoveName := atApex && (t == record.TypeSOA || t == record.TypeNS)
	if op.Kind == record.OpRemoveName && !survivesRemoveName {
		return nil
	}
	if op.Type != t {
		return data
	}

	switch op.Kind {
	case record.OpAdd:
		if t == record.TypeSOA {
			return op.Data
		}
		return record.PatchRData(t, data, nil, op.Data)
	case record.OpRemove:
		return record.PatchRData(t, data, op.Data, nil)
	case record.OpRemoveRRset:
		return nil
	case record.OpReplaceRRset:
		return op.Data
	}
	return data
}
