package api_test

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
	"github.com/eider-dns/eider/zonefile"
)

// nativeAPI is a client for /eider/v1 that rotates over three nodes.
type nativeAPI struct {
	c        *eidertest.Cluster
	token    string
	requests int
}

// request sends a request to the next node, checks the status and decodes the response.
func (o *nativeAPI) request(t *testing.T, status int, method, path, body string, into any, headers ...string) http.Header {
	t.Helper()
	o.requests++
	got, text, header := APIClient{T: t, Node: o.c.Nodes[o.requests%3], Token: o.token}.Do(method, "/eider/v1/"+path, body, headers...)
	if got != status {
		t.Fatalf("%s %s %s: %d %s, want %d", method, path, body, got, text, status)
	}
	if into != nil {
		Must(t, json.Unmarshal([]byte(text), into))
	}
	return header
}

// The native API supports the common operator tasks.
func TestCoreNativeAPI(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	o := &nativeAPI{c: c, token: token}
	t.Run("concurrent edits", o.concurrentEdits)
	t.Run("pagination", o.pagination)
	t.Run("history", o.history)
	t.Run("settings and nodes", o.settings)
	t.Run("import", o.imports)
	t.Run("watch", o.watches)
	t.Run("export", o.exports)
	t.Run("queries", o.queries)
}

// Two edits conflict only on the same RRset. The loser receives the current records and their
// author.
func (o *nativeAPI) concurrentEdits(t *testing.T) {
	const www = `{"ops":[{"do":"replace","name":"desk.zone.test.","type":"A","ttl":60,"records":["%"]}],` +
		`"expect":[{"name":"desk.zone.test.","type":"A","records":%%}]}`
	edit := func(to, from string) string {
		return strings.Replace(strings.Replace(www, "%%", from, 1), "%", to, 1)
	}
	var result struct {
		Zones []struct{ Serial uint32 }
		Diff  []struct{ By string }
	}
	o.request(t, 200, "POST", "changes", edit("192.0.2.1", "null"), nil)
	o.request(t, 200, "POST", "changes?wait=all", edit("192.0.2.2", `["192.0.2.1"]`), &result, "Eider-Reason", "CHG-1")
	if len(result.Diff) != 1 || result.Diff[0].By != "token robot: CHG-1" {
		t.Errorf("result of the change: %+v", result)
	}
	o.request(t, 200, "POST", "changes",
		`{"ops":[{"do":"add","name":"post.zone.test.","type":"A","records":["192.0.2.9"]}],`+
			`"expect":[{"name":"post.zone.test.","type":"A","records":[]}]}`,
		nil)
	type refusal struct {
		Errors []string
		Now    struct {
			Zones []struct {
				Zone   string
				Serial uint32
			}
			RRsets []struct {
				Name, Type, By string
				Records        []string
			}
		}
	}
	for _, dry := range []string{"", "?dry_run=1"} {
		var rejected refusal
		o.request(t, 412, "POST", "changes"+dry, edit("192.0.2.3", `["192.0.2.1"]`), &rejected)
		now := rejected.Now.RRsets
		if len(now) != 1 || now[0].Name != "desk.zone.test." || now[0].Records[0] != "192.0.2.2" || now[0].By != "token robot: CHG-1" {
			t.Errorf("conflict response: %+v", rejected)
		}
	}
	var rejected refusal
	o.request(t, 412, "POST", "changes",
		`{"ops":[{"do":"delete","name":"desk.zone.test.","type":"A"}],"expect":[{"zone":"zone.test.","serial":1}]}`, &rejected)
	if now := rejected.Now.Zones; len(now) != 1 || now[0].Serial != result.Zones[0].Serial+1 {
		t.Errorf("conflict on an old serial: %+v, after %+v", rejected, result)
	}
	o.request(t, 422, "POST", "changes",
		`{"ops":[{"do":"add","name":"a.zone.test.","type":"A","records":["192.0.2.300"]},`+
			`{"do":"delete","name":"b.zone.test.","type":"A"},{"do":"swap","name":"c.zone.test."}],"expect":[{"zone":"zone.test."}]}`,
		&rejected)
	if len(rejected.Errors) != 3 || !strings.HasPrefix(rejected.Errors[0], "expect[0]: ") ||
		!strings.HasPrefix(rejected.Errors[1], "ops[0]: ") || !strings.HasPrefix(rejected.Errors[2], "ops[2]: ") {
		t.Errorf("want all errors with their positions, got %q", rejected.Errors)
	}
	o.request(t, 200, "POST", "changes",
		`{"ops":[{"do":"replace","name":"post.zone.test.","type":"CNAME","records":["desk.zone.test."]},`+
			`{"do":"delete","name":"post.zone.test.","type":"A"}]}`,
		nil)
}

