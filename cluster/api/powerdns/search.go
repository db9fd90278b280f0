package powerdns

import (
	"net/http"
	"strconv"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// searchResult is a zone, record or comment.
type searchResult struct {
	ObjectType string  `json:"object_type"` // zone, record or comment
	ZoneID     string  `json:"zone_id"`
	Zone       string  `json:"zone,omitempty"` // only for records and comments
	Name       string  `json:"name"`
	Type       string  `json:"type,omitempty"`
	TTL        *uint32 `json:"ttl,omitempty"` // only for records, like disabled
	Content    string  `json:"content,omitempty"`
	Disabled   *bool   `json:"disabled,omitempty"`
}

const (
	searchTimeout    = 2 * time.Second // limits the time, since a search scans all data
	maxSearchResults = 10_000          // maximum number of results
)

func (s *server) getSearch(c *endpoint.Call) error {
	q := c.R.URL.Query()
	limit := 100
	if text := q.Get("max"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return endpoint.Invalidf("max: invalid number %.40q", text)
		}
		limit = min(n, maxSearchResults)
	}
	kind := q.Get("object_type")
	if kind != "" && kind != "all" && kind != "zone" && kind != "record" && kind != "comment" {
		return endpoint.Invalidf("object_type: invalid value %.40q; expected all, zone, record or comment", kind)
	}
	if q.Get("q") == "" {
		return endpoint.Invalidf("q: missing search text; * matches any text, ? one character")
	}
	match, err := endpoint.NewWildcardFilter(q.Get("q"))
	if err != nil {
		return err
	}
	timeout := time.NewTimer(searchTimeout)
	defer timeout.Stop()
	select {
	case s.searchSlot <- struct{}{}:
		defer func() { <-s.searchSlot }()
	case <-timeout.C:
		return endpoint.Errorf(http.StatusTooManyRequests, "another search is running; a node runs one search at a time")
	case <-c.R.Context().Done():
		return c.R.Context().Err()
	}
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()
	f := search{c: c, view: view, match: match, limit: limit, deadline: time.Now().Add(searchTimeout), results: []searchResult{}}
	all := kind == "" || kind == "all"
	f.zones, f.records, f.comments = all || kind == "zone", all || kind == "record", all || kind == "comment"
	for z := range view.Zones() {
		if !f.searchZone(z) {
			break
		}
	}
	return c.WriteJSON(http.StatusOK, f.results)
}

// search is the state of one search.
type search struct {
	c        *endpoint.Call
	view     operator.Reader
	match    func(string) bool
	limit    int
	deadline time.Time

	zones, records, comments bool // object types to include

	scanned int
	results []searchResult
}

// hasBudget reports whether the search may continue: neither the time limit nor the maximum number
// of results is reached.
func (f *search) hasBudget() bool {
	f.scanned++
	return len(f.results) < f.limit && (f.scanned%16 != 0 || time.Now().Before(f.deadline) && f.c.R.Context().Err() == nil)
}

func (f *search) add(r searchResult) {
	if len(f.results) < f.limit {
		f.results = append(f.results, r)
	}
}

// searchZone searches a zone and its content. It returns false if the search must end.
func (f *search) searchZone(z record.Zone) bool {
	id, apex := formatZoneID(z.Apex), formatName(z.Apex)
	if f.zones && f.match(apex) {
		f.add(searchResult{ObjectType: "zone", ZoneID: id, Name: apex})
	}
	if !f.hasBudget() {
		return false
	}
	if !f.records && !f.comments {
		return true
	}
	sets := annotatedRRsets(f.view, z, "")
	if !f.records {
		sets = annotationsOnly(f.view, z)
	}
	for set := range sets {
		if !f.hasBudget() {
			return false
		}
		f.searchRRset(id, apex, &set)
	}
	return true
}

func (f *search) searchRRset(id, apex string, set *annotatedRRset) {
	formatted := formatRRset(&set.RRset, &set.note, true)
	nameMatches := f.match(formatted.Name)
	for _, rec := range formatted.Records {
		if f.records && (nameMatches || f.match(rec.Content)) {
			f.add(searchResult{ObjectType: "record", ZoneID: id, Zone: apex, Name: formatted.Name, Type: formatted.Type, TTL: new(uint32(formatted.TTL.n)), Content: rec.Content, Disabled: new(rec.Disabled)})
		}
	}
	for _, comment := range formatted.Comments {
		if f.comments && (nameMatches || f.match(comment.Content)) {
			f.add(searchResult{ObjectType: "comment", ZoneID: id, Zone: apex, Name: formatted.Name, Type: formatted.Type, Content: comment.Content})
		}
	}
}
