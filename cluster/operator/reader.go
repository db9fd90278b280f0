package operator

import (
	"errors"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ErrNoData: the node has just started and has no data yet.
var ErrNoData = errors.New("the node has no data yet")

// LookupRRset returns an RRset, without data if it does not exist, and its zone. ok is false if
// there is no such zone.
func LookupRRset(view store.Reader, owner record.Name, t record.Type) (set record.RRset, zone record.Zone, ok bool) {
	set = record.RRset{Name: owner, Type: t}
	if zone, ok = record.ZoneFor(view, owner, t); ok {
		set = draft.RRsetIn(view, zone.ID, owner, t)
	}
	return set, zone, ok
}

// CommentsOf returns a function that returns the comments, owners and leases of an RRset for a zone
// file, or nil if the zone has none.
func CommentsOf(view store.Reader, apex record.Name) func(set *record.RRset) []string {
	if view.ZoneSetting(apex, record.ZoneAttributesID) == nil {
		return nil
	}
	return func(set *record.RRset) (texts []string) {
		if set.Type == record.TypeSOA && HasOwnerships(view, apex) {
			texts = append(texts, zonefile.HeadingsRequired)
		}
		comments := view.AnnotationOf(apex, set.Name, set.Type)
		for _, c := range comments.UserComments() {
			texts = append(texts, zonefile.EscapeMarks(c.Text))
		}

		marks := ownershipComments(set, view.OwnershipsOf(apex, set.Name, set.Type))
		if len(marks) > 0 {
			texts = append(texts, zonefile.MarksHeading(set.Name, set.Type))
		}
		return append(texts, marks...)
	}
}
