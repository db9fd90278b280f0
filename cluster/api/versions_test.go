package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// testAPI is a server with the zone a.test, which delegates sub.a.test to another of its zones.
type testAPI struct {
	*testing.T
	server *Server
}

func loadTestZones(t *testing.T) *zonetest.Proposer {
	s := zonetest.NewProposer(t)
	const head = "@ 60 SOA ns. h. 1 2 3 4 5\n@ 60 NS ns.\n"
	s.LoadText("$ORIGIN a.test.\n" + head + "www 60 A 192.0.2.1\nwww 60 A 192.0.2.2\nsub 60 NS ns.sub\nns.sub 60 A 192.0.2.53\n")
	s.LoadText("$ORIGIN sub.a.test.\n" + head + "ns 60 A 192.0.2.53\n")
	return s
}

func newTestAPI(t *testing.T) testAPI {
	s := loadTestZones(t)
	return newTestAPIOf(t, s, s)
}

func newTestAPIOf(t *testing.T, proposer *zonetest.Proposer, p operator.Proposer) testAPI {
	server := newAdmin(t, admin.Options{Proposer: p, Reader: func() store.Reader { return proposer.View() }})
	return testAPI{t, New(Options{Admin: server})}
}

// send returns the status and the body of the response to a request of the Eider API.
func (a testAPI) send(method, path, body string, header ...string) string {
	r := newRequest(method, "/eider/v1"+path, body)
	w := httptest.NewRecorder()
	if len(header) == 2 {
		r.Header.Set(header[0], header[1])
	}
	a.server.ServeHTTP(w, r)
	return fmt.Sprint(w.Code, " ", w.Body)
}

// change applies steps, which must succeed.
func (a testAPI) change(query, steps string) {
	a.Helper()
	a.expect(a.send("POST", "/changes?"+query, `{"ops":[`+steps+`]}`), "200 {")
}

// expect checks that a response has each of the texts, except for those that start with "!".
func (a testAPI) expect(got string, texts ...string) {
	a.Helper()
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(got, text) == absent {
			a.Errorf("got %s\nwant present=%t: %s", got, !absent, text)
		}
	}
}

func (a testAPI) versionOfWWW() string {
	var page rrsetsPage
	response := a.send("GET", "/zones/a.test/rrsets?details=1&name=www.a.test.", "")
	if err := json.Unmarshal([]byte(response[4:]), &page); err != nil || len(page.RRsets) == 0 {
		a.Fatal(response)
	}
	return page.RRsets[0].Version
}

// www returns a step on the addresses of www.a.test.
func www(do, rest string) string {
	return fmt.Sprintf(`{"do":%q,"name":"www.a.test.","type":"A",%s}`, do, rest)
}

const firstAddress = `"records":["192.0.2.1"]`

func TestVersionCoversAllThatWasSeen(t *testing.T) {
	for _, tt := range []struct {
		rule, query, other string
		status             string
	}{
		{"other RRsets", "", `{"do":"add","name":"www.a.test.","type":"TXT","records":["\"x\""]}`, "200"},
		{"data", "", www("remove", firstAddress), "412"},
		{"TTL", "", www("add", `"ttl":5,`+firstAddress), "412"},
		{"comments", "", www("comment", `"comments":["x"]`), "412"},
		{"owner", "owner=git", www("add", firstAddress), "412"},
		{"lease", "", www("add", `"expires":"1h",`+firstAddress), "412"},
		{"disabled records", "", www("disable", firstAddress), "412"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := newTestAPI(t)
			edit := func(key, version string) string {
				return a.send("POST", "/changes", `{"ops":[`+www("add", `"records":["192.0.2.3"]`)+`],"expect":[`+
					`{"zone":"a.test.","name":"www.a.test.","type":"A","version":"`+version+`"}]}`, "Idempotency-Key", key)
			}
			seen := a.versionOfWWW()
			a.change(tt.query, tt.other)
			current := a.versionOfWWW()
			got := edit("first", seen)
			a.expect(got, tt.status+" {")
			if tt.status == "412" {
				a.expect(got, `"precondition_failed"`, `"zone":"a.test."`, current)
				a.expect(edit("second", current), "200 {")
				a.expect(edit("second", current), "200 {") // a repeated request gets its result
			}
		})
	}
}

