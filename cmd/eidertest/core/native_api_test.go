package core_test

import (
	"archive/zip"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
	"github.com/eider-dns/eider/zonefile"
)

// nativeAPI has the steps of TestNativeAPI, which share a cluster.
type nativeAPI struct{ NativeAPI }

// The native API supports the common operator tasks.
func TestNativeAPI(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	a := &nativeAPI{NativeAPI{Cluster: c, Token: token}}
	t.Run("concurrent edits", a.concurrentEdits)
	t.Run("pagination", a.pagination)
	t.Run("history", a.history)
	t.Run("settings and nodes", a.settings)
	t.Run("import", a.imports)
	t.Run("watch", a.watches)
	t.Run("export", a.exports)
	t.Run("queries", a.queries)
}

// Two edits conflict only on the same RRset. The loser receives the current records and their
// author.
func (a *nativeAPI) concurrentEdits(t *testing.T) {
	const www = `{"ops":[{"do":"replace","name":"desk.zone.test.","type":"A","ttl":60,"records":["%"]}],` +
		`"expect":[{"name":"desk.zone.test.","type":"A","records":%%}]}`
	edit := func(to, from string) string {
		return strings.Replace(strings.Replace(www, "%%", from, 1), "%", to, 1)
	}

	var result struct {
		Zones []struct{ Serial uint32 }
		Diff  []struct{ By string }
	}

	a.Request(t, 200, "POST", "changes", edit("192.0.2.1", "null"), nil)
	a.Request(t, 200, "POST", "changes?wait=all", edit("192.0.2.2", `["192.0.2.1"]`), &result, "Eider-Reason", "CHG-1")
	require.Len(t, result.Diff, 1, "result of the change")
	assert.Equal(t, "token robot: CHG-1", result.Diff[0].By)

	a.Request(t, 200, "POST", "changes",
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

	// The loser of a conflict receives the current records.
	for _, dry := range []string{"", "?dry_run=1"} {
		var rejected refusal
		a.Request(t, 412, "POST", "changes"+dry, edit("192.0.2.3", `["192.0.2.1"]`), &rejected)
		now := rejected.Now.RRsets
		require.Len(t, now, 1, "conflict response")
		assert.Equal(t, "desk.zone.test.", now[0].Name)
		assert.Equal(t, "192.0.2.2", now[0].Records[0])
		assert.Equal(t, "token robot: CHG-1", now[0].By)
	}

	// A conflict on the serial returns the current one.
	var rejected refusal
	a.Request(t, 412, "POST", "changes",
		`{"ops":[{"do":"delete","name":"desk.zone.test.","type":"A"}],"expect":[{"zone":"zone.test.","serial":1}]}`, &rejected)
	now := rejected.Now.Zones
	require.Len(t, now, 1, "conflict on an old serial")
	assert.Equal(t, result.Zones[0].Serial+1, now[0].Serial)

	// All errors are reported with their positions.
	a.Request(t, 422, "POST", "changes",
		`{"ops":[{"do":"add","name":"a.zone.test.","type":"A","records":["192.0.2.300"]},`+
			`{"do":"delete","name":"b.zone.test.","type":"A"},{"do":"swap","name":"c.zone.test."}],"expect":[{"zone":"zone.test."}]}`,
		&rejected)
	require.Len(t, rejected.Errors, 3)
	assert.Regexp(t, `^expect\[0\]: `, rejected.Errors[0])
	assert.Regexp(t, `^ops\[0\]: `, rejected.Errors[1])
	assert.Regexp(t, `^ops\[2\]: `, rejected.Errors[2])

	a.Request(t, 200, "POST", "changes",
		`{"ops":[{"do":"replace","name":"post.zone.test.","type":"CNAME","records":["desk.zone.test."]},`+
			`{"do":"delete","name":"post.zone.test.","type":"A"}]}`,
		nil)
}

// With any page size, each zone and RRset is listed once, in canonical order. Searches work across
// pages.
func (a *nativeAPI) pagination(t *testing.T) {
	var ops []string
	for _, name := range []string{"b.page.test.", "a.page.test.", "page.test.", "x.a.page.test.", "*.page.test."} {
		ops = append(ops,
			fmt.Sprintf(`{"do":"add","name":%q,"type":"A","records":["192.0.2.1"]},`+
				`{"do":"add","name":%[1]q,"type":"TXT","records":["\"Some text\""]}`,
				name))
	}

	a.Request(t, 200, "POST", "changes?wait=all", `{"ops":[{"do":"create-zone","name":"page.test."},`+strings.Join(ops, ",")+`]}`, nil)

	t.Run("RRsets of a zone", func(t *testing.T) {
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
				a.Request(t, 200, "GET", "zones/page.test/rrsets?"+query+"&after="+url.QueryEscape(after), "", &p)
				require.Equal(t, 12, p.Total)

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
		assert.Equal(t, want, strings.Join(unpaged, ","))

		for limit := 1; limit <= 5; limit += 2 {
			assert.Equal(t, unpaged, walk("limit="+strconv.Itoa(limit)), "%d at a time", limit)
		}

		for _, tt := range []struct {
			query string
			want  int
		}{
			{query: "q=x.a", want: 2},
			{query: "q=SOME", want: 5},
			{query: "q=192.0.2.1&limit=2", want: 5},
			{query: "type=A,SOA", want: 6},
			{query: "q=some*&type=TXT", want: 0},
			{query: "q=a.page*", want: 2},
		} {
			assert.Len(t, walk(tt.query), tt.want, tt.query)
		}
	})

	t.Run("record types", func(t *testing.T) {
		var types []struct {
			Type, Example string
			Parts         []struct{ What string }
		}

		a.Request(t, 200, "GET", "types", "", &types)
		for _, kind := range types {
			if kind.Type == "MX" {
				require.Len(t, kind.Parts, 2)
				assert.Equal(t, "a preference from 0 to 65535", kind.Parts[0].What)
				assert.NotEmpty(t, kind.Example)
			}
		}
		assert.GreaterOrEqual(t, len(types), 60)
	})

	t.Run("zones", func(t *testing.T) {
		var zones []string
		for after := ""; ; {
			var p struct {
				Zones []struct {
					Name, By string
					RRsets   int
				}
				Next string
			}

			a.Request(t, 200, "GET", "zones?limit=1&after="+after, "", &p)
			for _, z := range p.Zones {
				zones = append(zones, z.Name)
				assert.NotZero(t, z.RRsets, "zone %+v", z)
				assert.NotEmpty(t, z.By, "zone %+v", z)
			}

			after = p.Next
			if after == "" {
				break
			}
		}
		assert.Equal(t, []string{"page.test.", "zone.test."}, zones)
	})

	t.Run("RRsets of all zones", func(t *testing.T) {
		searchAllZones := func(limit int) (found []string) { // page.test and zone.test
			for after := ""; ; {
				var p struct {
					RRsets []struct{ Zone, Name, Type string }
					Next   string
				}

				a.Request(t, 200, "GET", fmt.Sprintf("rrsets?type=SOA,NS&limit=%d&after=%s", limit, url.QueryEscape(after)), "", &p)
				for _, set := range p.RRsets {
					found = append(found, set.Zone+set.Name+set.Type)
				}
				after = p.Next
				if after == "" {
					return found
				}
			}
		}

		all := searchAllZones(100)
		assert.Len(t, all, 4, "across zones")
		assert.Equal(t, all, searchAllZones(1))
		assert.Equal(t, all, searchAllZones(2))
	})

	assert.NotEmpty(t, a.Request(t, 200, "GET", "zones/page.test", "", nil).Get("ETag"), "a zone has no ETag")

	a.Request(t, 404, "GET", "zones/none.test/rrsets", "", nil)
	a.Request(t, 422, "GET", "zones/page.test/rrsets?limit=none", "", nil)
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
func (a *nativeAPI) history(t *testing.T) {
	type page struct {
		Changes []zoneChange
		Next    uint64
	}

	type result struct {
		Zones []struct{ Serial uint32 }
		Diff  []zoneChange
	}

	a.Request(t, 200, "POST", "changes", `{"ops":[{"do":"create-zone","name":"past.test."}]}`, nil)
	serials := []uint32{}
	for i := range 4 {
		var d result
		a.Request(t, 200, "POST", "changes?wait=all",
			fmt.Sprintf(`{"ops":[{"do":"replace","name":"www.past.test.","type":"A","ttl":60,"records":["192.0.2.%d"]}],`+
				`"reason":"step %[1]d"}`,
				i+1),
			&d)

		serials = append(serials, d.Zones[0].Serial)
	}

	t.Run("changes are listed page by page", func(t *testing.T) {
		for _, path := range []string{
			"zones/past.test/history?",
			"changes?since=2026-01-01T00:00:00Z&by=ROBOT&",
			"changes?name=WWW.past.test&type=a&until=2200-01-01T00:00:00Z&",
		} {
			var all []zoneChange
			for before := uint64(0); ; {
				var p page
				a.Request(t, 200, "GET", path+fmt.Sprintf("limit=1&diff=1&before=%d", before), "", &p)
				all = append(all, p.Changes...)
				before = p.Next
				if before == 0 || len(all) == 4 {
					break
				}
			}

			for i, e := range all[:4] {
				want := fmt.Sprintf("token robot: step %d", 4-i)
				assert.Equal(t, "past.test.", e.Zone, "%s: change %d is %+v", path, i, e)
				assert.Equal(t, want, e.By, "%s: change %d is %+v", path, i, e)
				assert.Equal(t, serials[3-i], e.To, "%s: change %d is %+v", path, i, e)
				assert.GreaterOrEqual(t, len(e.Changes), 3, "%s: change %d is %+v", path, i, e)
			}
		}
	})

	t.Run("difference between two serials", func(t *testing.T) {
		var diff zoneChange
		a.Request(t, 200, "GET", fmt.Sprintf("zones/past.test/diff?from=%d&to=%d", serials[0], serials[2]), "", &diff)
		assert.Equal(t, 1, diff.Removed)
		assert.Equal(t, 1, diff.Added)
		assert.Equal(t, serials[0], diff.From)
		assert.Equal(t, serials[2], diff.To)
	})

	t.Run("invalid parameters", func(t *testing.T) {
		a.Request(t, 422, "GET", "zones/past.test/diff?from=77", "", nil)
		a.Request(t, 422, "GET", "changes?type=CHEESE", "", nil)
	})

	t.Run("a dry run includes the warnings of zone check", func(t *testing.T) {
		var warned struct{ Diff []struct{ Warnings []string } }
		a.Request(t, 200, "POST", "changes?dry_run=1",
			`{"ops":[{"do":"add","name":"past.test.","type":"MX","records":["10 nobody.past.test."]}]}`, &warned)
		require.Len(t, warned.Diff, 1, "MX target without an address")
		require.Len(t, warned.Diff[0].Warnings, 1)
		assert.Contains(t, warned.Diff[0].Warnings[0], "which has no A or AAAA")
	})

	t.Run("rollback", func(t *testing.T) {
		rollback := fmt.Sprintf("zones/past.test/rollback?serial=%d", serials[1])
		for _, dry := range []string{"&dry_run=1", "&wait=all"} {
			var d result
			a.Request(t, 200, "POST", rollback+dry, "", &d, "Eider-Reason", "was better", "If-Match", fmt.Sprintf(`"%d"`, serials[3]))
			require.Len(t, d.Diff, 1, "rollback%s", dry)
			assert.Equal(t, 1, d.Diff[0].Added, "rollback%s", dry)
			assert.Equal(t, fmt.Sprintf("token robot: rollback to %d: was better", serials[1]), d.Diff[0].By, "rollback%s", dry)
		}

		a.Request(t, 412, "POST", rollback, "", nil, "If-Match", `"1"`)
		var p struct{ RRsets []struct{ Records []string } }
		a.Request(t, 200, "GET", "zones/past.test/rrsets?type=A", "", &p)
		assert.Equal(t, "192.0.2.2", p.RRsets[0].Records[0], "after the rollback")
	})

	t.Run("a deleted zone keeps its history", func(t *testing.T) {
		a.Request(t, 200, "POST", "changes?wait=all", `{"ops":[{"do":"delete-zone","name":"past.test."}]}`, nil)
		var deleted []struct{ Zone string }
		a.Request(t, 200, "GET", "deleted", "", &deleted)
		require.Len(t, deleted, 1, "deleted zones")
		assert.Equal(t, "past.test.", deleted[0].Zone)

		var deletedHistory page
		a.Request(t, 200, "GET", "zones/past.test/history?limit=1", "", &deletedHistory)
		assert.True(t, deletedHistory.Changes[0].Deleted, "last change of a deleted zone: %+v", deletedHistory)
	})

	t.Run("undelete", func(t *testing.T) {
		a.Request(t, 200, "POST", "zones/past.test/undelete?dry_run=1", "", nil)
		a.Request(t, 404, "GET", "zones/past.test", "", nil)
		a.Request(t, 200, "POST", "zones/past.test/undelete?wait=all", "", nil)
		a.Request(t, 200, "GET", "zones/past.test", "", nil)
		a.Request(t, 409, "POST", "zones/past.test/undelete", "", nil)
	})
}

// Zone settings and cluster members can be managed as with the commands.
func (a *nativeAPI) settings(t *testing.T) {
	value := func(key string) (found string) {
		var z struct {
			Settings []struct{ Key, Value, Help string }
		}
		a.Request(t, 200, "GET", "zones/zone.test/settings", "", &z)

		for _, s := range z.Settings {
			if s.Key == key {
				found = s.Value
			}
			assert.NotEmpty(t, s.Help, "setting %s has no help text", s.Key)
		}
		return found
	}

	a.Request(t, 200, "PATCH", "zones/zone.test/settings?dry_run=1", `{"serial":"unixtime"}`, nil)
	assert.Equal(t, "increment", value("serial"), "setting after a dry run")

	a.Request(t, 200, "PATCH", "zones/zone.test/settings?wait=all", `{"serial":"unixtime","journal":"count:5"}`, nil)
	a.Request(t, 200, "PATCH", "zones/zone.test/settings?wait=all", `{"journal":null}`, nil)
	assert.Equal(t, "unixtime", value("serial"))
	assert.NotContains(t, value("journal"), "count:5,", "setting after a reset")

	a.Request(t, 422, "PATCH", "zones/zone.test/settings", `{"serials":"unixtime"}`, nil)
	a.Request(t, 404, "PATCH", "zones/none.test/settings", `{"serial":"unixtime"}`, nil)

	t.Run("members", func(t *testing.T) {
		var m struct{ Nodes []struct{ Voter bool } }
		a.Request(t, 200, "GET", "members", "", &m)
		require.Len(t, m.Nodes, 3)
		assert.True(t, m.Nodes[0].Voter)

		a.Request(t, 200, "POST", "members/transfer?id=1", "", nil)
		a.Request(t, 404, "POST", "members/sing", "", nil)
	})
}

// An import preview lists the warnings. The import is conditional on the previewed serial, whether
// or not it fits into one change.
func (a *nativeAPI) imports(t *testing.T) {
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
		{name: "new zone", mode: "replace", file: file("www A 192.0.2.2", "www A 192.0.2.3"), removed: 0, added: 4, total: 4, whole: true},
		{name: "replace with a difference", mode: "replace", file: file("www A 192.0.2.2"), removed: 1, added: 0, total: 4},
		{name: "merge", mode: "merge", file: "www 60 A 192.0.2.9\nmail A 192.0.2.5\n", removed: 1, added: 3, total: 5},
		{name: "merge without changes", mode: "merge", file: "mail A 192.0.2.5\n", removed: 0, added: 0, total: 5},
		{name: "too large for one change", mode: "replace", file: file(large...), removed: 3, added: 12000, total: 12003, whole: true},
	} {
		before := ""
		path := "zones/in.test/import?mode=" + tt.mode
		var preview, applied result
		header := a.Request(t, 200, "POST", path+"&dry_run=1", tt.file, &preview)
		if len(preview.Diff) > 0 {
			before = header.Get("ETag")
		}
		a.Request(t, 200, "POST", path+"&wait=all", tt.file, &applied, "If-Match", before)
		assert.True(t, preview.DryRun, tt.name)
		assert.False(t, applied.DryRun, tt.name)
		assert.Equal(t, tt.whole, preview.Whole, tt.name)
		assert.Equal(t, tt.whole, applied.Whole, tt.name)

		removed := 0
		added := 0
		for _, d := range preview.Diff {
			removed += d.Removed
			added += d.Added
		}
		assert.Equal(t, tt.removed, removed, tt.name)
		assert.Equal(t, tt.added, added, tt.name)

		var p struct{ Total int }
		a.Request(t, 200, "GET", "zones/in.test/rrsets?limit=1", "", &p)
		assert.Equal(t, tt.total, p.Total, tt.name)
	}

	t.Run("warnings have positions", func(t *testing.T) {
		var warned result
		a.Request(t, 200, "POST", "zones/in.test/import?dry_run=1", file("a 60 A 192.0.2.1", "a 90 A 192.0.2.2"), &warned)
		require.Len(t, warned.Warnings, 2)
		assert.Equal(t, 6, warned.Warnings[0].Line)
		assert.NotZero(t, warned.Warnings[0].Column)
		assert.Contains(t, warned.Warnings[1].Text, "more than half")
	})

	t.Run("errors have positions", func(t *testing.T) {
		var rejected result
		a.Request(t, 422, "POST", "zones/in.test/import", file("a A 192.0.2.300", "b A 192.0.2.1", "c MX mail"), &rejected)
		require.Len(t, rejected.Errors, 2)
		assert.Regexp(t, "^line 5:", rejected.Errors[0])
		assert.Regexp(t, "^line 7:", rejected.Errors[1])

		a.Request(t, 422, "POST", "zones/in.test/import", file("$INCLUDE /etc/hosts"), &rejected)
	})

	t.Run("a retry is not applied again", func(t *testing.T) {
		for _, records := range [][]string{large[:3], large} { // applied as a difference, and as a full load
			var first, retried struct{ Index uint64 }
			key := []string{"Idempotency-Key", fmt.Sprint(len(records))}
			a.Request(t, 200, "POST", "zones/in.test/import", file(records...), &first, key...)
			a.Request(t, 200, "POST", "changes", `{"ops":[{"do":"delete","name":"h1.in.test.","type":"A"}]}`, nil)
			a.Request(t, 200, "POST", "zones/in.test/import", file(records...), &retried, key...)
			assert.Equal(t, first.Index, retried.Index)
		}
	})

	t.Run("unmet conditions and unknown modes are refused", func(t *testing.T) {
		a.Request(t, 412, "POST", "zones/in.test/import", file("a A 192.0.2.1"), nil, "If-Match", `"1"`)
		a.Request(t, 404, "POST", "zones/none.test/import?mode=merge", "a 60 A 192.0.2.1\n", nil)
		a.Request(t, 409, "POST", "zones/in.test/import?mode=create", file(), nil)
		a.Request(t, 422, "POST", "zones/in.test/import?mode=mix", file(), nil)
	})
}

// An export is one archive with a valid zone file for each zone.
func (a *nativeAPI) exports(t *testing.T) {
	files := func(method, path, body string) (names []string) {
		status, text, _ := APIClient{T: t, Node: a.Cluster.Nodes[0], Token: a.Token}.Do(method, "/eider/v1/"+path, body)
		require.Equal(t, 200, status, "%s %s: %s", method, path, text)

		archive, err := zip.NewReader(strings.NewReader(text), int64(len(text)))
		require.NoError(t, err)
		for _, f := range archive.File {
			names = append(names, f.Name)
			r, err := f.Open()
			require.NoError(t, err)
			sum, err := zonefile.Read(r, zonefile.Options{}, nil)
			require.NoError(t, err, f.Name)
			assert.GreaterOrEqual(t, sum.Records, 2, f.Name)
		}

		return names
	}

	a.Request(t, 200, "POST", "changes?wait=all",
		`{"ops":[{"do":"create-zone","name":"a_b.export.test."},{"do":"create-zone","name":"a\\/b.export.test."}]}`, nil)
	got := files("GET", "export?q=export.test", "")
	distinctNames := [][]string{
		{"a_b.export.test.zone", "a_b.export.test-2.zone"},
		{"a_b.export.test.zone", "a__b.export.test.zone"},
	}
	assert.Contains(t, distinctNames, got, "export by search")

	got = files("POST", "export", `{"zones":["zone.test.","page.test"]}`)
	assert.Equal(t, []string{"zone.test.zone", "page.test.zone"}, got, "export by name")

	a.Request(t, 404, "POST", "export", `{"zones":["none.test."]}`, nil)
}

// Queries are counted only for the requested zone, and only during the request.
func (a *nativeAPI) queries(t *testing.T) {
	a.Request(t, 422, "GET", "zones/zone.test/queries?for=1h", "", nil)
	testenv.Until(t, "the queries of a zone", func() bool {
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
					for _, n := range a.Cluster.Nodes {
						_, _ = n.Ask("udp", name, dns.TypeAAAA) // some arrive before counting starts
					}
				}
			}
		}()

		a.Request(t, 200, "GET", "zones/zone.test/queries?for=1s", "", &got)
		<-sent
		return got.Queries > 0 && len(got.Names) == 1 && got.Names[0].Of == "www.zone.test. AAAA" &&
			got.Names[0].Queries == got.Queries && len(got.Rcodes) == 1
	})
}