// With any page size, each zone and RRset is listed once, in canonical order. Searches work across
// pages.
func (o *nativeAPI) pagination(t *testing.T) {
	var ops []string
	for _, name := range []string{"b.page.test.", "a.page.test.", "page.test.", "x.a.page.test.", "*.page.test."} {
		ops = append(ops,
			fmt.Sprintf(`{"do":"add","name":%q,"type":"A","records":["192.0.2.1"]},`+
				`{"do":"add","name":%[1]q,"type":"TXT","records":["\"Some text\""]}`,
				name))
	}
	o.request(t, 200, "POST", "changes?wait=all", `{"ops":[{"do":"create-zone","name":"page.test."},`+strings.Join(ops, ",")+`]}`, nil)
	type page struct {
		Total  int
		RRsets []struct {
			Name, Type string
			Records    []string
		}
		Next string
	}
	walk := func(query string) (names []string) {
		for after := ""; ; {
			var p page
			o.request(t, 200, "GET", "zones/page.test/rrsets?"+query+"&after="+url.QueryEscape(after), "", &p)
			if p.Total != 12 {
				t.Fatalf("total is %d RRsets", p.Total)
			}
			for _, set := range p.RRsets {
				names = append(names, set.Name+" "+set.Type)
			}
			after = p.Next
			if after == "" {
				return names
			}
		}
	}
	unpaged := walk("")
	want := "page.test. SOA,page.test. A,page.test. NS,page.test. TXT,*.page.test. A,*.page.test. " +
		"TXT,a.page.test. A,a.page.test. TXT,x.a.page.test. A,x.a.page.test. TXT,b.page.test. A,b.page.test. TXT"
	if got := strings.Join(unpaged, ","); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for limit := 1; limit <= 5; limit += 2 {
		if got := walk("limit=" + strconv.Itoa(limit)); !slices.Equal(got, unpaged) {
			t.Errorf("%d at a time: %q", limit, got)
		}
	}
	for _, tt := range []struct {
		query string
		want  int
	}{{"q=x.a", 2}, {"q=SOME", 5}, {"q=192.0.2.1&limit=2", 5}, {"type=A,SOA", 6}, {"q=some*&type=TXT", 0}, {"q=a.page*", 2}} {
		if got := walk(tt.query); len(got) != tt.want {
			t.Errorf("%s: %q, want %d", tt.query, got, tt.want)
		}
	}
	var types []struct {
		Type, Example string
		Parts         []struct{ What string }
	}
	o.request(t, 200, "GET", "types", "", &types)
	for _, kind := range types {
		if kind.Type == "MX" && (len(kind.Parts) != 2 || kind.Parts[0].What != "a preference from 0 to 65535" || kind.Example == "") {
			t.Errorf("MX is described as %+v, want two parts, the preference first, and an example", kind)
		}
	}
	if len(types) < 60 {
		t.Errorf("only %d types are listed", len(types))
	}
	var zones []string
	for after := ""; ; {
		var p struct {
			Zones []struct {
				Name, By string
				RRsets   int
			}
			Next string
		}
		o.request(t, 200, "GET", "zones?limit=1&after="+after, "", &p)
		for _, z := range p.Zones {
			zones = append(zones, z.Name)
			if z.RRsets == 0 || z.By == "" {
				t.Errorf("the zone is listed as %+v, want RRsets and an author", z)
			}
		}
		after = p.Next
		if after == "" {
			break
		}
	}
	if !slices.Equal(zones, []string{"page.test.", "zone.test."}) {
		t.Errorf("zones %q", zones)
	}
	searchAllZones := func(limit int) (found []string) { // page.test and zone.test
		for after := ""; ; {
			var p struct {
				RRsets []struct{ Zone, Name, Type string }
				Next   string
			}
			o.request(t, 200, "GET", fmt.Sprintf("rrsets?type=SOA,NS&limit=%d&after=%s", limit, url.QueryEscape(after)), "", &p)
			for _, set := range p.RRsets {
				found = append(found, set.Zone+set.Name+set.Type)
			}
			after = p.Next
			if after == "" {
				return found
			}
		}
	}
	if all := searchAllZones(100); len(all) != 4 || !slices.Equal(searchAllZones(1), all) || !slices.Equal(searchAllZones(2), all) {
		t.Errorf("across zones: %q, with limit 1: %q", all, searchAllZones(1))
	}
	if header := o.request(t, 200, "GET", "zones/page.test", "", nil); header.Get("ETag") == "" {
		t.Error("a zone has no ETag")
	}
	o.request(t, 404, "GET", "zones/none.test/rrsets", "", nil)
	o.request(t, 422, "GET", "zones/page.test/rrsets?limit=none", "", nil)
}

