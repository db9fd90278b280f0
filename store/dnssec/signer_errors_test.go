package dnssec_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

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
			return slices.DeleteFunc(ops, func(op record.Op) bool { return op.Type == kind && op.Owner.Equal(name(owner)) })
		}
	}
	signature := func(owner string, kind record.Type, edit func(rrsig []byte)) func([]record.Op) []record.Op {
		return func(ops []record.Op) []record.Op {
			for i := range ops {
				if op := &ops[i]; op.Kind == record.OpSign && op.Type == kind && op.Owner.Equal(name(owner)) {
					edit(op.Data[0])
				}
			}
			return ops
		}
	}
	for _, tt := range []struct {
		rule   string
		denial dnssec.Denial
		edit   func(ops []record.Op) []record.Op
		want   string // empty for no problem
	}{
		{"correct", dnssec.NSEC, func(ops []record.Op) []record.Op { return ops }, ""},
		{"correct", dnssec.NSEC3, func(ops []record.Op) []record.Op { return ops }, ""},
		{
			"RFC 4035 2.2: each RRset is signed", dnssec.NSEC, without("c.example.", record.TypeA),
			"c.example. A has no valid signature with algorithm 13",
		},
		{
			"RFC 4034 3.1.8: the signature covers the current records", dnssec.NSEC,
			signature("c.example.", record.TypeA, func(s []byte) { s[len(s)-1]++ }), "c.example. A has an invalid signature",
		},
		{"RFC 4034 3.1.3: labels", dnssec.NSEC, signature("c.example.", record.TypeA, func(s []byte) { s[3]-- }), "its Labels field is 1"},
		{
			"RFC 4034 3.1.4: the TTL of the RRset", dnssec.NSEC,
			signature("c.example.", record.TypeA, func(s []byte) { s[7]++ }), "with original TTL 61 instead of 60",
		},
		{
			"RFC 4034 3.1.6: the key is published", dnssec.NSEC,
			signature("c.example.", record.TypeA, func(s []byte) { s[17]++ }), "which the zone does not publish",
		},
		{
			"RFC 4034 3.1.5: the validity period", dnssec.NSEC,
			signature("c.example.", record.TypeA, func(s []byte) { s[8]-- }), "c.example. A has a signature that expired",
		},
		{"RFC 4035 2.3: the new name has an NSEC", dnssec.NSEC, without("c.example.", record.TypeNSEC), "c.example. has no NSEC"},
		{
			"RFC 4034 4.1.1: the predecessor points to it", dnssec.NSEC, without("b.example.", record.TypeNSEC),
			"b.example.: its NSEC points to d.example., but the next name is c.example.",
		},
		{"the SOA is re-signed", dnssec.NSEC, without("example.", record.TypeSOA), "example. SOA has an invalid signature"},
		{"RFC 5155 7.1: the new name has an NSEC3", dnssec.NSEC3, func(ops []record.Op) []record.Op {
			return slices.DeleteFunc(ops, func(op record.Op) bool { return op.Type == record.TypeNSEC3 })
		}, "c.example. has no NSEC3"},
	} {
		t.Run(fmt.Sprintf("%d %s", tt.denial, tt.rule), func(t *testing.T) {
			z := testZone(t)
			z.Denial = tt.denial
			c := zoneOf(t, minimalZone+"a.example. 60 A 192.0.2.1\nb.example. 60 A 192.0.2.1\nd.example. 60 A 192.0.2.1\n")
			signAllDue(t, z, c, testTime)
			c.put(name("c.example."), record.RRset{Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 9}}})
			soa := c.rrset(apex, record.TypeSOA)
			soa.Data = [][]byte{record.WithSerial(soa.Data[0], 9)}
			c.put(apex, soa)
			touched := []dnssec.Touched{{Key: apex.Key(), Type: record.TypeSOA}, {Key: name("c.example.").Key(), Type: record.TypeA}}
			ops, err := z.Sign(c, touched, testTime, 100)
			if err != nil {
				t.Fatal(err)
			}
			checked := validator.Zone{Content: c, Apex: apex, Now: testTime}
			problems := checked.Check(&validator.Signing{Ops: tt.edit(ops), Touched: touched, Most: 100})
			all := fmt.Sprint(problems)
			if (tt.want == "" && len(problems) > 0) || !strings.Contains(all, tt.want) {
				t.Errorf("%s\nwant %q", all, tt.want)
			}
		})
	}
}
