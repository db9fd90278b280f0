package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Owners and guards refuse a change unless it overrides them (record.OpOverride). The state machine
// stops at the first one. A preview lists them all, so it also runs the checks that are overridden.

// Violation is an owner or a guard that a change must override.
type Violation struct {
	Kind   record.Override
	Zone   record.Name
	Name   record.Name // empty if the guard concerns the whole zone
	Type   record.Type // 0 if the guard concerns several types
	Owner  record.OwnerID
	Guard  string // the condition, as the user wrote it
	Reason string // of the refusal
}

// maxViolations is the maximum number of violations of each kind that a preview lists.
const maxViolations = 500

// violationList collects distinct violations.
type violationList struct {
	list   []Violation
	counts [record.OverrideAll]int // by Violation.Kind, which is a single bit of OverrideAll
}

func (l *violationList) add(v Violation) {
	if l.counts[v.Kind] < maxViolations && !slices.Contains(l.list, v) {
		l.counts[v.Kind]++
		l.list = append(l.list, v)
	}
}

// overrides reports whether the current change overrides a protection.
func (ch *changeState) overrides(kind record.Override) bool { return ch.overridden&kind != 0 }

// enforces reports whether the checks of a protection must run. In a preview, they also run if the
// change overrides it, so that violate can list what they find.
func (ch *changeState) enforces(kind record.Override) bool {
	return !ch.overrides(kind) || (ch.violations != nil && !ch.maintenance)
}

// violate returns the refusal for a violation, or nil if the change overrides it.
func (ch *changeState) violate(v Violation, n record.ReasonNumber, args ...any) error {
	if !ch.overrides(v.Kind) {
		return refuse(n, args...)
	}

	if ch.enforces(v.Kind) {
		coded := record.EncodeReason(record.NewReason(n, args...)) // some arguments have another text in earlier releases
		v.Reason = record.FormatReasons([]record.Result{{Cause: n.Cause(), Coded: coded}})[0].Reason
		ch.violations.add(v)
	}
	return nil
}

// violateOwner is violate for a record of another owner.
func (ch *changeState) violateOwner(ref rrsetRef, name record.Name, owner record.OwnerID) error {
	v := Violation{Kind: record.OverrideOwners, Zone: ref.z.apex, Name: ref.ownerName(), Type: ref.t, Owner: owner}
	return ch.violate(v, record.ReasonOtherOwner, name, ref.t, owner)
}

func guardViolation(z *zoneState, guard string, name record.Name) Violation {
	return Violation{Kind: record.OverrideGuards, Zone: z.apex, Name: name, Guard: guard}
}

// Violations returns the owners and guards that the changes so far have overridden, and all those
// that the changes which one of them refused would have to override.
func (pv *Preview) Violations() []Violation { return pv.violations.list }

// applyAndList applies a change, and adds its violations to those of the preview.
func (pv *Preview) applyAndList(c record.Change, encoded []byte) record.Result {
	var found violationList
	pv.m.scratch.ch.violations = &found
	res := pv.applyEncoded(encoded)

	if res.Status == record.Refused && res.Cause != record.CauseGuard {
		return res
	}

	// Apply the change to a copy with all overrides, so that it does not stop at the first violation.
	if res.Status == record.Refused {
		root, entries, at := pv.State()
		forced := NewPreview(root, entries, at.Index, at.Level, pv.now)
		forced.m.scratch.ch.violations = &found
		c.ID = record.RequestID{}
		c.Ops = append(slices.Clip(c.Ops), record.OverrideAllOp())
		if encoded, err := c.AppendProposal(nil); err == nil {
			forced.applyEncoded(encoded)
		}
	}

	for _, v := range found.list {
		pv.violations.add(v)
	}
	return res
}

// AddViolation lists a violation that a check outside of the state machine has found.
func (pv *Preview) AddViolation(v Violation) { pv.violations.add(v) }
