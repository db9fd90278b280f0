package server

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
)

func signedZone(t *testing.T, file string) (text string) {
	zoneFiles(t, readArchive(t, filepath.Join("testdata", file+".txtar")), func(_, data string) { text = data })
	return text
}

func signedServer(t *testing.T, text string) *Server {
	zones := lookuptest.New()
	require.NoError(t, zones.Add("signed.test", text))
	return testServer(t, fixed(zones))
}

// RFC 5155 10.2: while the parameters change there are two chains, and each denial of existence
// must use only one of them.
func TestTwoChainsOfNSEC3(t *testing.T) {
	oneChain := signedZone(t, "nsec3")
	twoChains := oneChain
	added := 0
	for line := range strings.Lines(signedZone(t, "optout")) {
		if strings.Contains(line, " IN NSEC3") { // including NSEC3PARAM
			twoChains += line
			added++
		}
	}
	require.GreaterOrEqual(t, added, 20)

	single := signedServer(t, oneChain)
	mixed := signedServer(t, twoChains)
	_, questions := goldenZones(t, "nsec3")

	for _, q := range questions {
		if strings.Contains(q, "NSEC3PARAM") {
			continue
		}
		assert.Equal(t, ask(t, single, q), ask(t, mixed, q), "%s\nwith another chain", q)
	}
}

// RFC 9276 3.2: many iterations must not cost CPU time, but validators must see their number.
func TestManyIterations(t *testing.T) {
	tests := []struct {
		iterations uint16
		// NSEC3 records in a denial: the closest encloser, the covered name and the wildcard, for
		// which two records suffice here; with too many iterations, any record.
		maxProofs int
	}{
		{iterations: 0, maxProofs: 2},
		{iterations: 150, maxProofs: 2},
		{iterations: 151, maxProofs: 1},
		{iterations: 2500, maxProofs: 1},
	}

	for _, tt := range tests {
		t.Run(fmt.Sprint(tt.iterations, " iterations"), func(t *testing.T) {
			text := fmt.Sprintf("@ SOA a b 1 2 3 4 5\n@ NS a\n@ NSEC3PARAM 1 0 %d -\n", tt.iterations)
			apex := dns.HashName("signed.test.", dns.SHA1, tt.iterations, "")
			other := dns.HashName("a.signed.test.", dns.SHA1, tt.iterations, "")
			text += "a A 192.0.2.1\nsub NS ns.sub\n"
			text += fmt.Sprintf("%s NSEC3 1 0 %d - %s NS SOA NSEC3PARAM\n", apex, tt.iterations, other)
			text += fmt.Sprintf("%s NSEC3 1 0 %d - %s A\n", other, tt.iterations, apex)
			s := signedServer(t, text)

			for question, wantHeader := range map[string]string{
				"nothere.signed.test. A +do": "NXDOMAIN aa do",
				"a.signed.test. TXT +do":     "NOERROR aa do",
				"x.sub.signed.test. A +do":   "NOERROR do",
			} {
				header, sections, _ := strings.Cut(ask(t, s, question), "\n")

				proofs := strings.Count(sections, "IN NSEC3 ")
				assert.Equal(t, wantHeader, header, question)
				assert.Positive(t, proofs, question)
				assert.LessOrEqual(t, proofs, tt.maxProofs, question)
			}
		})
	}
}
