package parent

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/record"
)

func TestKeysOfOtherSigners(t *testing.T) {
	const (
		ksk   = "z.example. 300 IN DNSKEY 257 3 13 AAAA"
		zsk   = "z.example. 300 IN DNSKEY 256 3 13 AAAB"
		other = "y.example. 300 IN DNSKEY 257 3 13 AAAA"
	)
	refuses := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.Rcode = dns.RcodeRefused })
	resolver := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.RecursionAvailable = true })

	tests := []struct {
		rule    string
		servers []netip.AddrPort
		keys    int
		err     string
	}{
		{
			rule:    "two servers with the same keys in a different order",
			servers: []netip.AddrPort{server(t, ksk, zsk), server(t, zsk, ksk)},
			keys:    2,
		},
		{rule: "records of another name are ignored", servers: []netip.AddrPort{server(t, ksk, other)}, keys: 1},
		{
			rule:    "a server with an additional key",
			servers: []netip.AddrPort{server(t, ksk, zsk), server(t, ksk)},
			keys:    0,
			err:     "have different DNSKEY records",
		},
		{rule: "a server returns REFUSED", servers: []netip.AddrPort{server(t, ksk), refuses}, keys: 0, err: "REFUSED"},
		{rule: "response without authority", servers: []netip.AddrPort{resolver}, keys: 0, err: "does not have the zone"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			keys, ttl, err := Keys(t.Context(), record.MustName("z.example."), tt.servers)
			if tt.err != "" {
				assert.ErrorContains(t, err, tt.err)
				return
			}

			require.NoError(t, err)
			assert.Len(t, keys, tt.keys)
			assert.EqualValues(t, 300, ttl)
		})
	}
}
