package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A limited writer (record.Writer) sees only its own records, so its ops are narrowed to them. If an
// op conflicts with records of others, all ops on its name are skipped instead of refusing the
// change: a client that sends all its names in one request would otherwise be blocked by a single
// conflict. Conflicts are determined before the first op is applied (limited_plan.go).

// limitedWriter narrows the ops of a limited writer to its own records, from level 7 on.
type limitedWriter struct {
	*transaction
	ch         *changeState
	attributes *attributeStore
	rrsets     *rrsetStore
	guards     *guardRules

	next opApplier
}

// applyOps applies the ops of a limited writer.
func (lw *limitedWriter) applyOps(ops []record.Op) error {
	plan, err := lw.planLimited(ops)
	if err != nil {
		return err
	}
	lw.ch.limited = plan

	for i := range plan.ops {
		switch p := &plan.ops[i]; {
		case p.name == nil:
			err = lw.next.applyOp(p.Op)
		case p.name.isSkipped() && lw.ch.restoring: // the history would call the change undone
			err = refuse(record.ReasonConflict, p.Name, lw.ch.writer.ID)
		case p.name.isSkipped():
			plan.skipped++
		case p.repeats:
		case p.Kind == record.OpAttributes:
			err = lw.next.applyOp(p.Op)
		default:
			err = lw.applyWithGrantedLease(p)
		}
		if err != nil {
			return err
		}
	}

	for _, n := range plan.names {
		if len(n.first.grant.Leases) == 0 || n.isSkipped() {
			continue
		}
		if err := lw.renewName(n.first); err != nil {
			return err
		}
	}
	return nil
}

// applyWithGrantedLease calls applyNarrowed with the lease that the grant of the op allows. Each op
// may fall under another access rule, so the writer has this lease for one op only.
func (lw *limitedWriter) applyWithGrantedLease(o *limitedOp) error {
	requested := lw.ch.writer
	lease := record.ShorterLease(requested.LeaseOf(o.Type), o.grant.MaxLease(o.Type))
	if lease != 0 && len(addedData(o.Op)) > 0 {
		lw.ch.limited.renewed = true
	}

	lw.ch.writer.Lease = lease
	lw.ch.writer.KeyLease = 0
	err := lw.applyNarrowed(o)
	lw.ch.writer = requested
	return err
}

// applyNarrowed applies an op to the writer's own records.
func (lw *limitedWriter) applyNarrowed(o *limitedOp) error {
	ref, err := lw.ch.resolveSet(o.Op)
	if err != nil {
		return err
	}

	own := lw.ownRecords(ref)
	ops := append(lw.narrowToOwn(ref, o, own), lw.disabledRemovals(ref, o.Op)...)
	if len(ops) == 0 {
		lw.ch.absentTargets++
	}

	if o.Kind == record.OpReplaceRRset { // the records that stay keep their leases
		lw.ch.replacedName = o.Name
		lw.ch.replacedType = o.Type
	}
	for i := range ops {
		if err := lw.next.applyOp(&ops[i]); err != nil {
			return err
		}
	}

	if !o.joins {
		return nil
	}
	return lw.markShared(o.Op, own)
}

// markShared sets record.Ownership.Shared for the records that an op has added, except for those that
// the writer owned before.
func (lw *limitedWriter) markShared(op *record.Op, ownedBefore [][]byte) error {
	ref, err := lw.ch.resolveSet(op)
	if err != nil {
		return err
	}

	old := lw.attributes.readOwnership(ref)
	list := slices.Clone(old)
	for _, d := range record.WithoutRDataFold(ref.t, addedData(op), ownedBefore) {
		if at, found := list.Search(ref.t, d); found {
			list[at].Shared = true
		}
	}
	return lw.attributes.writeOwnership(ref, old, list)
}

// narrowToOwn returns the ops that have the effect of an op on the writer's own records. own are
// those of its RRset.
func (lw *limitedWriter) narrowToOwn(ref rrsetRef, o *limitedOp, own [][]byte) []record.Op {
	op := *o.Op
	isFreeName := len(o.name.foreign) == 0
	if op.Kind == record.OpRemoveName && !isFreeName {
		return lw.narrowRemoveName(ref, op)
	}

	// Without records of others in the RRset, most ops stay as they are.
	foreignServed, foreignDisabled := lw.othersIn(ref)
	isFreeRRset := len(foreignServed)+len(foreignDisabled) == 0
	adds := len(addedData(&op)) > 0
	needsNoOwnRecords := isFreeName || adds
	if isFreeRRset && (needsNoOwnRecords || lw.servesOwn(ref, own)) {
		if len(own) == 0 && op.Kind == record.OpRemoveRRset {
			op.Flags &^= record.OpAnnotated // its comments are not the writer's
		}
		return []record.Op{op}
	}

	// The comments of an RRset with records of others are theirs, so only disabled records remain.
	if op.Kind == record.OpAnnotate {
		if !adds {
			return nil
		}
		if len(foreignDisabled) > 0 {
			op.TTL = lw.attributes.readCommentsAndDisabled(lw.attributes.idOf(ref.z), ref.name, ref.t).TTL
		}
		op.Data = append([][]byte{nil}, op.Data[1:]...)
		return []record.Op{op}
	}

	if len(foreignServed) > 0 || (len(foreignDisabled) > 0 && !lw.ch.restoring) {
		lw.keepSharedTTL(ref, &op)
	}
	if !op.HasFlag(record.OpAnnotated) && lw.rrsets.isGenerated(ref) {
		own = nil // they are disabled, and removing served addresses would be refused
	}
	return splitIntoRecords(op, own)
}

