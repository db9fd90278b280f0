package access

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestFormsOfRules(t *testing.T) {
	tests := []struct {
		members, problem string
	}{
		{members: `"zones":["a.test.","b.test."],"token":"x"`, problem: ""},
		{members: `"zones":["a.test.","A.test."],"token":"x"`, problem: ""},
		{members: `"zone":"a.test.","token":"x.a.test","owner":"self"`, problem: ""},
		{members: `"zone":"*","token":"*","owner":"self"`, problem: ""},
		{members: `"zone":"a.test.","key":"x.","owner":"self"`, problem: ""},
		{members: `"zones":[],"token":"x"`, problem: "zone: "},
		{members: `"zones":["a.test.",""],"token":"x"`, problem: "zone: "},
		{members: `"zone":"a.test.","zones":["b.test."],"token":"x"`, problem: "either zone or zones"},
		{members: `"zones":["a.test.","*"],"token":"x"`, problem: "part of a list"},
		{members: `"zones":["a.test.","b.test."],"token":"x","owner":"x.a.test."`, problem: "not in the zone b.test."},
		{members: `"zone":"a.test.","token":"*"`, problem: "add --name self"},
		{members: `"zone":"a.test.","token":"x","owner":"self"`, problem: "not a full host name"},
		{members: `"zone":"a.test.","token":"x.b.test","owner":"self"`, problem: "not in the zone"},
		{members: `"zone":"a.test.","person":"x.a.test","owner":"self"`, problem: "add --key, --token or --realm"},
	}

	for _, tt := range tests {
		t.Run(tt.members, func(t *testing.T) {
			var r Rule
			err := json.Unmarshal([]byte(`{"allow":["update"],`+tt.members+`}`), &r)
			if tt.problem != "" {
				assert.ErrorContains(t, err, tt.problem)
				return
			}
			require.NoError(t, err)

			_, err = Replace(settingsMap{}, nil, []Rule{r})
			if r.Key == "" {
				require.NoError(t, err)
			}
		})
	}
}

func TestRemoveZonesOfRule(t *testing.T) {
	f := newFixture(t)
	cache := NewCache(NewSecret(""))
	a := record.MustName("a.test.")
	b := record.MustName("b.test.")
	c := record.MustName("c.test.")

	closedZones := func() []record.Name {
		s := f.snapshot(cache)
		return slices.DeleteFunc([]record.Name{a, b, c}, func(zone record.Name) bool { return !s.IsClosed(zone) })
	}

	id, _, err := f.AddRule(t.Context(), Rule{Prefixes: allAddresses[:1], Allow: Query}.WithZones(a, b, c))
	require.NoError(t, err)
	assert.Equal(t, []record.Name{a, b, c}, closedZones())

	view := f.store.View()
	defer view.Close()
	change, err := Replace(view, func(r *Rule) bool { return r.Zone == b }, nil)
	require.NoError(t, err)
	f.store.Apply(change)
	assert.Equal(t, []record.Name{a, c}, closedZones())

	_, err = f.RemoveRuleZone(t.Context(), id, b)
	require.Error(t, err, "the rule no longer has this zone")
	assert.Equal(t, []record.Name{a, c}, closedZones())

	_, err = f.RemoveRuleZone(t.Context(), id, record.MustName("A.test."))
	require.NoError(t, err)
	assert.Equal(t, []record.Name{c}, closedZones())

	_, err = f.RemoveRuleZone(t.Context(), id, c)
	require.NoError(t, err)
	assert.Empty(t, closedZones())

	rules, _ := f.Rules()
	assert.Empty(t, rules, "a rule without zones remains")
}

func TestUnreadableRuleClosesAllItsZones(t *testing.T) {
	s := newSnapshot([]*Rule{decodeEffectiveRule(0, []byte(`{"zones":["a.test.","b.test."],"allow":["query"],"future":1}`))})

	assert.True(t, s.IsClosed(record.MustName("a.test.")))
	assert.True(t, s.IsClosed(record.MustName("b.test.")))
}

func TestListOfRulesHasALimit(t *testing.T) {
	rule := Rule{Zone: record.Root, Prefixes: allAddresses, Allow: Transfer}
	value, _ := json.Marshal(rule)
	addAfter := func(used int) error {
		m := settingsMap{record.SettingAccess: counterValue(1, 0, used)}
		for slot := range used {
			m[ruleList.Setting(slot)] = value
		}

		edit := ruleList.Edit(m)
		ruleList.Add(edit, rule)
		_, err := edit.Change()
		return err
	}

	assert.NoError(t, addAfter(record.MaxCredentials-1))
	assert.ErrorContains(t, addAfter(record.MaxCredentials), "limit of 4096 access rules")
}

// A restore divides a rule between the zones that the backup has and the others.
func TestRestoreDividesRule(t *testing.T) {
	a := record.MustName("a.test.")
	b := record.MustName("b.test.")
	value, _ := json.Marshal(Rule{Prefixes: allAddresses[:1], Allow: Query | Transfer}.WithZones(a, b))
	m := settingsMap{record.SettingAccess: counterValue(1, 0, 1), record.SettingRules: value}

	for _, want := range []string{"a.test. [query] ", ""} {
		plan, err := PlanRestore(m, settingsMap{}, RestoreOptions{
			Exact: true, IsPending: func(apex record.Name) bool { return strings.Contains(want, apex.String()) },
		})
		require.NoError(t, err)

		m.apply(t, plan.Changes[0])
		got := ""
		for _, r := range RulesIn(m) {
			got += fmt.Sprint(r.Zone, " ", r.Allow.Names(), " ")
		}
		assert.Equal(t, want, got)
	}
}
