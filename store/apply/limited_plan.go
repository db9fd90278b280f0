package apply

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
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
	isHeld  bool         // it has one that gives it a right to the name (record.Claim.Shared)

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
func (lw *limitedWriter) planOp(plan *limitedPlan, p *limitedOp) error {
	data := p.Data
	switch p.Kind {
	case record.OpAdd, record.OpRemove, record.OpRemoveRRset, record.OpRemoveName, record.OpReplaceRRset:
	case record.OpNote:
		if p.Type == 0 || len(data) == 0 {
			return refuse(record.ReasonLimitedOp, p.Kind, p.Owner)
		}
		data = data[1:]
	case record.OpAttributes:
		data = nil
		if p.Type == 0 {
			return refuse(record.ReasonLimitedOp, p.Kind, p.Owner)
		}
	case record.OpZoneDelete, record.OpZoneReturn, record.OpZoneUndelete, record.OpLoadCommit, record.OpExpire:
		return refuse(record.ReasonLimitedOp, p.Kind, p.Owner)
	default:
		return nil
	}

	if !p.Owner.Valid() {
		return refuse(record.ReasonOpWithoutOwner, p.Kind)
	}
	s, err := lw.ch.resolveSet(p.Op)
	if err != nil {
		return err
	}

	if _, err := lw.rrsets.checkRData(p.Type, data); err != nil {
		return err
	}

	id := zonedName{s.z.id, p.Owner.Lower()}
	if plan.byName[id] == nil {
		n := lw.inspectName(s)
		n.first = p
		n.repeated = map[string]bool{}
		plan.byName[id] = n
		plan.names = append(plan.names, n)
	}
	p.name = plan.byName[id]
	lw.dropRepeatedRecords(s, p)

	switch n := p.name; {
	case n.conflict != nil:
	case p.grant.Denied:
		n.conflict = lw.newConflict(record.ConflictDenied, p, nil)
	case p.repeats:
	case p.Kind != record.OpRemoveName && !record.Claimable(s.t, s.z.isApex(s.name)):
		n.conflict = lw.newConflict(record.ConflictZoneData, p, nil)
	default:
		if other := lw.obstacleTo(s, p); other != nil {
			n.conflict = lw.newConflict(record.ConflictTaken, p, other)
			n.conflict.Detail = lw.conflictDetail(s, p)
		}
	}
	return nil
}

// dropRepeatedRecords removes the served records of others from those that a sharing writer adds. Domain
// controllers send all their records again, including those that were imported.
func (lw *limitedWriter) dropRepeatedRecords(s rrsetRef, p *limitedOp) {
	if lw.level < sharedRecordsLevel || !p.grant.Shared || !p.WritesRecords() {
		return
	}

	served, _ := lw.othersIn(s)
	narrowed := *p.Op
	narrowed.Data = nil
	for _, d := range p.Data {
		if record.HasRData(s.t, served, d) {
			p.name.repeated[string(d)] = true
		} else {
			narrowed.Data = append(narrowed.Data, d)
		}
	}

	p.repeats = p.Kind == record.OpAdd && len(narrowed.Data) == 0
	if !p.repeats {
		p.Op = &narrowed
	}
}

func (lw *limitedWriter) newConflict(kind record.ConflictKind, p *limitedOp, other *foreignSet) *record.Conflict {
	c := &record.Conflict{Kind: kind, Writer: lw.ch.writer.ID, Zone: p.name.apex, Name: p.name.name, Type: p.Type, Time: lw.time / 1e9}
	if other != nil {
		c.OtherName = other.name
		c.OtherType = other.t
	}
	return c
}

// inspectName returns the state of the name of s.
func (lw *limitedWriter) inspectName(s rrsetRef) *limitedName {
	n := &limitedName{zonedName: zonedName{s.z.id, s.ownerName()}, apex: s.z.apex, foreign: slices.Collect(lw.foreignSets(s, false))}

	for _, set := range lw.attributes.ownedSetsAt(s) {
		n.hasOwn = n.hasOwn || len(lw.ownRecords(set)) > 0
		n.isHeld = n.isHeld || lw.holdsRRset(set)
	}
	return n
}

// holdsRRset reports whether the writer has a record in an RRset that gives it a right to the name.
func (lw *limitedWriter) holdsRRset(s rrsetRef) bool {
	return slices.ContainsFunc(lw.attributes.readOwnership(s), func(c record.Claim) bool { return c.Owner == lw.ch.writer.ID && !c.Shared })
}