// narrowRemoveName turns an OpRemoveName into removals of the writer's records at the name.
func (lw *limitedWriter) narrowRemoveName(at rrsetRef, op record.Op) (ops []record.Op) {
	op.Kind = record.OpRemove
	op.Flags &^= record.OpAnnotated
	op.Zone = at.z.apex

	for _, s := range lw.attributes.ownedSetsAt(at) {
		if own := lw.ownRecords(s); len(own) > 0 && !lw.rrsets.isGenerated(s) {
			op.Type = s.t
			op.Data = own
			ops = append(ops, op)
		}
	}
	return ops
}

// splitIntoRecords turns an op on an RRset into OpRemove and OpAdd, which remove no record other
// than own.
func splitIntoRecords(op record.Op, own [][]byte) (ops []record.Op) {
	appendOp := func(kind record.OpKind, data [][]byte) {
		if len(data) > 0 {
			op.Kind = kind
			op.Data = data
			ops = append(ops, op)
		}
	}

	given := record.SortRData(op.Type, op.Data)
	switch op.Kind {
	case record.OpAdd:
		appendOp(record.OpAdd, given)
	case record.OpRemove:
		isKept := func(d []byte) bool { return !record.HasRData(op.Type, given, d) }
		appendOp(record.OpRemove, slices.DeleteFunc(slices.Clone(own), isKept))
	case record.OpRemoveRRset:
		appendOp(record.OpRemove, own)
	default:
		appendOp(record.OpRemove, record.WithoutRDataFold(op.Type, own, given))
		appendOp(record.OpAdd, given)
	}
	return ops
}

// keepSharedTTL makes an op keep the TTL of an RRset with records of others, and warns if it has another.
func (lw *limitedWriter) keepSharedTTL(ref rrsetRef, op *record.Op) {
	served, ttl := lw.rrsets.recordsIn(ref.z.id, ref)
	if len(served) == 0 {
		ttl = lw.attributes.readCommentsAndDisabled(lw.attributes.idOf(ref.z), ref.name, ref.t).TTL
	}

	if !op.HasFlag(record.OpKeepTTL) && op.TTL != ttl && len(addedData(op)) > 0 {
		lw.ch.warning = record.NewReason(record.ReasonWarnSharedTTL, op.Name, ref.t, ttl)
	}

	op.Flags |= record.OpKeepTTL
}

// servesOwn reports whether an RRset has the records own, or is generated from a POOL or an ALIAS of
// the writer.
func (lw *limitedWriter) servesOwn(ref rrsetRef, own [][]byte) bool {
	if lw.rrsets.isGenerated(ref) {
		ref.t, _ = lw.rrsets.sourceAt(ref.z, ref.name)
		own = lw.ownRecords(ref)
	}
	return len(own) > 0
}

// disabledRemovals returns the ops that extend a removal by DNS UPDATE to the writer's disabled
// records, which it cannot address otherwise. Enabled later, an address whose DHCID is gone would
// lock a DHCP server out of the name.
func (lw *limitedWriter) disabledRemovals(at rrsetRef, op *record.Op) (ops []record.Op) {
	isRemoval := op.Kind == record.OpRemove || op.Kind == record.OpRemoveRRset || op.Kind == record.OpRemoveName
	if !isRemoval || !op.HasFlag(record.OpUpdate) {
		return nil
	}

	sets := []rrsetRef{at}
	if op.Kind == record.OpRemoveName {
		sets = lw.attributes.ownedSetsAt(at)
	}

	for _, s := range sets {
		ownerships := lw.attributes.readOwnership(s)
		data := slices.DeleteFunc(lw.attributes.disabledRecords(s), func(d []byte) bool {
			return ownerships.Of(s.t, d).Owner != lw.ch.writer.ID || (op.Kind == record.OpRemove && !contains(s.t, op.Data, d))
		})

		if len(data) > 0 {
			ops = append(ops, record.RemoveOp(s.z.apex, op.Name, s.t, data...).WithFlags(record.OpAnnotated))
		}
	}
	return ops
}

