package reverse

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestZonesOfNetwork(t *testing.T) {
	for network, want := range map[string][]string{
		"10.0.0.0/8":       {"10.in-addr.arpa."},
		"192.168.2.7/24":   {"2.168.192.in-addr.arpa."},
		"192.168.255.0/23": {"254.168.192.in-addr.arpa.", "255.168.192.in-addr.arpa."},
		"192.0.2.70/26":    {"64-127.2.0.192.in-addr.arpa."},
		"fd00::/8":         {"d.f.ip6.arpa."},
		"fc00::/7":         {"c.f.ip6.arpa.", "d.f.ip6.arpa."},
		"fd20::/11":        {"2.d.f.ip6.arpa.", "3.d.f.ip6.arpa."},
	} {
		var got []string
		for _, apex := range ZonesOf(netip.MustParsePrefix(network)) {
			got = append(got, apex.String())
		}
		assert.Equal(t, want, got, network)
	}
}

// The label of a classless zone is never mistaken for the form FIRST-LENGTH.
func TestClasslessZoneCoversExactlyItsNetwork(t *testing.T) {
	for bits := 25; bits < 32; bits++ {
		for first := 0; first < 256; first += 1 << (32 - bits) {
			network := netip.PrefixFrom(netip.AddrFrom4([4]byte{192, 0, 2, byte(first)}), bits)
			apex := ZonesOf(network)[0]

			for last := range 256 {
				addr := netip.AddrFrom4([4]byte{192, 0, 2, byte(last)})
				name, ok := NameIn(apex, addr)
				require.Equal(t, network.Contains(addr), ok, "%v in %v", addr, apex)
				if ok {
					require.Equal(t, apex.Below(fmt.Sprint(last)), name)
				}
			}
		}
	}
}
