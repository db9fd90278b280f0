package access

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestFormsAndLevelsOfRules(t *testing.T) {
	const level = record.CredentialsLevel
	for _, tt := range []struct {
		members, problem string
		level            uint16
	}{
		{`"zones":["a.test.","b.test."],"token":"x"`, "", level},
		{`"zones":["a.test.","A.test."],"token":"x"`, "", 0},
		{`"zone":"a.test.","token":"x.a.test","owner":"self"`, "", level},
		{`"zone":"*","token":"*","owner":"self"`, "", level},
		{`"zone":"a.test.","key":"x.","owner":"self"`, "", 0},
		{`"zones":[],"token":"x"`, "zone: ", 0},
		{`"zones":["a.test.",""],"token":"x"`, "zone: ", 0},
		{`"zone":"a.test.","zones":["b.test."],"token":"x"`, "either zone or zones", 0},
		{`"zones":["a.test.","*"],"token":"x"`, "part of a list", 0},
		{`"zones":["a.test.","b.test."],"token":"x","owner":"x.a.test."`, "not in the zone b.test.", 0},
		{`"zone":"a.test.","token":"*"`, "add --name self", 0},
		{`"zone":"a.test.","token":"x","owner":"self"`, "not a full host name", 0},
		{`"zone":"a.test.","token":"x.b.test","owner":"self"`, "not in the zone", 0},
		{`"zone":"a.test.","person":"x.a.test","owner":"self"`, "add --key, --token or --realm", 0},
	} {
		var r Rule
		err := json.Unmarshal([]byte(`{"allow":["update"],`+tt.members+`}`), &r)
		if (err == nil) != (tt.problem == "") || (err != nil && !strings.Contains(err.Error(), tt.problem)) {
			t.Errorf("%s: got %v, want %q", tt.members, err, tt.problem)
		}
		if err != nil {
			continue
		}
		if c, err := Replace(settingsMap{}, nil, []Rule{r}); r.Key == "" && (err != nil || c.Level != tt.level) {
			t.Errorf("%s: level %d, %v", tt.members, c.Level, err)
		}
	}
}

func TestRemoveZonesOfRule(t *testing.T) {
	f := newFixture(t)
	cache := NewCache(NewSecret(""))
	a := record.MustName("a.test.")
	b := record.MustName("b.test.")
	c := record.MustName("c.test.")
	wantClosed := func(want string) {
		t.Helper()
		s := f.snapshot(cache)
		if got := fmt.Sprint(s.IsClosed(a), s.IsClosed(b), s.IsClosed(c)); got != want {
			t.Errorf("closed zones: %s, want %s", got, want)
		}
	}
	id, _, err := f.AddRule(t.Context(), Rule{Prefixes: allAddresses[:1], Allow: Query}.WithZones(a, b, c))
	if err != nil {
		t.Fatal(err)
	}
	wantClosed("true true true")
	view := f.store.View()
	defer view.Close()
	change, err := Replace(view, func(r *Rule) bool { return r.Zone == b }, nil)
	if err != nil {
		t.Fatal(err)
	}
	f.store.Apply(change)
	wantClosed("true false true")
	for _, tt := range []struct {
		zone    record.Name
		isFound bool
		want    string
	}{{b, false, "true false true"}, {record.MustName("A.test."), true, "false false true"}, {c, true, "false false false"}} {
		if _, err := f.RemoveRuleZone(t.Context(), id, tt.zone); (err == nil) != tt.isFound {
			t.Errorf("RemoveRuleZone(%v) = %v, want success: %t", tt.zone, err, tt.isFound)
		}
		wantClosed(tt.want)
	}
	if rules, _ := f.Rules(); len(rules) > 0 {
		t.Errorf("a rule without zones remains: %+v", rules)
	}
}

func TestUnreadableRuleClosesAllItsZones(t *testing.T) {
	s := newSnapshot([]*Rule{decodeEffectiveRule(0, []byte(`{"zones":["a.test.","b.test."],"allow":["query"],"future":1}`))})
	if !s.IsClosed(record.MustName("a.test.")) || !s.IsClosed(record.MustName("b.test.")) {
		t.Error("a zone is open")
	}
}

// Slots that the releases do not read need their feature level, also in a restore.
func TestSlotsAboveReleasedLimit(t *testing.T) {
	rule := Rule{Zone: record.Root, Prefixes: allAddresses, Allow: Transfer}
	value, _ := json.Marshal(rule)
	for _, tt := range []struct {
		level   byte
		used    int
		stated  uint16
		problem string
	}{
		{6, record.MaxAccess - 1, 0, ""},
		{6, record.MaxAccess, 0, "limit of 1000 access rules is reached; remove some first, or raise it"},
		{7, record.MaxAccess, 7, ""},
		{7, record.MaxCredentials - 1, 7, ""},
		{7, record.MaxCredentials, 0, "limit of 4096 access rules"},
	} {
		m := settingsMap{record.SettingAccess: counterValue(1, 0, tt.used), record.SettingLevel: {0, tt.level}}
		for slot := range tt.used {
			m[ruleList.Setting(slot)] = value
		}
		edit := ruleList.Edit(m)
		ruleList.Add(edit, rule)
		c, err := edit.Change()
		if c.Level != tt.stated || (err == nil) != (tt.problem == "") || !strings.Contains(fmt.Sprint(err), tt.problem) {
			t.Errorf("%+v: level %d, %v", tt, c.Level, err)
		}
	}
	saved := settingsMap{record.SettingAccess: counterValue(1, 0, record.MaxAccess+1), ruleList.Setting(record.MaxAccess): value}
	if _, err := PlanRestore(settingsMap{record.SettingLevel: {0, 6}}, saved, RestoreOptions{}); err == nil {
		t.Error("a restore uses a slot that the cluster does not have")
	}
}

// A restore divides a rule between the zones that the backup has and the others.
func TestRestoreDividesRule(t *testing.T) {
	a := record.MustName("a.test.")
	b := record.MustName("b.test.")
	value, _ := json.Marshal(Rule{Prefixes: allAddresses[:1], Allow: Query | Transfer}.WithZones(a, b))
	m := settingsMap{record.SettingAccess: counterValue(1, 0, 1), record.SettingRules: value}
	for _, want := range []string{"b.test. [transfer query] a.test. [query] ", "b.test. [transfer query] "} {
		plan, err := PlanRestore(m, settingsMap{}, RestoreOptions{
			InBackup: a.Equal, IsPending: func(record.Name) bool { return strings.Contains(want, "a.test.") },
		})
		if err != nil || len(plan.Removed) != 1 || plan.Removed[0].Zone != a {
			t.Fatalf("the plan removes %+v, error %v; want only the rule for %v", plan.Removed, err, a)
		}
		m.apply(t, plan.Changes[0])
		got := ""
		for _, r := range RulesIn(m) {
			got += fmt.Sprint(r.Zone, " ", r.Allow.Names(), " ")
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
