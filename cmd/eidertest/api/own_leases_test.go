package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// hoursLeft returns the rest of the lease of each A record of a zone in hours, by "label last-octet". It is 0 without a lease.
func hoursLeft(a APIClient, zone string) map[string]int {
	a.Helper()
	_, body, _ := a.Do("GET", "/eider/v1/zones/"+zone+"/rrsets?type=A", "")
	var page struct{ RRsets []operator.RRset }
	require.NoError(a, json.Unmarshal([]byte(body), &page), body)

	hours := map[string]int{}
	for _, set := range page.RRsets {
		for _, own := range set.Ownerships {
			key := strings.TrimSuffix(set.Name, "."+zone+".") + " " + strings.TrimPrefix(own.Record, "192.0.2.")
			hours[key] = int(max(time.Until(own.Expires), 0).Round(time.Hour).Hours())
		}
	}
	return hours
}

// leaseSteps writes the steps of transactions on the A records of a zone. Addresses are given by their last octets.
type leaseSteps struct{ zone string }

func (s leaseSteps) step(do, label, members string, octets ...int) string {
	var records []string
	for _, octet := range octets {
		records = append(records, fmt.Sprintf(`"192.0.2.%d"`, octet))
	}
	return fmt.Sprintf(`{"do":%q,"name":"%s.%s.","type":"A","records":[%s]%s}`, do, label, s.zone, strings.Join(records, ","), members)
}

func (s leaseSteps) replace(label string, octets ...int) string {
	return s.step("replace", label, `,"ttl":60`, octets...)
}
func (s leaseSteps) remove(label string) string { return s.step("delete", label, "") }

func (s leaseSteps) lease(label string, octet int, expires string) string {
	return s.step("add", label, fmt.Sprintf(`,"expires":%q`, expires), octet)
}

func (s leaseSteps) succeed(label string, octet int, former string) string {
	return s.step("add", label, fmt.Sprintf(`,"succeeds":{"name":"%s.%s.","type":"A","record":"192.0.2.%d"}`, former, s.zone, octet), octet)
}

// leaseCase is a transaction that continues on the result of the previous one.
type leaseCase struct {
	rule    string
	steps   []string
	want    map[string]int // see hoursLeft
	warning string         // empty: there is none
}

func (s leaseSteps) run(a APIClient, cases []leaseCase) {
	a.Helper()
	for _, tt := range cases {
		status, body, _ := a.Do("POST", "/eider/v1/changes", `{"ops":[`+strings.Join(tt.steps, ",")+`]}`)

		require.Equal(a, 200, status, "%s: %s", tt.rule, body)
		assert.Equal(a, tt.want, hoursLeft(a, s.zone), tt.rule)
		if tt.warning == "" {
			assert.NotContains(a, body, `"warnings"`, tt.rule)
		}
		assert.Contains(a, body, tt.warning, tt.rule)
	}
}

