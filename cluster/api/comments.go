package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/powerdns"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// commentOp returns the op of a comment step. Comments that exist already keep their time and
// author. isCreated is true if another step adds records to the RRset.
func commentOp(c *endpoint.Call, view operator.Reader, b *opBody, isCreated bool) (op record.Op, err error) {
	if op, err = b.target(); err != nil {
		return op, err
	}
	owner, t := op.Owner, op.Type
	z := operator.ZoneOfRRset(view, op.Zone, owner, t) // if it does not exist and no step creates it, the state machine rejects the change
	set := operator.ReadRRset(endpoint.WithWriters(view), z, owner, t)
	comments := set.Note
	visible, originals := powerdns.SplitComments(comments.Comments)
	isGenerated := t.Address() && operator.HasAddressSource(view, z, owner)
	if !isGenerated && len(set.Data) == 0 && len(comments.Disabled) == 0 && len(b.Comments) > 0 && !isCreated {
		inViews := ""
		if set, _, _ := operator.LookupRRset(view, owner, record.TypeView); len(set.Data) > 0 {
			inViews = fmt.Sprintf("; records of a view have the type VIEW, and the name %s@VIEW in commands",
				strings.TrimSuffix(owner.String(), "."))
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
	op, err = record.NoteOp(cmp.Or(op.Zone, z.Apex), owner, t, set.TTL, append(updated, originals...), nil)
	if err != nil {
		return op, endpoint.Invalidf("%s %s: %v", owner, b.Type, err)
	}
	return op, nil
}
