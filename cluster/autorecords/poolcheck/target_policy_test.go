package poolcheck

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
		list[i], err = config.ParseCheckTarget(e)
		require.NoError(t, err)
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

func TestTargetPolicy(t *testing.T) {
	own := func() NodeAddresses {
		return NodeAddresses{
			Addresses: []netip.Addr{netip.MustParseAddr("9.9.9.1"), netip.MustParseAddr("2a00::1")},
			Ports:     []uint16{53, 4321, 443},
		}
	}

	const probed, healthyResult, rejected = "probed", "healthy without a probe", "refused"
	tests := []struct {
		rule, at string
		allow    []string
		want     string
	}{
		{rule: "public address, port 80", at: "8.8.8.8:80", want: probed},
		{rule: "public address, port 443", at: "[2a00::2]:443", want: probed},
		{rule: "other port", at: "8.8.8.8:8443", want: rejected},
		{rule: "other port with an entry", at: "8.8.8.8:8443", allow: []string{":8443"}, want: probed},
		{rule: "an entry for a port allows no other port", at: "8.8.8.8:22", allow: []string{":8443"}, want: rejected},
		{rule: "an entry for a port allows no private address", at: "10.0.0.1:8443", allow: []string{":8443"}, want: rejected},
		{rule: "an entry for a prefix allows all ports", at: "8.8.8.8:8443", allow: []string{"8.8.8.0/24"}, want: probed},
		{rule: "an entry for a prefix and port allows this port", at: "10.0.0.1:8443", allow: []string{"10.0.0.0/8:8443"}, want: probed},
		{
			rule:  "an entry for a prefix and port allows no other port",
			at:    "10.0.0.1:443",
			allow: []string{"10.0.0.0/8:8443"},
			want:  rejected,
		},
		{rule: "port 0", at: "8.8.8.8:0", allow: allAddresses, want: rejected},

		{rule: "RFC 1918: 10.0.0.0/8", at: "10.0.0.1:80", want: rejected},
		{rule: "RFC 1918: 172.16.0.0/12", at: "172.31.0.1:80", want: rejected},
		{rule: "RFC 1918: 192.168.0.0/16", at: "192.168.1.1:443", want: rejected},
		{rule: "RFC 1918: with an entry", at: "192.168.1.1:443", allow: []string{"192.168.1.0/24"}, want: probed},
		{rule: "RFC 4193: private address", at: "[fd12::1]:443", want: rejected},
		{rule: "RFC 4193: with an entry", at: "[fd12::1]:443", allow: []string{"fd12::/16"}, want: probed},
		{rule: "RFC 6598: shared address of a provider", at: "100.64.0.1:443", want: rejected},
		{rule: "RFC 1122: loopback", at: "127.0.0.1:80", want: rejected},
		{rule: "RFC 1122: entire loopback prefix", at: "127.9.9.9:80", want: rejected},
		{rule: "RFC 1122: loopback with an entry", at: "127.0.0.1:8080", allow: []string{"127.0.0.0/8"}, want: probed},
		{rule: "RFC 4291: loopback", at: "[::1]:80", want: rejected},

		{rule: "RFC 3927: link-local address", at: "169.254.169.254:80", allow: allAddresses, want: rejected},
		{rule: "RFC 4291: link-local address", at: "[fe80::1]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 4291: link-local address with a zone", at: "[fe80::1%eth0]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 4291: IPv4-mapped link-local address", at: "[::ffff:169.254.169.254]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 6052: through NAT64", at: "[64:ff9b::169.254.169.254]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 8215: through a local NAT64 prefix, /96", at: "[64:ff9b:1::169.254.169.254]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 8215: /48", at: "[64:ff9b:1:a9fe:a9:fe00::]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 3056: through 6to4", at: "[2002:a9fe:a9fe::1]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 4380: through Teredo", at: "[2001:0:808:808::5601:5601]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 5214: through ISATAP", at: "[2a00::5efe:169.254.169.254]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 4291: IPv4-compatible", at: "[::169.254.169.254]:80", allow: allAddresses, want: rejected},
		{rule: "private address of a cloud's credential service", at: "[fd00:ec2::254]:80", allow: allAddresses, want: rejected},
		{rule: "public address of a cloud's credential service", at: "168.63.129.16:80", allow: allAddresses, want: rejected},
		{rule: "IPv4-mapped private address", at: "[::ffff:10.0.0.1]:80", want: rejected},
		{rule: "private address through NAT64", at: "[64:ff9b::10.0.0.1]:80", want: rejected},
		{rule: "loopback through 6to4", at: "[2002:7f00:1::1]:80", want: rejected},
		{rule: "public address through NAT64", at: "[64:ff9b::8.8.8.8]:80", want: probed},

		{rule: "multicast", at: "224.0.0.1:80", allow: allAddresses, want: rejected},
		{rule: "multicast", at: "[ff02::1]:80", allow: allAddresses, want: rejected},
		{rule: "unspecified", at: "0.0.0.0:80", allow: allAddresses, want: rejected},
		{rule: "unspecified", at: "[::]:80", allow: allAddresses, want: rejected},
		{rule: "IPv4-mapped unspecified address", at: "[::ffff:0.0.0.0]:80", allow: allAddresses, want: rejected},
		{rule: "RFC 1122: this network", at: "0.1.2.3:80", allow: allAddresses, want: rejected},
		{rule: "broadcast", at: "255.255.255.255:80", allow: allAddresses, want: rejected},
		{rule: "reserved", at: "240.0.0.1:80", allow: allAddresses, want: rejected},

		{rule: "address of a node", at: "9.9.9.1:80", want: rejected},
		{rule: "IPv4-mapped address of a node", at: "[::ffff:9.9.9.1]:80", want: rejected},
		{rule: "address of a node with an entry", at: "9.9.9.1:80", allow: []string{"9.9.9.1"}, want: probed},
		{rule: "port of a node", at: "9.9.9.1:4321", allow: allAddresses, want: rejected},
		{rule: "port 443 of a node", at: "[2a00::1]:443", allow: allAddresses, want: rejected},
		{rule: "port of a node on loopback", at: "127.0.0.1:4321", allow: allAddresses, want: rejected},
		{rule: "port number of a node at another address", at: "8.8.8.8:443", want: probed},

		{rule: "RFC 5737: documentation", at: "192.0.2.10:443", want: healthyResult},
		{rule: "RFC 5737: documentation at any port", at: "198.51.100.7:22", want: healthyResult},
		{rule: "RFC 3849: documentation", at: "[2001:db8::10]:443", allow: allAddresses, want: healthyResult},
		{rule: "RFC 9637: documentation", at: "[3fff::10]:443", want: healthyResult},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			at := netip.MustParseAddrPort(tt.at)
			m := &mockDialer{}
			policy := &TargetPolicy{Allow: allow(t, tt.allow...), Own: own}

			shouldProbe, err := policy.ShouldProbe(at)

			got := probed
			switch {
			case err != nil:
				got = rejected
				assert.ErrorIs(t, err, ErrForbidden)
				if at.Addr().Zone() == "" && !at.Addr().Is4In6() {
					assert.ErrorContains(t, err, at.Addr().String())
				}
			case !shouldProbe:
				got = healthyResult
			}
			assert.Equal(t, tt.want, got)

			prober := Prober{Policy: policy, Dial: m.dial}
			for _, kind := range []string{record.CheckTCP, record.CheckHTTP, record.CheckHTTPS} {
				prober.Probe(t.Context(), at.Addr(), &record.Check{Kind: kind, Port: at.Port(), Path: "/"})
			}
			assert.Equal(t, tt.want == probed, m.called.Load() > 0, "whether the mock was dialed")
		})
	}
}

// Whatever check_allow contains, and whatever the form of the address, there is no connection to a
// forbidden address.
func TestTargetPolicyRejectsAllAddressForms(t *testing.T) {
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
	policy := &TargetPolicy{Allow: allow(t, allAddresses...)}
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
		prober := Prober{Policy: policy, Dial: m.dial}
		got := prober.Probe(context.Background(), a, &record.Check{Kind: record.CheckTCP, Port: rapid.Uint16Min(1).Draw(t, "port")})
		require.Equal(t, forbidden, got, "%v", a)
		require.Zero(t, m.called.Load(), "%v", a)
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
