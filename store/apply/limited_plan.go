package apply

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// This file decides which ops of a limited writer conflict with records of others, in the state
// before the change. A record is foreign if the writer neither owns it nor can take it over. Each op
// has a grant: the terms of the access rule that permits it, which the proposer has evaluated.
//
// For example, "dhcp" owns host A 192.0.2.1, and the limited writer "k8s" adds host A 192.0.2.2:
//
//   - By default, the name is taken. All ops on it are skipped, and the conflict is stored.
//   - If the grant is Shared, the op joins the RRset. The ownership records this, so that the new
//     record gives k8s no right to add others at the name.
//   - A CNAME record conflicts in both cases, since it cannot exist next to the foreign one.

// limitedPlan is the decision about the ops of a limited writer.
type limitedPlan struct {
	ops    []limitedOp
	names  []*limitedName // in the order of their first ops
	byName map[zonedName]*limitedName

	replacedPTRs []zonedName

	skipped int  // number of ops
	renewed bool // a lease was set, even if its end has not moved
}

// zonedName identifies a name in a zone. The name is in lower case.
type zonedName struct {
	zone uint32
	name record.Name
}

// limitedOp is an op of a limited writer.
type limitedOp struct {
	*record.Op
	grant record.Grant
	name  *limitedName // nil: the op is not about records
	joins bool         // it adds records that only grant.Shared permits
	// repeats means that it only adds records that others have, so it has no effect.
	repeats bool
}

// limitedName is a name that ops address, in the state before the change.
type limitedName struct {
	zonedName
	apex    record.Name
	first   *limitedOp
	foreign []foreignSet // at the name
	hasOwn  bool         // the writer has a record at the name
	isHeld  bool         // it has one that gives it a right to the name (record.Ownership.Shared)

	repeated map[string]bool // the rdata of the records of others that ops add again

	foreignBelow *foreignSet // the first one below the name, if scannedBelow
	scannedBelow bool

	conflict *record.Conflict // of its first conflicting op
	partner  *limitedName     // with a conflict that also skips this name (linkExternalDNSMarkers)
}

func (n *limitedName) isSkipped() bool { return n.conflict != nil || n.partner != nil }

// foreignSet is an RRset with records of others.
type foreignSet struct {
	name       record.Name
	t          record.Type
	isServed   bool // otherwise these records are disabled
	isZoneData bool // the SOA, NS or DNSSEC records of the apex
}

// find returns the first RRset at the name that has records of others and matches, or nil.
func (n *limitedName) find(match func(foreignSet) bool) *foreignSet {
	if i := slices.IndexFunc(n.foreign, match); i >= 0 {
		return &n.foreign[i]
	}
	return nil
}

// planLimited finds the conflicts of ops. It changes nothing, except through replacePTRs.
func (lw *limitedWriter) planLimited(ops []record.Op) (*limitedPlan, error) {
	// The markers must come last, and each other op needs a grant if any has one.
	firstMarker := slices.IndexFunc(ops, func(op record.Op) bool { return op.Kind.Marker() })
	grants, ok := lw.ch.writer.Grants.Decode()
	hasValidGrants := ok && (grants == nil || len(grants) == firstMarker)
	isOrdinary := func(op record.Op) bool { return !op.Kind.Marker() }
	if !hasValidGrants || slices.ContainsFunc(ops[firstMarker:], isOrdinary) {
		return nil, refuse(record.ReasonBadMarker, record.OpWriter)
	}

	replaced, err := lw.replacePTRs(ops, grants)
	if err != nil {
		return nil, err
	}

	plan := &limitedPlan{ops: make([]limitedOp, len(ops)), byName: map[zonedName]*limitedName{}, replacedPTRs: replaced}
	for i := range ops {
		p := &plan.ops[i]
		p.Op = &ops[i]
		if i < len(grants) {
			p.grant = grants[i]
		}
		if err := lw.planOp(plan, p); err != nil {
			return nil, err
		}
	}

	lw.linkExternalDNSMarkers(plan)
	return plan, nil
}

