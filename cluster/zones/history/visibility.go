package history

import (
	"errors"

	"github.com/eider-dns/eider/store/record"
)

// Visibility reports whether a reader may see the changes of a zone that were made as an owner. Its
// methods remove what the description of an undo reveals about other changes. A nil Visibility is
// that of a reader who sees everything.
type Visibility func(zone record.Name, owner record.OwnerID) bool

// hiddenOmissions replaces the omissions that a reader may not see.
var hiddenOmissions = omission{Subject: "data that you have no access to"}

// Attribution filters the attribution of a change in a zone.
func (v Visibility) Attribution(zone record.Name, a record.Attribution) record.Attribution {
	switch {
	case v == nil:
	case a.Details != "":
		d := decodeDetails(a.Details)
		if !v(zone, d.Owner) {
			d.Of = ""
		}
		d.Left = v.filter(d.Left, d.Owner, d.More > 0)
		d.More = 0
		a.Details = d.encode()
	case a.Undoes != "" || a.FromText:
		a.Reason = record.CutUndoDetails(a.Reason)
	}
	return a
}

// Text filters the author and the reason of a change where they are stored as one text.
func (v Visibility) Text(by string) string {
	if v == nil {
		return by
	}
	return record.CutUndoDetails(by)
}

// Entry filters the author and the reason in e.
func (v Visibility) Entry(e *ChangeEntry) {
	if v != nil && e.undo != nil {
		zone, _ := record.ParseName(e.Zone) // was formatted from a name
		e.setAttribution(v.Attribution(zone, *e.undo))
	}
}

// Omissions filters the result of an undo or a rollback.
func (v Visibility) Omissions(all Omissions) Omissions {
	if v == nil {
		return all
	}
	out := all
	out.items = nil
	out.NotUndone = nil
	out.Refused = nil
	out.ended = nil
	out.add(v.filter(all.items, all.owner, false)...)
	for _, e := range all.ended {
		if v(e.zone, all.owner) {
			out.ended = append(out.ended, e)
		} else {
			out.EndedLeases -= e.count
		}
	}
	return out
}

// Error filters an error that wraps ErrConflict. It returns other errors unchanged; they may name any
// zone of the change.
func (v Visibility) Error(err error) error {
	conflict, ok := errors.AsType[*conflictError](err)
	if !ok {
		return err
	}
	return &conflictError{v.Omissions(conflict.Omissions), conflict.format}
}

// filter returns the visible parts of the omissions of an undo. owner is that of the undone change.
// hasHidden is set if other omissions were dropped already.
func (v Visibility) filter(items []omission, owner record.OwnerID, hasHidden bool) (visible []omission) {
	for _, o := range items {
		zone, err := record.ParseName(o.Zone)
		if err != nil || !v(zone, owner) {
			hasHidden = true
			continue
		}
		if !v(zone, o.Owner) {
			o.By = ""
			o.Owner = ""
		}
		if !v(zone, "") { // it may name any record of the zone
			o.refusal = ""
		}
		visible = append(visible, o)
	}
	if hasHidden {
		visible = append(visible, hiddenOmissions)
	}
	return visible
}
