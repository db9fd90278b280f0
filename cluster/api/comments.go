package api

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/powerdns"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// eiderComments returns the comments of an RRset.
func eiderComments(view operator.Reader, apex, owner record.Name, t record.Type) (out []endpoint.Comment) {
	note := view.NoteOf(apex, owner, t)
	for _, c := range note.UserComments() {
		r := endpoint.Comment{Text: c.Text, By: c.Account}
		if c.Time > 0 && c.Time <= maxJSONTime {
			r.Time = time.Unix(int64(c.Time), 0).UTC()
		}
		out = append(out, r)
	}
	return out
}

// maxJSONTime is the last time that JSON can represent, at the end of the year 9999.
const maxJSONTime = 253402300799

// commentOp returns the op of a comment step. Comments that exist already keep their time and
// author. isCreated is true if another step adds records to the RRset.
func commentOp(c *endpoint.Call, view operator.Reader, b *opBody, isCreated bool) (op record.Op, err error) {
	owner, t, err := parseOwnerAndType(b.Name, b.Type)
	if err != nil {
		return op, err
	}
	z, _ := record.ZoneFor(view, owner, t) // if it does not exist and no step creates it, the state machine rejects the change
	set, _, _ := operator.LookupRRset(view, owner, t)
	note := view.NoteOf(z.Apex, owner, t)
	visible, originals := powerdns.SplitComments(note.Comments)
	if len(set.Data) == 0 && len(note.Disabled) == 0 && len(b.Comments) > 0 && !isCreated {
		inViews := ""
		if set, _, _ := operator.LookupRRset(view, owner, record.TypeView); len(set.Data) > 0 {
			inViews = fmt.Sprintf("; records of a view have the type VIEW, and the name %s@VIEW in commands", strings.TrimSuffix(owner.String(), "."))
		}
		return op, endpoint.Invalidf("%s %s: cannot comment on an RRset that does not exist%s", owner, b.Type, inViews)
	}
	updated := make([]record.Comment, 0, len(b.Comments)+len(originals))
	for _, text := range b.Comments {
		if i := slices.IndexFunc(visible, func(old record.Comment) bool { return old.Text == text }); i >= 0 {
			updated = append(updated, visible[i])
		} else if text != "" {
			updated = append(updated, record.Comment{Account: c.Caller.Who, Text: text})
		}
	}
	op, err = record.NoteOp(z.Apex, owner, t, set.TTL, append(updated, originals...), nil)
	if err != nil {
		return op, endpoint.Invalidf("%s %s: %v", owner, b.Type, err)
	}
	return op, nil
}
