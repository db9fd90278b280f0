package resolver

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
)

func TestOnlyTheSystemResolverLosesLoopbackAddresses(t *testing.T) {
	private := netip.MustParseAddr("10.0.0.1")
	found := []netip.Addr{netip.MustParseAddr("127.0.1.1"), private, netip.IPv6Loopback()}

	for _, tt := range []struct {
		name    string
		servers Servers
		want    []netip.Addr
		err     error
	}{
		{name: "system", want: []netip.Addr{private}, err: ErrLoopback},
		{name: "configured", servers: Servers{netip.MustParseAddrPort("192.0.2.53:53")}, want: found},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kept, err := tt.servers.WithoutHostsFile(found)

			assert.Equal(t, tt.want, kept)
			assert.ErrorIs(t, err, tt.err)
		})
	}
}

func TestFailureOfOneFamilyKeepsTheOther(t *testing.T) {
	server := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		if q.Qtype == dns.TypeA {
			m.Rcode = dns.RcodeServerFailure
			return
		}
		m.Answer = []dns.RR{resolvertest.RR("a.test. AAAA 2001:db8::1")}
	})

	addrs, err := Servers{server}.LookUp(t.Context(), "a.test.")

	assert.Equal(t, []netip.Addr{netip.MustParseAddr("2001:db8::1")}, addrs)
	assert.ErrorContains(t, err, "SERVFAIL")
}
