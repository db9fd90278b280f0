package operator

import (
	"errors"
	"iter"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Reader is an immutable snapshot of the store, called a view, as *store.View is. The returned data
// is valid until Close. Complete provides the other methods of a view.
type Reader interface {
	Index() uint64 // last applied index
	Zone(key []byte) (record.ZoneRef, bool)
	Get(zone uint32, key []byte, t record.Type) record.Set
	ZoneOf(name record.Name) (record.Zone, bool)
	Zones() iter.Seq[record.Zone]
	Setting(id record.Setting) []byte
	ZoneSetting(apex record.Name, n record.ZoneSetting) []byte
	// NoteOf returns the comments and disabled records of an RRset.
	NoteOf(apex, owner record.Name, t record.Type) record.Note
	// Notes iterates over the RRsets of a zone that have comments or disabled records.
	Notes(apex, from record.Name) iter.Seq[store.NotedSet]
	RRsets(zone uint32, from record.Name) iter.Seq[record.RRset]
	History(apex record.Name) iter.Seq[store.Diff]
	Journal(apex record.Name, from uint32) (iter.Seq[store.Diff], bool)
	// Kept returns the retained versions of deleted and replaced zones.
	Kept() iter.Seq[store.ZoneVersion]
	// KeptOf returns the retained versions of one zone.
	KeptOf(apex record.Name) []store.ZoneVersion
	// KeptUntil returns the time at which a retained version expires.
	KeptUntil(k *store.ZoneVersion) time.Time
	// Difference compares two versions of a zone, given by their zone IDs.
	Difference(apex record.Name, from, to uint32) (store.Diff, bool)
	Digest() [32]byte
	Close()
}

// Complete converts the released interface, which cannot gain methods, to the complete one.
func Complete(v Reader) store.Reader {
	if r, ok := v.(store.Reader); ok {
		return r
	}
	return struct {
		Reader
		store.Fallback
	}{v, store.NewFallback(v.Zones())}
}

// ErrNoData: the node has just started and has no data yet.
var ErrNoData = errors.New("the node has no data yet")

// FeatureLevel returns the feature level of the cluster, or 0 if it is not set yet.
func FeatureLevel(v Reader) uint16 {
	return record.ClusterLevel(v)
}

// LookupRRset returns an RRset, without data if it does not exist, and its zone. ok is false if
// there is no such zone.
func LookupRRset(view Reader, owner record.Name, t record.Type) (set record.RRset, zone record.Zone, ok bool) {
	set = record.RRset{Owner: owner, Type: t}
	if zone, ok = record.ZoneFor(view, owner, t); ok {
		set = draft.RRsetIn(view, zone.ID, owner, t)
	}
	return set, zone, ok
}

// CommentsOf returns a function that returns the comments, owners and leases of an RRset for a zone
// file, or nil if the zone has none.
func CommentsOf(view Reader, apex record.Name) func(set *record.RRset) []string {
	if view.ZoneSetting(apex, record.ZoneNotes) == nil {
		return nil
	}
	return func(set *record.RRset) (texts []string) {
		if set.Type == record.TypeSOA && HasClaims(view, apex) {
			texts = append(texts, zonefile.HeadingsRequired)
		}
		comments := view.NoteOf(apex, set.Owner, set.Type)
		for _, c := range comments.UserComments() {
			texts = append(texts, zonefile.EscapeMarks(c.Text))
		}

		marks := ownershipComments(set, ClaimsOf(view, apex, set.Owner, set.Type))
		if len(marks) > 0 {
			texts = append(texts, zonefile.MarksHeading(set.Owner, set.Type))
		}
		return append(texts, marks...)
	}
}

// ZonesAfter iterates over the zones after an apex in canonical order, or over all zones if apex is
// empty.
func ZonesAfter(view Reader, apex record.Name) iter.Seq[record.Zone] {
	return Complete(view).ZonesAfter(apex)
}
