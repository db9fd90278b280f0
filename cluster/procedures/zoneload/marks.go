package zoneload

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// A dump marks records with their owners and leases. Those that it adds to a zone get them, in the same
// change, so that one undo reverses it all. Records that the zone has keep theirs: these are newer than
// the dump.

// maxOwnershipBytes is the room for owners and leases in the last change of a load.
const maxOwnershipBytes = record.MaxValidatedChange - record.MaxChange

// maxOwnershipsPerOp is the number of ownerships in one op. Only a lenient load has larger RRsets.
const maxOwnershipsPerOp = record.MaxSetRecords

// MarkOptions are the choices of the user about the marks of a dump.
type MarkOptions struct {
	Ignore bool // the records get no owner or lease from their marks
	Adopt  bool // existing records get their marked owners, too; read the file with Reader.Marked

	Change operator.ChangeOptions // of the load
}

// MarkPlan is the effect of the marks of a file on one version of a zone.
type MarkPlan struct {
	Ended    draft.RecordSet // the records to skip, since their leases have ended
	Ops      []record.Op     // for the change that replaces the zone
	Warnings []string

	apex    record.Name
	options operator.ChangeOptions
	later   []markedRecord // see Finish
}

// markedRecord is a record with the ownership that it is to get.
type markedRecord struct {
	name record.Name
	t    record.Type
	record.Ownership

	needsLease bool // it is new, and its mark has a lease
}

// currentRRset has the records that a zone has in one RRset. The marked records of an RRset follow each
// other in a dump, so it is read once for all of them.
type currentRRset struct {
	name    record.Name
	t       record.Type
	records []record.Ownership
	byRData map[string]record.Ownership // the first record with that rdata in canonical form
}

// moveTo reads an RRset, unless s already has it.
func (s *currentRRset) moveTo(zone *Target, name record.Name, t record.Type) {
	if s.t == t && s.name.Equal(name) {
		return
	}

	*s = currentRRset{name: name, t: t, records: zone.Records(name, t), byRData: map[string]record.Ownership{}}
	for _, r := range slices.Backward(s.records) {
		s.byRData[string(record.Canonical(t, r.RData))] = r
	}
}

// PlanMarks decides what the marks of a file do to a zone.
func (t *Traits) PlanMarks(zone *Target, options MarkOptions) *MarkPlan {
	plan := &MarkPlan{apex: zone.Apex, options: options.Change}
	if options.Ignore {
		return plan
	}

	// Removing a record, now or at the end of its lease, would make the signatures of another server bogus.
	dropsLeases := t.hasSignatures && !zone.Generated.Signatures
	isSealed := dropsLeases || (t.hasDigest && !zone.Generated.Digest)
	now := time.Now().Unix()

	var current currentRRset
	var added []markedRecord
	var skipped, permanent, misplaced, displaced []string
	for i := range t.marked {
		rr := &t.marked[i]

		// Where the cluster does not maintain PTR records, those of a dump become manual ones by default.
		ignoresMark := rr.IsAutomatic() && (zone.Generated.Reverse || !options.Adopt)
		if ignoresMark || !record.IsOwnable(rr.Type, rr.Name.Equal(zone.Apex)) {
			continue
		}

		marked := markedRecord{name: rr.Name, t: rr.Type}
		marked.Ownership = record.Ownership{RData: rr.Data, Owner: rr.Mark.Owner, Shared: rr.Mark.Shared}
		current.moveTo(zone, rr.Name, rr.Type)
		if existing, ok := current.byRData[string(record.Canonical(rr.Type, rr.Data))]; ok {
			if options.Adopt {
				plan.adopt(marked, existing)
			}
			continue
		}

		text := fmt.Sprintf("%s %s in line %d", rr.Name, zonefile.TypeString(rr.Type), rr.Line)
		isLeased := rr.Mark.Expires != 0
		switch {
		case seemsMisplaced(rr.Mark, current.records):
			misplaced = append(misplaced, text)
			continue
		case rr.Mark.DisplacedRecord(rr.Type, current.records) != nil:
			displaced = append(displaced, text)
			continue
		case isLeased && rr.Mark.Expires <= now && !isSealed:
			plan.Ended.Add(rr.Name, rr.Type, rr.Data)
			skipped = append(skipped, text)
			continue
		case isLeased && dropsLeases:
			permanent = append(permanent, text)
		default:
			marked.Expires = rr.Mark.Expires
			marked.needsLease = isLeased
		}
		added = append(added, marked)
	}

	plan.warnOf("skipped records whose lease in the file has expired, and that the zone lacks: %s; "+
		"to add one permanently, remove its mark", skipped)
	plan.warnOf("these records get no lease, since their removal would invalidate the signatures of the file: %s", permanent)
	plan.warnOf("ignored marks that may remain from deleted lines, since the RRset has no record with a lease or that owner: %s", misplaced)
	plan.warnOf("these records get no owner or lease, since the mark above them belongs to a later line: %s", displaced)
	plan.planOwnerships(added)
	return plan
}

// seemsMisplaced reports whether a mark that names neither its RRset nor its record, as in the dumps of
// earlier releases, resembles none of the current records of the RRset that it precedes.
func seemsMisplaced(mark *zonefile.Mark, current []record.Ownership) bool {
	if mark.HasHeading || !mark.WholeRRset || len(current) == 0 {
		return false
	}
	return !slices.ContainsFunc(current, func(c record.Ownership) bool {
		if mark.Expires != 0 {
			return c.Expires != 0
		}
		return c.Owner == mark.Owner
	})
}

func (p *MarkPlan) warnOf(format string, records []string) {
	if len(records) > 0 {
		p.Warnings = append(p.Warnings, fmt.Sprintf(format, phrase.ListFirst(records, maxListedNames, ", ")))
	}
}

