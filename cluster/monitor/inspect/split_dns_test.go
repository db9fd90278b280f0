package inspect

import (
	"context"
	"net/netip"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store/record"
)

func TestAddressThatTheResolverDenies(t *testing.T) {
	known := []netip.Addr{netip.MustParseAddr("192.0.2.1")}
	for _, tt := range []struct {
		name, want      string
		glue, inCluster []netip.Addr
		hasExpired      bool
	}{
		{name: "glue", glue: known, want: StatusWarning},
		{name: "in the cluster", inCluster: known, want: StatusWarning},
		{name: "in an expired domain", inCluster: known, hasExpired: true, want: StatusError},
		{name: "nowhere", want: StatusError},
	} {
		t.Run(tt.name, func(t *testing.T) {
			const server = "ns.corp.test."
			internal := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
				if q.Name == server || tt.hasExpired {
					m.Rcode = dns.RcodeNameError
				}
			})
			in := Inspector{Resolvers: func() []netip.AddrPort { return []netip.AddrPort{internal} }}
			child := &ChildZone{apex: record.MustName("z.test."), servers: map[string][]netip.Addr{server: nil}}
			child.serverSet.addrs = map[string][]netip.Addr{server: tt.inCluster}
			child.serverSet.homes = map[string]record.Name{server: record.MustName("corp.test.")}
			check := DelegationCheck{Status: StatusOK}

			found := in.findDestination(t.Context(), child, []parent.Delegation{{NS: map[string][]netip.Addr{server: tt.glue}}})
			found.amend(child.apex, &check)

			assert.Equal(t, tt.want, check.Status, check.Text)
		})
	}
}

func TestDelegatedServersDecideAboutKeys(t *testing.T) {
	key := []byte{1, 1, 3, 15, 0, 0, 1}
	signed := netip.MustParseAddr("192.0.2.1")
	unsigned := netip.MustParseAddr("192.0.2.2")
	silent := netip.MustParseAddr("192.0.2.3")
	in := Inspector{queryKeys: func(_ context.Context, _ record.Name, servers []netip.AddrPort) ([][]byte, uint32, error) {
		switch servers[0].Addr() {
		case signed:
			return [][]byte{key}, 60, nil
		case unsigned:
			return nil, 0, nil
		}
		return nil, 0, context.DeadlineExceeded
	}}

	for _, tt := range []struct {
		name, want string
		servers    []netip.Addr
	}{
		{name: "one is silent", servers: []netip.Addr{silent, signed}, want: parent.KeysServed},
		{name: "one lacks them", servers: []netip.Addr{signed, unsigned}, want: parent.KeysMissing},
		{name: "all are silent", servers: []netip.Addr{silent}, want: parent.KeysUnknown},
	} {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.want, in.compareServedKeys(t.Context(), &ChildZone{signingKeys: [][]byte{key}}, tt.servers))
		})
	}
}
