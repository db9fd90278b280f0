package inspect

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/parent"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// parentServer starts a name server of the parent zone with the given records.
func parentServer(t *testing.T, records ...string) netip.AddrPort {
	t.Helper()
	return resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		for _, text := range records {
			switch rr := resolvertest.RR(text); {
			case (rr.Header().Rrtype == dns.TypeDS) != (q.Qtype == dns.TypeDS):
			case rr.Header().Rrtype == dns.TypeDS:
				m.Answer = append(m.Answer, rr)
			case rr.Header().Rrtype == dns.TypeNS:
				m.Ns = append(m.Ns, rr)
			default:
				m.Extra = append(m.Extra, rr)
			}
		}
		m.Authoritative = len(m.Ns) == 0
	})
}

func TestDelegationIsComparedWithTheZone(t *testing.T) {
	apex := record.MustName("z.test.")
	key := append([]byte{1, 1, 3, 15}, make([]byte, 32)...)
	const ns1, ns2, glue = "z.test. NS NS1.z.test.", "z.test. NS ns2.other.test.", "ns1.z.test. A 192.0.2.1"
	ds := fmt.Sprintf("z.test. DS %d 15 2 %x", dnssec.KeyTag(key), dnssec.DS(apex, key, 2)[4:])
	otherDS := "z.test. DS 7 15 2 " + strings.Repeat("ab", 32)
	one := func(records ...string) []netip.AddrPort { return []netip.AddrPort{parentServer(t, records...)} }
	refusing := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.Rcode = dns.RcodeRefused })
	in := Inspector{Resolvers: func() []netip.AddrPort { return []netip.AddrPort{refusing} }}
	in.queryKeys = func(context.Context, record.Name, []netip.AddrPort) ([][]byte, uint32, error) {
		return nil, 0, context.DeadlineExceeded
	}
	for _, tt := range []struct {
		rule         string
		isSigned     bool
		servers      []netip.AddrPort
		status, text string
	}{
		{"all records match, in any case", false, one(ns1, ns2, glue), StatusOK, "delegates to ns1.z.test, ns2.other.test"},
		{
			"addresses outside the zone are ignored", false, one(ns1, ns2, glue, "ns2.other.test. A 192.0.2.9"),
			StatusOK, "addresses in the parent zone match",
		},
		{"not delegated", false, one(), StatusError, "no NS records"},
		{"delegated to other servers", false, one("z.test. NS old.test."), StatusError, "other name servers: old.test;"},
		{"partly delegated", false, one(ns1, glue, "z.test. NS old.test."), StatusWarning, "add ns2.other.test and remove old.test"},
		{"missing glue", false, one(ns1, ns2), StatusError, "no address for ns1.z.test: enter 192.0.2.1"},
		{"wrong glue", false, one(ns1, ns2, "ns1.z.test. A 192.0.2.9"), StatusError, "has 192.0.2.9 for ns1.z.test"},
		{"extra glue", false, one(ns1, ns2, glue, "ns1.z.test. AAAA 2001:db8::1"), StatusWarning, "2001:db8::1"},
		{"DS for an unsigned zone", false, one(ns1, ns2, glue, ds), StatusError, "not signed"},
		{"signed without a DS", true, one(ns1, ns2, glue), StatusWarning, "do not validate it yet"},
		{"matching DS", true, one(ns1, ns2, glue, ds), StatusOK, "matches this zone"},
		{"wrong DS", true, one(ns1, ns2, glue, otherDS), StatusError, "(key tag 7)"},
		{"extra DS", true, one(ns1, ns2, glue, ds, otherDS), StatusWarning, "key rollover"},
		{"the worst server decides", false, append(one(ns1, ns2, glue), one()...), StatusError, "may be in progress"},
		{"one server fails", false, append(one(ns1, ns2, glue), refusing), StatusOK, "REFUSED"},
		{"all servers fail", false, []netip.AddrPort{refusing}, StatusUnknown, "no name server of the parent zone"},
		{"a referral to another zone is no result", false, one(". NS root.test."), StatusUnknown, "does not have the parent zone"},
		{"the resolver fails", false, nil, StatusUnknown, "cannot find the name servers"},
	} {
		child := &ChildZone{
			apex:          apex,
			parentServers: tt.servers,
			servers:       map[string][]netip.Addr{"ns1.z.test.": {netip.MustParseAddr("192.0.2.1")}, "ns2.other.test.": nil},
		}
		if tt.isSigned {
			child.signingKeys = [][]byte{key}
		}
		got, err := in.VerifyDelegation(t.Context(), child)
		if err != nil || got.Status != tt.status || !strings.Contains(fmt.Sprint(got), tt.text) {
			t.Errorf("%s: got %v, %v; want %s and %q", tt.rule, got, err, tt.status, tt.text)
		}
	}
}