// A caller with --own sets the lease of each record, and keeps it in a rename, up to the limit of its rule.
func TestLimitedCallerLeasesSingleRecords(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "own", "rules")}
	for zone, limit := range map[string]string{"free.test": "", "guarded.test": "", "limited.test": "--expires 10h"} {
		Run(t, c, "zone", "create", zone, "-n", "0")
		Run(t, c, strings.Fields("acl add -n 0 --token own --allow update --own --zone "+zone+" "+limit)...)
	}
	Run(t, c, "zone", "set", "guarded.test", "guard=@ NS", "-n", "0")

	s := leaseSteps{"free.test"}
	s.run(a, []leaseCase{
		{
			rule:  "each record gets its own lease",
			steps: []string{s.replace("a", 1, 2, 3), s.lease("a", 1, "5h"), s.lease("a", 2, "2h"), s.replace("b", 4)},
			want:  map[string]int{"a 1": 5, "a 2": 2, "a 3": 0, "b 4": 0},
		},
		{
			rule:  "a renamed record keeps its lease next to a permanent one",
			steps: []string{s.replace("a", 2, 3), s.replace("b", 4, 1), s.succeed("b", 1, "a")},
			want:  map[string]int{"a 2": 2, "a 3": 0, "b 1": 5, "b 4": 0},
		},
		{
			rule:  "never ends a lease, also after a replacement",
			steps: []string{s.replace("a", 2, 3), s.lease("a", 2, "never"), s.lease("a", 3, "7h")},
			want:  map[string]int{"a 2": 0, "a 3": 7, "b 1": 5, "b 4": 0},
		},
		{
			rule:  "equal data",
			steps: []string{s.remove("a"), s.remove("b"), s.replace("c", 9), s.lease("c", 9, "3h"), s.replace("d", 9)},
			want:  map[string]int{"c 9": 3, "d 9": 0},
		},
		{
			rule:  "a chain of records with equal data passes each lease on",
			steps: []string{s.remove("c"), s.succeed("d", 9, "c"), s.replace("e", 9), s.succeed("e", 9, "d")},
			want:  map[string]int{"d 9": 3, "e 9": 0},
		},
		{
			rule:    "a missing predecessor is named",
			steps:   []string{s.remove("d"), s.remove("e"), s.succeed("f", 8, "gone")},
			want:    map[string]int{"f 8": 0},
			warning: "gone.free.test. A 192.0.2.8 no longer exists",
		},
		{
			rule:  "a later replacement keeps the lease of each record",
			steps: []string{s.remove("f"), s.lease("g", 1, "2h"), s.lease("g", 2, "5h"), s.replace("g", 1, 2), s.replace("h", 1)},
			want:  map[string]int{"g 1": 2, "g 2": 5, "h 1": 0},
		},
		{
			rule:  "as_new gives an existing record the lease of its predecessor",
			steps: []string{s.replace("g", 2), strings.Replace(s.succeed("h", 1, "g"), "{", `{"as_new":true,`, 1)},
			want:  map[string]int{"g 2": 5, "h 1": 2},
		},
		{
			rule:  "without a predecessor, as_new ends a lease",
			steps: []string{s.replace("g", 2), s.step("add", "g", `,"as_new":true`, 2)},
			want:  map[string]int{"g 2": 0, "h 1": 2},
		},
	})

	for expires, status := range map[string]int{"3h": 200, "4h": 200, "5h": 422, "never": 422} {
		got, body, _ := a.Do("POST", "/eider/v1/changes?expires=4h", `{"ops":[`+s.lease("i", 1, expires)+`]}`)

		assert.Equal(t, status, got, "%s with the parameter 4h: %s", expires, body)
		assert.Equal(t, status == 422, strings.Contains(body, "longer than the parameter expires"), body)
	}

	s = leaseSteps{"guarded.test"}
	s.run(a, []leaseCase{{
		rule:  "a guard permits a new leased record next to a permanent one",
		steps: []string{s.replace("a", 1, 2), s.lease("a", 1, "5h")},
		want:  map[string]int{"a 1": 5, "a 2": 0},
	}})
	a.CheckOwnerRequests(OwnerRequest{
		Rule: "a guard refuses a lease for a permanent record", Method: "POST", Path: "/eider/v1/changes",
		Body: `{"ops":[` + s.replace("a", 1, 2) + "," + s.lease("a", 2, "5h") + `]}`, Status: 409, Want: "guard",
	})

	s = leaseSteps{"limited.test"}
	s.run(a, []leaseCase{
		{
			rule:  "a lease may be shorter than that of the rule",
			steps: []string{s.replace("a", 1, 2), s.lease("a", 1, "5h")},
			want:  map[string]int{"a 1": 5, "a 2": 10},
		},
		{
			rule:  "a rename keeps it",
			steps: []string{s.remove("a"), s.replace("b", 1), s.succeed("b", 1, "a")},
			want:  map[string]int{"b 1": 5},
		},
		{rule: "it is never longer", steps: []string{s.lease("b", 1, "30d")}, want: map[string]int{"b 1": 10}, warning: "after 10h"},
		{rule: "it cannot be ended", steps: []string{s.lease("b", 1, "never")}, want: map[string]int{"b 1": 10}, warning: "after 10h"},
	})
}
