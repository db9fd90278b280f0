package history

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// This file writes the ops of an undo or a rollback. The caller decides on the wanted state of each
// name, and zoneRestore.write compares that with the state on which the ops will act: the current one,
// or a retained version to which the zone first returns. The ops of a zone have this order:
//
//  1. the return to a retained version, if there is one (returnOps);
//  2. the removals at all names, which may make room for other records;
//  3. the additions and replacements;
//  4. the attributes: owners, leases, comments and disabled records.
//
// restoreNames (refusals.go) runs these steps, and leaves out what the state machine would refuse.

// Restorer builds the changes that restore earlier states: undos and rollbacks. Both determine the
// wanted state of each name from its past and current states, and write the difference.
type Restorer struct {
	View store.Reader
	Now  time.Time // the agreed time; leases that have ended by then are not restored

	SettingName func(record.ZoneSetting) string // names the settings of a zone that an undo leaves alone

	// Check returns an error if the cluster would refuse a change of a state before it reaches the
	// state machine. It may be nil.
	Check func(*store.Preview, record.Change) error
}

// Plan is an undo or a rollback. It shares memory with the view.
type Plan struct {
	Change record.Change
	Omissions

	addedFor map[record.OwnerID]bool // see record.RestoringFor
}

// HasEffect reports whether the change has other operations than markers.
func (p *Plan) HasEffect() bool { return len(p.Change.Ops) > 0 && !p.Change.Ops[0].Kind.Marker() }

// Include adds what an earlier step of the same undo has not restored.
func (p *Plan) Include(earlier *Plan) {
	p.NotUndone = slices.Concat(earlier.NotUndone, p.NotUndone)
	p.items = slices.Concat(earlier.items, p.items)
	p.owner = earlier.owner
	p.Refused = slices.Concat(earlier.Refused, p.Refused)
	p.ended = slices.Concat(earlier.ended, p.ended)
	p.EndedLeases += earlier.EndedLeases
	p.Hosts += earlier.Hosts
	p.AbsentHosts += earlier.AbsentHosts
}

var errTooLarge = errors.New("the change is too large")

// checkSize returns an error that wraps errTooLarge unless the plan fits into one change.
func (p *Plan) checkSize() error {
	if p.Change.Fits() != nil {
		return fmt.Errorf("%w: %d operations with %d bytes", errTooLarge, len(p.Change.Ops), p.Change.Size())
	}
	return nil
}

// finish appends the marker record.OpRestoring to a plan that has operations.
func (r *Restorer) finish(p *Plan) {
	if len(p.Change.Ops) == 0 {
		return
	}

	p.Change.Ops = append(p.Change.Ops, record.Restoring())
	if len(p.addedFor) == 0 {
		return
	}

	marker := &p.Change.Ops[len(p.Change.Ops)-1]
	*marker = record.RestoringFor(slices.Sorted(maps.Keys(p.addedFor)))
	if len(marker.Data) > record.MaxRecords || p.Change.Fits() != nil { // the undo remains possible with an override
		*marker = record.Restoring()
	}
}

// restoredRecord returns the state in which a record is restored. A renewed lease stays, and a
// lease that has ended is not revived.
func (r *Restorer) restoredRecord(past, current recordState) (restored recordState, leaseEnded bool) {
	past.Ownership = past.Restored(current.Ownership)
	if past.Expires != 0 && past.Expires <= r.Now.Unix() && current.Expires == 0 {
		return recordState{}, true
	}
	return past, false
}

// zoneRestore collects the operations that restore the records of one zone. If returnTo is called, it
// must precede write, which compares with start. addToPlan comes last.
type zoneRestore struct {
	*Restorer
	plan    *Plan
	past    *zoneState
	current *zoneState
	start   *zoneState // the state that the operations modify: current, or a retained version

	since uint64 // the log index after that of the restored version; 0 if it is unknown

	refused map[rrsetRef]string // the reasons for which RRsets cannot return

	names   []restoredName
	written restoreOps  // of these names
	ops     []record.Op // all operations, once the state machine has accepted them
}

