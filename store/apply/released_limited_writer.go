package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// This file has the rules for limited writers at feature level 6, which must not change. It skips
// single ops, and disabled records have no owner. limited_writer.go has the current rules.

// conflicts describes the ops of a limited writer that were skipped.
type conflicts struct {
	skipped, applied int // ops
	first            *record.Op
}

// releasedLimitedWriter is limitedWriter at level 6.
type releasedLimitedWriter struct {
	*transaction
	ch         *changeState
	attributes *attributeStore
	rrsets     *rrsetStore

	next opApplier
}

// applyOps applies the ops of a limited writer.
func (lw *releasedLimitedWriter) applyOps(ops []record.Op) error {
	for i := range ops {
		if err := checkWriterPosition(ops, i); err != nil {
			return err
		}
		if err := lw.applyLimited(&ops[i]); err != nil {
			return err
		}
	}
	return lw.checkConflicts()
}

// applyLimited applies an op of a limited writer.
func (lw *releasedLimitedWriter) applyLimited(op *record.Op) error {
	switch op.Kind {
	case record.OpAdd, record.OpRemove, record.OpRemoveRRset, record.OpRemoveName, record.OpReplaceRRset:
	case record.OpAnnotate:
		if op.Type == 0 {
			return refuse(record.ReasonLimitedOp, op.Kind, op.Name)
		}
	case record.OpZoneDelete, record.OpZoneReturn, record.OpZoneUndelete, record.OpLoadCommit, record.OpExpire:
		return refuse(record.ReasonLimitedOp, op.Kind, op.Name)
	default:
		return lw.next.applyOp(op)
	}

	if !op.Name.Valid() {
		return lw.next.applyOp(op) // reports the error
	}

	ref, err := lw.ch.resolveSet(op)
	if err != nil {
		return err
	}
	if op.Kind != record.OpAnnotate {
		if _, err := lw.rrsets.checkRData(op.Type, op.Data); err != nil {
			return err
		}
	}

	ops, conflict := lw.narrow(ref, op)
	if op.Kind == record.OpAnnotate && len(op.Data) > 1 && !conflict {
		if data, _ := lw.rrsets.recordsIn(ref.z.id, ref); len(data) == 0 { // the name would then count as one of others
			return refuse(record.ReasonLimitedDisable, op.Name, ref.t, lw.ch.writer.ID)
		}
	}

	c := &lw.ch.conflicts
	if conflict {
		c.skipped++
		if c.first == nil {
			c.first = op
		}
	} else if len(ops) == 0 {
		lw.ch.absentTargets++
	}
	if !conflict || len(ops) > 0 {
		c.applied++
	}

	for i := range ops {
		if err := lw.next.applyOp(&ops[i]); err != nil {
			return err
		}
	}
	return nil
}

// narrow returns the ops that have the effect of op on the writer's own records. conflict reports
// whether op also addresses records or names of others.
func (lw *releasedLimitedWriter) narrow(ref rrsetRef, op *record.Op) (ops []record.Op, conflict bool) {
	if op.Kind != record.OpRemoveName && !record.IsOwnable(ref.t, ref.z.isApex(ref.name)) {
		return nil, true
	}

	adds := op.Kind == record.OpAdd || (op.Kind == record.OpReplaceRRset && len(op.Data) > 0)
	hidesNames := adds && (ref.t == record.TypeNS || ref.t == record.TypeDNAME)
	if !lw.hasForeignRecords(ref, hidesNames, adds && !ref.t.IsKey()) {
		return []record.Op{*op}, false
	}

	if op.Kind == record.OpRemoveName {
		return lw.removalsOfOwn(ref, op)
	}

	// Until the end of the change, own includes the records that it has removed. The writer can
	// therefore replace its records in two ops.
	own := lw.attributes.readOwnership(ref).OwnedBy(lw.ch.writer.ID)
	foreign := lw.foreignRecords(ref)

	if op.Kind == record.OpAnnotate {
		if len(own) == 0 || len(foreign) > 0 {
			return nil, true
		}
		return []record.Op{*op}, false
	}

	if len(own) == 0 && adds {
		return nil, true
	}
	if len(foreign) == 0 && len(own) > 0 {
		return []record.Op{*op}, false
	}

	data := record.WithoutRDataFold(ref.t, record.SortRData(ref.t, op.Data), foreign)
	conflict = slices.ContainsFunc(op.Data, func(d []byte) bool { return record.HasRData(ref.t, foreign, d) })

	part := func(kind record.OpKind, data [][]byte) {
		if len(data) > 0 {
			flags := op.Flags&^record.OpAnnotated | record.OpKeepTTL
			ops = append(ops, record.Op{Kind: kind, Flags: flags, Zone: op.Zone, Name: op.Name, Type: op.Type, TTL: op.TTL, Data: data})
		}
	}

	switch {
	case op.Kind == record.OpAdd, op.Kind == record.OpRemove:
		part(op.Kind, data)
	case adds:
		part(record.OpRemove, record.WithoutRDataFold(ref.t, own, data))
		part(record.OpAdd, data)
	default:
		part(record.OpRemove, own)
		conflict = len(own) == 0 && len(foreign) > 0
	}
	return ops, conflict
}

