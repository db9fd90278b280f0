package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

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
	return record.SetSettingOp(id, []byte(value))
}

func TestNoEventsBelowTheirFeatureLevel(t *testing.T) {
	s := storetest.NewAt(t, record.EventLevel-1)

	s.Apply(record.Change{Level: record.EventLevel - 1, Ops: []record.Op{writeSetting(record.SettingRules, "{}")}})

	assert.Empty(t, eventsOf(s))
}

func TestEventsOmitSecretsAndRoutine(t *testing.T) {
	s := storetest.NewAt(t, record.EventLevel-1)
	apex := record.MustName("example.")
	s.Must(record.CreateZoneOp(apex, 60, apexData("example.", 1)))

	signing := func(n record.ZoneSetting, value string) record.Op {
		return record.SetZoneSettingOp(apex, n, []byte(value)).WithFlags(record.OpSigner)
	}

	steps := []struct {
		rule, by string
		op       record.Op
		want     string // "Before>After NewSecret" of the event; empty if there is none
	}{
		{rule: "new token", by: "a", op: writeSetting(record.SettingToken, `{"name":"t","hash":"1"}`), want: `>{"name":"t"} false`},
		{
			rule: "rotation",
			by:   "a",
			op:   writeSetting(record.SettingToken, `{"name":"t","hash":"2","old":["1"]}`),
			want: `{"name":"t"}>{"name":"t"} true`,
		},
		{rule: "removal", by: "a", op: record.DeleteSettingOp(record.SettingToken), want: `{"name":"t"}> false`},
		{rule: "key", by: "a", op: writeSetting(record.SettingKeys, `{"name":"k","sealed":"1"}`), want: `>{"name":"k"} false`},
		{rule: "invalid key", by: "a", op: writeSetting(record.SettingKeys+1, `secret`), want: ""},
		{rule: "keytab", by: "a", op: writeSetting(record.SettingKeytab, `{"kvno":1,"sealed":"1"}`), want: `>{"kvno":1} false`},
		{
			rule: "user",
			by:   "a",
			op:   writeSetting(record.SettingUser, `{"secret":"1","factor":{"used":1}}`),
			want: `>{"secret":true,"factor":true} false`,
		},
		{rule: "sign-in", by: "a", op: writeSetting(record.SettingUser, `{"secret":"1","factor":{"used":2}}`), want: ""},
		{rule: "session", by: "a", op: writeSetting(record.SettingSession, `{"name":"s"}`), want: ""},
		{rule: "cookie secrets", by: "a", op: writeSetting(record.SettingCookies, `secret`), want: ""},
		{rule: "signing key", by: "a", op: signing(record.ZoneKey, "secret"), want: ""},
		{rule: "step of the signer", by: record.SignerAuthor, op: signing(record.ZoneSigning, "1"), want: ""},
		{rule: "DNSSEC operation", by: "a", op: signing(record.ZoneSigning, "2"), want: "1>2 false"},
	}

	for _, step := range steps {
		res := s.Apply(record.Change{By: step.by, Level: record.EventLevel, Ops: []record.Op{step.op, step.op}})[0]

		got := ""
		for _, e := range eventsOf(s) {
			if e.Index == res.Index {
				got += fmt.Sprintf("%s>%s %t", e.Before, e.After, e.NewSecret)
			}
		}
		assert.Equal(t, record.OK, res.Status, step.rule)
		assert.Equal(t, step.want, got, step.rule)
	}
}

func TestEventsAreBoundedByClass(t *testing.T) {
	s := storetest.New(t)
	s.Apply(record.Change{Ops: []record.Op{writeSetting(record.SettingRules, "{}")}})

	lastUser := ""
	for i := range 300 {
		lastUser = fmt.Sprintf(`{"name":"%s%d"}`, strings.Repeat("u", 4000), i)
		s.Apply(record.Change{Ops: []record.Op{writeSetting(record.SettingUser, lastUser)}})
	}

	events := eventsOf(s)
	assert.GreaterOrEqual(t, len(events), 250)
	assert.LessOrEqual(t, len(events), 265)
	assert.Equal(t, lastUser, events[0].After)
	assert.Equal(t, record.SettingRules, events[len(events)-1].Setting, "the oldest event is of another class, and stays")
}