// zoneChange is the effect of one change on a zone.
type zoneChange struct {
	Zone, By       string
	Index          uint64
	From, To       uint32
	Removed, Added int
	Deleted, Again bool
	Changes        []struct{ Sign, Owner, Type, RData string }
}

// Changes are listed per zone and across zones. Rollback and undelete work, also as dry runs.
func (o *nativeAPI) history(t *testing.T) {
	type page struct {
		Changes []zoneChange
		Next    uint64
	}
	type result struct {
		Zones []struct{ Serial uint32 }
		Diff  []zoneChange
	}
	o.request(t, 200, "POST", "changes", `{"ops":[{"do":"create-zone","name":"past.test."}]}`, nil)
	serials := []uint32{}
	for i := range 4 {
		var d result
		o.request(t, 200, "POST", "changes?wait=all",
			fmt.Sprintf(`{"ops":[{"do":"replace","name":"www.past.test.","type":"A","ttl":60,"records":["192.0.2.%d"]}],`+
				`"reason":"step %[1]d"}`,
				i+1),
			&d)
		serials = append(serials, d.Zones[0].Serial)
	}
	for _, path := range []string{
		"zones/past.test/history?",
		"changes?since=2026-01-01T00:00:00Z&by=ROBOT&",
		"changes?name=WWW.past.test&type=a&until=2200-01-01T00:00:00Z&",
	} {
		var all []zoneChange
		for before := uint64(0); ; {
			var p page
			o.request(t, 200, "GET", path+fmt.Sprintf("limit=1&diff=1&before=%d", before), "", &p)
			all = append(all, p.Changes...)
			before = p.Next
			if before == 0 || len(all) == 4 {
				break
			}
		}
		for i, e := range all[:4] {
			want := fmt.Sprintf("token robot: step %d", 4-i)
			if e.Zone != "past.test." || e.By != want || e.To != serials[3-i] || len(e.Changes) < 3 {
				t.Errorf("%s: change %d is %+v, want %s", path, i, e, want)
			}
		}
	}
	var diff zoneChange
	o.request(t, 200, "GET", fmt.Sprintf("zones/past.test/diff?from=%d&to=%d", serials[0], serials[2]), "", &diff)
	if diff.Removed != 1 || diff.Added != 1 || diff.From != serials[0] || diff.To != serials[2] {
		t.Errorf("diff is %+v", diff)
	}
	o.request(t, 422, "GET", "zones/past.test/diff?from=77", "", nil)
	o.request(t, 422, "GET", "changes?type=CHEESE", "", nil)
	var warned struct{ Diff []struct{ Warnings []string } } // a dry run includes the warnings of `eider zone check`
	o.request(t, 200, "POST", "changes?dry_run=1",
		`{"ops":[{"do":"add","name":"past.test.","type":"MX","records":["10 nobody.past.test."]}]}`, &warned)
	if len(warned.Diff) != 1 || len(warned.Diff[0].Warnings) != 1 ||
		!strings.Contains(warned.Diff[0].Warnings[0], "which has no A or AAAA") {
		t.Errorf("MX target without an address: %+v", warned)
	}
	rollback := fmt.Sprintf("zones/past.test/rollback?serial=%d", serials[1])
	for _, dry := range []string{"&dry_run=1", "&wait=all"} {
		var d result
		o.request(t, 200, "POST", rollback+dry, "", &d, "Eider-Reason", "was better", "If-Match", fmt.Sprintf(`"%d"`, serials[3]))
		if len(d.Diff) != 1 || d.Diff[0].Added != 1 || d.Diff[0].By != fmt.Sprintf("token robot: rollback to %d: was better", serials[1]) {
			t.Errorf("rollback%s: %+v", dry, d)
		}
	}
	o.request(t, 412, "POST", rollback, "", nil, "If-Match", `"1"`)
	var p struct{ RRsets []struct{ Records []string } }
	o.request(t, 200, "GET", "zones/past.test/rrsets?type=A", "", &p)
	if p.RRsets[0].Records[0] != "192.0.2.2" {
		t.Errorf("after the rollback: %+v", p)
	}
	o.request(t, 200, "POST", "changes?wait=all", `{"ops":[{"do":"delete-zone","name":"past.test."}]}`, nil)
	var deleted []struct{ Zone string }
	o.request(t, 200, "GET", "deleted", "", &deleted)
	if len(deleted) != 1 || deleted[0].Zone != "past.test." {
		t.Errorf("deleted zones: %+v", deleted)
	}
	var deletedHistory page
	o.request(t, 200, "GET", "zones/past.test/history?limit=1", "", &deletedHistory)
	if !deletedHistory.Changes[0].Deleted {
		t.Errorf("last change of a deleted zone: %+v", deletedHistory)
	}
	o.request(t, 200, "POST", "zones/past.test/undelete?dry_run=1", "", nil)
	o.request(t, 404, "GET", "zones/past.test", "", nil)
	o.request(t, 200, "POST", "zones/past.test/undelete?wait=all", "", nil)
	o.request(t, 200, "GET", "zones/past.test", "", nil)
	o.request(t, 409, "POST", "zones/past.test/undelete", "", nil)
}

