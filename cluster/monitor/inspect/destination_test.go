package inspect

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// servingKeys returns an Inspector.queryKeys for delegated servers that all have the same keys.
func servingKeys(keys ...[]byte) func(context.Context, record.Name, []netip.AddrPort) ([][]byte, uint32, error) {
	return func(context.Context, record.Name, []netip.AddrPort) ([][]byte, uint32, error) { return keys, 60, nil }
}

func TestDelegationIsFollowedToItsServers(t *testing.T) {
	key := append([]byte{1, 1, 3, 15}, make([]byte, 32)...)
	ownKey := "z.test. DNSKEY 257 3 15 " + signer.Key{DNSKEY: key}.PublicKey()

	tests := []struct {
		rule, delegated     string
		resolved            []string // nil: the resolver fails
		status, leads, keys string
	}{
		{rule: "a node", delegated: "ns.test.", resolved: []string{"ns.test. A 192.0.2.1"}, status: StatusOK},
		{rule: "a node under another name", delegated: "x.test.", resolved: []string{"x.test. A 192.0.2.1"}, status: StatusError},
		{rule: "no address", delegated: "ns.test.", resolved: []string{}, status: StatusError, leads: parent.LeadsNowhere},
		{rule: "no lookup", delegated: "ns.test.", status: StatusWarning, leads: parent.LeadsUnknown},
		{
			rule:      "a secondary",
			delegated: "ns.test.",
			resolved:  []string{"ns.test. A 192.0.2.9", ownKey},
			status:    StatusWarning,
			leads:     parent.LeadsToOthers,
			keys:      parent.KeysServed,
		},
		{
			rule:      "the old provider",
			delegated: "ns.test.",
			resolved:  []string{"ns.test. A 192.0.2.9"},
			status:    StatusWarning,
			leads:     parent.LeadsToOthers,
			keys:      parent.KeysMissing,
		},
		{
			rule:      "a new provider",
			delegated: "x.test.",
			resolved:  []string{"x.test. A 192.0.2.9"},
			status:    StatusError,
			leads:     parent.LeadsElsewhere,
			keys:      parent.KeysMissing,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			resolving := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
				if tt.resolved == nil {
					m.Rcode = dns.RcodeServerFailure
				}

				for _, text := range tt.resolved {
					if rr := resolvertest.RR(text); rr.Header().Rrtype == q.Qtype {
						m.Answer = append(m.Answer, rr)
					}
				}
			})

			var stored parent.Observation
			in := Inspector{
				Resolvers: func() []netip.AddrPort { return []netip.AddrPort{resolving} },
				Nodes: func(context.Context) []monitor.NodeStatus {
					return []monitor.NodeStatus{{PublicAddrs: []string{"192.0.2.1:53"}}}
				},
				Verified: func(_ context.Context, _ record.Name, seen parent.Observation) { stored = seen },
			}

			in.queryKeys = servingKeys()
			if slices.Contains(tt.resolved, ownKey) {
				in.queryKeys = servingKeys(key)
			}

			child := &ChildZone{
				apex: record.MustName("z.test."), servers: map[string][]netip.Addr{"ns.test.": nil}, signingKeys: [][]byte{key},
				parentServers: []netip.AddrPort{parentServer(t, "z.test. NS "+tt.delegated)},
			}

			got, err := in.VerifyDelegation(t.Context(), child)

			require.NoError(t, err)
			assert.Equal(t, tt.status, got.Checks[0].Status)
			assert.Equal(t, tt.leads, stored.Leads)
			assert.Equal(t, tt.keys, stored.Keys)
		})
	}
}

func TestServersWithoutTheKeysOfTheDSAreWrong(t *testing.T) {
	apex := record.MustName("z.test.")
	own := []byte{1, 1, 3, 15, 0, 0, 1}
	other := []byte{1, 1, 3, 15, 0, 0, 2}
	in := Inspector{queryKeys: servingKeys()}
	child := &ChildZone{apex: apex, signingKeys: [][]byte{own}}

	for want, trusted := range map[string][][]byte{StatusError: {own}, StatusWarning: {own, other}} {
		delegation := parent.Delegation{NS: map[string][]netip.Addr{"ns.z.test.": {netip.MustParseAddr("192.0.2.9")}}}
		for _, key := range trusted {
			delegation.DS = append(delegation.DS, dnssec.DS(apex, key, dnssec.DigestSHA256))
		}

		got := DelegationCheck{Status: StatusOK}
		in.findDestination(t.Context(), child, []parent.Delegation{delegation}).amend(apex, &got)
		assert.Equal(t, want, got.Status, "%d DS records: got %+v", len(trusted), got)
	}
}

func TestAnswerFromTheZoneItselfConfirmsNoDelegation(t *testing.T) {
	for rcodeOfDS, want := range map[int]string{dns.RcodeSuccess: StatusWarning, dns.RcodeNameError: StatusError} {
		hasBothZones := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
			m.Authoritative = true
			if q.Qtype == dns.TypeDS {
				m.Rcode = rcodeOfDS
				return
			}
			m.Answer = []dns.RR{resolvertest.RR("z.test. NS ns.z.test.")}
		})
		servers := []netip.AddrPort{hasBothZones}
		in := Inspector{Resolvers: func() []netip.AddrPort { return servers }}
		child := &ChildZone{
			apex: record.MustName("z.test."), parentServers: servers,
			servers: map[string][]netip.Addr{"ns.z.test.": {netip.MustParseAddr("192.0.2.1")}},
		}

		got, err := in.VerifyDelegation(t.Context(), child)
		require.NoError(t, err)
		assert.Equal(t, want, got.Status)
	}
}

func TestDSOfKeyThatDoesNotSignIsWrong(t *testing.T) {
	apex := record.MustName("z.test.")
	active := []byte{1, 1, 3, 15, 0, 0, 1}
	idle := []byte{1, 1, 3, 15, 0, 0, 2}

	st := storetest.New(t)
	st.LoadText(fmt.Sprintf("$ORIGIN z.test.\n$TTL 60\n@ SOA ns. h. 1 2 3 4 5\n@ NS ns.\n@ DNSKEY 257 3 15 AAAB\n@ DNSKEY 257 3 15 AAAC\n"+
		"@ RRSIG DNSKEY 15 2 60 20300101000000 20200101000000 %d z.test. AAAA\n", dnssec.KeyTag(active)))
	view := st.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)

	for want, key := range map[string][]byte{parent.DSMatches: active, parent.DSWrong: idle} {
		got, _ := ReadChildZone(view, zone).classifyDS([][]byte{dnssec.DS(apex, key, dnssec.DigestSHA256)})
		assert.Equal(t, want, got)
	}
}
