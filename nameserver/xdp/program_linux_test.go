//go:build amd64 || arm64

package xdp

import (
	"net/netip"
	"testing"

	"github.com/cilium/ebpf"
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
	if tables.sockets, err = ebpf.NewMap(&ebpf.MapSpec{Type: ebpf.DevMap, KeySize: 4, ValueSize: 4, MaxEntries: 1}); err != nil {
		t.Fatal(err)
	}
	if err := tables.sockets.Put(uint32(0), uint32(1)); err != nil {
		t.Fatal(err)
	}
	for _, p := range []endpoint{
		newEndpoint(0, netip.MustParseAddrPort("192.0.2.1:53")),
		newEndpoint(7, netip.MustParseAddrPort("192.0.2.7:53")),
		newEndpoint(0, netip.MustParseAddrPort("[2001:db8::1]:53")),
	} {
		if err := tables.endpoints.Put(p, uint8(1)); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range []string{"198.51.100.0/24", "2001:db8:1:100::/56"} {
		if err := tables.filtered.Put(prefixKey(netip.MustParsePrefix(p)), uint8(1)); err != nil {
			t.Fatal(err)
		}
	}
	plain, err := newProgram(tables, false)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	filtering, err := newProgram(tables, true)
	if err != nil {
		t.Fatal(err)
	}
	defer filtering.Close()

	const from, from6 = "192.0.2.2:4000", "[2001:db8::2]:4000"
	update := []byte("\x12\x34\x28\x00\x00\x01\x00\x00\x00\x00\x00\x00")
	for _, tt := range []struct {
		rule  string
		frame frame
		want  uint32
		held  bool // from a filtered prefix
	}{
		{"a query", frame{from: from, to: "192.0.2.1:53", payload: message}, xdpRedirect, false},
		{"a query over IPv6", frame{from: from6, to: "[2001:db8::1]:53", payload: message}, xdpRedirect, false},
		{"another port", frame{from: from, to: "192.0.2.1:54", payload: message}, xdpPass, false},
		{"another address", frame{from: from, to: "192.0.2.3:53", payload: message}, xdpPass, false},
		{"another IPv6 address", frame{from: from6, to: "[2001:db8::3]:53", payload: message}, xdpPass, false},
		{"an address of a VLAN with its tag", frame{tag: 7, from: from, to: "192.0.2.7:53", payload: message}, xdpRedirect, false},
		{"without the tag, if the card has stripped it", frame{from: from, to: "192.0.2.7:53", payload: message}, xdpPass, false},
		{"with another tag", frame{tag: 8, from: from, to: "192.0.2.7:53", payload: message}, xdpPass, false},
		{"UPDATE", frame{from: from, to: "192.0.2.1:53", payload: update}, xdpPass, false},
		{"UPDATE over IPv6", frame{from: from6, to: "[2001:db8::1]:53", payload: update}, xdpPass, false},
		{"an incomplete message", frame{from: from, to: "192.0.2.1:53", payload: message[:2]}, xdpPass, false},
		{"TCP", frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[9] = 6 }}, xdpPass, false},
		{
			"TCP over IPv6",
			frame{from: from6, to: "[2001:db8::1]:53", payload: message, change: func(ip []byte) { ip[6] = 6 }},
			xdpPass, false,
		},
		{
			"a first fragment",
			frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[6] = 0x20 }},
			xdpPass, false,
		},
		{
			"a later fragment",
			frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[7] = 1 }},
			xdpPass, false,
		},
		{
			"do not fragment",
			frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[6] = 0x40 }},
			xdpRedirect, false,
		},
		{"IP options", frame{from: from, to: "192.0.2.1:53", payload: message, change: func(ip []byte) { ip[0] = 0x46 }}, xdpPass, false},
		{"a flood", frame{from: "198.51.100.9:4000", to: "192.0.2.1:53", payload: message}, xdpRedirect, true},
		{"a flood over IPv6", frame{from: "[2001:db8:1:1ff::9]:4000", to: "[2001:db8::1]:53", payload: message}, xdpRedirect, true},
		{"a flood to another address", frame{from: "198.51.100.9:4000", to: "192.0.2.3:53", payload: message}, xdpPass, false},
		{"a prefix next to a flood", frame{from: "198.51.101.9:4000", to: "192.0.2.1:53", payload: message}, xdpRedirect, false},
	} {
		f := tt.frame.bytes()
		if got, _, err := plain.Test(f); err != nil || got != tt.want {
			t.Errorf("%s: %d, %v, want %d", tt.rule, got, err, tt.want)
		}
		const tries = 1000
		dropped := 0
		for range tries {
			switch got, _, err := filtering.Test(f); {
			case err == nil && got == xdpDrop:
				dropped++
			case err != nil || got != tt.want:
				t.Fatalf("%s, with filtered prefixes: %d, %v, want %d", tt.rule, got, err, tt.want)
			}
		}
		if (tt.held && (dropped < tries*9/10 || dropped == tries)) || (!tt.held && dropped > 0) {
			t.Errorf("%s: %d of %d dropped", tt.rule, dropped, tries)
		}
	}
	var counted []uint64
	if err := tables.dropped.Lookup(uint32(0), &counted); err != nil {
		t.Fatal(err)
	}
	total := uint64(0)
	for _, n := range counted {
		total += n
	}
	if total < 1800 {
		t.Errorf("%d packets were counted as dropped", total)
	}
}
