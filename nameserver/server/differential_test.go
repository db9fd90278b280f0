package server

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
)

var differential = flag.Int("differential", 1000, "number of random queries for the comparison with NSD and Knot DNS (see README.md)")

// TestDifferential sends random questions about the golden zones to Eider, NSD and Knot, and
// compares rcode, AA, TC and the sections as sets. knownDifference names intended differences.
func TestDifferential(t *testing.T) {
	for _, file := range []string{"basic", "nested", "dname", "nsec", "nsec3", "optout"} {
		zones := lookuptest.New()
		texts := make(map[string]string)
		for _, f := range readArchive(t, filepath.Join("testdata", file+".txtar")).files {
			name, ok := strings.CutSuffix(f.name, ".zone")
			if !ok || name == "apex" {
				continue
			}

			text := forbidden.ReplaceAllString(f.data, "")
			texts[name] = text
			require.NoError(t, zones.Add(name, text))
		}

		s := testServer(t, fixed(zones))
		for _, other := range []*otherservers.Make{otherservers.NSD, otherservers.Knot} {
			t.Run(file+"/"+other.Name, func(t *testing.T) {
				compare(t, s, startOther(t, other, texts), other.Name, texts)
			})
		}
	}
}

func compare(t *testing.T, s *Server, addr, other string, zones map[string]string) {
	rng := rand.New(rand.NewPCG(1, 2))
	labels := vocabulary(zones)
	conn, err := dns.Dial("tcp", addr)
	require.NoError(t, err)
	defer conn.Close()

	kinds := make(map[string]int)
	same := 0
	for range *differential {
		m := randomQuestion(rng, labels)
		packet, err := m.Pack()
		if err != nil {
			continue
		}

		var ours dns.Msg
		require.NoError(t, ours.Unpack(s.Handle(packet, nil, TCP)))

		_ = conn.SetDeadline(time.Now().Add(testTimeout))
		require.NoError(t, conn.WriteMsg(m))
		theirs, err := conn.ReadMsg()
		require.NoError(t, err)

		kind := difference(&ours, theirs)
		if kind == "" {
			same++
			continue
		}

		reason := knownDifference(other, &ours, theirs, kind)
		if reason != "" {
			kinds["known: "+reason]++
			continue
		}

		kinds[kind]++
		if kinds[kind] <= 3 {
			assert.Failf(t, "the replies differ", "in: %s\neider:\n%v\n%s:\n%v", kind, &ours, other, theirs)
		}
	}

	t.Logf("%d of %d identical; %v", same, *differential, kinds)
}

