package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A limited writer (record.Writer) sees only its own records, so its ops are narrowed to them. If an
// op conflicts with records of others, all ops on its name are skipped instead of refusing the
// change: a client that sends all its names in one request would otherwise be blocked by a single
// conflict. Conflicts are determined before the first op is applied (limited_plan.go).

// applyLimitedOps applies the ops of a limited writer.
func (b *batchState) applyLimitedOps(ops []record.Op) error {
	plan, err := b.planLimited(ops)
	if err != nil {
		return err
	}
	b.ch.limited = plan
	requested := b.ch.writer
	for i := range plan.ops {
		switch p := &plan.ops[i]; {
		case p.name == nil:
			err = b.applyOp(p.Op)
		case p.name.isSkipped() && b.ch.restoring: // the history would call the change undone
			err = refuse(record.ReasonConflict, p.Owner, requested.ID)
		case p.name.isSkipped():
			plan.skipped++
		case p.Kind == record.OpAttributes:
			err = b.applyOp(p.Op)
		default:
			lease := record.ShorterLease(requested.LeaseOf(p.Type), p.grant.MaxLease(p.Type))
			b.ch.writer.Lease, b.ch.writer.KeyLease = lease, 0
			plan.renewed = plan.renewed || lease != 0 && len(addedData(p.Op)) > 0
			err = b.applyNarrowed(p)
			b.ch.writer = requested
		}
		if err != nil {
			return err
		}
	}
	for _, n := range plan.names {
		if len(n.first.grant.Leases) == 0 || n.isSkipped() {
			continue
		}
		if err := b.renewName(n.first); err != nil {
			return err
		}
	}
	return nil
}

// applyNarrowed applies an op to the writer's own records.
func (b *batchState) applyNarrowed(p *limitedOp) error {
	s, err := b.resolveSet(p.Op)
	if err != nil {
		return err
	}
	known := b.ownRecords(s)
	ops := append(b.narrowToOwn(s, p, known), b.disabledRemovals(s, p.Op)...)
	if len(ops) == 0 {
		b.ch.absentTargets++
	}
	if p.Kind == record.OpReplaceRRset { // the records that stay keep their leases
		b.ch.replacedName, b.ch.replacedType = p.Owner, p.Type
	}
	for i := range ops {
		if err := b.applyOp(&ops[i]); err != nil {
			return err
		}
	}
	if !p.joins {
		return nil
	}
	if s, err = b.resolveSet(p.Op); err != nil {
		return err
	}
	old := b.readOwnership(s)
	list := slices.Clone(old)
	for _, d := range record.WithoutRDataFold(s.t, addedData(p.Op), known) {
		if at, found := list.Search(s.t, d); found {
			list[at].Shared = true
		}
	}
	return b.writeOwnership(s, old, list)
}

// narrowToOwn returns the ops that have the effect of an op on the writer's own records. own are
// those of its RRset.
func (b *batchState) narrowToOwn(s rrsetRef, p *limitedOp, own [][]byte) (ops []record.Op) {
	op, isFree := *p.Op, len(p.name.foreign) == 0
	if op.Kind == record.OpRemoveName && !isFree {
		for _, set := range b.ownedSetsAt(s) {
			if data := b.ownRecords(set); len(data) > 0 && !b.isGenerated(set) {
				op.Kind, op.Flags, op.Zone, op.Type, op.Data = record.OpRemove, op.Flags&^record.OpNoted, s.z.apex, set.t, data
				ops = append(ops, op)
			}
		}
		return ops
	}
	served, disabled := b.othersIn(s)
	adds := len(addedData(&op)) > 0
	if len(served)+len(disabled) == 0 && (isFree || adds || b.servesOwn(s, own)) {
		if len(own) == 0 && op.Kind == record.OpRemoveRRset {
			op.Flags &^= record.OpNoted // its comments are not the writer's
		}
		return []record.Op{op}
	}
	if op.Kind == record.OpNote { // the comments of an RRset with records of others are theirs
		if !adds {
			return nil
		}
		if len(disabled) > 0 {
			op.TTL = b.readCommentsAndDisabled(b.attributesID(s.z), s.name, s.t).TTL
		}
		op.Data = append([][]byte{nil}, op.Data[1:]...)
		return []record.Op{op}
	}
	if len(served) > 0 || len(disabled) > 0 && !b.ch.restoring {
		b.keepSharedTTL(s, &op)
	}
	if op.Flags&record.OpNoted == 0 && b.isGenerated(s) {
		own = nil // they are disabled, and removing served addresses would be refused
	}
	part := func(kind record.OpKind, data [][]byte) {
		if len(data) > 0 {
			op.Kind, op.Data = kind, data
			ops = append(ops, op)
		}
	}
	given := record.SortRData(s.t, op.Data)
	switch op.Kind {
	case record.OpAdd:
		part(record.OpAdd, given)
	case record.OpRemove:
		part(record.OpRemove, slices.DeleteFunc(slices.Clone(own), func(d []byte) bool { return !record.HasRData(s.t, given, d) }))
	case record.OpRemoveRRset:
		part(record.OpRemove, own)
	default:
		part(record.OpRemove, record.WithoutRDataFold(s.t, own, given))
		part(record.OpAdd, given)
	}
	return ops
}

