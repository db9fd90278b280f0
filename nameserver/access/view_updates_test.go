package access

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestFormsOfRulesForViews(t *testing.T) {
	const network = `"zone":"a.test.","prefixes":["10.0.0.0/8"],`
	const intoView = `"allow":["update"],"view":"office"`
	tests := []struct{ members, problem string }{
		{members: network + intoView},
		{members: network + `"allow":["update","transfer"],"view":"office"`},
		{members: `"zones":["a.test.","b.test."],"key":"k.",` + intoView},
		{members: network + `"allow":["transfer"],"except_keys":["k."]`},
		{members: network + `"allow":["query"],"except_keys":["k."]`},
		{members: network + `"allow":["transfer"],"view":"office"`},

		{members: network + `"allow":["update","query"],"view":"office"`, problem: "not a rule for transfers or updates"},
		{members: `"zone":"*","key":"k.",` + intoView, problem: "must name its zones"},
		{members: `"zone":"a.test.","token":"t",` + intoView, problem: "a key or prefixes"},
		{members: `"zone":"a.test.","person":"p",` + intoView, problem: "a key or prefixes"},
		{members: `"zone":"a.test.","realm":"A.TEST",` + intoView, problem: "a key or prefixes"},
		{members: `"zone":"a.test.","key":"k.","own":true,` + intoView, problem: "--own"},
	}

	for _, tt := range tests {
		t.Run(tt.members, func(t *testing.T) {
			var r Rule
			err := json.Unmarshal([]byte("{"+tt.members+"}"), &r)
			if tt.problem != "" {
				assert.ErrorContains(t, err, tt.problem)
				return
			}
			assert.NoError(t, err)
		})
	}
}

func TestKeyCannotHaveOwnRecordsAndUpdateAView(t *testing.T) {
	own := Rule{Zone: record.MustName("b.test."), Key: record.MustName("dhcp."), Allow: Update, Own: true}
	intoView := Rule{Zone: record.MustName("a.test."), Key: own.Key, Allow: Update, View: "office"}

	for _, rules := range [][2]Rule{{own, intoView}, {intoView, own}} {
		f := newFixture(t)
		f.addKeys(t, "dhcp.")
		f.addRules(t, rules[0])

		_, _, err := f.AddRule(t.Context(), rules[1])
		assert.ErrorContains(t, err, "eider acl remove 1")

		err = f.ReplaceRuleIf(t.Context(), 1, rules[1], nil)
		assert.NoError(t, err, "a rule does not conflict with the one that it replaces")
	}
}

func TestRuleForAViewAllowsNoDefaultRecords(t *testing.T) {
	zone := record.MustName("a.test.")
	name := record.MustName("www.a.test.")
	client := Client{Key: record.MustName("dhcp.")}
	f := newFixture(t)
	f.addKeys(t, "dhcp.")
	f.addRules(t, Rule{Zone: zone, Key: client.Key, Allow: Update, View: "office"})
	s := f.current()

	assert.False(t, s.Allows(client, Update, zone, name, record.TypeA))
	assert.False(t, s.AllowsName(client, zone, name))
	assert.Empty(t, s.RulesAllowing(Update, zone, name, record.TypeA))

	client.View = "office"
	assert.True(t, s.Allows(client, Update, zone, name, record.TypeA))
}

func TestRulesChangingIncludeThoseForViews(t *testing.T) {
	zone := record.MustName("a.test.")
	key := record.MustName("dhcp.")
	f := newFixture(t)
	f.addKeys(t, "dhcp.")
	f.addRules(t,
		Rule{Zone: zone, Key: key, Allow: Update, View: "office", Types: []record.Type{record.TypeA}},
		Rule{Zone: zone, Key: key, Allow: Update, Types: []record.Type{record.TypeView, record.TypeTXT}},
		Rule{Zone: zone, Key: key, Allow: Update, Types: []record.Type{record.TypeDS}},
		Rule{Zone: zone, Key: key, Allow: Transfer, View: "office"},
		Rule{Zone: zone, Key: key, Allow: Update, View: "office", Match: MatchExact, Name: record.MustName("other.a.test.")},
	)

	for recordType, want := range map[record.Type][]int{
		record.TypeA: {1, 2}, record.TypeTXT: {2}, record.TypeDS: {3}, record.TypeView: {1, 2},
	} {
		var ids []int
		for _, r := range f.current().RulesChanging(zone, record.MustName("www.a.test."), recordType) {
			ids = append(ids, r.ID)
		}
		assert.Equal(t, want, ids, "%v", recordType)
	}
}
