package server

import (
	"net/netip"
	"testing"

	"github.com/eider-dns/eider/nameserver/ratelimit"
)

func TestFloodFilterSkipsPrefixesWithExemptClients(t *testing.T) {
	s := rateServer(t, RateLimit{Rate: 1, Exempt: cidrs("192.0.2.77/32", "2001:db8::/32")})
	for addr, want := range map[string]bool{"192.0.2.1": true, "192.0.3.1": false, "2001:db8:5::1": true, "2001:db9::1": false} {
		if got := s.floodFilter.isUnfilterable(ratelimit.ClientPrefix(netip.MustParseAddr(addr))); got != want {
			t.Errorf("%s: got %v", addr, got)
		}
	}
}
