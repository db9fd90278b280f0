package history

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Restorer builds the changes that restore earlier states: undos and rollbacks. Both determine the
// wanted state of each name from its past and current states, and write the difference.
type Restorer struct {
	View View
	Now  time.Time // the agreed time; leases that have ended by then are not restored

	SettingName func(record.ZoneSetting) string // names the settings of a zone that an undo leaves alone
}

// Plan is an undo or a rollback. It shares memory with the view.
type Plan struct {
	Change record.Change
	Omissions
}

// Omissions describes what an undo or a rollback does not restore.
type Omissions struct {
	NotUndone   []string `json:"not_undone,omitempty"`   // RRsets and settings that stay as they are because of later changes
	OtherOwners int      `json:"other_owners,omitempty"` // number of records that a rollback leaves alone because of their owners
	EndedLeases int      `json:"ended_leases,omitempty"` // number of records that are not restored because their leases have ended
	Incomplete  bool     `json:"incomplete,omitempty"`   // the history lacks changes of attributes that a rollback should revert
}

// HasEffect reports whether the change has other operations than markers.
func (p *Plan) HasEffect() bool { return len(p.Change.Ops) > 0 && !p.Change.Ops[0].Kind.Marker() }

// Annotate returns the result of the change with a note about the omissions.
func (p *Omissions) Annotate(res record.Result) record.Result {
	if res.Reason == record.NewReason(record.ReasonNoteSerial).Error() { // an earlier serial is never restored
		res.Reason = ""
	}
	if note := p.note(); note != "" && res.Status != record.Refused {
		res.Reason = strings.TrimSuffix(note+"; "+res.Reason, "; ")
	}
	return res
}

// maxNotUndone is the maximum number of unreverted items that are listed.
const maxNotUndone = 20

// listNotUndone returns the first items of NotUndone as text.
func (p *Omissions) listNotUndone() string {
	if more := len(p.NotUndone) - maxNotUndone; more > 0 {
		return fmt.Sprintf("%s, %d more", strings.Join(p.NotUndone[:maxNotUndone], ", "), more)
	}
	return strings.Join(p.NotUndone, ", ")
}

func (p *Omissions) note() string {
	var notes []string
	if len(p.NotUndone) > 0 {
		notes = append(notes, "not reverted, since it was changed again: "+p.listNotUndone())
	}
	if p.OtherOwners > 0 {
		notes = append(notes, fmt.Sprintf("records of other owners that were not rolled back: %d; "+
			"to include them, use --owner NAME or --force", p.OtherOwners))
	}
	if p.EndedLeases > 0 {
		notes = append(notes, fmt.Sprintf("records that were removed or not restored, since their lease has ended: %d", p.EndedLeases))
	}
	if p.Incomplete {
		notes = append(notes, "some changes of owners and comments are no longer in the history, and were not reverted")
	}
	return strings.Join(notes, "; ")
}

// Include adds what an earlier step of the same undo has not restored.
func (p *Plan) Include(earlier *Plan) {
	p.NotUndone = slices.Concat(earlier.NotUndone, p.NotUndone)
	p.EndedLeases += earlier.EndedLeases
}

var errTooLarge = errors.New("the change is too large")

// checkSize returns an error that wraps errTooLarge unless the plan fits into one change.
func (p *Plan) checkSize() error {
	if p.Change.Fits() != nil {
		return fmt.Errorf("%w: %d operations with %d bytes", errTooLarge, len(p.Change.Ops), p.Change.Size())
	}
	return nil
}

// hasAttributeLevel reports whether the cluster accepts changes with record.OpRestoring.
func hasAttributeLevel(view View) bool {
	level := complete(view).Setting(record.SettingLevel)
	return len(level) == 2 && binary.BigEndian.Uint16(level) >= record.AttributesLevel
}

// finish adds the marker to the change of a plan.
func (r *Restorer) finish(p *Plan) {
	if len(p.Change.Ops) > 0 && hasAttributeLevel(r.View) {
		p.Change.Ops = append(p.Change.Ops, record.Restoring())
	}
}

