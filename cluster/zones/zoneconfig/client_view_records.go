package zoneconfig

import (
	"iter"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ClientViewRecords is a view with the records that only its clients get.
type ClientViewRecords struct {
	record.ClientView
	Records []string `json:"records"` // in zone file format
	More    bool     `json:"more"`    // the list is incomplete
}

// MaxViewRecords is the maximum number of listed records of a view.
const MaxViewRecords = 10_000

// ListViewRecords returns up to limit records that only clients of a view get, in zone file format.
func ListViewRecords(view store.Reader, name string, limit int) []string {
	lines := []string{}
	for owner, v := range viewRecords(view) {
		if v.View == name {
			lines = append(lines, zonefile.FormatRR(zonefile.RR{Name: owner, Type: record.TypeView, Data: v.RDataOf()}))
			if len(lines) == limit {
				break
			}
		}
	}
	return lines
}

// viewRecords iterates over the view-specific records of all zones.
func viewRecords(view store.Reader) iter.Seq2[record.Name, record.InView] {
	return func(yield func(record.Name, record.InView) bool) {
		for owner, data := range view.InViews() {
			if v, ok := record.SplitInView(data); ok && !yield(owner, v) {
				return
			}
		}
	}
}

// CountedClientView is a view with the number of names that have view-specific records.
type CountedClientView struct {
	record.ClientView
	Names int `json:"names"` // ignored in requests
}

// CountedClientViews returns all views, sorted by name.
func CountedClientViews(view store.Reader) []CountedClientView {
	names := map[string]int{}
	lastOwner := map[string]record.Name{}
	for owner, v := range viewRecords(view) {
		if lastOwner[v.View] != owner { // the records of a name are consecutive
			lastOwner[v.View] = owner
			names[v.View]++
		}
	}
	list := []CountedClientView{}
	for _, v := range ClientViews(view) {
		list = append(list, CountedClientView{v, names[v.Name]})
	}
	return list
}

// HasViewRecords reports whether a zone has records for clients of a view.
func HasViewRecords(view store.Reader, z record.Zone, name string) bool {
	for range viewOwners(view, z, name) {
		return true
	}
	return false
}

// viewOwners iterates over the names of a zone that have records for clients of a view.
func viewOwners(view store.Reader, z record.Zone, name string) iter.Seq[record.Name] {
	return func(yield func(record.Name) bool) {
		var lastOwner record.Name
		for owner, data := range view.InViewsOf(z) {
			if v, ok := record.SplitInView(data); ok && v.View == name && owner != lastOwner {
				lastOwner = owner
				if !yield(owner) {
					return
				}
			}
		}
	}
}

// RemoveViewRecords returns the ops that remove the records of a view from a zone, so that its
// clients get the same responses as others.
func RemoveViewRecords(view store.Reader, z record.Zone, name string) (ops []record.Op) {
	everyType := record.InView{View: name, Type: record.AllInView}
	for owner := range viewOwners(view, z, name) {
		ops = append(ops, record.RemoveOp(z.Apex, owner, record.TypeView, everyType.RDataOf()))
	}
	return ops
}