// Zone settings and cluster members can be managed as with the commands.
func (o *nativeAPI) settings(t *testing.T) {
	value := func(key string) (found string) {
		var z struct {
			Settings []struct{ Key, Value, Help string }
		}
		o.request(t, 200, "GET", "zones/zone.test/settings", "", &z)
		for _, s := range z.Settings {
			if s.Key == key {
				found = s.Value
			}
			if s.Help == "" {
				t.Errorf("setting %s has no help text", s.Key)
			}
		}
		return found
	}
	o.request(t, 200, "PATCH", "zones/zone.test/settings?dry_run=1", `{"serial":"unixtime"}`, nil)
	if got := value("serial"); got != "increment" {
		t.Errorf("setting after a dry run: %q", got)
	}
	o.request(t, 200, "PATCH", "zones/zone.test/settings?wait=all", `{"serial":"unixtime","journal":"count:5"}`, nil)
	o.request(t, 200, "PATCH", "zones/zone.test/settings?wait=all", `{"journal":null}`, nil)
	if got := value("serial"); got != "unixtime" {
		t.Errorf("the setting is %q", got)
	}
	if got := value("journal"); strings.Contains(got, "count:5,") {
		t.Errorf("setting after a reset: %q", got)
	}
	o.request(t, 422, "PATCH", "zones/zone.test/settings", `{"serials":"unixtime"}`, nil)
	o.request(t, 404, "PATCH", "zones/none.test/settings", `{"serial":"unixtime"}`, nil)
	var m struct{ Nodes []struct{ Voter bool } }
	o.request(t, 200, "GET", "members", "", &m)
	if len(m.Nodes) != 3 || !m.Nodes[0].Voter {
		t.Errorf("members are %+v", m)
	}
	o.request(t, 200, "POST", "members/transfer?id=1", "", nil)
	o.request(t, 404, "POST", "members/sing", "", nil)
}

