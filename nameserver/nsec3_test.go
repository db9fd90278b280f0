package nameserver

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
)

func signedZone(t *testing.T, file string) (text string) {
	zoneFiles(t, readArchive(t, filepath.Join("testdata", file+".txtar")), func(_, data string) { text = data })
	return text
}

func signedServer(t *testing.T, text string) *Server {
	zones := lookuptest.New()
	if err := zones.Add("signed.test", text); err != nil {
		t.Fatal(err)
	}
	return testServer(t, fixed(zones))
}

// RFC 5155 10.2: while the parameters change there are two chains, and each denial of existence
// must use only one of them.
func TestTwoChainsOfNSEC3(t *testing.T) {
	one := signedZone(t, "nsec3")
	both := signedZone(t, "nsec3")
	other := 0
	for line := range strings.Lines(signedZone(t, "optout")) {
		if strings.Contains(line, " IN NSEC3") { // including NSEC3PARAM
			both += line
			other++
		}
	}
	if other < 20 {
		t.Fatalf("only %d records of another chain", other)
	}
	s := signedServer(t, one)
	mixed := signedServer(t, both)
	_, questions := goldenZones(t, "nsec3")
	for _, q := range questions {
		if strings.Contains(q, "NSEC3PARAM") {
			continue
		}
		if got, want := ask(t, mixed, q), ask(t, s, q); got != want {
			t.Errorf("%s\nwith another chain:\n%s\nwithout:\n%s", q, got, want)
		}
	}
}

// RFC 9276 3.2: many iterations must not cost CPU time, but validators must see their number.
func TestManyIterations(t *testing.T) {
	for _, tt := range []struct {
		iterations uint16
		// NSEC3 records in a denial: the closest encloser, the covered name and the wildcard, for
		// which two records suffice here; with too many iterations, any record.
		proofs int
	}{{0, 2}, {150, 2}, {151, 1}, {2500, 1}} {
		text := fmt.Sprintf("@ SOA a b 1 2 3 4 5\n@ NS a\n@ NSEC3PARAM 1 0 %d -\n", tt.iterations)
		apex := dns.HashName("signed.test.", dns.SHA1, tt.iterations, "")
		other := dns.HashName("a.signed.test.", dns.SHA1, tt.iterations, "")
		text += "a A 192.0.2.1\nsub NS ns.sub\n"
		text += fmt.Sprintf("%s NSEC3 1 0 %d - %s NS SOA NSEC3PARAM\n", apex, tt.iterations, other)
		text += fmt.Sprintf("%s NSEC3 1 0 %d - %s A\n", other, tt.iterations, apex)
		s := signedServer(t, text)
		for _, q := range []struct{ ask, rcode string }{
			{"nothere.signed.test. A +do", "NXDOMAIN aa do\n"},
			{"a.signed.test. TXT +do", "NOERROR aa do\n"},
			{"x.sub.signed.test. A +do", "NOERROR do\n"},
		} {
			got := ask(t, s, q.ask)
			if n := strings.Count(got, "IN NSEC3 "); !strings.HasPrefix(got, q.rcode) || n < 1 || n > tt.proofs {
				t.Errorf("%d iterations, %s: %d NSEC3, want at most %d:\n%s", tt.iterations, q.ask, n, tt.proofs, got)
			}
		}
	}
}