func TestDelegationToOtherServersIsNoMatch(t *testing.T) {
	resolving := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		if addr := map[string]string{"old.test.": "203.0.113.1", "own.test.": "192.0.2.1"}[q.Name]; addr != "" && q.Qtype == dns.TypeA {
			m.Answer = append(m.Answer, resolvertest.RR(q.Name+" A "+addr))
		}
	})
	var stored string
	in := Inspector{
		Resolvers: func() []netip.AddrPort { return []netip.AddrPort{resolving} },
		Nodes: func(context.Context) []monitor.NodeStatus {
			return []monitor.NodeStatus{{PublicAddrs: []string{"192.0.2.1:53"}}}
		},
		Verified: func(_ context.Context, _ record.Name, seen parent.Observation) { stored = seen.Delegation },
	}
	for _, tt := range []struct {
		server         string
		secondaries    []netip.Addr
		status, stored string
	}{
		{"old.test.", nil, StatusWarning, ""},
		{"old.test.", []netip.Addr{netip.MustParseAddr("203.0.113.1")}, StatusOK, StatusOK},
		{"own.test.", nil, StatusOK, StatusOK},
		{"unknown.test.", nil, StatusError, StatusError},
	} {
		apex := record.MustName("z.test.")
		servers := map[string][]netip.Addr{tt.server: nil}
		child := &ChildZone{apex: apex, servers: servers, local: &parent.Delegation{NS: servers}}
		child.serverSet = ServerSet{apex: apex, addrs: servers, secondaries: tt.secondaries}
		if got, err := in.VerifyDelegation(t.Context(), child); err != nil || got.Status != tt.status || stored != tt.stored {
			t.Errorf("%+v: got %v, %v, and stored %q", tt, got, err, stored)
		}
	}
}

func TestDelegationIsWrongIfItLeadsElsewhere(t *testing.T) {
	const ns1, ns2 = "z.test. NS ns1.z.test.", "z.test. NS ns2.other.test."
	const glue, glue6 = "ns1.z.test. A 192.0.2.1", "ns1.z.test. AAAA 2001:db8::1"
	addrs := []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")}

	refusing := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.Rcode = dns.RcodeRefused })

	for _, tt := range []struct {
		rule    string
		records []string
		isWrong bool
	}{
		{"all records match", []string{ns1, ns2, glue, glue6, "ns2.other.test. A 192.0.2.9"}, false},
		{"a name server is missing", []string{ns1, glue, glue6}, false},
		{"an address is missing", []string{ns1, ns2, glue}, false},
		{"the domain has expired", nil, true},
		{"one name server is old", []string{ns1, glue, glue6, "z.test. NS old.test."}, true},
		{"one address is old", []string{ns1, ns2, glue, "ns1.z.test. AAAA 2001:db8::9"}, true},
		{"there is no glue", []string{ns1, ns2}, true},
	} {
		var stored parent.Observation
		in := Inspector{
			Resolvers: func() []netip.AddrPort { return []netip.AddrPort{refusing} },
			Verified:  func(_ context.Context, _ record.Name, seen parent.Observation) { stored = seen },
		}
		child := &ChildZone{
			apex:          record.MustName("z.test."),
			parentServers: []netip.AddrPort{parentServer(t, tt.records...)},
			servers:       map[string][]netip.Addr{"ns1.z.test.": addrs, "ns2.other.test.": nil},
		}

		if _, err := in.VerifyDelegation(t.Context(), child); err != nil || stored.Delegation == "" || stored.IsWrong != tt.isWrong {
			t.Errorf("%s: stored %+v, %v; want IsWrong %v", tt.rule, stored, err, tt.isWrong)
		}
	}
}