// vocabulary returns all owner names in the zones, from which questions are derived.
func vocabulary(zones map[string]string) (names []string) {
	for apex, text := range zones {
		p := dns.NewZoneParser(strings.NewReader(text), dns.Fqdn(apex), "")
		for rr, ok := p.Next(); ok; rr, ok = p.Next() {
			if first, _, _ := strings.Cut(rr.Header().Name, "."); len(first) != 32 { // not NSEC3 owners
				names = append(names, rr.Header().Name)
			}
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

func randomQuestion(rng *rand.Rand, names []string) *dns.Msg {
	types := []uint16{1, 1, 1, 28, 2, 5, 6, 15, 16, 33, 39, 43, 43, 257, 48, 99}
	words := []string{"a", "b", "c", "x", "www", "*", "sub", "ns", "wild", "zz", "0", "A"}
	name := names[rng.IntN(len(names))]
	for rng.IntN(3) == 0 {
		if i, end := dns.NextLabel(name, 0); !end {
			name = name[i:]
		}
	}

	for rng.IntN(2) == 0 {
		name = words[rng.IntN(len(words))] + "." + strings.TrimPrefix(name, ".")
	}
	m := new(dns.Msg)
	m.SetQuestion(name, types[rng.IntN(len(types))])
	m.RecursionDesired = false
	if rng.IntN(3) > 0 {
		m.SetEdns0(1232, rng.IntN(2) > 0)
	}

	return m
}

// difference names the first difference, or returns "" if there is none.
func difference(a, b *dns.Msg) string {
	switch {
	case a.Rcode != b.Rcode:
		return fmt.Sprintf("rcode %s/%s", dns.RcodeToString[a.Rcode], dns.RcodeToString[b.Rcode])
	case a.Authoritative != b.Authoritative:
		return "aa"
	case a.Truncated != b.Truncated:
		return "tc"
	case !slices.Equal(sorted(a.Answer), sorted(b.Answer)):
		return "answer"
	case !slices.Equal(sorted(a.Ns), sorted(b.Ns)):
		return "authority"
	case !slices.Equal(sorted(a.Extra), sorted(b.Extra)):
		return "additional"
	}

	return ""
}

func sorted(rrs []dns.RR) (out []string) {
	for _, rr := range rrs {
		if rr.Header().Rrtype != dns.TypeOPT {
			out = append(out, strings.ToLower(rr.String()))
		}
	}

	slices.Sort(out)
	return out
}

// forbidden matches data below a DNAME, which the other servers refuse to load.
var forbidden = regexp.MustCompile(`(?m)^below\.old.*\n`)

// knownDifference returns the reason for an intended difference, or "".
func knownDifference(other string, ours, theirs *dns.Msg, kind string) string {
	onlyOPT := len(ours.Extra) <= 1
	theyAddMore := kind == "additional" && len(theirs.Extra) > len(ours.Extra)

	switch {
	case theyAddMore && onlyOPT && len(ours.Answer) > 0:
		return "they add addresses to MX, NS and SRV"
	case kind == "additional" && asksBelow(ours, "far.example."):
		return "they use the parent's glue for a name in a separate zone"
	case asksBelow(ours, "grow.example."):
		return "a DNAME that points below itself is followed further"
	case other == "nsd":
		return knownDifferenceOfNSD(ours, theirs, kind)
	default:
		return knownDifferenceOfKnot(ours, theirs, kind)
	}
}

func knownDifferenceOfNSD(ours, theirs *dns.Msg, kind string) string {
	q := ours.Question[0]
	dnameTargetMissing := ours.Rcode == dns.RcodeNameError && hasType(ours.Answer, dns.TypeDNAME)

	switch {
	case asksBelow(ours, "occluded.child.example."):
		return "nsd: data of the parent below the zone cut exists in the child"
	case kind == "authority" && dnameTargetMissing && len(theirs.Ns) < len(ours.Ns):
		return "nsd: no denial of existence for the target of a DNAME"
	case strings.HasPrefix(q.Name, "*.") && kind == "authority" && subset(ours.Ns, theirs.Ns):
		return "nsd: denies the closest encloser, too, if the question is the wildcard itself"
	case q.Name == "undelegated.example.":
		return "DS of a zone that the parent does not delegate"
	}
	return ""
}

func knownDifferenceOfKnot(ours, theirs *dns.Msg, kind string) string {
	q := ours.Question[0]

	switch {
	case strings.HasPrefix(q.Name, "*.") && kind == "authority" && subset(theirs.Ns, ours.Ns):
		return "knot: no denial of existence for a name that starts with *"
	case asksBelow(ours, "entwild.signed.test.") && kind == "authority" && subset(theirs.Ns, ours.Ns):
		return "knot: no denial of existence for a wildcard that is an empty non-terminal"
	case asksBelow(ours, "wd.example."):
		return "knot: uses another owner for the DNAME of *.wd"
	case strings.EqualFold(q.Name, "undelegated.example.") && q.Qtype == dns.TypeDS:
		return "DS of a zone that the parent does not delegate"
	case len(ours.Answer) > 0 && len(theirs.Answer) <= len(ours.Answer):
		if alias, ok := ours.Answer[0].(*dns.CNAME); ok && crosses(alias) {
			return "knot: does not follow a CNAME into another zone"
		}
	}
	return ""
}

// asksBelow reports whether the question of m is at or below name.
func asksBelow(m *dns.Msg, name string) bool {
	return dns.IsSubDomain(name, strings.ToLower(m.Question[0].Name))
}

func hasType(rrs []dns.RR, t uint16) bool {
	return slices.ContainsFunc(rrs, func(rr dns.RR) bool { return rr.Header().Rrtype == t })
}

func subset(some, all []dns.RR) bool {
	theirs := sorted(all)
	return !slices.ContainsFunc(sorted(some), func(rr string) bool { return !slices.Contains(theirs, rr) })
}

// crosses reports whether the target of a CNAME in the nested zones is in another zone.
func crosses(c *dns.CNAME) bool {
	return slices.Contains([]string{"tochild.example.", "toother.example.", "tomissing.example.", "www.other.test.", "up.child.example."},
		strings.ToLower(c.Hdr.Name))
}

// startOther starts another nameserver with these zones until the end of the test.
func startOther(t *testing.T, m *otherservers.Make, zones map[string]string) (addr string) {
	s := otherservers.Setup{Dir: t.TempDir(), Quiet: true, Options: "  minimal-responses: yes\n  tcp-timeout: 60\n  tcp-query-count: 0\n"}
	if m == otherservers.Knot {
		s.Options = "  tcp-idle-timeout: 60\n"
		s.Config = "template:\n  - id: default\n    semantic-checks: off\n    zonefile-sync: -1\n"
	}

	for name, text := range zones {
		s.Zones = append(s.Zones, otherservers.Zone{Apex: name, File: filepath.Join(s.Dir, name+".zone")})
		require.NoError(t, os.WriteFile(filepath.Join(s.Dir, name+".zone"), []byte("$ORIGIN "+name+".\n"+text), 0o644))
	}

	addr = m.StartForTest(t, s).Addr
	for name := range zones { // Knot responds before it has loaded them
		err := eidertest.Until(m.Name+" serves "+name, func() bool {
			r, err := dns.Exchange(new(dns.Msg).SetQuestion(dns.Fqdn(name), dns.TypeSOA), addr)
			return err == nil && r.Authoritative && len(r.Answer) > 0
		})
		require.NoError(t, err)
	}

	return addr
}