// planOp adds an op to the plan of its name.
func (lw *limitedWriter) planOp(plan *limitedPlan, o *limitedOp) error {
	data := o.Data
	switch o.Kind {
	case record.OpAdd, record.OpRemove, record.OpRemoveRRset, record.OpRemoveName, record.OpReplaceRRset:
	case record.OpAnnotate:
		if o.Type == 0 || len(data) == 0 {
			return refuse(record.ReasonLimitedOp, o.Kind, o.Name)
		}
		data = data[1:]
	case record.OpAttributes:
		data = nil
		if o.Type == 0 {
			return refuse(record.ReasonLimitedOp, o.Kind, o.Name)
		}
	case record.OpZoneDelete, record.OpZoneReturn, record.OpZoneUndelete, record.OpLoadCommit, record.OpExpire:
		return refuse(record.ReasonLimitedOp, o.Kind, o.Name)
	default:
		return nil
	}

	if !o.Name.Valid() {
		return refuse(record.ReasonOpWithoutOwner, o.Kind)
	}
	ref, err := lw.ch.resolveSet(o.Op)
	if err != nil {
		return err
	}

	if _, err := lw.rrsets.checkRData(o.Type, data); err != nil {
		return err
	}

	id := zonedName{ref.z.id, o.Name.Lower()}
	if plan.byName[id] == nil {
		n := lw.inspectName(ref)
		n.first = o
		n.repeated = map[string]bool{}
		plan.byName[id] = n
		plan.names = append(plan.names, n)
	}
	o.name = plan.byName[id]
	lw.dropRepeatedRecords(ref, o)

	switch n := o.name; {
	case n.conflict != nil:
	case o.grant.Denied:
		n.conflict = lw.newConflict(record.ConflictDenied, o, nil)
	case o.repeats:
	case o.Kind != record.OpRemoveName && !record.IsOwnable(ref.t, ref.z.isApex(ref.name)):
		n.conflict = lw.newConflict(record.ConflictZoneData, o, nil)
	default:
		if other := lw.obstacleTo(ref, o); other != nil {
			n.conflict = lw.newConflict(record.ConflictTaken, o, other)
			n.conflict.Detail = lw.conflictDetail(ref, o)
		}
	}
	return nil
}

// dropRepeatedRecords removes the served records of others from those that a sharing writer adds. Domain
// controllers send all their records again, including those that were imported.
func (lw *limitedWriter) dropRepeatedRecords(ref rrsetRef, o *limitedOp) {
	if lw.level < sharedRecordsLevel || !o.grant.Shared || !o.WritesRecords() {
		return
	}

	served, _ := lw.othersIn(ref)
	narrowed := *o.Op
	narrowed.Data = nil
	for _, d := range o.Data {
		if record.HasRData(ref.t, served, d) {
			o.name.repeated[string(d)] = true
		} else {
			narrowed.Data = append(narrowed.Data, d)
		}
	}

	o.repeats = o.Kind == record.OpAdd && len(narrowed.Data) == 0
	if !o.repeats {
		o.Op = &narrowed
	}
}

func (lw *limitedWriter) newConflict(kind record.ConflictKind, o *limitedOp, other *foreignSet) *record.Conflict {
	c := &record.Conflict{Kind: kind, Writer: lw.ch.writer.ID, Zone: o.name.apex, Name: o.name.name, Type: o.Type, Time: lw.time / 1e9}
	if other != nil {
		c.OtherName = other.name
		c.OtherType = other.t
	}
	return c
}

// inspectName returns the state of the name of ref.
func (lw *limitedWriter) inspectName(ref rrsetRef) *limitedName {
	n := &limitedName{
		zonedName: zonedName{ref.z.id, ref.ownerName()}, apex: ref.z.apex,
		foreign: slices.Collect(lw.foreignSets(ref, false)),
	}

	for _, set := range lw.attributes.ownedSetsAt(ref) {
		n.hasOwn = n.hasOwn || len(lw.ownRecords(set)) > 0
		n.isHeld = n.isHeld || lw.holdsRRset(set)
	}
	return n
}

// holdsRRset reports whether the writer has a record in an RRset that gives it a right to the name.
func (lw *limitedWriter) holdsRRset(ref rrsetRef) bool {
	return slices.ContainsFunc(lw.attributes.readOwnership(ref), func(c record.Ownership) bool {
		return c.Owner == lw.ch.writer.ID && !c.Shared
	})
}

