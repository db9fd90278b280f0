package inspect

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/nameserver/signing/parent"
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

	tests := []struct {
		rule         string
		isSigned     bool
		servers      []netip.AddrPort
		status, text string
	}{
		{
			rule:     "all records match, in any case",
			isSigned: false,
			servers:  one(ns1, ns2, glue),
			status:   StatusOK,
			text:     "delegates to ns1.z.test, ns2.other.test",
		},
		{
			rule:     "addresses outside the zone are ignored",
			isSigned: false,
			servers:  one(ns1, ns2, glue, "ns2.other.test. A 192.0.2.9"),
			status:   StatusOK,
			text:     "addresses in the parent zone match",
		},
		{rule: "not delegated", isSigned: false, servers: one(), status: StatusError, text: "no NS records"},
		{
			rule:     "delegated to other servers",
			isSigned: false,
			servers:  one("z.test. NS old.test."),
			status:   StatusError,
			text:     "other name servers: old.test;",
		},
		{
			rule:     "partly delegated",
			isSigned: false,
			servers:  one(ns1, glue, "z.test. NS old.test."),
			status:   StatusWarning,
			text:     "add ns2.other.test and remove old.test",
		},
		{
			rule:     "missing glue",
			isSigned: false,
			servers:  one(ns1, ns2),
			status:   StatusError,
			text:     "no address for ns1.z.test: enter 192.0.2.1",
		},
		{
			rule:     "wrong glue",
			isSigned: false,
			servers:  one(ns1, ns2, "ns1.z.test. A 192.0.2.9"),
			status:   StatusError,
			text:     "has 192.0.2.9 for ns1.z.test",
		},
		{
			rule:     "extra glue",
			isSigned: false,
			servers:  one(ns1, ns2, glue, "ns1.z.test. AAAA 2001:db8::1"),
			status:   StatusWarning,
			text:     "2001:db8::1",
		},
		{rule: "DS for an unsigned zone", isSigned: false, servers: one(ns1, ns2, glue, ds), status: StatusError, text: "not signed"},
		{rule: "signed without a DS", isSigned: true, servers: one(ns1, ns2, glue), status: StatusWarning, text: "do not validate it yet"},
		{rule: "matching DS", isSigned: true, servers: one(ns1, ns2, glue, ds), status: StatusOK, text: "matches this zone"},
		{rule: "wrong DS", isSigned: true, servers: one(ns1, ns2, glue, otherDS), status: StatusError, text: "(key tag 7)"},
		{rule: "extra DS", isSigned: true, servers: one(ns1, ns2, glue, ds, otherDS), status: StatusWarning, text: "key rollover"},
		{
			rule:     "the worst server decides",
			isSigned: false,
			servers:  append(one(ns1, ns2, glue), one()...),
			status:   StatusError,
			text:     "may be in progress",
		},
		{rule: "one server fails", isSigned: false, servers: append(one(ns1, ns2, glue), refusing), status: StatusOK, text: "REFUSED"},
		{
			rule:     "all servers fail",
			isSigned: false,
			servers:  []netip.AddrPort{refusing},
			status:   StatusUnknown,
			text:     "no name server of the parent zone",
		},
		{
			rule:     "a referral to another zone is no result",
			isSigned: false,
			servers:  one(". NS root.test."),
			status:   StatusUnknown,
			text:     "does not have the parent zone",
		},
		{rule: "the resolver fails", isSigned: false, status: StatusUnknown, text: "cannot find the name servers"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			child := &ChildZone{
				apex:          apex,
				parentServers: tt.servers,
				servers:       map[string][]netip.Addr{"ns1.z.test.": {netip.MustParseAddr("192.0.2.1")}, "ns2.other.test.": nil},
			}
			if tt.isSigned {
				child.signingKeys = [][]byte{key}
			}

			got, err := in.VerifyDelegation(t.Context(), child)

			require.NoError(t, err)
			assert.Equal(t, tt.status, got.Status)
			assert.Contains(t, fmt.Sprint(got), tt.text)
		})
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

	tests := []struct {
		server         string
		secondaries    []netip.Addr
		status, stored string
	}{
		{server: "old.test.", secondaries: nil, status: StatusWarning},
		{server: "old.test.", secondaries: []netip.Addr{netip.MustParseAddr("203.0.113.1")}, status: StatusOK, stored: StatusOK},
		{server: "own.test.", secondaries: nil, status: StatusOK, stored: StatusOK},
		{server: "unknown.test.", secondaries: nil, status: StatusError, stored: StatusError},
	}

	for _, tt := range tests {
		t.Run(fmt.Sprint(tt.server, tt.secondaries), func(t *testing.T) {
			apex := record.MustName("z.test.")
			servers := map[string][]netip.Addr{tt.server: nil}
			child := &ChildZone{apex: apex, servers: servers, local: &parent.Delegation{NS: servers}}
			child.serverSet = ServerSet{apex: apex, addrs: servers, secondaries: tt.secondaries}

			got, err := in.VerifyDelegation(t.Context(), child)

			require.NoError(t, err)
			assert.Equal(t, tt.status, got.Status)
			assert.Equal(t, tt.stored, stored)
		})
	}
}

func TestDelegationIsWrongIfItLeadsElsewhere(t *testing.T) {
	const ns1, ns2 = "z.test. NS ns1.z.test.", "z.test. NS ns2.other.test."
	const glue, glue6 = "ns1.z.test. A 192.0.2.1", "ns1.z.test. AAAA 2001:db8::1"
	addrs := []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")}

	refusing := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.Rcode = dns.RcodeRefused })

	tests := []struct {
		rule    string
		records []string
		isWrong bool
	}{
		{rule: "all records match", records: []string{ns1, ns2, glue, glue6, "ns2.other.test. A 192.0.2.9"}, isWrong: false},
		{rule: "a name server is missing", records: []string{ns1, glue, glue6}, isWrong: false},
		{rule: "an address is missing", records: []string{ns1, ns2, glue}, isWrong: false},
		{rule: "the domain has expired", records: nil, isWrong: true},
		{rule: "one name server is old", records: []string{ns1, glue, glue6, "z.test. NS old.test."}, isWrong: true},
		{rule: "one address is old", records: []string{ns1, ns2, glue, "ns1.z.test. AAAA 2001:db8::9"}, isWrong: true},
		{rule: "there is no glue", records: []string{ns1, ns2}, isWrong: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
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

			_, err := in.VerifyDelegation(t.Context(), child)

			require.NoError(t, err)
			assert.NotEmpty(t, stored.Delegation)
			assert.Equal(t, tt.isWrong, stored.IsWrong)
		})
	}
}
