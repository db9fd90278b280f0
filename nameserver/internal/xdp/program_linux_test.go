//go:build amd64 || arm64

package xdp

import (
	"net/netip"
	"testing"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const xdpRedirect = 4

// The kernel runs the program on test frames. The first queue redirects to lo instead of a socket.
func TestProgram(t *testing.T) {
	tables, err := newTables(1)
	if err != nil {
		t.Skipf("no permission to load programs: %v", err)
	}
	defer tables.close()

	_ = tables.sockets.Close()
	tables.sockets, err = ebpf.NewMap(&ebpf.MapSpec{Type: ebpf.DevMap, KeySize: 4, ValueSize: 4, MaxEntries: 1})
	require.NoError(t, err)
	require.NoError(t, tables.sockets.Put(uint32(0), uint32(1)))

	for _, p := range []endpoint{
		newEndpoint(0, netip.MustParseAddrPort("192.0.2.1:53")),
		newEndpoint(7, netip.MustParseAddrPort("192.0.2.7:53")),
		newEndpoint(0, netip.MustParseAddrPort("[2001:db8::1]:53")),
	} {
		require.NoError(t, tables.endpoints.Put(p, uint8(1)))
	}

	for _, p := range []string{"198.51.100.0/24", "2001:db8:1:100::/56"} {
		require.NoError(t, tables.filtered.Put(prefixKey(netip.MustParsePrefix(p)), uint8(1)))
	}

	plain, err := newProgram(tables, false)
	require.NoError(t, err)
	defer plain.Close()

	filtering, err := newProgram(tables, true)
	require.NoError(t, err)
	defer filtering.Close()

	const from, from6 = "192.0.2.2:4000", "[2001:db8::2]:4000"
	update := []byte("\x12\x34\x28\x00\x00\x01\x00\x00\x00\x00\x00\x00")
	tests := []struct {
		rule       string
		frame      frame
		want       uint32
		isFiltered bool // from a filtered prefix
	}{
		{rule: "a query", frame: frame{from: from, to: "192.0.2.1:53", payload: message}, want: xdpRedirect},
		{rule: "a query over IPv6", frame: frame{from: from6, to: "[2001:db8::1]:53", payload: message}, want: xdpRedirect},
		{rule: "another port", frame: frame{from: from, to: "192.0.2.1:54", payload: message}, want: xdpPass},
		{rule: "another address", frame: frame{from: from, to: "192.0.2.3:53", payload: message}, want: xdpPass},
		{rule: "another IPv6 address", frame: frame{from: from6, to: "[2001:db8::3]:53", payload: message}, want: xdpPass},
		{
			rule:  "an address of a VLAN with its tag",
			frame: frame{tag: 7, from: from, to: "192.0.2.7:53", payload: message},
			want:  xdpRedirect,
		},
		{
			rule:  "without the tag, if the card has stripped it",
			frame: frame{from: from, to: "192.0.2.7:53", payload: message},
			want:  xdpPass,
		},
		{rule: "with another tag", frame: frame{tag: 8, from: from, to: "192.0.2.7:53", payload: message}, want: xdpPass},
		{rule: "UPDATE", frame: frame{from: from, to: "192.0.2.1:53", payload: update}, want: xdpPass},
		{rule: "UPDATE over IPv6", frame: frame{from: from6, to: "[2001:db8::1]:53", payload: update}, want: xdpPass},
		{rule: "an incomplete message", frame: frame{from: from, to: "192.0.2.1:53", payload: message[:2]}, want: xdpPass},
		{rule: "TCP", frame: frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[9] = 6 }}, want: xdpPass},
		{
			rule:  "TCP over IPv6",
			frame: frame{from: from6, to: "[2001:db8::1]:53", payload: message, change: func(ip []byte) { ip[6] = 6 }},
			want:  xdpPass,
		},
		{
			rule:  "a first fragment",
			frame: frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[6] = 0x20 }},
			want:  xdpPass,
		},
		{
			rule:  "a later fragment",
			frame: frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[7] = 1 }},
			want:  xdpPass,
		},
		{
			rule:  "do not fragment",
			frame: frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[6] = 0x40 }},
			want:  xdpRedirect,
		},
		{
			rule:  "IP options",
			frame: frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[0] = 0x46 }},
			want:  xdpPass,
		},
		{
			rule:       "a flood",
			frame:      frame{from: "198.51.100.9:4000", to: "192.0.2.1:53", payload: message},
			want:       xdpRedirect,
			isFiltered: true,
		},
		{
			rule:       "a flood over IPv6",
			frame:      frame{from: "[2001:db8:1:1ff::9]:4000", to: "[2001:db8::1]:53", payload: message},
			want:       xdpRedirect,
			isFiltered: true,
		},
		{rule: "a flood to another address", frame: frame{from: "198.51.100.9:4000", to: "192.0.2.3:53", payload: message}, want: xdpPass},
		{
			rule:  "a prefix next to a flood",
			frame: frame{from: "198.51.101.9:4000", to: "192.0.2.1:53", payload: message},
			want:  xdpRedirect,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			f := tt.frame.bytes()
			got, _, err := plain.Test(f)
			require.NoError(t, err)
			assert.Equal(t, tt.want, got)

			const tries = 1000
			dropped := 0
			for range tries {
				got, _, err := filtering.Test(f)
				require.NoError(t, err)
				if got == xdpDrop {
					dropped++
				} else {
					require.Equal(t, tt.want, got, "with filtered prefixes")
				}
			}

			if tt.isFiltered {
				assert.GreaterOrEqual(t, dropped, tries*9/10)
				assert.Less(t, dropped, tries, "some packets must pass")
			} else {
				assert.Zero(t, dropped)
			}
		})
	}

	var counted []uint64
	require.NoError(t, tables.dropped.Lookup(uint32(0), &counted))
	total := uint64(0)
	for _, n := range counted {
		total += n
	}
	assert.GreaterOrEqual(t, total, uint64(1800))
}
