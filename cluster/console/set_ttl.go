package console

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// The state machine has no op that changes only a TTL. Instead, an OpAdd of an existing record sets
// the TTL of its RRset. The records are read before the change, which requires that they are
// unchanged. Until then, it is represented by an OpAdd without Data.

func isTTLChange(op *record.Op) bool { return op.Kind == record.OpAdd && len(op.Data) == 0 }

// setTTL adds the missing data and preconditions to TTL changes. If that is not possible, it
// returns the response.
func setTTL(c *record.Change, view operator.Reader) (response string) {
	if view == nil {
		return "UNAVAILABLE: not done, may be repeated: the node has no data yet"
	}
	ops := make([]record.Op, len(c.Ops))
	previous := make(map[record.Name][]*record.Op) // by owner, in order
	for i := range ops {
		ops[i] = c.Ops[i]
		op := &ops[i]
		owner := op.Owner.Lower()
		if isTTLChange(op) {
			set, zone, _ := operator.LookupRRset(view, owner, op.Type)
			stored := set.Data
			data := set.Data
			for _, earlier := range previous[owner] {
				data = applyToRRset(data, earlier, op.Type, owner.Equal(zone.Apex))
			}
			if len(data) == 0 {
				if len(ops) == 1 {
					return fmt.Sprintf("NOT-FOUND index=%d", view.Index())
				}
				return "REFUSED: " +
					operator.Sanitize(fmt.Sprintf("%s %s does not exist, so its TTL cannot be changed; nothing of the transaction was done",
						op.Owner, op.Type))
			}
			pre := record.Precondition{Kind: record.PreRRsetEquals, Owner: owner, Type: op.Type, Data: stored}
			if len(stored) == 0 {
				pre.Kind = record.PreRRsetAbsent
			}
			c.Pre = append(c.Pre, pre)
			op.Data = data[:1]
			if record.Claimable(op.Type, owner.Equal(zone.Apex)) &&
				(c.Marked(record.OpWriter) || len(operator.ClaimsOf(view, zone.Apex, owner, op.Type)) > 0) {
				keepAttributes(op, data, view, zone.Apex)
			}
		}
		previous[owner] = append(previous[owner], op)
	}
	c.Ops = ops
	return ""
}

// keepAttributes makes a TTL change keep the owners and leases of the records of its RRset.
func keepAttributes(op *record.Op, data [][]byte, view operator.Reader, apex record.Name) {
	isAutomatic := len(operator.ClaimsOf(view, apex, op.Owner, op.Type).OwnedBy(record.OwnerReverse)) > 0
	if isAutomatic || operator.FeatureLevel(view) < record.AttributesLevel {
		op.Kind, op.Data = record.OpReplaceRRset, data // it keeps leases, and makes an automatic record manual
		return
	}
	op.Flags |= record.OpIfAbsent
}

// applyToRRset returns the records of an RRset of type t after an op on the same name.
func applyToRRset(data [][]byte, op *record.Op, t record.Type, atApex bool) [][]byte {
	switch {
	case op.Kind == record.OpRemoveName && (!atApex || (t != record.TypeSOA && t != record.TypeNS)):
		return nil
	case op.Type != t:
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