// foreignSets iterates over the RRsets with records of others at a name, or else below it.
func (lw *limitedWriter) foreignSets(at rrsetRef, below bool) iter.Seq[foreignSet] {
	return func(yield func(foreignSet) bool) {
		for _, space := range [...]byte{layout.RRset, layout.Source, layout.Note} {
			id := at.z.id
			if space == layout.Note {
				id = lw.attributes.idOf(at.z)
			}

			prefix := append(layout.AppendID(nil, space, id), at.name...)
			start := append(slices.Clone(prefix), 1) // a 0 separates the name from its types
			if !below {
				prefix = append(prefix, 0)
				start = prefix
			}

			for key := range (scan.Reader{Root: lw.tree.Root}).From(start, prefix) {
				_, name, t, _ := layout.SplitSet(key)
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
func (lw *limitedWriter) obstacleTo(s rrsetRef, p *limitedOp) *foreignSet {
	n := p.name
	same := n.find(func(f foreignSet) bool { return f.t == s.t })
	served, disabled := lw.othersIn(s)
	overlaps := func(list, sorted [][]byte) bool {
		return slices.ContainsFunc(list, func(d []byte) bool { return record.HasRData(s.t, sorted, d) })
	}
	added := addedData(p.Op)
	comments := hasUserComments(p.Op)

	switch {
	case p.Kind == record.OpAttributes: // it may restore disabled records; an earlier op for served ones has been checked
		needsFreeName := n.first == p && !n.hasOwn && !p.grant.Shared
		return n.find(func(f foreignSet) bool { return needsFreeName && !f.isZoneData })
	case len(added) > 0 || comments:
		commentsOnForeign := comments && same != nil
		if commentsOnForeign || overlaps(added, served) || overlaps(added, disabled) {
			return same
		}
		return lw.obstacleToAdding(s, p, same)
	case p.Kind == record.OpRemove && overlaps(p.Data, served):
		return same
	case p.Kind == record.OpRemove, p.Kind == record.OpNote, n.hasOwn, p.grant.Shared: // it only removes own records, if any
		return nil
	}
	return n.find(func(f foreignSet) bool { return p.Kind == record.OpRemoveName || (f.t == s.t && f.isServed) })
}

// obstacleToAdding is obstacleTo for an op that adds records or comments. same is its RRset if that
// has records of others. It sets p.joins.
func (lw *limitedWriter) obstacleToAdding(s rrsetRef, p *limitedOp, same *foreignSet) *foreignSet {
	n := p.name

	// At the apex, DNS UPDATE would ignore a CNAME record. Other ops are refused there.
	includesZoneData := s.t == record.TypeCNAME && p.HasFlag(record.OpUpdate)
	excluded := n.find(func(f foreignSet) bool {
		counts := !f.isZoneData || includesZoneData
		return f.isServed && counts && excludes(s.t, f.t)
	})
	if excluded != nil {
		return excluded
	}

	// The writer may extend an RRset that it holds, and repeat its own records.
	own := lw.ownRecords(s)
	if lw.holdsRRset(s) || (len(own) > 0 && len(record.WithoutRDataFold(s.t, addedData(p.Op), own)) == 0) {
		return nil
	}

	hidesNamesBelow := s.t == record.TypeNS || s.t == record.TypeDNAME
	if hidesNamesBelow {
		if below := lw.firstForeignBelow(s, n); below != nil {
			return below
		}
	}

	// The remaining cases matter only if others have records at the name. The apex's own records count
	// only against keys.
	other := same
	if other == nil {
		other = n.find(func(f foreignSet) bool { return !f.isZoneData || s.t.IsKey() })
	}
	isShareable := s.t != record.TypeDS && s.t != record.TypeCNAME && !s.t.IsAddressSource()

	switch {
	case other == nil:
		return nil
	case hidesNamesBelow, s.t.IsKey() && s.z.isApex(s.name):
		return other
	case n.isHeld && same == nil:
		return n.find(func(f foreignSet) bool { return s.t == record.TypeDS && f.t == record.TypeNS }) // the delegation is not its own
	case p.grant.Shared && isShareable:
		p.joins = true
		return nil
	}
	return other
}

// firstForeignBelow returns the first RRset with records of others below the name of s, or nil. It
// caches the result in n.
func (lw *limitedWriter) firstForeignBelow(s rrsetRef, n *limitedName) *foreignSet {
	if !n.scannedBelow {
		n.scannedBelow = true
		for f := range lw.foreignSets(s, true) {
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
	if op.Kind != record.OpNote || len(op.Data[0]) == 0 {
		return false
	}
	comments, _ := record.DecodeComments(op.Data[0]) // setCommentsAndDisabled reports an error
	return len((&record.Note{Comments: comments}).UserComments()) > 0
}

// ownRecords returns the writer's served and disabled records of an RRset. Until the end of the
// change, they include those that it has removed.
func (lw *limitedWriter) ownRecords(s rrsetRef) [][]byte {
	return lw.attributes.readOwnership(s).OwnedBy(lw.ch.writer.ID)
}

// othersIn returns the records of an RRset that the writer does not own and cannot take over.
func (lw *limitedWriter) othersIn(s rrsetRef) (served, disabled [][]byte) {
	ownerships := lw.attributes.readOwnership(s)
	isAvailable := func(d []byte) bool { return ownerships.Of(s.t, d).IsAvailableTo(lw.ch.writer.ID) }
	disabled = slices.DeleteFunc(lw.attributes.readCommentsAndDisabled(lw.attributes.idOf(s.z), s.name, s.t).Disabled, isAvailable)
	if !lw.rrsets.isGenerated(s) { // otherwise their POOL or ALIAS decides
		served, _ = lw.rrsets.recordsIn(s.z.id, s)
	}
	return slices.DeleteFunc(served, isAvailable), disabled
}

// conflictDetail returns the detail of the conflict of an op with records of others.
func (lw *limitedWriter) conflictDetail(s rrsetRef, p *limitedOp) record.ConflictDetail {
	served, disabled := lw.othersIn(s)
	data := addedData(p.Op)
	if p.Kind == record.OpRemove {
		data = p.Data
	}

	shared := *p
	shared.grant.Shared = true

	namesForeign := slices.ContainsFunc(data, func(d []byte) bool { return record.HasRData(s.t, served, d) })
	switch {
	case !namesForeign && hasUserComments(p.Op) && len(served)+len(disabled) > 0:
		return record.DetailComment
	case p.grant.Shared && lw.level >= sharedRecordsLevel:
		return record.DetailShared
	case namesForeign:
		return record.DetailRecord
	case len(addedData(p.Op)) > 0 && lw.obstacleTo(s, &shared) == nil:
		return record.DetailShareable
	}
	return record.DetailExclusive
}
