package history

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// An undo has one attribution for all its zones, and describes other changes and other zones. It
// stores that description apart from its reason, so that it can be filtered for each reader.

// undoDetails is the content of record.Attribution.Details.
type undoDetails struct {
	Of    string         `json:"of"`              // the author and the reason of the undone change
	Owner record.OwnerID `json:"owner,omitempty"` // as which that change was made
	Left  []omission     `json:"left,omitempty"`
	More  int            `json:"more,omitempty"` // number of further omissions

	// Steps lists the further changes of a batch: each number is that much lower than the previous one.
	Steps []uint64 `json:"steps,omitempty"`
}

// undoneRefs returns the changes that a change has undone, in the form of record.Attribution.Undoes.
func undoneRefs(a *record.Attribution) []string {
	if a.Undoes == "" {
		return nil
	}

	refs := []string{a.Undoes}
	number, err := strconv.ParseUint(strings.TrimPrefix(a.Undoes, "#"), 10, 64)
	if err != nil || a.Details == "" { // the ID of an unconfirmed change, or an undo by a release before 1.0.0
		return refs
	}

	for _, step := range decodeDetails(a.Details).Steps {
		number -= step
		refs = append(refs, record.ChangeRef(number))
	}
	return refs
}

// encode omits the last omissions if they do not fit.
func (d undoDetails) encode() string {
	for listed := min(len(d.Left), maxNotUndone); ; listed-- {
		d.More += len(d.Left) - listed
		d.Left = d.Left[:listed]

		encoded, _ := json.Marshal(d) // cannot fail
		if len(encoded) <= record.MaxDetails || listed == 0 {
			return string(encoded)
		}
	}
}

func decodeDetails(encoded string) (d undoDetails) {
	_ = json.Unmarshal([]byte(encoded), &d) // invalid details are not shown
	return d
}

func (d undoDetails) String() string {
	var left Omissions
	left.add(d.Left...)
	var parts []string
	switch count := len(d.Steps); {
	case count == 1:
		parts = append(parts, "and 1 earlier change")
	case count > 1:
		parts = append(parts, fmt.Sprintf("and %d earlier changes", count))
	}
	if len(d.Left)+d.More > 0 {
		parts = append(parts, "but for "+listItems(left.NotUndone, d.More))
	}
	if d.Of != "" {
		parts = append(parts, "of "+d.Of)
	}
	return strings.Join(parts, ", ")
}

// attribute marks the change of a plan as the undo of another one. id is the value for
// record.Change.Undoes, and by the author and reason of that change. For a batch, numbers has those of
// all its changes, newest first.
func (r *Restorer) attribute(p *Plan, id, by string, numbers ...uint64) {
	details := undoDetails{Of: briefText(by), Owner: p.owner, Left: p.items}
	c := &p.Change
	for i := 1; i < len(numbers); i++ {
		details.Steps = append(details.Steps, numbers[i-1]-numbers[i])
	}

	c.Undoes = id
	c.Partly = len(p.items) > 0
	c.Reason = "undo " + undoneName(id)
	c.Details = details.encode()
}

// undoneName returns record.Attribution.Undoes as users know it.
func undoneName(id string) string { return strings.Replace(id, "#", "change ", 1) }

// withDetails returns an attribution whose reason includes the details, for display.
func withDetails(a record.Attribution) record.Attribution {
	if a.Details == "" {
		return a
	}
	if details := decodeDetails(a.Details).String(); details != "" {
		name := "undo " + undoneName(a.Undoes)
		// The details end with the author of the undone change, to whom the note would seem to belong.
		sudo, reason := cutSudoNote(strings.TrimPrefix(a.Reason, name))
		a.Reason = record.JoinReasons(sudo, name+" "+details+reason)
	}
	a.Details = ""
	return a
}

// briefText returns the author and the reason of a change for the description of another one.
func briefText(by string) string { return record.Shorten(record.CutUndoDetails(by), record.MaxBy) }