func TestConditionsCoverSettings(t *testing.T) {
	a := newTestAPI(t)
	set := func(key, seen, value string) string {
		return a.send("POST", "/changes", `{"ops":[{"do":"set-zone","name":"a.test.","settings":{"serial":"`+value+`"}}],`+
			`"expect":[{"zone":"a.test.","settings":{"serial":"`+seen+`"}}]}`, "Idempotency-Key", key)
	}
	a.expect(set("not set", "unixtime", "dateserial"), "412 {")
	a.expect(set("first", "", "unixtime"), "200 {")
	a.expect(set("first", "", "unixtime"), "200 {")
	a.expect(set("set by another", "", "dateserial"), "412 {")
	a.expect(set("current", "unixtime", "dateserial"), "200 {")
}

func TestStepsNameTheirZone(t *testing.T) {
	a := newTestAPI(t)
	const glue = `"zone":"a.test.","name":"ns.sub.a.test.","type":"A"`
	request := `{"ops":[{"do":"delete",` + glue + `}],"expect":[{` + glue + `,"records":["192.0.2.53"]}]}`
	a.expect(a.send("POST", "/changes", request), "200 {")
	a.expect(a.send("GET", "/zones/a.test/rrsets", ""), "!192.0.2.53")
	a.expect(a.send("GET", "/zones/sub.a.test/rrsets", ""), "192.0.2.53")
	a.expect(a.send("POST", "/changes", request), "412 {", `"records":[]`)
	a.expect(a.send("POST", "/changes", `{"ops":[`+www("delete", `"zone":"sub.a.test."`)+`]}`),
		`"problems":[{"op":0,"text":"www.a.test. is not in`)
}

func TestStepsChangeAttributes(t *testing.T) {
	const both = `"records":["192.0.2.1","192.0.2.2"]`
	lease := func(duration string) string { return www("add", `"expires":"`+duration+`",`+firstAddress) }
	for _, tt := range []struct {
		rule  string
		steps []string
		want  []string
	}{
		{"disable", []string{www("disable", firstAddress)}, []string{`"records":["192.0.2.2"]`, `"disabled":["192.0.2.1"]`}},
		{"disable all", []string{www("disable", both)}, []string{`"ttl":60,"records":[]`}},
		{"enable", []string{www("disable", both), www("enable", both)}, []string{`"ttl":60,` + both, "!disabled"}},
		{"remove a disabled record", []string{www("disable", firstAddress), www("remove-disabled", firstAddress)}, []string{"!192.0.2.1"}},
		{"a lease covers one step", []string{lease("1h")}, []string{`{"record":"192.0.2.1","expires"`, `!"record":"192.0.2.2"`}},
		{"a lease is removed", []string{lease("1h"), lease("never")}, []string{"!expires"}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := newTestAPI(t)
			for _, step := range tt.steps {
				a.change("", step)
			}
			a.expect(a.send("GET", "/zones/a.test/rrsets?details=1", ""), tt.want...)
		})
	}
}

// A pool is stored with the server name of its HTTPS check.
func TestStepsFindAPoolByTheTextThatAddedIt(t *testing.T) {
	a := newTestAPI(t)
	step := func(do string) string {
		return `{"do":"` + do + `","name":"p.a.test.","type":"POOL","records":["192.0.2.9 check=https:/up"]}`
	}
	const list = "/zones/a.test/rrsets?details=1&type=POOL"
	a.change("", step("add"))

	a.change("", step("disable"))
	a.expect(a.send("GET", list, ""), `"disabled":["192.0.2.9`)

	a.change("", step("remove-disabled"))
	a.expect(a.send("GET", list, ""), "!192.0.2.9")
}

