package api

import (
	"strings"
	"testing"
)

func (a testAPI) preview(query, steps string) string {
	return a.send("POST", "/changes?dry_run=1&"+query, `{"ops":[`+steps+`]}`)
}

func TestPreviewReportsConsequences(t *testing.T) {
	txt := func(do, text string) string {
		return `{"do":"` + do + `","name":"a.test.","type":"TXT","records":["\"` + text + `\""]}`
	}
	const pool = `{"do":"add","name":"www.a.test.","type":"POOL","records":["192.0.2.9"]}`
	for _, tt := range []struct {
		rule, setupQuery, setup, query, steps string
		want                                  []string
	}{
		{
			"the resulting RRset", "", "", "", www("remove", firstAddress),
			[]string{
				`"rrsets":[{"zone":"a.test.","name":"www.a.test.","type":"A","ttl":60,"records":["192.0.2.2"]`,
				"!effects", "!warnings",
			},
		},
		{"a removed RRset", "", "", "", www("delete", `"ttl":0`), []string{`"type":"A","ttl":0,"records":[]`, "!effects"}},
		{
			"a pool replaces addresses", "", "", "", pool,
			[]string{`"text":"www.a.test. A 192.0.2.2 is removed`, `"text":"www.a.test. A 192.0.2.9 is generated"`},
		},
		{"a TTL applies to all records", "", "", "", www("add", `"ttl":5,"records":["192.0.2.3"]`), []string{`"kind":"ttl"`}},
		{
			"comments go with the last record", "", www("comment", `"comments":["x"]`), "", www("delete", `"ttl":0`),
			[]string{"comments_lost"},
		},
		{"a lease is lost", "expires=1h", www("add", firstAddress), "", www("add", firstAddress), []string{"lease_lost"}},
		{
			"an owner is lost", "owner=git", www("add", firstAddress), "force=owner", www("replace", `"records":["192.0.2.3"]`),
			[]string{"owner_lost", `"overrides":[{"kind":"owner"`},
		},
		{"a second SPF record", "", txt("add", "v=spf1 -all"), "", txt("add", "v=spf1 mx -all"), []string{"several SPF records"}},
		{"a replaced SPF record", "", txt("add", "v=spf1 -all"), "", txt("replace", "v=spf1 mx -all"), []string{"!warnings"}},
		{
			"all warnings", "", "", "",
			txt("add", "BEGIN PRIVATE KEY") + `,{"do":"add","name":"a.test.","type":"MX","records":["1 none.a.test."]}`,
			[]string{"do not publish", "has no A or AAAA"},
		},
		{"an @ is no view", "", "", "", `{"do":"add","name":"intra@office.a.test.","type":"A",` + firstAddress + `}`, []string{"422 {"}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := newTestAPI(t)
			if tt.setup != "" {
				a.change(tt.setupQuery, tt.setup)
			}
			a.expect(a.preview(tt.query, tt.steps), tt.want...)
		})
	}
}

func TestOverridesAreListedAndSeparate(t *testing.T) {
	every := []string{`"owner":"git"`, `"owner":"dhcp"`, `"guard":"www A"`, `"guard":"removals`}
	for _, tt := range []struct {
		query string
		want  string
	}{
		{"", `"override_required"`},
		{"force=owner", `"error":"cannot remove the last`},
		{"force=guard", `"error":"cannot change pc`},
		{"force=owner,guard", "200 {"},
		{"force=1", "200 {"},
		{"force=owners", "422 {"},
	} {
		t.Run(tt.query, func(t *testing.T) {
			a := newTestAPI(t)
			a.change("owner=git", www("add", firstAddress))
			a.change("owner=dhcp", `{"do":"add","name":"pc.a.test.","type":"A",`+firstAddress+`}`)
			a.change("", `{"do":"set-zone","name":"a.test.","settings":{"guard":"www A, removals<10%"}}`)
			steps := www("delete", `"ttl":0`) + `,{"do":"delete","name":"pc.a.test.","type":"A"}`
			previewed := a.preview(tt.query, steps)
			applied := a.send("POST", "/changes?"+tt.query, `{"ops":[`+steps+`]}`)
			a.expect(previewed, tt.want)
			a.expect(applied, tt.want, "!preview")
			if strings.HasPrefix(previewed, "409") {
				a.expect(previewed, append(every, `"preview":{"status":"OK"`)...)
				a.expect(applied, every...)
			} else if strings.HasPrefix(previewed, "200") {
				a.expect(previewed, every...)
			}
		})
	}
}

func TestGuardsAllowNewLeasedRecords(t *testing.T) {
	a := newTestAPI(t)
	a.change("", `{"do":"set-zone","name":"a.test.","settings":{"guard":"www A"}}`)
	a.change("", www("add", `"expires":"1h","records":["192.0.2.3"]`))
	a.expect(a.preview("", www("add", `"expires":"1h",`+firstAddress)), "409 {", `"kind":"guard"`)
}

func TestImportOfTypedText(t *testing.T) {
	const head = "@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n"
	for _, tt := range []struct{ rule, path, file, want string }{
		{"a zone in Unicode", "m%C3%BCller.example/import", head, `"zone":"xn--mller-kva.example."`},
		{"a text is not cut", "b.test/import", head + "_dmarc TXT v=DMARC1; p=reject\n", `"problems":[{"line":3,"column":20`},
		{"nor in a merge", "a.test/import?mode=merge", "_dmarc TXT v=DMARC1; p=reject\n", "put the whole text in quotes"},
		{"unless it is lenient", "b.test/import?lenient=1", head + "_dmarc TXT v=DMARC1; p=reject\n", "dropped"},
		{"a preview has all warnings", "a.test/import?mode=merge&dry_run=1", "@ TXT \"v=spf1 +all\"\n", "lets anyone send"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := newTestAPI(t)
			a.expect(a.send("POST", "/zones/"+tt.path, tt.file), tt.want)
		})
	}
}

func TestImportListsOverrides(t *testing.T) {
	a := newTestAPI(t)
	a.change("owner=git", www("add", firstAddress))
	a.change("", `{"do":"set-zone","name":"a.test.","settings":{"guard":"www A"}}`)
	const file = "@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n"
	for _, query := range []string{"dry_run=1", ""} {
		a.expect(a.send("POST", "/zones/a.test/import?"+query, file), "409 {", `"owner":"git"`, `"guard":"www A"`)
	}
}

func TestCommentsOnGeneratedAddressesAreListed(t *testing.T) {
	a := newTestAPI(t)
	a.change("", `{"do":"add","name":"www.a.test.","type":"POOL","records":["192.0.2.9"]}`)
	a.change("", www("comment", `"comments":["rack 8"]`))
	for _, query := range []string{"", "&name=www.a.test.&type=A", "&q=rack"} {
		a.expect(a.send("GET", "/zones/a.test/rrsets?details=1"+query, ""), "rack 8")
	}
}

func TestRemarkOmitsWhatOtherMembersDescribe(t *testing.T) {
	a := newTestAPI(t)
	a.change("", www("remove", firstAddress))
	a.change("owner=git", `{"do":"add","name":"app.a.test.","type":"A",`+firstAddress+`}`)
	a.expect(a.send("POST", "/zones/a.test/rollback?serial=1&dry_run=1", ""), `"other_owners":1`, "--force", `!"remark":"records of`)
}
