package apply

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// Clients hide or ignore conflicts, so the state keeps them for the operator (View.Conflicts).

// maxWriterConflicts is the maximum number of stored conflicts of one writer.
const maxWriterConflicts = 1000

// firstConflict returns the conflict that the result of the change names, or nil.
func (plan *limitedPlan) firstConflict() *record.Conflict {
	if plan == nil {
		return nil
	}
	for _, n := range plan.names {
		if n.conflict != nil {
			return n.conflict
		}
		if n.partner != nil && n.partner.conflict != nil {
			return n.partner.conflict
		}
	}
	return nil
}

// checkApplied refuses a finished change that has a conflict and no effect.
func (lw *limitedWriter) checkApplied() error {
	hasEffect := func(z zoneState) bool { return z.effect.newVersion || z.effect.attributeDiff } // ops may have reverted each other
	switch c := lw.ch.limited.firstConflict(); {
	case c == nil, slices.ContainsFunc(lw.ch.zones, hasEffect), lw.ch.limited.renewed:
		return nil
	case c.Kind == record.ConflictDenied:
		return refuse(record.ReasonTypeDenied, c.Name, c.Writer, c.Type)
	case c.Detail == record.DetailComment:
		return refuse(record.ReasonConflictComment, c.Name, c.Type, c.Writer)
	case c.Detail == record.DetailShared:
		return refuse(record.ReasonConflictShared, c.Name, c.Writer)
	case c.Detail == record.DetailRecord:
		return refuse(record.ReasonConflictRecord, c.Name, c.Type, c.Writer)
	default:
		return refuse(record.ReasonConflict, c.Name, c.Writer)
	}
}

// reportSkipped adds the first conflict to the result of a change that was applied.
func (lw *limitedWriter) reportSkipped(res *record.Result) {
	c := lw.ch.limited.firstConflict()
	if c == nil {
		return
	}

	reason := record.NewReason(record.ReasonWarnConflict, c.Name, c.Writer, lw.ch.limited.skipped)
	if c.Kind == record.ConflictDenied {
		reason = record.NewReason(record.ReasonTypeDenied, c.Name, c.Writer, c.Type)
	}

	res.Cause = record.CauseOwner
	res.Reason, res.Coded = lw.reason(reason)
}

// storeConflicts stores the conflicts of a change, and drops those of the RRsets that it has
// written. err is its outcome; after a refusal for another cause than a conflict, nothing is stored.
// These writes are final and do not count as an effect of the change.
func (lw *limitedWriter) storeConflicts(err error) {
	plan := lw.ch.limited
	if plan == nil {
		return
	}

	var refused *refusal // allocated, so declared only here
	if errors.As(err, &refused) && refused.cause != record.CauseOwner {
		return
	}

	hash := sha256.Sum256([]byte(lw.ch.writer.ID)) // an ID is too long for a key
	prefix := append([]byte{keyformat.Conflict}, hash[:8]...)
	keyOf := func(name record.Name, t record.Type) []byte {
		return record.AppendTypeKey(name.AppendKey(append(lw.key[:0], prefix...)), t)
	}

	var conflicts []*record.Conflict
	if err == nil && lw.level >= sharedRecordsLevel {
		conflicts = lw.outdatedAddresses(plan, keyOf)
	}

	for i := range plan.ops {
		p := &plan.ops[i]
		wasApplied := err == nil && p.name != nil && !p.name.isSkipped()
		if wasApplied && len(addedData(p.Op)) > 0 {
			lw.tree.Delete(keyOf(p.Name, p.Type))
		}
	}

	for _, n := range plan.names {
		if n.conflict != nil {
			conflicts = append(conflicts, n.conflict)
		}
	}
	if len(conflicts) == 0 && plan.firstConflict() == nil {
		return
	}

	count := lw.dropOldConflicts(prefix)
	for _, c := range conflicts {
		key := keyOf(c.Name, c.Type)
		if _, known := lw.tree.Get(key); !known {
			if count == maxWriterConflicts {
				continue
			}
			count++
		}

		lw.tree.Put(key, c.Append(nil))
	}
}

// outdatedAddresses returns a conflict for each address RRset that a sharing writer has replaced by DNS
// UPDATE, although it keeps an address without an owner that the writer has not repeated. That is
// probably the writer's former address, from an import. Later additions renew a stored conflict.
func (lw *limitedWriter) outdatedAddresses(plan *limitedPlan, keyOf func(record.Name, record.Type) []byte) (conflicts []*record.Conflict) {
	removed := map[*limitedName][]record.Type{}
	for i := range plan.ops {
		p := &plan.ops[i]
		if p.HasFlag(record.OpUpdate) && p.Kind == record.OpRemoveName {
			removed[p.name] = []record.Type{record.TypeA, record.TypeAAAA}
		} else if p.HasFlag(record.OpUpdate) && p.Kind == record.OpRemoveRRset {
			removed[p.name] = append(removed[p.name], p.Type)
		}
		if len(addedData(p.Op)) == 0 || !p.Type.Address() || !p.grant.Shared || p.name.isSkipped() {
			continue
		}

		val, _ := lw.tree.Get(keyOf(p.Name, p.Type))
		stored, _ := record.DecodeConflict(val)
		if !slices.Contains(removed[p.name], p.Type) && stored.Detail != record.DetailOutdated {
			continue
		}

		ref, _ := lw.ch.resolveSet(p.Op) // planOp has checked it
		served, _ := lw.othersIn(ref)
		ownerships := lw.attributes.readOwnership(ref)
		isOutdated := func(d []byte) bool { return ownerships.Of(ref.t, d).Owner == "" && !p.name.repeated[string(d)] }

		if len(lw.ownRecords(ref)) > 0 && slices.ContainsFunc(served, isOutdated) {
			c := lw.newConflict(record.ConflictTaken, p, &foreignSet{name: p.name.name, t: p.Type})
			c.Detail = record.DetailOutdated
			conflicts = append(conflicts, c)
		}
	}
	return conflicts
}

// dropOldConflicts drops the conflicts with a key prefix that are no longer reported. It returns the
// number of the others.
func (lw *limitedWriter) dropOldConflicts(prefix []byte) (count int) {
	var old [][]byte
	for key, val := range (scan.Reader{Root: lw.tree.Root}).Prefix(prefix) {
		if c, _ := record.DecodeConflict(val); c.IsRecent(lw.time / 1e9) {
			count++
		} else {
			old = append(old, bytes.Clone(key))
		}
	}

	for _, key := range old {
		lw.tree.Delete(key)
	}
	return count
}