// restoreOps contains operations by the order in which they are applied. Those that change served
// records have the flag record.OpLenient.
type restoreOps struct{ removals, others, attributes []record.Op }

func (o *restoreOps) list() []record.Op { return slices.Concat(o.removals, o.others, o.attributes) }

// newZoneRestore returns the restore of the version past, which has the index at.
func (r *Restorer) newZoneRestore(plan *Plan, vs *versions, at int, past *zoneState) *zoneRestore {
	current := vs.storedState(len(vs.list) - 1)
	z := &zoneRestore{Restorer: r, plan: plan, past: past, current: current, start: current, refused: map[rrsetRef]string{}}
	if entry := vs.list[at].entry; entry != nil {
		z.since = entry.Index + 1
	}
	return z
}

// returnTo makes the zone first return to the base of the past state. It adds the names at which that
// may have ended leases or outdated generated records.
func (z *zoneRestore) returnTo(names nameSet) {
	past := z.past
	z.start = past.atBase()
	names.addByOwnership(past, func(c record.Ownership) bool { return c.Expires != 0 || c.Owner == record.OwnerReverse })
	names.addByOwnership(z.current, func(c record.Ownership) bool { return c.Owner == record.OwnerReverse })
	for child := range z.View.ZonesAfter(past.zone.Apex) { // for their DS records
		if !child.Apex.In(past.zone.Apex) {
			return
		}
		names[child.Apex.Lower()] = true
	}
}

func (z *zoneRestore) returnsToVersion() bool { return z.start != z.current }

// restoreCommentedPTR adds the automatic PTR record that a record of a user has replaced, if it has
// comments. They would be lost if the leader added the record in a later change. The leader corrects
// the record if it is outdated.
func restoreCommentedPTR(wanted, past, current nameState, comments []record.Comment) {
	id := rrsetID{t: record.TypePTR}
	was := past[id]
	wasAutomatic := len(was.records) == 1 && was.records[0].generated
	isReplaced := len(current[id].records) > 0 || current.has(record.TypeCNAME)
	isFree := len(wanted[id].records) == 0 && !wanted.has(record.TypeCNAME)
	losesComments := wasAutomatic && isReplaced && len(comments) > 0
	if losesComments && isFree {
		was.comments = comments
		wanted[id] = was
	}
}

// restoreAliasAddresses adds the addresses that a returning ALIAS had, since it keeps these until its target
// is resolved. It must be called before write: addresses cannot be added next to an ALIAS.
func (z *zoneRestore) restoreAliasAddresses(name record.Name, wanted, past, current nameState) {
	wantedAlias := wanted[rrsetID{t: record.TypeAlias}]
	currentAlias := current[rrsetID{t: record.TypeAlias}]
	returns := wantedAlias.servesOtherThan(record.TypeAlias, &currentAlias)
	if !returns || z.returnsToVersion() {
		return
	}

	if current.has(record.TypeAlias) {
		remove := record.RemoveRRsetOp(z.current.zone.Apex, name, record.TypeAlias)
		z.written.removals = append(z.written.removals, remove.WithFlags(record.OpLenient))
	}
	for _, id := range []rrsetID{{t: record.TypeA}, {t: record.TypeAAAA}} {
		if was := past[id]; len(was.fromAlias) > 0 && len(wanted[id].records) == 0 {
			add := record.AddOp(z.current.zone.Apex, name, id.t, was.servedTTL, was.fromAlias...)
			z.written.others = append(z.written.others, add.WithFlags(record.OpLenient))
		}
	}
}

// write adds the operations that give a name the wanted state.
func (z *zoneRestore) write(name record.Name, wanted, current nameState) error {
	z.names = append(z.names, restoredName{name, current, wanted})
	if z.returnsToVersion() {
		return z.compare(&z.written, name, z.start.at(name), wanted, current)
	}
	return z.compare(&z.written, name, current, wanted, nil)
}