func TestStepsChangeOnlyWhatTheyName(t *testing.T) {
	type request struct{ query, step string }
	disable := www("disable", firstAddress)
	enable := www("enable", firstAddress)
	add := www("add", firstAddress)
	for _, tt := range []struct {
		rule     string
		requests []request
		status   string // of the last request
		want     string // in the RRset afterwards
	}{
		{"disabling gives no lease", []request{{"expires=1h", disable}}, "422", "!expires"},
		{"enabling gives no lease", []request{{"", disable}, {"expires=1h", enable}}, "422", "!expires"},
		{"disabling gives no owner", []request{{"owner=ci", disable}}, "200", "!owned_by"},
		{"enabling gives no owner", []request{{"", disable}, {"owner=ci", enable}}, "200", "!owned_by"},
		{"enabling a served record does nothing", []request{{"expires=1h", add}, {"", enable}}, "200", "expires"},
		{"enabling keeps a lease", []request{{"expires=1h", add}, {"", disable}, {"", enable}}, "200", "expires"},
		{"adding it twice ends the lease", []request{{"expires=1h", add}, {"", disable}, {"", add}, {"", add}}, "200", "!expires"},
		{
			"records of views cannot be disabled",
			[]request{{"", `{"do":"disable","name":"www.a.test","type":"VIEW","records":["office 60 A 10.0.0.1"]}`}},
			"422", "!disabled",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := newTestAPI(t)
			var response string
			for _, r := range tt.requests {
				response = a.send("POST", "/changes?"+r.query, `{"ops":[`+r.step+`]}`)
			}
			a.expect(response, tt.status+" {", "!does not exist")
			a.expect(a.send("GET", "/zones/a.test/rrsets?details=1", ""), tt.want)
		})
	}
}

func TestDisabledRecordsShareTheTTLOfTheirRRset(t *testing.T) {
	const second = `"records":["192.0.2.2"]`
	disable := www("disable", firstAddress)
	enable := www("enable", firstAddress)
	for _, tt := range []struct {
		rule  string
		steps []string
		want  string
	}{
		{"adding one again keeps it", []string{www("remove", second), disable, www("add", firstAddress)}, `"ttl":60,`},
		{"adding another record keeps it", []string{www("remove", second), disable, www("add", second), enable}, `"ttl":60,`},
		{"they get a later TTL", []string{disable, www("add", `"ttl":5,`+second), www("remove", second), enable}, `"ttl":5,`},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := newTestAPI(t)
			for _, step := range tt.steps {
				a.change("", step)
			}
			a.expect(a.send("GET", "/zones/a.test/rrsets?name=www.a.test.", ""), tt.want)
		})
	}
}

func TestUndoRestoresTheTTLOfDisabledRecords(t *testing.T) {
	const second = `"records":["192.0.2.2"]`
	disable := www("disable", firstAddress)
	enable := www("enable", firstAddress)
	removeSecond := www("remove", second)
	addSecond := www("add", `"ttl":999,`+second)
	setTTL := www("add", `"ttl":999,`+firstAddress)
	for _, tt := range []struct {
		rule          string
		before, later []string
		change        string
		want          int
	}{
		{"disabled afterwards", []string{removeSecond}, []string{disable}, setTTL, 60},
		{"the served record is removed", []string{disable}, []string{removeSecond}, addSecond, 60},
		{"enabled next to a stand-in", []string{removeSecond, disable}, []string{enable}, addSecond, 60},
		{"only a disabled record remains", []string{removeSecond}, []string{disable}, addSecond, 60},
		{"a later TTL stays", nil, []string{setTTL, disable}, removeSecond, 999},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := newTestAPI(t)
			for _, step := range tt.before {
				a.change("", step)
			}
			var result struct{ Diff []struct{ Change int } }
			response := a.send("POST", "/changes", `{"ops":[`+tt.change+`]}`)
			if err := json.Unmarshal([]byte(response[4:]), &result); err != nil || len(result.Diff) != 1 {
				t.Fatalf("the change returned %s, want a diff with one entry", response)
			}
			for _, step := range tt.later {
				a.change("", step)
			}
			a.expect(a.send("POST", fmt.Sprintf("/changes/%d/undo", result.Diff[0].Change), ""), "200 {")
			a.expect(a.send("GET", "/zones/a.test/rrsets?details=1&name=www.a.test.", ""), fmt.Sprintf(`"ttl":%d,`, tt.want))
		})
	}
}

