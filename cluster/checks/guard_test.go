package checks

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/record"
)

// allow returns check_allow with these entries.
func allow(t testing.TB, entries ...string) func() []config.CheckTarget {
	t.Helper()
	list := make([]config.CheckTarget, len(entries))
	for i, e := range entries {
		var err error
		if list[i], err = config.ParseCheckTarget(e); err != nil {
			t.Fatal(err)
		}
	}
	return func() []config.CheckTarget { return list }
}

// mockDialer returns connections without a network.
type mockDialer struct{ called atomic.Int64 }

func (m *mockDialer) dial(context.Context, netip.AddrPort) (net.Conn, error) {
	m.called.Add(1)
	here, there := net.Pipe()
	there.Close()
	return here, nil
}

// allAddresses is the most permissive check_allow.
var allAddresses = []string{"0.0.0.0/0", "::/0"}

func TestGuard(t *testing.T) {
	own := func() NodeAddresses {
		return NodeAddresses{
			Addresses: []netip.Addr{netip.MustParseAddr("9.9.9.1"), netip.MustParseAddr("2a00::1")},
			Ports:     []uint16{53, 4321, 443},
		}
	}
	const probed, healthyResult, rejected = "probed", "healthy without a probe", "refused"
	for _, tt := range []struct {
		rule, at string
		allow    []string
		want     string
	}{
		{"public address, port 80", "8.8.8.8:80", nil, probed},
		{"public address, port 443", "[2a00::2]:443", nil, probed},
		{"other port", "8.8.8.8:8443", nil, rejected},
		{"other port with an entry", "8.8.8.8:8443", []string{":8443"}, probed},
		{"an entry for a port allows no other port", "8.8.8.8:22", []string{":8443"}, rejected},
		{"an entry for a port allows no private address", "10.0.0.1:8443", []string{":8443"}, rejected},
		{"an entry for a prefix allows all ports", "8.8.8.8:8443", []string{"8.8.8.0/24"}, probed},
		{"an entry for a prefix and port allows this port", "10.0.0.1:8443", []string{"10.0.0.0/8:8443"}, probed},
		{"an entry for a prefix and port allows no other port", "10.0.0.1:443", []string{"10.0.0.0/8:8443"}, rejected},
		{"port 0", "8.8.8.8:0", allAddresses, rejected},

		{"RFC 1918: 10.0.0.0/8", "10.0.0.1:80", nil, rejected},
		{"RFC 1918: 172.16.0.0/12", "172.31.0.1:80", nil, rejected},
		{"RFC 1918: 192.168.0.0/16", "192.168.1.1:443", nil, rejected},
		{"RFC 1918: with an entry", "192.168.1.1:443", []string{"192.168.1.0/24"}, probed},
		{"RFC 4193: private address", "[fd12::1]:443", nil, rejected},
		{"RFC 4193: with an entry", "[fd12::1]:443", []string{"fd12::/16"}, probed},
		{"RFC 6598: shared address of a provider", "100.64.0.1:443", nil, rejected},
		{"RFC 1122: loopback", "127.0.0.1:80", nil, rejected},
		{"RFC 1122: entire loopback prefix", "127.9.9.9:80", nil, rejected},
		{"RFC 1122: loopback with an entry", "127.0.0.1:8080", []string{"127.0.0.0/8"}, probed},
		{"RFC 4291: loopback", "[::1]:80", nil, rejected},

		{"RFC 3927: link-local address", "169.254.169.254:80", allAddresses, rejected},
		{"RFC 4291: link-local address", "[fe80::1]:80", allAddresses, rejected},
		{"RFC 4291: link-local address with a zone", "[fe80::1%eth0]:80", allAddresses, rejected},
		{"RFC 4291: IPv4-mapped link-local address", "[::ffff:169.254.169.254]:80", allAddresses, rejected},
		{"RFC 6052: through NAT64", "[64:ff9b::169.254.169.254]:80", allAddresses, rejected},
		{"RFC 8215: through a local NAT64 prefix, /96", "[64:ff9b:1::169.254.169.254]:80", allAddresses, rejected},
		{"RFC 8215: /48", "[64:ff9b:1:a9fe:a9:fe00::]:80", allAddresses, rejected},
		{"RFC 3056: through 6to4", "[2002:a9fe:a9fe::1]:80", allAddresses, rejected},
		{"RFC 4380: through Teredo", "[2001:0:808:808::5601:5601]:80", allAddresses, rejected},
		{"RFC 5214: through ISATAP", "[2a00::5efe:169.254.169.254]:80", allAddresses, rejected},
		{"RFC 4291: IPv4-compatible", "[::169.254.169.254]:80", allAddresses, rejected},
		{"private address of a cloud's credential service", "[fd00:ec2::254]:80", allAddresses, rejected},
		{"public address of a cloud's credential service", "168.63.129.16:80", allAddresses, rejected},
		{"IPv4-mapped private address", "[::ffff:10.0.0.1]:80", nil, rejected},
		{"private address through NAT64", "[64:ff9b::10.0.0.1]:80", nil, rejected},
		{"loopback through 6to4", "[2002:7f00:1::1]:80", nil, rejected},
		{"public address through NAT64", "[64:ff9b::8.8.8.8]:80", nil, probed},

		{"multicast", "224.0.0.1:80", allAddresses, rejected},
		{"multicast", "[ff02::1]:80", allAddresses, rejected},
		{"unspecified", "0.0.0.0:80", allAddresses, rejected},
		{"unspecified", "[::]:80", allAddresses, rejected},
		{"IPv4-mapped unspecified address", "[::ffff:0.0.0.0]:80", allAddresses, rejected},
		{"RFC 1122: this network", "0.1.2.3:80", allAddresses, rejected},
		{"broadcast", "255.255.255.255:80", allAddresses, rejected},
		{"reserved", "240.0.0.1:80", allAddresses, rejected},

		{"address of a node", "9.9.9.1:80", nil, rejected},
		{"IPv4-mapped address of a node", "[::ffff:9.9.9.1]:80", nil, rejected},
		{"address of a node with an entry", "9.9.9.1:80", []string{"9.9.9.1"}, probed},
		{"port of a node", "9.9.9.1:4321", allAddresses, rejected},
		{"port 443 of a node", "[2a00::1]:443", allAddresses, rejected},
		{"port of a node on loopback", "127.0.0.1:4321", allAddresses, rejected},
		{"port number of a node at another address", "8.8.8.8:443", nil, probed},

		{"RFC 5737: documentation", "192.0.2.10:443", nil, healthyResult},
		{"RFC 5737: documentation at any port", "198.51.100.7:22", nil, healthyResult},
		{"RFC 3849: documentation", "[2001:db8::10]:443", allAddresses, healthyResult},
		{"RFC 9637: documentation", "[3fff::10]:443", nil, healthyResult},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			at := netip.MustParseAddrPort(tt.at)
			m := &mockDialer{}
			g := &Guard{Allow: allow(t, tt.allow...), Own: own}
			shouldProbe, err := g.ShouldProbe(at)
			got := probed
			switch {
			case err != nil:
				got = rejected
				if !errors.Is(err, ErrForbidden) ||
					(!strings.Contains(err.Error(), at.Addr().Unmap().WithZone("").String()) &&
						at.Addr().Zone() == "" && !at.Addr().Is4In6()) {
					t.Errorf("%s: the error does not contain the address: %v", tt.at, err)
				}
			case !shouldProbe:
				got = healthyResult
			}
			if got != tt.want {
				t.Errorf("%s with check_allow=%q is %s (%v), want %s", tt.at, tt.allow, got, err, tt.want)
			}
			prober := Prober{Guard: g, Dial: m.dial}
			for _, kind := range []string{record.CheckTCP, record.CheckHTTP, record.CheckHTTPS} {
				prober.Probe(t.Context(), at.Addr(), &record.Check{Kind: kind, Port: at.Port(), Path: "/"})
			}
			if n := m.called.Load(); (n > 0) != (tt.want == probed) {
				t.Errorf("%s with check_allow=%q, which is %s: %d connections", tt.at, tt.allow, tt.want, n)
			}
		})
	}
}

