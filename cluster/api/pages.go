package api

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/admin/zonefilter"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Limits of a page. A page can contain fewer rows than requested, or none, although there are more:
// the list only ends if `next` is missing.
const (
	defaultPageRows = 200     // default number of rows
	maxPageRows     = 10_000  // maximum number of rows
	maxPageBytes    = 4 << 20 // total size of the rows, for large RRsets
	maxPageScan     = 100_000 // number of zones or RRsets to scan for matches
)

// rowLimit returns the requested number of rows.
func rowLimit(c *endpoint.Call) (int, error) {
	text := c.R.URL.Query().Get("limit")
	if text == "" {
		return defaultPageRows, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, endpoint.Invalidf("limit: invalid number %.40q; for example 200", text)
	}
	return min(n, maxPageRows), nil
}

// zonesPage is a page of the list of zones.
type zonesPage struct {
	Zones []admin.ZoneLine `json:"zones"`
	Next  string           `json:"next,omitempty"`
}

func (s *Server) getEiderZones(c *endpoint.Call) error {
	limit, err := rowLimit(c)
	if err != nil {
		return err
	}

	q := c.R.URL.Query()
	var after record.Name
	if text := q.Get("after"); text != "" {
		if after, err = endpoint.ParseZoneID(text); err != nil {
			return err
		}
	}

	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()

	match, err := newTextFilter(q.Get("q"))
	if err != nil {
		return err
	}
	passesFilter, err := zoneMatcher(c, view)
	if err != nil {
		return err
	}

	// The variable after advances with the scan, so the next page skips the zones that did not match.
	out := zonesPage{}
	scanned := 0
	var zones []record.Zone
	for z := range view.ZonesAfter(after) {
		scanned++
		if len(zones) == limit || scanned > maxPageScan {
			out.Next = after.String()
			break
		}
		after = z.Apex
		if match(z.Apex.String()) && passesFilter(z) {
			zones = append(zones, z)
		}
	}

	out.Zones = s.zoneLines(c, view, zones, true)
	return c.WriteJSON(http.StatusOK, out)
}

// zoneMatcher returns the filter of a request, for the zones that the caller sees in a view.
func zoneMatcher(c *endpoint.Call, view store.Reader) (func(record.Zone) bool, error) {
	filter, err := zonefilter.Parse(c.R.URL.Query())
	if err != nil {
		return nil, endpoint.Invalidf("%v", err)
	}
	if filter.Problem != "" && c.IsRestricted() {
		return nil, endpoint.Errorf(http.StatusForbidden, "problem: the health of the cluster needs the role read or admin")
	}
	if filter.Account != "" && c.IsRestricted() { // a narrow rule hides the account
		return nil, endpoint.Errorf(http.StatusForbidden, "account: this filter needs the role read or admin")
	}

	// A rule may hide the DNSKEY records, which would make a signed zone appear unsigned.
	matches, err := zonefilter.Matcher(c.R.Context(), endpoint.Unrestricted(view), filter, c.ZonesWithProblem)
	if err != nil {
		return nil, endpoint.Errorf(http.StatusServiceUnavailable, "%v", err)
	}
	return matches, nil
}

func (s *Server) getEiderZone(c *endpoint.Call, view store.Reader, z record.Zone) error {
	c.W.Header().Set("ETag", endpoint.ETag(z.Serial))
	return c.WriteJSON(http.StatusOK, s.zoneLines(c, view, []record.Zone{z}, false)[0])
}

// rrsetsPage is a page of RRsets in canonical order; the SOA comes first.
type rrsetsPage struct {
	Zone   string           `json:"zone"`
	Serial uint32           `json:"serial"`
	Index  uint64           `json:"index"` // log index of the listed state, for the parameter after of watch
	Total  int              `json:"total"` // number of RRsets in the zone; 0 while it is unknown after a start
	RRsets []endpoint.RRset `json:"rrsets"`
	Next   string           `json:"next,omitempty"`
}

func getRRsets(c *endpoint.Call) error {
	search, err := newRRsetSearch(c)
	if err != nil {
		return err
	}
	cursor, err := parseCursor(c.R.URL.Query().Get("after"))
	if err != nil {
		return err
	}
	view, z, err := c.OpenZone()
	if err != nil {
		return err
	}
	defer view.Close()
	out := rrsetsPage{Zone: z.Apex.String(), Serial: z.Serial, Total: c.ZoneLine(view, z).RRsets, RRsets: []endpoint.RRset{}}
	out.Index = view.Index()
	if end, more := search.searchZone(view, z, cursor, func(row endpoint.RRset) { out.RRsets = append(out.RRsets, row) }); more {
		out.Next = end.String()
	}
	c.W.Header().Set("ETag", endpoint.ETag(z.Serial))
	return c.WriteJSON(http.StatusOK, out)
}

// rrsetCursor is the last RRset of a page.
type rrsetCursor struct {
	owner record.Name
	t     record.Type
}

func (cursor rrsetCursor) String() string {
	return cursor.owner.String() + " " + zonefile.TypeString(cursor.t)
}

// parseCursor parses the text of a cursor.
func parseCursor(text string) (cursor rrsetCursor, err error) {
	if text == "" {
		return cursor, nil
	}
	name, typ, _ := strings.Cut(text, " ")
	t, ok := zonefile.ParseType(typ)
	if cursor.owner, err = record.ParseName(name); err != nil || !ok {
		return cursor, endpoint.Invalidf(`after: invalid position %.80q; expected the value of next, "NAME TYPE"`, text)
	}
	cursor.t = t
	return cursor, nil
}

// includes reports whether a set was on this page or an earlier one. The SOA is always first.
func (cursor rrsetCursor) includes(set *record.RRset) bool {
	if cursor.owner == "" || !set.Name.Equal(cursor.owner) {
		return false
	}
	return set.Type == record.TypeSOA || (cursor.t != record.TypeSOA && set.Type <= cursor.t)
}

// parseTypes parses a comma-separated list of record types.
func parseTypes(text string) (types []record.Type, err error) {
	if text == "" {
		return nil, nil
	}
	for word := range strings.SplitSeq(text, ",") {
		t, ok := zonefile.ParseType(strings.TrimSpace(word))
		if !ok {
			return nil, endpoint.Invalidf("type: unknown record type %.40q; for example A,AAAA", word)
		}
		types = append(types, t)
	}
	return types, nil
}

// newTextFilter returns a case-insensitive filter for texts that contain q. If q has the wildcards
// * or ?, it must match the whole text.
func newTextFilter(filter string) (func(string) bool, error) {
	switch {
	case filter == "":
		return func(string) bool { return true }, nil
	case strings.ContainsAny(filter, "*?"):
		return endpoint.NewWildcardFilter(filter)
	}
	filter = strings.ToLower(filter)
	return func(text string) bool { return strings.Contains(strings.ToLower(text), filter) }, nil
}