// keepSharedTTL makes an op keep the TTL of an RRset with records of others, and warns if it has another.
func (b *batchState) keepSharedTTL(s rrsetRef, op *record.Op) {
	served, ttl := b.recordsIn(s.z.id, s)
	if len(served) == 0 {
		ttl = b.readCommentsAndDisabled(b.attributesID(s.z), s.name, s.t).TTL
	}
	if op.Flags&record.OpKeepTTL == 0 && op.TTL != ttl && len(addedData(op)) > 0 {
		b.ch.warning = record.NewReason(record.ReasonNoteSharedTTL, op.Owner, s.t, ttl)
	}
	op.Flags |= record.OpKeepTTL
}

// servesOwn reports whether an RRset has the records own, or is generated from a POOL or an ALIAS of
// the writer.
func (b *batchState) servesOwn(s rrsetRef, own [][]byte) bool {
	if b.isGenerated(s) {
		s.t, _ = b.sourceAt(s.z, s.name)
		own = b.ownRecords(s)
	}
	return len(own) > 0
}

// disabledRemovals returns the ops that extend a removal by DNS UPDATE to the writer's disabled
// records, which it cannot address otherwise. Enabled later, an address whose DHCID is gone would
// lock a DHCP server out of the name.
func (b *batchState) disabledRemovals(at rrsetRef, op *record.Op) (ops []record.Op) {
	isRemoval := op.Kind == record.OpRemove || op.Kind == record.OpRemoveRRset || op.Kind == record.OpRemoveName
	if !isRemoval || op.Flags&record.OpUpdate == 0 {
		return nil
	}
	sets := []rrsetRef{at}
	if op.Kind == record.OpRemoveName {
		sets = b.ownedSetsAt(at)
	}
	for _, s := range sets {
		ownerships := b.readOwnership(s)
		data := slices.DeleteFunc(b.disabledRecords(s), func(d []byte) bool {
			return ownerships.Of(s.t, d).Owner != b.ch.writer.ID || op.Kind == record.OpRemove && !contains(s.t, op.Data, d)
		})
		if len(data) > 0 {
			ops = append(ops,
				record.Op{Kind: record.OpRemove, Flags: record.OpNoted, Zone: s.z.apex, Owner: op.Owner, Type: s.t, Data: data})
		}
	}
	return ops
}

// renewName renews the writer's records at the name of an op whose types have an imposed lease, so
// that none of them expires before the others. It shortens no lease that is within its limit.
func (b *batchState) renewName(p *limitedOp) error {
	at, err := b.resolveSet(p.Op)
	if err != nil {
		return err
	}
	w := &b.ch.writer
	start := b.leaseStart()
	mayLeasePermanent := b.guardOf(at.z.apexKey) == nil // see checkNewLeases
	for _, s := range b.ownedSetsAt(at) {
		limit := p.grant.MaxLease(s.t)
		if limit == 0 {
			continue
		}
		end := start + int64(record.ShorterLease(w.LeaseOf(s.t), limit))
		old := b.readOwnership(s)
		list := slices.Clone(old)
		for i := range list {
			if c := &list[i]; c.Owner == w.ID && (c.Expires != 0 || mayLeasePermanent) {
				c.Expires, b.ch.limited.renewed = min(max(c.Expires, end), start+int64(limit)), true
			}
		}
		if err := b.writeOwnership(s, old, list); err != nil {
			return err
		}
	}
	return nil
}

// addedData returns the records that an op adds, served or disabled.
func addedData(op *record.Op) [][]byte {
	switch {
	case op.Kind == record.OpAdd, op.Kind == record.OpReplaceRRset:
		return op.Data
	case op.Kind == record.OpNote && len(op.Data) > 0:
		return op.Data[1:]
	}
	return nil
}
