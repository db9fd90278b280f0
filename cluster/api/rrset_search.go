package api

import (
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// rrsetSearch selects the RRsets of a page.
type rrsetSearch struct {
	match func(string) bool
	types []record.Type // empty: all types except generated records
	name  record.Name   // only this owner name; empty: all names
	limit int

	found, scanned, size int
}

// newRRsetSearch returns the search for the query parameters of a request.
func newRRsetSearch(c *endpoint.Call) (*rrsetSearch, error) {
	limit, err := rowLimit(c)
	if err != nil {
		return nil, err
	}
	q := c.R.URL.Query()
	types, err := parseTypes(q.Get("type"))
	if err != nil {
		return nil, err
	}
	match, err := newTextFilter(q.Get("q"))
	if err != nil {
		return nil, err
	}
	w := &rrsetSearch{match: match, types: types, limit: limit}
	if text := q.Get("name"); text != "" {
		if w.name, err = endpoint.ParseAbsoluteName("name", text); err != nil {
			return nil, err
		}
	}
	return w, nil
}

// searchZone calls add for each match in a zone after a cursor. If the page is full, more is true
// and end is the cursor for the next page.
func (w *rrsetSearch) searchZone(view operator.Reader, z record.Zone, cursor rrsetCursor, add func(endpoint.RRset)) (end rrsetCursor, more bool) {
	from := cursor.owner
	if from == "" && !w.name.Equal(z.Apex) { // at the apex, the SOA must come first
		from = w.name
	}
	hasNotes := view.ZoneSetting(z.Apex, record.ZoneNotes) != nil
	sets := view.RRsets(z.ID, from)
	if len(w.types) == 0 { // an explicit type also selects generated records
		sets = draft.GeneratedIn(view, z.Apex).Without(z.Apex, sets)
	}
	for set, addresses := range draft.Written(sets) {
		if w.name != "" && !set.Owner.Equal(w.name) {
			break
		}
		if len(set.Data) == 0 || cursor.covers(&set) {
			continue
		}
		if w.scanned++; w.found == w.limit || w.scanned > maxPageScan || w.size > maxPageBytes {
			return cursor, true
		}
		if cursor = (rrsetCursor{set.Owner, set.Type}); len(w.types) > 0 && !slices.Contains(w.types, set.Type) {
			continue
		}
		row := endpoint.NewRRset(set)
		row.Answered = endpoint.GeneratedAddresses(view, &set, addresses)
		if hasNotes {
			row.Comments = eiderComments(view, z.Apex, set.Owner, set.Type)
		}
		if !w.match(row.Name) && !slices.ContainsFunc(row.Records, w.match) && !slices.ContainsFunc(row.Comments, func(r endpoint.Comment) bool { return w.match(r.Text) }) {
			continue
		}
		for _, data := range row.Records {
			w.size += len(data)
		}
		w.found++
		add(row)
	}
	return cursor, false
}

// foundPage is a page of matches in all zones, zone by zone in canonical order.
type foundPage struct {
	RRsets []foundRRset `json:"rrsets"`
	Next   string       `json:"next,omitempty"`
}

// foundRRset is an RRset with its zone.
type foundRRset struct {
	Zone      string `json:"zone"`
	Secondary bool   `json:"secondary,omitempty"` // the zone can only be changed at its primaries
	endpoint.RRset
}

// getAllRRsets searches all zones.
func getAllRRsets(c *endpoint.Call) error {
	w, err := newRRsetSearch(c)
	if err != nil {
		return err
	}
	text, rest, _ := strings.Cut(c.R.URL.Query().Get("after"), " ")
	cursor, err := parseCursor(rest)
	if err != nil {
		return err
	}
	var from record.Name
	if text != "" {
		if from, err = endpoint.ParseZoneID(text); err != nil {
			return err
		}
	}
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()
	out := foundPage{RRsets: []foundRRset{}}
	searchZone := func(z record.Zone) bool {
		secondary := view.ZoneSetting(z.Apex, record.ZoneSecondary) != nil
		end, more := w.searchZone(view, z, cursor, func(row endpoint.RRset) {
			out.RRsets = append(out.RRsets, foundRRset{z.Apex.String(), secondary, row})
		})
		if cursor = (rrsetCursor{}); more {
			if out.Next = z.Apex.String(); end.owner != "" {
				out.Next += " " + end.String()
			}
		}
		return !more && c.R.Context().Err() == nil
	}
	if w.name != "" {
		if z, ok := view.ZoneOf(w.name); ok {
			searchZone(z)
		}
		return c.WriteJSON(http.StatusOK, out)
	}
	if z, ok := view.ZoneOf(from); ok && from != "" && z.Apex.Equal(from) && !searchZone(z) {
		return c.WriteJSON(http.StatusOK, out)
	}
	cursor = rrsetCursor{} // the zone of the cursor may have been deleted
	for z := range operator.ZonesAfter(view, from) {
		if !searchZone(z) {
			break
		}
	}
	return c.WriteJSON(http.StatusOK, out)
}