// foreignSets iterates over the RRsets with records of others at a name, or else below it.
func (lw *limitedWriter) foreignSets(at rrsetRef, below bool) iter.Seq[foreignSet] {
	return func(yield func(foreignSet) bool) {
		for _, space := range [...]byte{keyformat.RRset, keyformat.Source, keyformat.Annotation} {
			id := at.z.id
			if space == keyformat.Annotation {
				id = lw.attributes.idOf(at.z)
			}

			prefix := append(keyformat.AppendID(nil, space, id), at.name...)
			start := append(slices.Clone(prefix), 1) // a 0 separates the name from its types
			if !below {
				prefix = append(prefix, 0)
				start = prefix
			}

			for key := range (scan.Reader{Root: lw.tree.Root}).From(start, prefix) {
				_, name, t, _ := keyformat.SplitSet(key)
				s := rrsetRef{at.z, name, t}
				served, disabled := lw.othersIn(s)
				isZoneData := at.z.isZoneData(name, t)
				if len(served)+len(disabled) > 0 && !yield(foreignSet{s.ownerName(), t, len(served) > 0, isZoneData}) {
					return
				}
			}
		}
	}
}

// obstacleTo returns an RRset whose records of others conflict with an op, or nil. Adding needs a
// right to the name (obstacleToAdding). A removal conflicts only if it names a served record of
// others, or if it addresses RRsets of others at a name where the writer has nothing.
func (lw *limitedWriter) obstacleTo(ref rrsetRef, o *limitedOp) *foreignSet {
	n := o.name
	same := n.find(func(f foreignSet) bool { return f.t == ref.t })
	served, disabled := lw.othersIn(ref)
	overlaps := func(list, sorted [][]byte) bool {
		return slices.ContainsFunc(list, func(d []byte) bool { return record.HasRData(ref.t, sorted, d) })
	}
	added := addedData(o.Op)
	comments := hasUserComments(o.Op)

	switch {
	case o.Kind == record.OpAttributes: // it may restore disabled records; an earlier op for served ones has been checked
		needsFreeName := n.first == o && !n.hasOwn && !o.grant.Shared
		return n.find(func(f foreignSet) bool { return needsFreeName && !f.isZoneData })
	case len(added) > 0 || comments:
		commentsOnForeign := comments && same != nil
		if commentsOnForeign || overlaps(added, served) || overlaps(added, disabled) {
			return same
		}
		return lw.obstacleToAdding(ref, o, same)
	case o.Kind == record.OpRemove && overlaps(o.Data, served):
		return same
	case o.Kind == record.OpRemove, o.Kind == record.OpAnnotate, n.hasOwn, o.grant.Shared: // it only removes own records, if any
		return nil
	}
	return n.find(func(f foreignSet) bool { return o.Kind == record.OpRemoveName || (f.t == ref.t && f.isServed) })
}

// obstacleToAdding is obstacleTo for an op that adds records or comments. same is its RRset if that
// has records of others. It sets o.joins.
func (lw *limitedWriter) obstacleToAdding(ref rrsetRef, o *limitedOp, same *foreignSet) *foreignSet {
	n := o.name

	// At the apex, DNS UPDATE would ignore a CNAME record. Other ops are refused there.
	includesZoneData := ref.t == record.TypeCNAME && o.HasFlag(record.OpUpdate)
	excluded := n.find(func(f foreignSet) bool {
		counts := !f.isZoneData || includesZoneData
		return f.isServed && counts && excludes(ref.t, f.t)
	})
	if excluded != nil {
		return excluded
	}

	// The writer may extend an RRset that it holds, and repeat its own records.
	own := lw.ownRecords(ref)
	if lw.holdsRRset(ref) || (len(own) > 0 && len(record.WithoutRDataFold(ref.t, addedData(o.Op), own)) == 0) {
		return nil
	}

	hidesNamesBelow := ref.t == record.TypeNS || ref.t == record.TypeDNAME
	if hidesNamesBelow {
		if below := lw.firstForeignBelow(ref, n); below != nil {
			return below
		}
	}

	// The remaining cases matter only if others have records at the name. The apex's own records count
	// only against keys.
	other := same
	if other == nil {
		other = n.find(func(f foreignSet) bool { return !f.isZoneData || ref.t.IsKey() })
	}
	isShareable := ref.t != record.TypeDS && ref.t != record.TypeCNAME && !ref.t.IsAddressSource()

	switch {
	case other == nil:
		return nil
	case hidesNamesBelow, ref.t.IsKey() && ref.z.isApex(ref.name):
		return other
	case n.isHeld && same == nil:
		return n.find(func(f foreignSet) bool { return ref.t == record.TypeDS && f.t == record.TypeNS }) // the delegation is not its own
	case o.grant.Shared && isShareable:
		o.joins = true
		return nil
	}
	return other
}

