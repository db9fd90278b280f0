package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func eventsOf(s *storetest.Store) []store.Event {
	view := s.View()
	defer view.Close()
	return slices.Collect(view.Events())
}

func writeSetting(id record.Setting, value string) record.Op {
	return record.Op{Kind: record.OpSetting, Type: id, Data: [][]byte{[]byte(value)}}
}

func TestEventsOmitSecretsAndRoutine(t *testing.T) {
	s := storetest.NewAt(t, record.EventLevel-1)
	apex := record.MustName("example.")
	s.Must(record.Op{Kind: record.OpZoneCreate, Owner: apex, TTL: 60, Data: apexData("example.", 1)})
	s.Apply(record.Change{Level: record.EventLevel - 1, Ops: []record.Op{writeSetting(record.SettingRules, "{}")}})
	if events := eventsOf(s); len(events) > 0 {
		t.Fatalf("events below their feature level: %v", events)
	}
	signing := func(n record.ZoneSetting, value string) record.Op {
		return record.Op{Kind: record.OpZoneSetting, Flags: record.OpSigner, Owner: apex, Type: n, Data: [][]byte{[]byte(value)}}
	}
	for _, tt := range []struct {
		rule, by string
		op       record.Op
		want     string
	}{
		{"new token", "a", writeSetting(record.SettingToken, `{"name":"t","hash":"1"}`), `>{"name":"t"} false`},
		{"rotation", "a", writeSetting(record.SettingToken, `{"name":"t","hash":"2","old":["1"]}`), `{"name":"t"}>{"name":"t"} true`},
		{"removal", "a", record.Op{Kind: record.OpSetting, Type: record.SettingToken}, `{"name":"t"}> false`},
		{"key", "a", writeSetting(record.SettingKeys, `{"name":"k","sealed":"1"}`), `>{"name":"k"} false`},
		{"invalid key", "a", writeSetting(record.SettingKeys+1, `secret`), ""},
		{"keytab", "a", writeSetting(record.SettingKeytab, `{"kvno":1,"sealed":"1"}`), `>{"kvno":1} false`},
		{"user", "a", writeSetting(record.SettingUser, `{"secret":"1","factor":{"used":1}}`), `>{"secret":true,"factor":true} false`},
		{"sign-in", "a", writeSetting(record.SettingUser, `{"secret":"1","factor":{"used":2}}`), ""},
		{"session", "a", writeSetting(record.SettingSession, `{"name":"s"}`), ""},
		{"cookie secrets", "a", writeSetting(record.SettingCookies, `secret`), ""},
		{"signing key", "a", signing(record.ZoneKey, "secret"), ""},
		{"step of the signer", record.SignerAuthor, signing(record.ZoneSigning, "1"), ""},
		{"DNSSEC operation", "a", signing(record.ZoneSigning, "2"), "1>2 false"},
	} {
		res := s.Apply(record.Change{By: tt.by, Level: record.EventLevel, Ops: []record.Op{tt.op, tt.op}})[0]
		got := ""
		for _, e := range eventsOf(s) {
			if e.Index == res.Index {
				got += fmt.Sprintf("%s>%s %t", e.Before, e.After, e.NewSecret)
			}
		}
		if res.Status != record.OK || got != tt.want {
			t.Errorf("%s: %v %s: events %q, want %q", tt.rule, res.Status, res.Reason, got, tt.want)
		}
	}
}

func TestEventsAreBoundedByClass(t *testing.T) {
	s := storetest.New(t)
	s.Apply(record.Change{Ops: []record.Op{writeSetting(record.SettingRules, "{}")}})
	value := ""
	for i := range 300 {
		value = fmt.Sprintf(`{"name":"%s%d"}`, strings.Repeat("u", 4000), i)
		s.Apply(record.Change{Ops: []record.Op{writeSetting(record.SettingUser, value)}})
	}
	events := eventsOf(s)
	if n := len(events); n < 250 || n > 265 || events[0].After != value || events[n-1].Setting != record.SettingRules {
		t.Errorf("%d events; want the newest 2 MiB about users, and then the access rule", n)
	}
}
