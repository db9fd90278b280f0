package dnssec_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// The validator finds errors of the signer before they are applied. cmd/eider-chaos tests more
// errors against a real resolver.
func TestValidatorFindsSignerErrors(t *testing.T) {
	name := record.MustName
	without := func(owner string, kind record.Type) func([]record.Op) []record.Op {
		return func(ops []record.Op) []record.Op {
			return slices.DeleteFunc(ops, func(op record.Op) bool { return op.Type == kind && op.Name.Equal(name(owner)) })
		}
	}

	signature := func(owner string, kind record.Type, edit func(rrsig []byte)) func([]record.Op) []record.Op {
		return func(ops []record.Op) []record.Op {
			for i := range ops {
				if op := &ops[i]; op.Kind == record.OpSign && op.Type == kind && op.Name.Equal(name(owner)) {
					edit(op.Data[0])
				}
			}
			return ops
		}
	}

	tests := []struct {
		rule        string
		denial      dnssec.Denial
		edit        func(ops []record.Op) []record.Op
		wantProblem string // empty for no problem
	}{
		{rule: "correct, with NSEC", denial: dnssec.NSEC, edit: func(ops []record.Op) []record.Op { return ops }},
		{rule: "correct, with NSEC3", denial: dnssec.NSEC3, edit: func(ops []record.Op) []record.Op { return ops }},
		{
			rule:        "RFC 4035 2.2: each RRset is signed",
			denial:      dnssec.NSEC,
			edit:        without("c.example.", record.TypeA),
			wantProblem: "c.example. A has no valid signature with algorithm 13",
		},
		{
			rule:        "RFC 4034 3.1.8: the signature covers the current records",
			denial:      dnssec.NSEC,
			edit:        signature("c.example.", record.TypeA, func(s []byte) { s[len(s)-1]++ }),
			wantProblem: "c.example. A has an invalid signature",
		},
		{
			rule:        "RFC 4034 3.1.3: labels",
			denial:      dnssec.NSEC,
			edit:        signature("c.example.", record.TypeA, func(s []byte) { s[3]-- }),
			wantProblem: "its Labels field is 1",
		},
		{
			rule:        "RFC 4034 3.1.4: the TTL of the RRset",
			denial:      dnssec.NSEC,
			edit:        signature("c.example.", record.TypeA, func(s []byte) { s[7]++ }),
			wantProblem: "with original TTL 61 instead of 60",
		},
		{
			rule:        "RFC 4034 3.1.6: the key is published",
			denial:      dnssec.NSEC,
			edit:        signature("c.example.", record.TypeA, func(s []byte) { s[17]++ }),
			wantProblem: "which the zone does not publish",
		},
		{
			rule:        "RFC 4034 3.1.5: the validity period",
			denial:      dnssec.NSEC,
			edit:        signature("c.example.", record.TypeA, func(s []byte) { s[8]-- }),
			wantProblem: "c.example. A has a signature that expired",
		},
		{
			rule:        "RFC 4035 2.3: the new name has an NSEC",
			denial:      dnssec.NSEC,
			edit:        without("c.example.", record.TypeNSEC),
			wantProblem: "c.example. has no NSEC",
		},
		{
			rule:        "RFC 4034 4.1.1: the predecessor points to it",
			denial:      dnssec.NSEC,
			edit:        without("b.example.", record.TypeNSEC),
			wantProblem: "b.example.: its NSEC points to d.example., but the next name is c.example.",
		},
		{
			rule:        "the SOA is re-signed",
			denial:      dnssec.NSEC,
			edit:        without("example.", record.TypeSOA),
			wantProblem: "example. SOA has an invalid signature",
		},
		{
			rule:   "RFC 5155 7.1: the new name has an NSEC3",
			denial: dnssec.NSEC3,
			edit: func(ops []record.Op) []record.Op {
				return slices.DeleteFunc(ops, func(op record.Op) bool { return op.Type == record.TypeNSEC3 })
			},
			wantProblem: "c.example. has no NSEC3",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			z := testZone(t)
			z.Denial = tt.denial
			c := zoneOf(t, minimalZone+"a.example. 60 A 192.0.2.1\nb.example. 60 A 192.0.2.1\nd.example. 60 A 192.0.2.1\n")
			signAllDue(t, z, c, testTime)

			// A change adds a name, and is signed.
			c.put(name("c.example."), record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 9}}})
			soa := c.rrset(apex, record.TypeSOA)
			soa.Data = [][]byte{record.WithSerial(soa.Data[0], 9)}
			c.put(apex, soa)
			touched := []dnssec.Touched{{Key: apex.Key(), Type: record.TypeSOA}, {Key: name("c.example.").Key(), Type: record.TypeA}}
			ops, err := z.Sign(c, touched, testTime, 100)
			require.NoError(t, err)

			checked := validator.Zone{Content: c, Apex: apex, Now: testTime}
			problems := checked.Check(&validator.Signing{Ops: tt.edit(ops), Touched: touched, Most: 100})

			if tt.wantProblem == "" {
				assert.Empty(t, problems)
			} else {
				assert.Contains(t, fmt.Sprint(problems), tt.wantProblem)
			}
		})
	}
}
