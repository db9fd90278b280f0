package dnssec_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

func TestVerify(t *testing.T) {
	z := testZone(t)
	good := zoneOf(t, minimalZone+`
a.example. 60 A 192.0.2.1
b.example. 60 A 192.0.2.1
d.example. 60 NS ns.d.example.
ns.d.example. 60 A 192.0.2.1
`)
	signAllDue(t, z, good, testTime)
	name := record.MustName
	change := func(c content, owner string, kind record.Type, f func(*record.RRset)) {
		set := c.rrset(name(owner), kind)
		set.Data = slices.Clone(set.Data)
		set.Sigs = slices.Clone(set.Sigs)
		f(&set)
		c.put(name(owner), set)
	}
	for _, tt := range []struct {
		rule string
		edit func(c content)
		at   int64
		want string // "" for none
	}{
		{"a valid zone", func(content) {}, testTime, ""},
		{"RFC 4035 2.2: unsigned data", func(c content) {
			change(c, "a.example.", record.TypeA, func(s *record.RRset) { s.Sigs = nil })
		}, testTime, "a.example. A has no valid signature with algorithm 13"},
		{"RFC 4035 5.3.3: modified data", func(c content) {
			change(c, "a.example.", record.TypeA, func(s *record.RRset) { s.Data = [][]byte{{10, 0, 0, 1}} })
		}, testTime, "a.example. A has an invalid signature from key"},
		{"RFC 4035 2.2: glue is not signed", func(c content) {
			sigs := c.rrset(name("a.example."), record.TypeA).Sigs
			change(c, "ns.d.example.", record.TypeA, func(s *record.RRset) { s.Sigs = sigs })
		}, testTime, "ns.d.example. A is signed but not authoritative"},
		{"RFC 4035 2.3: a name without its NSEC", func(c content) {
			change(c, "a.example.", record.TypeNSEC, func(s *record.RRset) { s.Data = nil })
		}, testTime, "a.example. has no NSEC"},
		{"RFC 4034 4.1.1: an NSEC that skips a name", func(c content) {
			change(c, "aa.example.", record.TypeA, func(s *record.RRset) { s.Data = [][]byte{{10, 0, 0, 1}} })
		}, testTime, "a.example.: its NSEC points to b.example., but the next name is aa.example."},
		{"RFC 4034 4.1.2: a type missing from the bitmap", func(c content) {
			change(c, "a.example.", record.TypeTXT, func(s *record.RRset) { s.Data = [][]byte{{1, 'x'}} })
		}, testTime, "a.example.: its NSEC has the wrong type bitmap"},
		{"RFC 4035 2.3: an NSEC at a name without data", func(c content) {
			change(c, "x.example.", record.TypeNSEC, func(s *record.RRset) { s.Data = c.rrset(name("b.example."), record.TypeNSEC).Data })
		}, testTime, "x.example. has a superfluous NSEC"},
		{"RFC 4035 5.3.1: an unpublished key", func(c content) {
			change(c, "example.", record.TypeDNSKEY, func(s *record.RRset) { s.Data = [][]byte{testKey(t, "other").DNSKEY} })
		}, testTime, "which the zone does not publish"},
		{"RFC 9276 3.2: too many iterations", func(c content) {
			change(c, "example.", record.TypeNSEC3PARAM, func(s *record.RRset) { s.Data = [][]byte{{1, 0, 255, 255, 0}} })
		}, testTime, "example. uses 65535 NSEC3 iterations"},
		{"the zone is not signed", func(c content) {
			change(c, "example.", record.TypeDNSKEY, func(s *record.RRset) { s.Data = nil })
		}, testTime, "example. is not signed: it has no DNSKEY"},
		{"expires soon", func(content) {}, testTime + int64(22*24*time.Hour), "has a signature that expires 20"},
		{"RFC 4035 5.3.1: expired", func(content) {}, testTime + int64(32*24*time.Hour), "has a signature that expired 20"},
		{"RFC 4035 5.3.1: not yet valid", func(content) {}, testTime - int64(32*24*time.Hour), "is not valid yet"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := good.clone()
			tt.edit(c)
			n, problems := validator.Verify(c, apex, tt.at, 5)
			all := strings.Join(problems, "\n")
			if (tt.want == "" && (len(problems) > 0 || n != 11)) || (tt.want != "" && !strings.Contains(all, tt.want)) {
				t.Errorf("%d valid signatures; problems:\n%s\nwant %q", n, all, tt.want)
			}
			if len(problems) > 6 {
				t.Errorf("%d problems, want at most 5 and a count of the rest", len(problems))
			}
		})
	}
}
