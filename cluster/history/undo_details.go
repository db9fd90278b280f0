package history

import (
	"encoding/json"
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
}

// encode omits the last omissions if they do not fit.
func (d undoDetails) encode() string {
	for listed := min(len(d.Left), maxNotUndone); ; listed-- {
		d.Left, d.More = d.Left[:listed], d.More+len(d.Left)-listed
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
	if len(d.Left)+d.More > 0 {
		parts = append(parts, "but for "+listItems(left.NotUndone, d.More))
	}
	if d.Of != "" {
		parts = append(parts, "of "+d.Of)
	}
	return strings.Join(parts, ", ")
}

// attribute marks the change of a plan as the undo of another one. id is the value for
// record.Change.Undoes, and by the author and reason of that change.
func (r *Restorer) attribute(p *Plan, id, by string) {
	details := undoDetails{Of: briefText(by), Owner: p.owner, Left: p.items}
	c := &p.Change
	c.Undoes = id
	c.Partly = len(p.items) > 0
	if featureLevel(r.View) >= record.UndoLevel {
		c.Reason, c.Details = "undo "+undoneName(id), details.encode()
		return
	}
	if details.Of == "" { // releases recognize an undo by these words
		details.Of = "an unknown author"
	}
	c.Reason = record.UndoReason(undoneName(id), details.String())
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
