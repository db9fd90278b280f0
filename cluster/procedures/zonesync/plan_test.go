package zonesync

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func TestSecondaryZoneIsAConflict(t *testing.T) {
	plan := &ZonePlan{Apex: record.MustName("a.test.")}
	newComparison(&zoneState{Exists: true, Secondary: true}, plan, "").compareFile(draft.New(plan.Apex,
		draft.Bounds{}))
	if len(plan.Changes) != 0 || len(plan.Conflicts) != 1 {
		t.Errorf("got %+v", plan)
	}
}

func TestSavedPlanKeepsAllBytes(t *testing.T) {
	name := record.MustName(`A\.b\255.a.test.`)
	plan := &Plan{
		Owner:  "git",
		InSync: 2,
		Zones: []*ZonePlan{{Apex: record.MustName("a.test."), File: "a", Serial: 7, Changes: []RRsetChange{
			{Name: name, Type: record.TypeCNAME, OldTTL: 0, TTL: 5, Add: [][]byte{[]byte(record.MustName("UPPER.test."))}},
			{
				Name: name, Type: record.TypeTXT, Remove: [][]byte{{3, '"', 0, 0xff}}, Adopt: [][]byte{{0}},
				Others: record.Ownerships{{RData: []byte{1, ';'}, Owner: "k8s", Expires: 9}},
			},
			{Name: name, Type: 65000, Keep: [][]byte{{1, 2}}},
		}}},
	}
	var saved bytes.Buffer
	if err := plan.WriteJSON(&saved, nil); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadPlan(strings.NewReader("\ufeff" + saved.String())); err != nil || !reflect.DeepEqual(got, plan) {
		t.Errorf("%v: the plan differs after reading\n%s", err, &saved)
	}
}

func TestInvalidPlansAreRejected(t *testing.T) {
	zone := func(changes string) string {
		return `{"version":1,"zones":[{"zone":"a.test.","changes":[` + changes + `]}]}`
	}
	const change = `{"name":"a.test.","type":"A","add":["192.0.2.1"]}`
	for text, want := range map[string]string{
		``:                             "invalid plan",
		`{}`:                           "invalid plan",
		`{"version":2,"new":1}`:        "unsupported version 2",
		`{"version":1,"onwer":"git"}`:  "unknown field",
		`{"version":1,"owner":"self"}`: "invalid owner",
		zone(change + "," + change):    "listed twice",
		zone(`{"name":"b.test.","type":"A","add":["192.0.2.1"]}`): "not inside",
		zone(`{"name":"a.test.","type":"A","add":["\\# 1 00"]}`):  `"a.test." "A"`,
	} {
		if _, err := ReadPlan(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestExclusiveTypes(t *testing.T) {
	for pair, want := range map[string]bool{
		"CNAME TXT": true, "CNAME CNAME": true, "POOL A": true, "AAAA ALIAS": true, "POOL ALIAS": true, "DNAME DNAME": true,
		"A A": false, "POOL MX": false, "CNAME NSEC": false,
	} {
		first, second, _ := strings.Cut(pair, " ")
		a, _ := zonefile.ParseType(first)
		b, _ := zonefile.ParseType(second)
		if excludeEachOther(a, b) != want {
			t.Errorf("%s: want %v", pair, want)
		}
	}
}