// adopt plans to give an existing record its marked owner. It keeps its lease, or stays permanent.
func (p *MarkPlan) adopt(marked markedRecord, current record.Ownership) {
	mayTake := current.Owner == "" || p.options.Overrides()&record.OverrideOwners != 0
	if marked.Owner != "" && !marked.SameTerms(current) && mayTake {
		marked.Expires = current.Expires
		p.later = append(p.later, marked)
	}
}

// planOwnerships plans the ownerships of the added records.
func (p *MarkPlan) planOwnerships(added []markedRecord) {
	size := 0
	for i, r := range added {
		op := record.OwnershipIfNew(p.apex, r.name, r.t, r.Ownership)
		size += opSize(&op)
		if size > maxOwnershipBytes {
			p.later = append(p.later, added[i:]...)
			break
		}
		p.addOwnershipOp(op)
	}

	if p.options.Confirm != 0 && len(p.later) > 0 {
		p.avoidFurtherChanges()
	}
}

// addOwnershipOp adds a result of record.OwnershipIfNew to Ops. It joins the previous op of the same RRset,
// since the state machine rewrites all ownerships of the RRset for each op.
func (p *MarkPlan) addOwnershipOp(op record.Op) {
	if len(p.Ops) > 0 {
		last := &p.Ops[len(p.Ops)-1]
		if last.Type == op.Type && last.Name.Equal(op.Name) && len(last.Data) <= maxOwnershipsPerOp {
			last.Data = append(last.Data, op.Data[1:]...) // the first element is for comments
			return
		}
	}
	p.Ops = append(p.Ops, op)
}

// avoidFurtherChanges gives up the ownerships that Finish would set, since the automatic undo leaves a
// record alone that has changed again. The change itself takes as many of their leases as it can.
func (p *MarkPlan) avoidFurtherChanges() {
	room := 0
	if len(p.Ops) == 0 {
		room = record.MaxChange - record.MaxEntry
	}

	for i := range p.later {
		op := p.leaseOp(&p.later[i])
		room -= opSize(&op)
		if p.later[i].needsLease && room >= 0 {
			p.Ops = append(p.Ops, op)
		}
	}

	lost := "owners"
	if room < 0 {
		lost = "owners and leases"
	}
	p.Warnings = append(p.Warnings, fmt.Sprintf("%s may not get their marked %s: that needs further changes, which --confirm cannot undo",
		phrase.Count(len(p.later), "record"), lost))
	p.later = nil
}

// leaseOp returns the op that gives a record its lease, with an owner that the caller may certainly set.
func (p *MarkPlan) leaseOp(r *markedRecord) record.Op {
	lease := record.Ownership{RData: r.RData, Expires: r.Expires}
	if p.options.Owner != operator.OwnerSelf {
		lease.Owner = p.options.Owner
	}
	return record.SetOwnership(p.apex, r.name, r.t, lease)
}

func opSize(op *record.Op) int {
	return (&record.Change{Ops: []record.Op{*op}}).Size() - (&record.Change{}).Size()
}

// AddTo adds Ops to the draft that replaces the zone.
func (p *MarkPlan) AddTo(d *draft.Draft) {
	d.More = append(d.More, p.Ops...)
	d.Steps = d.Steps || len(p.Ops) > 0 // they may leave no room for records in the last change of a load
}

// NeedsFurtherChanges reports whether Finish has work to do. No single undo then reverses the load.
func (p *MarkPlan) NeedsFurtherChanges() bool { return len(p.later) > 0 }

// Finish sets the owners and leases that the change which has replaced the zone could not carry: there
// were too many. to must not add options to changes.
func (p *MarkPlan) Finish(ctx context.Context, to operator.Proposer) error {
	// The leases come first, since a caller may lack the permission for the owners.
	var leases []record.Op
	byOwner := map[record.OwnerID][]record.Op{}
	for _, r := range p.later {
		if r.Owner != "" {
			byOwner[r.Owner] = append(byOwner[r.Owner], record.SetOwnership(p.apex, r.name, r.t, r.Ownership))
		}
		if r.needsLease {
			leases = append(leases, p.leaseOp(&r))
		}
	}

	options := operator.ChangeOptions{Force: p.options.Force, ForceOnly: p.options.ForceOnly, Owner: p.options.Owner}
	err := proposeInParts(ctx, options.WrapProposer(to), leases)

	if p.options.Owner != "" && !options.Force { // the load has just given the records to its own owner
		options = operator.ChangeOptions{Force: true, ForceOnly: record.OverrideOwners}
	}
	for _, owner := range slices.Sorted(maps.Keys(byOwner)) {
		options.Owner = owner
		err = cmp.Or(err, proposeInParts(ctx, options.WrapProposer(to), byOwner[owner]))
	}

	if err != nil {
		return fmt.Errorf("zone %s has the records of the file, but some lack their owners or leases: %w", p.apex, err)
	}
	return nil
}

// proposeInParts proposes ops in as many changes as they need. A refusal is an error.
func proposeInParts(ctx context.Context, to operator.Proposer, ops []record.Op) error {
	sender := draft.Sender{Proposer: to, RetryFor: draft.DefaultTimeout}
	for len(ops) > 0 {
		n := 0
		for size := 0; n < len(ops) && size < record.MaxEntry; n++ {
			size += opSize(&ops[n])
		}

		results, err := sender.Propose(ctx, []record.Change{{ID: operator.NewRequestID(), Ops: ops[:n:n]}})
		if err != nil {
			return err
		}
		if results[0].Status == record.Refused {
			return fmt.Errorf("%w: %s", ErrRefused, results[0].Reason)
		}
		ops = ops[n:]
	}
	return nil
}
