package history

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// Omissions describes what an undo or a rollback does not restore.
type Omissions struct {
	NotUndone   []string `json:"not_undone,omitempty"`   // RRsets and settings that stay as they are because of later changes
	OtherOwners int      `json:"other_owners,omitempty"` // number of records that a rollback leaves alone because of their owners
	EndedLeases int      `json:"ended_leases,omitempty"` // number of records that are not restored because their leases have ended
	Incomplete  bool     `json:"incomplete,omitempty"`   // the history lacks changes of attributes that a rollback should revert

	Refused []refusedItem `json:"refused,omitempty"` // the items of NotUndone that the cluster would refuse to restore

	items []omission     // the fields of NotUndone
	ended []endedLeases  // the parts of EndedLeases in an undo, which may have several zones
	owner record.OwnerID // as which the undone change was made
}

// refusedItem is the reason why an RRset, a setting or a zone cannot be restored.
type refusedItem struct {
	Item   string `json:"item"` // as in not_undone
	Reason string `json:"reason"`
}

// endedLeases counts records of a zone whose leases have ended.
type endedLeases struct {
	zone  record.Name
	count int
}

// omission is a part of a zone that stays as it is. The history stores it (undoDetails).
type omission struct {
	Zone    string         `json:"zone"`
	Subject string         `json:"subject"`         // an RRset, a setting or the zone, for display
	By      string         `json:"by,omitempty"`    // the author and the reason of the later change
	Owner   record.OwnerID `json:"owner,omitempty"` // as which that change was made

	refusal string // why the cluster would refuse to restore it
}

func (o omission) String() string {
	if o.By == "" {
		return o.Subject
	}
	return o.Subject + " (" + o.By + ")"
}

func (p *Omissions) add(items ...omission) {
	for _, o := range items {
		p.items = append(p.items, o)
		p.NotUndone = append(p.NotUndone, o.String())
		if reason := record.ParseMessage(o.refusal).Detail; reason != "" { // the advice is for an ordinary change
			p.Refused = append(p.Refused, refusedItem{o.String(), reason})
		}
	}
}

func (p *Omissions) addEndedLeases(zone record.Name, count int) {
	if count > 0 {
		p.ended = append(p.ended, endedLeases{zone, count})
		p.EndedLeases = p.EndedLeases + count
	}
}

// clipped returns a copy of p to which later additions do not write.
func (p *Omissions) clipped() Omissions {
	out := *p
	out.items = slices.Clip(p.items)
	out.NotUndone = slices.Clip(p.NotUndone)
	out.Refused = slices.Clip(p.Refused)
	out.ended = slices.Clip(p.ended)
	return out
}

// Annotate returns the result of the change with a note about the omissions.
func (p *Omissions) Annotate(res record.Result) record.Result {
	if res.HasSerialNote() { // an earlier serial is never restored
		res.Reason = ""
	}
	if note := p.note(); note != "" && res.Status != record.Refused {
		res.Reason = strings.TrimSuffix(note+"; "+res.Reason, "; ")
	}
	return res
}

const (
	// maxNotUndone is the maximum number of unreverted items that are listed.
	maxNotUndone = 20
	// maxRefusals is the maximum number of refusals that are listed.
	maxRefusals = 3
)

// listNotUndone returns the first items of NotUndone as text.
func (p *Omissions) listNotUndone() string { return listItems(p.NotUndone, 0) }

// listItems returns the first items as text. more is the number of further items.
func listItems(items []string, more int) string {
	listed := items[:min(len(items), maxNotUndone)]
	more += len(items) - len(listed)
	if more > 0 {
		listed = append(slices.Clip(listed), fmt.Sprintf("%d more", more))
	}
	return strings.Join(listed, ", ")
}

// explainNotUndone returns why the items of NotUndone stay, to follow "since it".
func (p *Omissions) explainNotUndone() string {
	var refusals []string
	for _, r := range p.Refused {
		if len(refusals) < maxRefusals && !slices.Contains(refusals, r.Reason) {
			refusals = append(refusals, r.Reason)
		}
	}
	if len(refusals) == 0 {
		return "was changed again: " + p.listNotUndone()
	}
	return "was changed again or cannot be restored: " + p.listNotUndone() + "; " + strings.Join(refusals, "; ")
}

func (p *Omissions) note() string {
	var notes []string
	if len(p.NotUndone) > 0 {
		notes = append(notes, "not reverted, since it "+p.explainNotUndone())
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

// ErrConflict is wrapped by the error of an undo that later changes prevent.
var ErrConflict = errors.New("later changes prevent the undo")

// conflictError is an ErrConflict. It has the omissions in fields for Visibility.Error.
type conflictError struct {
	Omissions
	format func(*Omissions) error
}

func (e *conflictError) Error() string   { return e.format(&e.Omissions).Error() }
func (e *conflictError) Unwrap() []error { return []error{ErrConflict, e.format(&e.Omissions)} }
