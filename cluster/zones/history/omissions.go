package history

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// An undo or a rollback restores what it safely can, and must tell the user about the rest. An
// *omission* is an RRset, a setting or a zone that it leaves as it is: because a later change has
// written it, or because the cluster would refuse to restore it. Some records are only counted:
// those of other owners and of DHCP hosts, and those whose leases have ended.
//
// For example, change 7 has set the addresses of www and mail, and change 8 has set that of www
// again. The undo of change 7 restores mail. Its result has a note that www was not reverted. If
// change 8 had set both, nothing would be left to restore, and the undo would fail with
// [ErrConflict].
//
// An omission can name data and authors that a restricted caller may not see. So [Omissions] also
// keeps the parts of its texts, from which [Visibility.Omissions] builds a filtered copy.

// Omissions describes what an undo or a rollback does not restore.
type Omissions struct {
	NotUndone   []string `json:"not_undone,omitempty"`   // RRsets and settings that stay as they are because of later changes
	OtherOwners int      `json:"other_owners,omitempty"` // number of records that a rollback leaves alone because of their owners
	Hosts       int      `json:"hosts,omitempty"`        // number of records of DHCP hosts that stay as they are now
	AbsentHosts int      `json:"absent_hosts,omitempty"` // number of records of DHCP hosts that do not return
	EndedLeases int      `json:"ended_leases,omitempty"` // number of records that are not restored because their leases have ended
	Incomplete  bool     `json:"incomplete,omitempty"`   // the history lacks changes of attributes that a rollback should revert

	Refused []refusedItem `json:"refused,omitempty"` // the items of NotUndone that the cluster would refuse to restore

	items []omission     // the source of each text in NotUndone
	ended []endedLeases  // EndedLeases by zone, in an undo, which may have several zones
	owner record.OwnerID // the owner on whose behalf the undone change was made
}

// refusedItem is the reason why an RRset, a setting or a zone cannot be restored.
type refusedItem struct {
	Item   string `json:"item"` // its text in Omissions.NotUndone
	Reason string `json:"reason"`
}

// endedLeases counts records of a zone whose leases have ended.
type endedLeases struct {
	zone  record.Name
	count int
}

// omission is an RRset, a setting or a zone that stays as it is. The history stores it with the
// undo ([undoDetails]).
type omission struct {
	Zone    string         `json:"zone"`
	Subject string         `json:"subject"`         // an RRset, a setting or the zone, for display
	By      string         `json:"by,omitempty"`    // the author and the reason of the later change
	Owner   record.OwnerID `json:"owner,omitempty"` // the owner on whose behalf the later change was made

	refusal string // why the cluster would refuse to restore it; empty if that is not the reason
}

func (o omission) String() string {
	if o.By == "" {
		return o.Subject
	}
	return o.Subject + " (" + o.By + ")"
}

func (om *Omissions) add(items ...omission) {
	for _, o := range items {
		om.items = append(om.items, o)
		om.NotUndone = append(om.NotUndone, o.String())
		if reason := record.ParseMessage(o.refusal).Detail; reason != "" { // omits the advice, which would not fit an undo
			om.Refused = append(om.Refused, refusedItem{o.String(), reason})
		}
	}
}

func (om *Omissions) addEndedLeases(zone record.Name, count int) {
	if count > 0 {
		om.ended = append(om.ended, endedLeases{zone, count})
		om.EndedLeases = om.EndedLeases + count
	}
}

// clipped returns a copy of om. Later additions to either do not affect the other.
func (om *Omissions) clipped() Omissions {
	out := *om
	out.items = slices.Clip(om.items)
	out.NotUndone = slices.Clip(om.NotUndone)
	out.Refused = slices.Clip(om.Refused)
	out.ended = slices.Clip(om.ended)
	return out
}

// Annotate returns the result of the change with a note about the omissions.
func (om *Omissions) Annotate(res record.Result) record.Result {
	if res.HasSerialWarning() { // this warning is expected, since an earlier serial is never restored
		res.Reason = ""
	}
	if note := om.note(); note != "" && res.Status != record.Refused {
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
func (om *Omissions) listNotUndone() string { return listItems(om.NotUndone, 0) }

// listItems returns the first items as text. more is the number of further items.
func listItems(items []string, more int) string {
	listed := items[:min(len(items), maxNotUndone)]
	more += len(items) - len(listed)
	if more > 0 {
		listed = append(slices.Clip(listed), fmt.Sprintf("%d more", more))
	}
	return strings.Join(listed, ", ")
}

// explainNotUndone returns the end of a sentence, such as "was changed again: ...". It lists the
// items of NotUndone, and the reasons why they stay.
func (om *Omissions) explainNotUndone() string {
	var refusals []string
	for _, r := range om.Refused {
		if len(refusals) < maxRefusals && !slices.Contains(refusals, r.Reason) {
			refusals = append(refusals, r.Reason)
		}
	}
	if len(refusals) == 0 {
		return "was changed again: " + om.listNotUndone()
	}
	return "was changed again or cannot be restored: " + om.listNotUndone() + "; " + strings.Join(refusals, "; ")
}

// note describes all omissions for the user. It returns "" if there are none.
func (om *Omissions) note() string {
	var notes []string
	if len(om.NotUndone) > 0 {
		notes = append(notes, "not reverted, since it "+om.explainNotUndone())
	}
	if om.OtherOwners > 0 {
		notes = append(notes, fmt.Sprintf("records of other owners that were not rolled back: %d; "+
			"to include them, use --owner NAME or --force", om.OtherOwners))
	}
	if om.Hosts > 0 {
		notes = append(notes, fmt.Sprintf("records of DHCP hosts that were kept: %d", om.Hosts))
	}
	if om.AbsentHosts > 0 {
		notes = append(notes, fmt.Sprintf("records of DHCP hosts that were not restored: %d", om.AbsentHosts))
	}
	if om.EndedLeases > 0 {
		notes = append(notes, fmt.Sprintf("records that were removed or not restored, since their lease has ended: %d", om.EndedLeases))
	}
	if om.Incomplete {
		notes = append(notes, "some changes of owners and comments are no longer in the history, and were not reverted")
	}
	return strings.Join(notes, "; ")
}

// ErrConflict is wrapped by the error of an undo that later changes prevent.
var ErrConflict = errors.New("later changes prevent the undo")

// conflictError is an [ErrConflict]. It keeps the omissions, and formats its text on demand, so
// that [Visibility.Error] can remove those that a caller may not see.
type conflictError struct {
	Omissions
	format func(*Omissions) error
}

func (e *conflictError) Error() string   { return e.format(&e.Omissions).Error() }
func (e *conflictError) Unwrap() []error { return []error{ErrConflict, e.format(&e.Omissions)} }