// An import preview lists the warnings. The import is conditional on the previewed serial, whether
// or not it fits into one change.
func (o *nativeAPI) imports(t *testing.T) {
	type result struct {
		DryRun   bool `json:"dry_run"`
		Whole    bool
		Diff     []zoneChange
		Warnings []struct {
			Line, Column int
			Text         string
		}
		Errors []string
	}
	file := func(records ...string) string {
		return "$TTL 300\n@ SOA ns.in.test. h.in.test. 7 3600 600 86400 300\n@ NS ns.in.test.\nns A 192.0.2.1\n" +
			strings.Join(records, "\n") + "\n"
	}
	large := make([]string, 12000)
	for i := range large {
		large[i] = fmt.Sprintf("h%d A 192.0.2.1", i)
	}
	for _, tt := range []struct {
		name, mode, file      string
		removed, added, total int
		whole                 bool
	}{
		{"new zone", "replace", file("www A 192.0.2.2", "www A 192.0.2.3"), 0, 4, 4, true},
		{"replace with a difference", "replace", file("www A 192.0.2.2"), 1, 0, 4, false},
		{"merge", "merge", "www 60 A 192.0.2.9\nmail A 192.0.2.5\n", 1, 3, 5, false},
		{"merge without changes", "merge", "mail A 192.0.2.5\n", 0, 0, 5, false},
		{"too large for one change", "replace", file(large...), 3, 12000, 12003, true},
	} {
		before := ""
		path := "zones/in.test/import?mode=" + tt.mode
		var preview, applied result
		header := o.request(t, 200, "POST", path+"&dry_run=1", tt.file, &preview)
		if len(preview.Diff) > 0 {
			before = header.Get("ETag")
		}
		o.request(t, 200, "POST", path+"&wait=all", tt.file, &applied, "If-Match", before)
		if !preview.DryRun || applied.DryRun || preview.Whole != tt.whole || applied.Whole != tt.whole {
			t.Errorf("%s: dry run has whole=%+v", tt.name, preview.Whole)
		}
		removed := 0
		added := 0
		for _, d := range preview.Diff {
			removed = removed + d.Removed
			added = added + d.Added
		}
		if removed != tt.removed || added != tt.added {
			t.Errorf("%s: -%d +%d, want -%d +%d", tt.name, removed, added, tt.removed, tt.added)
		}
		var p struct{ Total int }
		o.request(t, 200, "GET", "zones/in.test/rrsets?limit=1", "", &p)
		if p.Total != tt.total {
			t.Errorf("%s: %d RRsets, want %d", tt.name, p.Total, tt.total)
		}
	}
	var warned result
	o.request(t, 200, "POST", "zones/in.test/import?dry_run=1", file("a 60 A 192.0.2.1", "a 90 A 192.0.2.2"), &warned)
	if w := warned.Warnings; len(w) != 2 || w[0].Line != 6 || w[0].Column == 0 || !strings.Contains(w[1].Text, "more than half") {
		t.Errorf("warnings are %+v", warned.Warnings)
	}
	o.request(t, 422, "POST", "zones/in.test/import", file("a A 192.0.2.300", "b A 192.0.2.1", "c MX mail"), &warned)
	if len(warned.Errors) != 2 || !strings.HasPrefix(warned.Errors[0], "line 5:") || !strings.HasPrefix(warned.Errors[1], "line 7:") {
		t.Errorf("errors are %q", warned.Errors)
	}
	o.request(t, 422, "POST", "zones/in.test/import", file("$INCLUDE /etc/hosts"), &warned)
	for _, records := range [][]string{large[:3], large} { // applied as a difference, and as a full load
		var first, retried struct{ Index uint64 }
		key := []string{"Idempotency-Key", fmt.Sprint(len(records))}
		o.request(t, 200, "POST", "zones/in.test/import", file(records...), &first, key...)
		o.request(t, 200, "POST", "changes", `{"ops":[{"do":"delete","name":"h1.in.test.","type":"A"}]}`, nil)
		o.request(t, 200, "POST", "zones/in.test/import", file(records...), &retried, key...)
		if retried.Index != first.Index {
			t.Errorf("retry committed at index %d, want %d", retried.Index, first.Index)
		}
	}
	o.request(t, 412, "POST", "zones/in.test/import", file("a A 192.0.2.1"), nil, "If-Match", `"1"`)
	o.request(t, 404, "POST", "zones/none.test/import?mode=merge", "a 60 A 192.0.2.1\n", nil)
	o.request(t, 409, "POST", "zones/in.test/import?mode=create", file(), nil)
	o.request(t, 422, "POST", "zones/in.test/import?mode=mix", file(), nil)
}