// restoredRecord returns the state in which a record is restored. A renewed lease stays, and a
// lease that has ended is not revived.
func (r *Restorer) restoredRecord(past, current recordState) (restored recordState, leaseEnded bool) {
	past.Claim = past.Restored(current.Claim)
	if past.Expires != 0 && past.Expires <= r.Now.Unix() && current.Expires == 0 {
		return recordState{}, true
	}
	return past, false
}

// zoneRestore collects the operations that restore the records of one zone.
type zoneRestore struct {
	*Restorer
	plan    *Plan
	current *zoneState
	start   *zoneState // the state that the operations modify: current, or a retained version

	since uint64 // the log index after that of the restored version; 0 if it is unknown

	attributeLevel               bool
	pre                          []record.Precondition // on each RRset, below record.AttributesLevel
	removals, others, attributes []record.Op
}

// newZoneRestore returns the restore of the version with the index past.
func (r *Restorer) newZoneRestore(plan *Plan, s *versions, past int) *zoneRestore {
	current := s.storedState(len(s.list) - 1)
	z := &zoneRestore{Restorer: r, plan: plan, current: current, start: current, attributeLevel: hasAttributeLevel(r.View)}
	if entry := s.list[past].entry; entry != nil {
		z.since = entry.Index + 1
	}
	return z
}