// compare adds the operations that lead from one state of a name to the wanted one. If from is that
// of a retained version, replaced is the current state, whose owners and leases remain.
func (z *zoneRestore) compare(out *restoreOps, name record.Name, from, wanted, replaced nameState) error {
	wanted = maps.Clone(wanted)
	for id, set := range wanted {
		if id.view == "" && !record.SurvivesReplacement(id.t, wanted.has) {
			set.records = slices.DeleteFunc(slices.Clone(set.records), func(r recordState) bool { return r.generated })
			wanted[id] = set
		}
	}

	apex := z.current.zone.Apex
	served := withoutAdoptedPTR(from, wanted).servedRRsets(name)
	ops := draft.Compare(apex, slices.Values(served), slices.Values(wanted.servedRRsets(name)), record.OpLenient, false).Ops()
	for _, op := range ops {
		// The removals of all names precede the additions, which they may make room for.
		if op.Kind == record.OpRemove || op.Kind == record.OpRemoveRRset {
			out.removals = append(out.removals, op)
		} else {
			out.others = append(out.others, op)
		}
	}

	for _, id := range rrsetsOf(wanted, from) {
		if id.view != "" {
			continue
		}

		want := wanted[id]
		was := from[id]
		is := replaced[id]
		staleOwnership := len(is.attributes().Ownerships) > 0 && len(want.records) > 0
		staleTTL := was.servesWritten() && !want.servesWritten() && want.hasWritten() // releases did not update that of disabled records
		if err := z.writeAttributes(out, name, id.t, &want, &was, staleOwnership || staleTTL); err != nil {
			return err
		}
	}
	return nil
}

// withoutAdoptedPTR returns a state without its automatic PTR record, if that is wanted as a record of a
// user. It must be added like a new one, since the addition of any other PTR record removes it.
func withoutAdoptedPTR(from, wanted nameState) nameState {
	id := rrsetID{t: record.TypePTR}
	want := wanted[id]
	isAdopted := func(r recordState) bool { return r.generated && want.written(id.t, r.RData).isServed() }
	if len(want.served()) < 2 || !slices.ContainsFunc(from[id].records, isAdopted) {
		return from
	}

	from = maps.Clone(from)
	delete(from, id)
	return from
}

// writeAttributes adds the operations that give an RRset the wanted attributes, unless the state
// machine does so by dropping those of removed records. always writes them even if they do not differ.
func (z *zoneRestore) writeAttributes(out *restoreOps, name record.Name, t record.Type, wanted, from *rrsetState, always bool) error {
	want := wanted.attributes()
	left := from.attributes() // what would remain without an operation
	left.Ownerships = slices.DeleteFunc(left.Ownerships, func(c record.Ownership) bool {
		_, stays := wanted.search(t, c.RData)
		return !stays
	})

	sameOwnership := len(want.Ownerships.Without(t, left.Ownerships))+len(left.Ownerships.Without(t, want.Ownerships)) == 0
	extendsLease := slices.ContainsFunc(
		want.Ownerships,
		func(c record.Ownership) bool { return c.Expires > left.Ownerships.Of(t, c.RData).Expires },
	)
	isDifferent := !sameOwnership || extendsLease || !want.Annotation.Equal(&left.Annotation)

	if !always && !isDifferent {
		return nil
	}

	op, err := record.SetAttributes(z.current.zone.Apex, name, t, &want)
	out.attributes = append(out.attributes, op)
	return err
}

// returnOps returns the operations that return to the retained version, if there is one.
func (z *zoneRestore) returnOps() (ops []record.Op) {
	if !z.returnsToVersion() {
		return nil
	}
	apex := z.current.zone.Apex
	serial := z.start.base.Serial
	if z.start.ownAttributes {
		ops = append(ops, record.ReturnAttributes(apex, serial))
	}
	return append(ops, record.ReturnZoneOp(apex, serial))
}

// addToPlan adds the operations and their precondition to the plan.
func (z *zoneRestore) addToPlan() {
	if len(z.ops) == 0 {
		return
	}

	c := &z.plan.Change
	c.Pre = append(c.Pre, record.NamesUnchanged(z.current.zone, z.View.Index()))
	c.Ops = append(c.Ops, z.ops...)
}