// Whatever check_allow contains, and whatever the form of the address, there is no connection to a
// forbidden address.
func TestGuardRejectsAllAddressForms(t *testing.T) {
	bad := []netip.Prefix{
		netip.MustParsePrefix("169.254.0.0/16"),
		netip.MustParsePrefix("224.0.0.0/4"),
		netip.MustParsePrefix("240.0.0.0/4"),
		netip.MustParsePrefix("0.0.0.0/8"),
	}
	forms := []func(v4 [4]byte) netip.Addr{
		netip.AddrFrom4,
		func(b [4]byte) netip.Addr { return netip.AddrFrom16(netip.AddrFrom4(b).As16()) },
		func(b [4]byte) netip.Addr { return within("64:ff9b::", b, 12, 13, 14, 15) },
		func(b [4]byte) netip.Addr { return within("2002::1", b, 2, 3, 4, 5) },
		func(b [4]byte) netip.Addr { return within("2a00::5efe:0:0", b, 12, 13, 14, 15) },
	}
	guard := &Guard{Allow: allow(t, allAddresses...)}
	rapid.Check(t, func(t *rapid.T) {
		p := rapid.SampledFrom(bad).Draw(t, "prefix")
		v4 := p.Addr().As4()
		for i := range v4 {
			free := byte(0xff)
			if n := p.Bits() - 8*i; n >= 8 {
				free = 0
			} else if n > 0 {
				free >>= n
			}
			v4[i] |= rapid.Byte().Draw(t, "octet") & free
		}
		a := rapid.SampledFrom(forms).Draw(t, "form")(v4)
		m := &mockDialer{}
		prober := Prober{Guard: guard, Dial: m.dial}
		got := prober.Probe(context.Background(), a, &record.Check{Kind: record.CheckTCP, Port: rapid.Uint16Min(1).Draw(t, "port")})
		if got != forbidden || m.called.Load() > 0 {
			t.Fatalf("%v, which contains %v: %v, %d connections", a, netip.AddrFrom4(v4), got, m.called.Load())
		}
	})
}

// within inserts an IPv4 address into an IPv6 address.
func within(base string, v4 [4]byte, at ...int) netip.Addr {
	b := netip.MustParseAddr(base).As16()
	for i, o := range at {
		b[o] = v4[i]
	}
	return netip.AddrFrom16(b)
}