func TestMergeKeepsTheTTLOfDisabledRecords(t *testing.T) {
	a := newTestAPI(t)
	a.change("", www("disable", `"records":["192.0.2.1","192.0.2.2"]`))
	a.expect(a.send("POST", "/zones/a.test/import?mode=merge", "www A 192.0.2.3\n"), "200 {")
	a.expect(a.send("GET", "/zones/a.test/rrsets?name=www.a.test.", ""), `"ttl":60,"records":["192.0.2.3"]`)
}

func TestMergeGivesItsLeaseToExactlyItsRecords(t *testing.T) {
	a := newTestAPI(t)
	for _, address := range []string{"192.0.2.3", "192.0.2.1"} { // a new record with another TTL, and an existing one
		a.expect(a.send("POST", "/zones/a.test/import?mode=merge&expires=1h", "www 5 A "+address+"\n"), "200 {")
		got := a.send("GET", "/zones/a.test/rrsets?name=www.a.test.", "")
		a.expect(got, `"record":"`+address+`"`)
		if strings.Contains(got, `"record":"192.0.2.2"`) {
			t.Errorf("a record that is not in the file has a lease: %s", got)
		}
	}
}

func TestMergeReportsAReplacedCNAME(t *testing.T) {
	a := newTestAPI(t)
	a.expect(a.send("POST", "/zones/a.test/import?mode=merge", "c 77 CNAME old.test.\n"), "200 {")
	a.expect(a.send("POST", "/zones/a.test/import?mode=merge", "c CNAME new.test.\n"), "this record replaces c.a.test. CNAME old.test.")
	a.expect(a.send("GET", "/zones/a.test/rrsets?name=c.a.test.", ""), `"ttl":77,"records":["new.test."]`)
}

func TestAddingADisabledRecordReportsItsLease(t *testing.T) {
	a := newTestAPI(t)
	a.change("expires=1h", www("add", firstAddress))
	a.change("", www("disable", firstAddress))
	a.expect(a.send("POST", "/changes", `{"ops":[`+www("add", firstAddress)+`]}`), "keeps its lease")
}

// racingProposer applies other ops before the first change.
type racingProposer struct {
	*zonetest.Proposer
	first *[]record.Op
}

func (p racingProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if len(*p.first) > 0 {
		p.Must(*p.first...)
		*p.first = nil
	}
	return p.Proposer.Propose(ctx, changes)
}

func TestDisablingRevivesNoRemovedRecord(t *testing.T) {
	s := loadTestZones(t)
	removal := storetest.Remove(t, "www.a.test. 60 A 192.0.2.1")
	a := newTestAPIOf(t, s, racingProposer{s, &removal})
	a.expect(a.send("POST", "/changes", `{"ops":[`+www("disable", firstAddress)+`]}`), "422 {", "does not exist")
	a.expect(a.send("GET", "/zones/a.test/rrsets?details=1", ""), "!192.0.2.1")
}

func TestSearchMatchesReadableForms(t *testing.T) {
	a := newTestAPI(t)
	a.change("", `{"do":"add","name":"café.a.test.","type":"TXT","records":["\"Köln\""]}`)
	a.expect(a.send("GET", "/rrsets?q=caf%C3%A9", ""), "xn--caf-dma", "!readable")
	a.expect(a.send("GET", "/rrsets?details=1&q=k%C3%B6ln", ""), `"readable_name":"café.a.test."`, `"readable_records":["\"Köln\""]`)
}

// An edit between the comparison of the version and the commit is a conflict, too.
func TestStateMachineComparesDigests(t *testing.T) {
	s := loadTestZones(t)
	name := record.MustName("www.a.test.")
	view := s.View()
	defer view.Close()
	zone, _ := view.ZoneOf(name)
	seen := operator.ReadRRset(view, zone, name, record.TypeA)
	comment, _ := record.AnnotateOp("", name, record.TypeA, 0, []record.Comment{{Text: "x"}}, nil)
	pre := record.Precondition{Kind: record.PreRRsetDigest, Name: name, Type: record.TypeA, Data: [][]byte{seen.Digest()}}
	for _, want := range []record.Status{record.OK, record.Refused} {
		if res := s.Apply(record.Change{Pre: []record.Precondition{pre}, Ops: []record.Op{comment}})[0]; res.Status != want {
			t.Errorf("got %+v, want %v", res, want)
		}
	}
}
