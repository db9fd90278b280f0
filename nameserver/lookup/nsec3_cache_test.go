package lookup_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// optOutZone returns a zone of delegations, of which every fourth has an NSEC3.
func optOutZone(apex string, delegations int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s 60 SOA a. b. 1 2 3 4 5\n%[1]s 60 NS a.\n%[1]s 60 NSEC3PARAM 1 0 0 -\n", apex)
	hashes := []string{dns.HashName(apex, dns.SHA1, 0, "")}
	for i := range delegations {
		name := fmt.Sprintf("d%d.%s", i, apex)
		fmt.Fprintf(&b, "%s 60 NS a.\n", name)
		if i%4 == 0 {
			hashes = append(hashes, dns.HashName(name, dns.SHA1, 0, ""))
		}
	}

	slices.Sort(hashes)
	for i, hash := range hashes {
		fmt.Fprintf(&b, "%s.%s 60 NSEC3 1 1 0 - %s NS\n", hash, apex, hashes[(i+1)%len(hashes)])
	}
	return b.String()
}

func TestCachedNSEC3FollowsZoneAndVersion(t *testing.T) {
	s := storetest.New(t)
	var reused lookup.Answer

	for _, delegations := range []int{4, 200} {
		s.LoadText(optOutZone("a.test.", delegations))
		s.LoadText(optOutZone("b.test.", delegations))
		view := s.View()

		for _, name := range []string{"x.a.test.", "d1.a.test.", "x.b.test.", "x.d2.b.test.", "y.z.b.test.", "a.test.", "y.a.test."} {
			q := lookup.Question{Name: []byte(record.MustName(name)), Type: record.TypeA, DNSSEC: true}
			var fresh lookup.Answer
			lookup.Resolve(view, &q, &fresh)
			q.Version = view.Version()
			lookup.Resolve(view, &q, &reused)

			assert.Equal(t, fmt.Sprint(fresh.Authority), fmt.Sprint(reused.Authority), "%s with %d delegations", name, delegations)
			assert.GreaterOrEqual(t, len(fresh.Authority), 2, "%s with %d delegations", name, delegations)
		}

		view.Close()
	}
}

// The zones of two stores have the same ID, so only a version could tell them apart.
func TestNSEC3IsNotCachedWithoutAVersion(t *testing.T) {
	q := lookup.Question{Name: []byte(record.MustName("x.a.test.")), Type: record.TypeA, DNSSEC: true}
	var reused lookup.Answer

	for _, delegations := range []int{4, 200} {
		view := storetest.NewView(t, optOutZone("a.test.", delegations))

		var fresh lookup.Answer
		lookup.Resolve(view, &q, &fresh)
		lookup.Resolve(view, &q, &reused)

		assert.Equal(t, fmt.Sprint(fresh.Authority), fmt.Sprint(reused.Authority), "%d delegations", delegations)
	}
}

func BenchmarkResolveOptOut(b *testing.B) {
	const delegations = 40_000
	s := storetest.New(b)
	s.LoadText(optOutZone("a.test.", delegations))
	view := s.View()
	defer view.Close()

	for _, bm := range []struct{ kind, format string }{
		{kind: "referral", format: "www.d%d.a.test."}, {kind: "nxdomain", format: "x%d.a.test."},
	} {
		b.Run("kind="+bm.kind, func(b *testing.B) {
			questions := make([]lookup.Question, delegations)
			for i := range questions {
				questions[i] = lookup.Question{Name: []byte(record.MustName(fmt.Sprintf(bm.format, i))), Type: record.TypeA, DNSSEC: true}
				questions[i].Version = view.Version()
			}

			var a lookup.Answer
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				lookup.Resolve(view, &questions[i%delegations], &a)
			}
		})
	}
}
