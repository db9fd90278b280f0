package diagnose

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const exampleZone = `example.org. 60 SOA ns1.example.org. h.example.org. 1 1 1 1 1
example.org. 60 NS ns1.example.org.
example.org. 60 NS ns.example.net.
ns1.example.org. 60 A 192.0.2.1
*.wild.example.org. 60 A 192.0.2.2
www.sub.example.org. 60 A 192.0.2.3
`

const childZone = `sub.example.org. 60 SOA ns1.sub.example.org. h.example.org. 1 1 1 1 1
sub.example.org. 60 NS ns1.sub.example.org.
`

func TestDelegationProblems(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.LoadText(childZone)
	view := s.View()
	defer view.Close()
	for apex, want := range map[string][]string{
		"example.org": nil,
		"sub.example.org": {
			"ns1.sub.example.org has no address", "has 1 name server", "has no NS records for it",
			"www.sub.example.org A in the parent zone",
		},
	} {
		zone, _ := view.ZoneOf(record.MustName(apex))
		got := DelegationProblems(view, zone)
		assert.True(t, slices.EqualFunc(got, want, strings.Contains), "%s: %q, want %q", apex, got, want)
	}
}

func TestExplainNamesTheSourceOfRecords(t *testing.T) {
	view := storetest.NewView(t, exampleZone)
	tests := map[string]string{
		"ns1.example.org":    "all clients",
		"a.wild.example.org": "all clients, by *.wild.example.org.",
	}

	for name, want := range tests {
		t.Run(name, func(t *testing.T) {
			got, err := Explain(view, record.MustName(name), netip.MustParseAddr("192.0.2.9"), []record.Type{record.TypeA})

			require.NoError(t, err)
			require.Len(t, got.Answers, 1)
			require.Len(t, got.Answers[0].Records, 1)
			assert.Equal(t, want, got.Answers[0].Records[0].Why)
		})
	}
}

func TestQualifyAddsOnlyMissingLabels(t *testing.T) {
	for _, name := range []string{"www", "www.example", "www.example.org"} {
		got := Qualify(record.MustName(name), record.MustName("example.org"))
		assert.Equal(t, "www.example.org", got, "Qualify(%s) = %q, want www.example.org", name, got)
	}
}

func TestReverse(t *testing.T) {
	for prefix, want := range map[string]string{
		"192.0.2.0/24":  "2.0.192.in-addr.arpa",
		"192.0.2.1/32":  "1.2.0.192.in-addr.arpa",
		"2001:db8::/32": "8.b.d.0.1.0.0.2.ip6.arpa",
	} {
		assert.Equal(t, want, ReverseName(netip.MustParsePrefix(prefix)), prefix)
	}
}
