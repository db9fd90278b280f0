package parent

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/record"
)

func TestKeysOfOtherSigners(t *testing.T) {
	const a, b, other = "z.example. 300 IN DNSKEY 257 3 13 AAAA", "z.example. 300 IN DNSKEY 256 3 13 AAAB",
		"y.example. 300 IN DNSKEY 257 3 13 AAAA"
	refuses := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.Rcode = dns.RcodeRefused })
	resolver := resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.RecursionAvailable = true })
	for _, tt := range []struct {
		rule    string
		servers []netip.AddrPort
		keys    int
		err     string
	}{
		{"two servers with the same keys in a different order", []netip.AddrPort{server(t, a, b), server(t, b, a)}, 2, ""},
		{"records of another name are ignored", []netip.AddrPort{server(t, a, other)}, 1, ""},
		{"a server with an additional key", []netip.AddrPort{server(t, a, b), server(t, a)}, 0, "have different DNSKEY records"},
		{"a server returns REFUSED", []netip.AddrPort{server(t, a), refuses}, 0, "REFUSED"},
		{"response without authority", []netip.AddrPort{resolver}, 0, "does not have the zone"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			keys, ttl, err := Keys(t.Context(), record.MustName("z.example."), tt.servers)
			if tt.err != "" {
				if err == nil || !strings.Contains(err.Error(), tt.err) {
					t.Errorf("got %v, want %q", err, tt.err)
				}
				return
			}
			if err != nil || len(keys) != tt.keys || ttl != 300 {
				t.Errorf("got %x %d, %v", keys, ttl, err)
			}
		})
	}
}
