package apply_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A proposer that does not know the policy, or the signed version, cannot change the zone.
func TestEnforcedZoneRequiresValidatedChanges(t *testing.T) {
	const apex, dnskey, www = "example.org.", "example.org. 60 DNSKEY 257 3 15 AAAA", "new.example.org. 60 A 192.0.2.1"
	load := []record.Op{
		{Kind: record.OpLoadBegin, Owner: name(apex)},
		storetest.Op(t, record.OpLoadAdd, "example.org. 60 SOA ns. admin. 4000000 1 1 1 1"),
		storetest.Op(t, record.OpLoadAdd, "example.org. 60 NS ns."),
		{Kind: record.OpLoadCommit, Owner: name(apex)},
	}
	for i := range load {
		load[i].Load = record.LoadID{7}
	}
	validated := func(apex, policy string) []record.Precondition {
		return []record.Precondition{record.ValidatedWith(name(apex), []byte(policy))}
	}
	for _, tt := range []struct {
		rule, policy string
		signed       bool
		change       record.Change
		want         record.Status
	}{
		{"an edit", "enforce", true, record.Change{Ops: storetest.Add(t, www)}, record.Refused},
		{"independent edits", "enforce", true, record.Change{Ops: storetest.Add(t, www), Each: true}, record.Refused},
		{"a new serial", "enforce", true, record.Change{Ops: []record.Op{{Kind: record.OpTouch, Owner: name(apex)}}}, record.Refused},
		{"removal of the keys", "enforce", true, record.Change{Ops: storetest.Remove(t, dnskey)}, record.Refused},
		{"an unsigned load", "enforce", true, record.Change{Ops: load}, record.Refused},
		{"the first keys", "enforce", false, record.Change{Ops: storetest.Add(t, dnskey)}, record.Refused},
		{
			"validation of another zone", "enforce", true,
			record.Change{Pre: validated("kid."+apex, ""), Ops: storetest.Add(t, www)},
			record.Refused,
		},
		{
			"validation with another policy", "enforce", true,
			record.Change{Pre: validated(apex, "log"), Ops: storetest.Add(t, www)},
			record.Refused,
		},
		{"a validated change", "enforce", true, record.Change{Pre: validated(apex, "enforce"), Ops: load}, record.OK},
		{"a setting", "enforce", true, record.Change{Ops: []record.Op{zoneSet(apex, record.ZoneNotify, "off")}}, record.OK},
		{"a child zone", "enforce", true, record.Change{Ops: storetest.Add(t, "new.kid.example.org. 60 A 192.0.2.1")}, record.OK},
		{"an unsigned zone", "enforce", false, record.Change{Ops: storetest.Add(t, www), Each: true}, record.OK},
		{"a zone whose errors are only logged", "log", true, record.Change{Ops: storetest.Add(t, www), Each: true}, record.OK},
	} {
		s := storetest.New(t)
		s.LoadText(exampleZone, childZone)
		if tt.signed {
			s.Must(storetest.Add(t, dnskey)...)
		}
		s.Must(zoneSet(apex, record.ZoneValidation, tt.policy))
		if res := s.Apply(tt.change)[0]; res.Status != tt.want || (tt.want == record.Refused && res.Cause != record.CauseSetting) {
			t.Errorf("%s: %v, cause %d (%s), want %v", tt.rule, res.Status, res.Cause, res.Reason, tt.want)
		}
	}
}
