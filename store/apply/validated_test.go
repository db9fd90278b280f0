package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A proposer that does not know the policy, or the signed version, cannot change the zone.
func TestEnforcedZoneRequiresValidatedChanges(t *testing.T) {
	const apex, dnskey, www = "example.org.", "example.org. 60 DNSKEY 257 3 15 AAAA", "new.example.org. 60 A 192.0.2.1"
	load := wholeLoad(t, record.LoadID{7}, apex, "example.org. 60 SOA ns. admin. 4000000 1 1 1 1", "example.org. 60 NS ns.")
	validated := func(apex, policy string) []record.Precondition {
		return []record.Precondition{record.ValidatedWith(name(apex), []byte(policy))}
	}

	tests := []struct {
		rule, policy string
		signed       bool
		change       record.Change
		want         record.Status
	}{
		{rule: "an edit", policy: "enforce", signed: true, change: record.Change{Ops: storetest.Add(t, www)}, want: record.Refused},
		{
			rule:   "independent edits",
			policy: "enforce",
			signed: true,
			change: record.Change{Ops: storetest.Add(t, www), Independent: true},
			want:   record.Refused,
		},
		{
			rule:   "a new serial",
			policy: "enforce",
			signed: true,
			change: record.Change{Ops: []record.Op{record.TouchOp(name(apex))}},
			want:   record.Refused,
		},
		{
			rule:   "removal of the keys",
			policy: "enforce",
			signed: true,
			change: record.Change{Ops: storetest.Remove(t, dnskey)},
			want:   record.Refused,
		},
		{rule: "an unsigned load", policy: "enforce", signed: true, change: record.Change{Ops: load}, want: record.Refused},
		{rule: "the first keys", policy: "enforce", change: record.Change{Ops: storetest.Add(t, dnskey)}, want: record.Refused},
		{
			rule:   "validation of another zone",
			policy: "enforce",
			signed: true,
			change: record.Change{Pre: validated("kid."+apex, ""), Ops: storetest.Add(t, www)},
			want:   record.Refused,
		},
		{
			rule:   "validation with another policy",
			policy: "enforce",
			signed: true,
			change: record.Change{Pre: validated(apex, "log"), Ops: storetest.Add(t, www)},
			want:   record.Refused,
		},
		{
			rule:   "a validated change",
			policy: "enforce",
			signed: true,
			change: record.Change{Pre: validated(apex, "enforce"), Ops: load},
			want:   record.OK,
		},
		{
			rule:   "a setting",
			policy: "enforce",
			signed: true,
			change: record.Change{Ops: []record.Op{zoneSet(apex, record.ZoneNotify, "off")}},
			want:   record.OK,
		},
		{
			rule:   "a child zone",
			policy: "enforce",
			signed: true,
			change: record.Change{Ops: storetest.Add(t, "new.kid.example.org. 60 A 192.0.2.1")},
			want:   record.OK,
		},
		{
			rule:   "an unsigned zone",
			policy: "enforce",
			change: record.Change{Ops: storetest.Add(t, www), Independent: true},
			want:   record.OK,
		},
		{
			rule:   "a zone whose errors are only logged",
			policy: "log",
			signed: true,
			change: record.Change{Ops: storetest.Add(t, www), Independent: true},
			want:   record.OK,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone, childZone)
			if tt.signed {
				s.Must(storetest.Add(t, dnskey)...)
			}
			s.Must(zoneSet(apex, record.ZoneValidation, tt.policy))

			res := s.Apply(tt.change)[0]

			assert.Equal(t, tt.want, res.Status, res.Reason)
			if tt.want == record.Refused {
				assert.Equal(t, record.CauseSetting, res.Cause)
			}
		})
	}
}