// renewName renews the writer's records at the name of an op whose types have an imposed lease, so
// that none of them expires before the others. It shortens no lease that is within its limit.
func (lw *limitedWriter) renewName(o *limitedOp) error {
	at, err := lw.ch.resolveSet(o.Op)
	if err != nil {
		return err
	}

	w := &lw.ch.writer
	start := lw.ch.leaseStart()
	mayLeasePermanent := lw.guards.guardOf(at.z.apexKey) == nil // see checkNewLeases

	for _, s := range lw.attributes.ownedSetsAt(at) {
		limit := o.grant.MaxLease(s.t)
		if limit == 0 {
			continue
		}

		end := start + int64(record.ShorterLease(w.LeaseOf(s.t), limit))
		old := lw.attributes.readOwnership(s)
		list := slices.Clone(old)
		for i := range list {
			if c := &list[i]; c.Owner == w.ID && (c.Expires != 0 || mayLeasePermanent) {
				c.Expires = min(max(c.Expires, end), start+int64(limit))
				lw.ch.limited.renewed = true
			}
		}

		if err := lw.attributes.writeOwnership(s, old, list); err != nil {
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
	case op.Kind == record.OpAnnotate && len(op.Data) > 0:
		return op.Data[1:]
	}
	return nil
}

// markerLink is a name with a marker of external-dns, and the name that it marks. Here, a marker is
// not an op, but a TXT record in which external-dns notes that it manages the records of another
// name: a-www marks www.
type markerLink struct {
	marker, marked *limitedName
}

// linkExternalDNSMarkers extends the conflicts of a plan from names to their markers, and the reverse, since
// external-dns needs both or neither (record.MarkedRRset).
func (lw *limitedWriter) linkExternalDNSMarkers(plan *limitedPlan) {
	hasOtherTypes := map[*limitedName]bool{} // a host may have such a name, and its marker at the same name
	for i := range plan.ops {
		if p := &plan.ops[i]; p.Type != record.TypeTXT {
			hasOtherTypes[p.name] = true
		}
	}

	var links []markerLink
	for i := range plan.ops {
		p := &plan.ops[i]
		if hasOtherTypes[p.name] || p.name == nil {
			continue
		}

		name, _ := record.MarkedRRset(p.name.name)
		if name == "" || !name.In(p.name.apex) {
			continue
		}

		ref, _ := lw.ch.resolveSet(p.Op) // planOp has checked it
		adds := slices.ContainsFunc(addedData(p.Op), record.IsMarkerText)
		if !adds && !slices.ContainsFunc(lw.ownRecords(ref), record.IsMarkerText) {
			continue
		}

		if marked := plan.byName[zonedName{ref.z.id, name}]; marked != nil {
			links = append(links, markerLink{marker: p.name, marked: marked})
			continue
		}

		if !adds || p.name.hasOwn {
			continue
		}

		// The record was in an earlier request, since external-dns splits large ones.
		marked := lw.inspectName(rrsetRef{z: ref.z, name: name.Key()})
		if other := marked.find(func(f foreignSet) bool { return !f.isZoneData }); other != nil && !marked.hasOwn {
			marked.conflict = lw.newConflict(record.ConflictTaken, &limitedOp{Op: p.Op, name: marked}, other)
			p.name.partner = marked
		}
	}

	for _, link := range links {
		if link.marker.conflict != nil {
			link.marked.partner = link.marker
		}
	}

	// A second pass is needed, since a name may have several markers.
	for _, link := range links {
		if link.marked.isSkipped() {
			link.marker.partner = link.marked
		}
	}
}

// replacePTRs applies the ops with record.Grant.ReplacesPTR before conflicts are determined, so that
// their names are free afterwards. It skips a name that would stay in conflict. It returns the names
// whose owners the change overrides.
func (lw *limitedWriter) replacePTRs(ops []record.Op, grants []record.Grant) (replaced []zonedName, err error) {
	for i := range grants {
		op := &ops[i]
		if !grants[i].ReplacesPTR {
			continue
		}
		if op.Kind != record.OpRemoveRRset || op.Type != record.TypePTR || !op.Name.Valid() {
			return nil, refuse(record.ReasonBadMarker, record.OpWriter)
		}

		ref, err := lw.ch.resolveSet(op)
		if err != nil {
			return nil, err
		}

		_, disabled := lw.othersIn(ref)
		foreign := slices.Collect(lw.foreignSets(ref, false))
		hasOtherTypes := slices.ContainsFunc(foreign, func(f foreignSet) bool { return f.t != record.TypePTR })
		if len(foreign) == 0 || hasOtherTypes || len(disabled) > 0 {
			continue
		}

		replaced = append(replaced, zonedName{ref.z.id, ref.ownerName()})
		old := lw.attributes.readOwnership(ref)
		own := slices.DeleteFunc(slices.Clone(old), func(c record.Ownership) bool { return c.Owner != lw.ch.writer.ID })
		if err := lw.attributes.writeOwnership(ref, old, own); err != nil {
			return nil, err
		}

		if err := lw.next.applyOp(op); err != nil {
			return nil, err
		}
	}
	return replaced, nil
}

// hasReplacedPTRs reports whether replacePTRs has removed an RRset. plan may be nil.
func (plan *limitedPlan) hasReplacedPTRs(ref rrsetRef) bool {
	return plan != nil && ref.t == record.TypePTR && slices.Contains(plan.replacedPTRs, zonedName{ref.z.id, ref.ownerName()})
}
