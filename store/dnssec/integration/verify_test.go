package dnssec_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

func TestVerify(t *testing.T) {
	z := testZone(t)
	signed := zoneOf(t, minimalZone+`
a.example. 60 A 192.0.2.1
b.example. 60 A 192.0.2.1
d.example. 60 NS ns.d.example.
ns.d.example. 60 A 192.0.2.1
`)
	signAllDue(t, z, signed, testTime)

	name := record.MustName
	change := func(c content, owner string, kind record.Type, f func(*record.RRset)) {
		set := c.rrset(name(owner), kind)
		set.Data = slices.Clone(set.Data)
		set.Sigs = slices.Clone(set.Sigs)
		f(&set)
		c.put(name(owner), set)
	}

	tests := []struct {
		rule        string
		edit        func(c content)
		at          int64
		wantProblem string // "" for none
	}{
		{rule: "a valid zone", edit: func(content) {}, at: testTime},
		{
			rule: "RFC 4035 2.2: unsigned data",
			edit: func(c content) {
				change(c, "a.example.", record.TypeA, func(r *record.RRset) { r.Sigs = nil })
			},
			at:          testTime,
			wantProblem: "a.example. A has no valid signature with algorithm 13",
		},
		{
			rule: "RFC 4035 5.3.3: modified data",
			edit: func(c content) {
				change(c, "a.example.", record.TypeA, func(r *record.RRset) { r.Data = [][]byte{{10, 0, 0, 1}} })
			},
			at:          testTime,
			wantProblem: "a.example. A has an invalid signature from key",
		},
		{
			rule: "RFC 4035 2.2: glue is not signed",
			edit: func(c content) {
				sigs := c.rrset(name("a.example."), record.TypeA).Sigs
				change(c, "ns.d.example.", record.TypeA, func(r *record.RRset) { r.Sigs = sigs })
			},
			at:          testTime,
			wantProblem: "ns.d.example. A is signed but not authoritative",
		},
		{
			rule: "RFC 4035 2.3: a name without its NSEC",
			edit: func(c content) {
				change(c, "a.example.", record.TypeNSEC, func(r *record.RRset) { r.Data = nil })
			},
			at:          testTime,
			wantProblem: "a.example. has no NSEC",
		},
		{
			rule: "RFC 4034 4.1.1: an NSEC that skips a name",
			edit: func(c content) {
				change(c, "aa.example.", record.TypeA, func(r *record.RRset) { r.Data = [][]byte{{10, 0, 0, 1}} })
			},
			at:          testTime,
			wantProblem: "a.example.: its NSEC points to b.example., but the next name is aa.example.",
		},
		{
			rule: "RFC 4034 4.1.2: a type missing from the bitmap",
			edit: func(c content) {
				change(c, "a.example.", record.TypeTXT, func(r *record.RRset) { r.Data = [][]byte{{1, 'x'}} })
			},
			at:          testTime,
			wantProblem: "a.example.: its NSEC has the wrong type bitmap",
		},
		{
			rule: "RFC 4035 2.3: an NSEC at a name without data",
			edit: func(c content) {
				change(c, "x.example.", record.TypeNSEC,
					func(r *record.RRset) { r.Data = c.rrset(name("b.example."), record.TypeNSEC).Data })
			},
			at:          testTime,
			wantProblem: "x.example. has a superfluous NSEC",
		},
		{
			rule: "RFC 4035 5.3.1: an unpublished key",
			edit: func(c content) {
				change(c, "example.", record.TypeDNSKEY, func(r *record.RRset) { r.Data = [][]byte{testKey(t, "other").DNSKEY} })
			},
			at:          testTime,
			wantProblem: "which the zone does not publish",
		},
		{
			rule: "RFC 9276 3.2: too many iterations",
			edit: func(c content) {
				change(c, "example.", record.TypeNSEC3PARAM, func(r *record.RRset) { r.Data = [][]byte{{1, 0, 255, 255, 0}} })
			},
			at:          testTime,
			wantProblem: "example. uses 65535 NSEC3 iterations",
		},
		{
			rule: "the zone is not signed",
			edit: func(c content) {
				change(c, "example.", record.TypeDNSKEY, func(r *record.RRset) { r.Data = nil })
			},
			at:          testTime,
			wantProblem: "example. is not signed: it has no DNSKEY",
		},
		{
			rule:        "expires soon",
			edit:        func(content) {},
			at:          testTime + int64(22*24*time.Hour),
			wantProblem: "has a signature that expires 20",
		},
		{
			rule:        "RFC 4035 5.3.1: expired",
			edit:        func(content) {},
			at:          testTime + int64(32*24*time.Hour),
			wantProblem: "has a signature that expired 20",
		},
		{
			rule:        "RFC 4035 5.3.1: not yet valid",
			edit:        func(content) {},
			at:          testTime - int64(32*24*time.Hour),
			wantProblem: "is not valid yet",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := signed.clone()
			tt.edit(c)

			valid, problems := validator.Verify(c, apex, tt.at, 5)

			if tt.wantProblem == "" {
				assert.Empty(t, problems)
				assert.Equal(t, 11, valid)
				return
			}
			assert.Contains(t, strings.Join(problems, "\n"), tt.wantProblem)
			assert.LessOrEqual(t, len(problems), 6)
		})
	}
}