// firstForeignBelow returns the first RRset with records of others below the name of ref, or nil. It
// caches the result in n.
func (lw *limitedWriter) firstForeignBelow(ref rrsetRef, n *limitedName) *foreignSet {
	if !n.scannedBelow {
		n.scannedBelow = true
		for f := range lw.foreignSets(ref, true) {
			n.foreignBelow = &f
			break
		}
	}
	return n.foreignBelow
}

// excludes reports whether a new record of type t cannot exist next to one of another type, or
// would replace it.
func excludes(t, other record.Type) bool {
	if t == record.TypeCNAME || other == record.TypeCNAME {
		return other != record.TypeView // each view has its own records
	}
	if t.IsAddressSource() {
		return other.Address() || other.IsAddressSource()
	}
	if t == record.TypeDNAME {
		return other == record.TypeDNAME
	}
	return t.Address() && other.IsAddressSource()
}

// hasUserComments reports whether an op writes comments that users see.
func hasUserComments(op *record.Op) bool {
	if op.Kind != record.OpAnnotate || len(op.Data[0]) == 0 {
		return false
	}
	comments, _ := record.DecodeComments(op.Data[0]) // setCommentsAndDisabled reports an error
	return len((&record.Annotation{Comments: comments}).UserComments()) > 0
}

// ownRecords returns the writer's served and disabled records of an RRset. Until the end of the
// change, they include those that it has removed.
func (lw *limitedWriter) ownRecords(ref rrsetRef) [][]byte {
	return lw.attributes.readOwnership(ref).OwnedBy(lw.ch.writer.ID)
}

// othersIn returns the records of an RRset that the writer does not own and cannot take over.
func (lw *limitedWriter) othersIn(ref rrsetRef) (served, disabled [][]byte) {
	ownerships := lw.attributes.readOwnership(ref)
	isAvailable := func(d []byte) bool { return ownerships.Of(ref.t, d).IsAvailableTo(lw.ch.writer.ID) }
	disabled = slices.DeleteFunc(lw.attributes.readCommentsAndDisabled(lw.attributes.idOf(ref.z), ref.name, ref.t).Disabled, isAvailable)
	if !lw.rrsets.isGenerated(ref) { // otherwise their POOL or ALIAS decides
		served, _ = lw.rrsets.recordsIn(ref.z.id, ref)
	}
	return slices.DeleteFunc(served, isAvailable), disabled
}

// conflictDetail returns the detail of the conflict of an op with records of others.
func (lw *limitedWriter) conflictDetail(ref rrsetRef, o *limitedOp) record.ConflictDetail {
	served, disabled := lw.othersIn(ref)
	data := addedData(o.Op)
	if o.Kind == record.OpRemove {
		data = o.Data
	}

	shared := *o
	shared.grant.Shared = true

	namesForeign := slices.ContainsFunc(data, func(d []byte) bool { return record.HasRData(ref.t, served, d) })
	switch {
	case !namesForeign && hasUserComments(o.Op) && len(served)+len(disabled) > 0:
		return record.DetailComment
	case o.grant.Shared && lw.level >= sharedRecordsLevel:
		return record.DetailShared
	case namesForeign:
		return record.DetailRecord
	case len(addedData(o.Op)) > 0 && lw.obstacleTo(ref, &shared) == nil:
		return record.DetailShareable
	}
	return record.DetailExclusive
}