// removalsOfOwn narrows OpRemoveName at a name that has records of others.
func (lw *releasedLimitedWriter) removalsOfOwn(ref rrsetRef, op *record.Op) (ops []record.Op, conflict bool) {
	prefix := append(append(keyformat.AppendID(nil, keyformat.Ownership, lw.attributes.idOf(ref.z)), ref.name...), 0)
	for key := range (scan.Reader{Root: lw.tree.Root}).Prefix(prefix) {
		_, _, ref.t, _ = keyformat.SplitSet(key)
		if own := lw.attributes.readOwnership(ref).OwnedBy(lw.ch.writer.ID); len(own) > 0 {
			ops = append(ops, record.RemoveOp(ref.z.apex, op.Name, ref.t, own...).WithFlags(op.Flags&^record.OpAnnotated))
		}
	}
	return ops, len(ops) == 0
}

// foreignRecords returns the records of an RRset that the writer does not own and cannot take over.
func (lw *releasedLimitedWriter) foreignRecords(ref rrsetRef) [][]byte {
	if lw.rrsets.isGenerated(ref) {
		return nil // their POOL or ALIAS decides
	}
	ownerships := lw.attributes.readOwnership(ref)
	data, _ := lw.rrsets.recordsIn(ref.z.id, ref)
	return slices.DeleteFunc(data, func(d []byte) bool {
		owner := ownerships.Of(ref.t, d).Owner
		return owner == lw.ch.writer.ID || owner == record.OwnerReverse
	})
}

// hasForeignRecords reports whether a name has records that the writer does not own. Disabled
// records count unless it owns a part of their RRset. With below, it includes the names below it.
// With exceptApex, it ignores the SOA, NS and DNSSEC records of the apex.
func (lw *releasedLimitedWriter) hasForeignRecords(at rrsetRef, below, exceptApex bool) bool {
	for _, space := range [...]byte{keyformat.RRset, keyformat.Source, keyformat.Annotation} {
		id := at.z.id
		if space == keyformat.Annotation {
			id = lw.attributes.idOf(at.z)
		}

		prefix := append(keyformat.AppendID(nil, space, id), at.name...)
		if !below {
			prefix = append(prefix, 0)
		}

		for key, val := range (scan.Reader{Root: lw.tree.Root}).Prefix(prefix) {
			_, name, t, _ := keyformat.SplitSet(key)
			switch s := (rrsetRef{at.z, name, t}); {
			case space == keyformat.Annotation:
				if record.DisabledIn(val) > 0 && len(lw.attributes.readOwnership(s).OwnedBy(lw.ch.writer.ID)) == 0 {
					return true
				}
			case exceptApex && at.z.isZoneData(name, t):
			case len(lw.foreignRecords(s)) > 0:
				return true
			}
		}
	}
	return false
}

// checkConflicts refuses a change of which every op was skipped.
func (lw *releasedLimitedWriter) checkConflicts() error {
	if c := &lw.ch.conflicts; c.skipped > 0 && c.applied == 0 {
		return refuse(record.ReasonConflict, c.first.Name, lw.ch.writer.ID)
	}
	return nil
}

// reportConflicts adds the skipped ops to the result of a change that was applied.
func (lw *releasedLimitedWriter) reportConflicts(res *record.Result) {
	if c := &lw.ch.conflicts; c.skipped > 0 {
		res.Cause = record.CauseOwner
		res.Reason, res.Coded = lw.reason(record.NewReason(record.ReasonWarnConflict, c.first.Name, lw.ch.writer.ID, c.skipped))
	}
}