// An export is one archive with a valid zone file for each zone.
func (o *nativeAPI) exports(t *testing.T) {
	files := func(method, path, body string) (names []string) {
		status, text, _ := APIClient{T: t, Node: o.c.Nodes[0], Token: o.token}.Do(method, "/eider/v1/"+path, body)
		if status != 200 {
			t.Fatalf("%s %s: got %d %s, want 200", method, path, status, text)
		}
		archive, err := zip.NewReader(strings.NewReader(text), int64(len(text)))
		Must(t, err)
		for _, f := range archive.File {
			names = append(names, f.Name)
			r, err := f.Open()
			Must(t, err)
			sum, err := zonefile.Read(r, zonefile.Options{}, nil)
			if err != nil || sum.Records < 2 {
				t.Errorf("%s has %d records: %v", f.Name, sum.Records, err)
			}
		}
		return names
	}
	o.request(t, 200, "POST", "changes?wait=all",
		`{"ops":[{"do":"create-zone","name":"a_b.export.test."},{"do":"create-zone","name":"a\\/b.export.test."}]}`, nil)
	got := files("GET", "export?q=export.test", "")
	if !slices.Equal(got, []string{"a_b.export.test.zone", "a_b.export.test-2.zone"}) &&
		!slices.Equal(got, []string{"a_b.export.test.zone", "a__b.export.test.zone"}) {
		t.Errorf("export by search: %q", got)
	}
	got = files("POST", "export", `{"zones":["zone.test.","page.test"]}`)
	if !slices.Equal(got, []string{"zone.test.zone", "page.test.zone"}) {
		t.Errorf("export by name: %q", got)
	}
	o.request(t, 404, "POST", "export", `{"zones":["none.test."]}`, nil)
}

// Queries are counted only for the requested zone, and only during the request.
func (o *nativeAPI) queries(t *testing.T) {
	o.request(t, 422, "GET", "zones/zone.test/queries?for=1h", "", nil)
	Must(t, eidertest.Until("the queries of a zone", func() bool {
		var got struct {
			Queries       uint64
			Names, Rcodes []struct {
				Of      string
				Queries uint64
			}
		}
		sent := make(chan struct{})
		go func() {
			defer close(sent)
			for range 20 {
				for _, name := range []string{"www.zone.test.", "page.test."} {
					for _, n := range o.c.Nodes {
						_, _ = n.Ask("udp", name, dns.TypeAAAA) // some arrive before counting starts
					}
				}
			}
		}()
		o.request(t, 200, "GET", "zones/zone.test/queries?for=1s", "", &got)
		<-sent
		return got.Queries > 0 && len(got.Names) == 1 && got.Names[0].Of == "www.zone.test. AAAA" &&
			got.Names[0].Queries == got.Queries && len(got.Rcodes) == 1
	}))
}