// returnTo makes the zone first return to the base of a past state. It adds the names at which that
// may have ended leases or outdated generated records.
func (z *zoneRestore) returnTo(past *zoneState, names nameSet) {
	z.start = past.atBase()
	names.addClaimed(past, func(c record.Claim) bool { return c.Expires != 0 || c.Owner == record.OwnerReverse })
	names.addClaimed(z.current, func(c record.Claim) bool { return c.Owner == record.OwnerReverse })
	for child := range complete(z.View).ZonesAfter(past.zone.Apex) { // for their DS records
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
	if wasAutomatic && isReplaced && isFree && len(comments) > 0 {
		was.comments = comments
		wanted[id] = was
	}
}

// keepConsistent leaves those views of a name alone in which the wanted records could not exist
// together, and returns their RRsets that should have changed.
func (z *zoneRestore) keepConsistent(name record.Name, wanted, past, current nameState) (kept []rrsetID) {
	ids := rrsetsOf(wanted, current)
	invalid := map[string]bool{}
	for _, id := range ids {
		invalid[id.view] = wanted.isInconsistent(id.view) && !past.isInconsistent(id.view)
	}
	for _, id := range ids {
		want, is := wanted[id], current[id]
		if !invalid[id.view] && (id != rrsetID{t: record.TypeDS} || !z.addsStaleDS(name, &want, &is)) {
			continue
		}
		wanted[id] = is
		if !slices.EqualFunc(want.records, is.records, recordState.same) {
			kept = append(kept, id)
		}
	}
	return kept
}

// write adds the operations that give a name the wanted state.
func (z *zoneRestore) write(name record.Name, wanted, current nameState) error {
	from := current
	if z.returnsToVersion() {
		from = z.start.at(name)
	}
	for id, set := range wanted {
		if id.view == "" && !record.SurvivesReplacement(id.t, wanted.has) {
			set.records = slices.DeleteFunc(slices.Clone(set.records), func(r recordState) bool { return r.generated })
			wanted[id] = set
		}
	}
	apex := z.current.zone.Apex
	ops := draft.Compare(apex, slices.Values(from.servedRRsets(name)), slices.Values(wanted.servedRRsets(name)),
		record.OpLenient, false).Ops()
	for _, op := range ops {
		if op.Kind == record.OpRemove || op.Kind == record.OpRemoveRRset {
			z.removals = append(z.removals, op)
		} else {
			z.others = append(z.others, op)
		}
		z.requireUnchanged(&op)
	}
	for _, id := range rrsetsOf(wanted, from) {
		if id.view != "" {
			continue
		}
		want, was, is := wanted[id], from[id], current[id]
		staleClaims := z.returnsToVersion() && len(is.attributes().Claims) > 0 && len(want.records) > 0
		staleTTL := was.servesWritten() && !want.servesWritten() && want.hasWritten() // releases did not update that of disabled records
		if err := z.writeAttributes(name, id.t, &want, &was, staleClaims || staleTTL); err != nil {
			return err
		}
	}
	return nil
}

// writeAttributes adds the operations that give an RRset the wanted attributes, unless the state
// machine does so by dropping those of removed records.
func (z *zoneRestore) writeAttributes(name record.Name, t record.Type, wanted, from *rrsetState, always bool) error {
	want, left := wanted.attributes(), from.attributes()
	left.Claims = slices.DeleteFunc(left.Claims, func(c record.Claim) bool {
		_, stays := wanted.search(t, c.RData)
		return !stays
	})
	sameClaims := len(want.Claims.Without(t, left.Claims))+len(left.Claims.Without(t, want.Claims)) == 0
	extendsLease := slices.ContainsFunc(want.Claims, func(c record.Claim) bool { return c.Expires > left.Claims.Of(t, c.RData).Expires })
	apex := z.current.zone.Apex
	if z.attributeLevel && (always || !sameClaims || extendsLease || !want.Note.Equal(&left.Note)) {
		op, err := record.SetAttributes(apex, name, t, &want)
		z.attributes = append(z.attributes, op)
		return err
	}
	if want.Note.Equal(&left.Note) {
		return nil
	}
	enabled := record.WithoutRData(t, left.Note.Disabled, want.Note.Disabled)
	if len(enabled) > 0 { // before they are added again
		z.removals = append(z.removals,
			record.Op{Kind: record.OpRemove, Flags: record.OpNoted, Zone: apex, Owner: name, Type: t, Data: enabled})
	}
	op, err := record.NoteOp(apex, name, t, want.Note.TTL, append([]record.Comment{}, want.Note.Comments...), want.Note.Disabled)
	z.attributes = append(z.attributes, op)
	return err
}

// requireUnchanged adds the precondition that the RRset of an operation has its current records.
func (z *zoneRestore) requireUnchanged(op *record.Op) {
	if z.attributeLevel || op.Type == record.TypeRRSIG {
		return
	}
	pre := record.Precondition{Kind: record.PreRRsetEquals, Zone: op.Zone, Owner: op.Owner, Type: op.Type}
	pre.Data = draft.RRsetIn(z.View, z.current.zone.ID, op.Owner, op.Type).Data
	if len(pre.Data) == 0 {
		pre.Kind = record.PreRRsetAbsent
	}
	z.pre = append(z.pre, pre)
}

// addToPlan adds the operations and their preconditions to the plan. Below record.AttributesLevel,
// these cover the RRsets if perRRset is set and they fit, and otherwise the whole zone.
func (z *zoneRestore) addToPlan(perRRset bool) {
	zone := z.current.zone
	var ops []record.Op
	if z.returnsToVersion() && z.start.ownAttributes {
		ops = append(ops, record.ReturnAttributes(zone.Apex, z.start.base.Serial))
	}
	if z.returnsToVersion() {
		ops = append(ops, record.Op{Kind: record.OpZoneReturn, Owner: zone.Apex}.WithSerial(z.start.base.Serial))
	}
	ops = slices.Concat(ops, z.removals, z.others, z.attributes)
	pre := z.pre
	switch {
	case len(ops) == 0:
		return
	case z.attributeLevel:
		pre = []record.Precondition{record.NamesUnchanged(zone, z.View.Index())}
	case !perRRset || z.returnsToVersion() || (&record.Change{Pre: pre, Ops: ops}).Size() > record.MaxChange/2:
		pre = []record.Precondition{{Kind: record.PreSerialIs, Owner: zone.Apex, Serial: zone.Serial}}
	}
	c := &z.plan.Change
	c.Pre, c.Ops = append(c.Pre, pre...), append(c.Ops, ops...)
}
