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

// DumpOf returns the writer for the zone file of a zone, with its comments, owners and leases.
func DumpOf(view store.Reader, apex record.Name) (dump zonefile.Dump) {
	if view.ZoneSetting(apex, record.ZoneAttributesID) == nil {
		return dump
	}

	dump.Comments = func(set *record.RRset) (texts []string) {
		annotation := view.AnnotationOf(apex, set.Name, set.Type)
		for _, c := range annotation.UserComments() {
			texts = append(texts, c.Text)
		}
		return texts
	}
	if HasOwnerships(view, apex) {
		dump.Ownerships = func(set *record.RRset) record.Ownerships { return view.OwnershipsOf(apex, set.Name, set.Type) }
	}
	return dump
}
