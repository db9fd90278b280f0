package xdp

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"testing"
)

// frame describes a packet from a client.
type frame struct {
	tag      uint16 // VLAN tag; 0: none
	from, to string
	payload  []byte
	change   func(ip []byte) // called before the IPv4 checksum is computed
}

func (x frame) bytes() []byte {
	from := netip.MustParseAddrPort(x.from)
	to := netip.MustParseAddrPort(x.to)
	f := []byte("\x02\x00\x00\x00\x00\x01\x02\x00\x00\x00\x00\x02")
	if x.tag != 0 {
		f = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(f, etherVLAN), 0x6000|x.tag) // with a priority
	}
	size := uint16(udpSize + len(x.payload))
	if from.Addr().Is4() {
		f = binary.BigEndian.AppendUint16(f, etherIPv4)
		f = append(f, 0x45, 0, 0, 0, 0, 1, 0, 0, 64, protocolUDP, 0, 0)
	} else {
		f = binary.BigEndian.AppendUint16(f, etherIPv6)
		f = append(f, 0x60, 0, 0, 0)
		f = append(binary.BigEndian.AppendUint16(f, size), protocolUDP, 64)
	}
	f = append(append(f, from.Addr().AsSlice()...), to.Addr().AsSlice()...)
	f = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(f, from.Port()), to.Port())
	f = append(binary.BigEndian.AppendUint16(f, size), 0, 0)
	f = append(f, x.payload...)
	header := ipv6Size
	if from.Addr().Is4() {
		header = ipv4Size
	}
	ip := f[len(f)-len(x.payload)-udpSize-header:]
	if from.Addr().Is4() {
		binary.BigEndian.PutUint16(ip[2:], uint16(len(ip)))
	}
	if x.change != nil {
		x.change(ip)
	}
	if from.Addr().Is4() {
		binary.LittleEndian.PutUint16(ip[10:], ^fold(sum(ip[:ipv4Size])))
	} else {
		u := ip[ipv6Size:]
		binary.LittleEndian.PutUint16(u[6:], ^fold(add(pseudoHeader(ip[8:40], len(u)), sum(u))))
	}
	return f
}

var message = []byte("\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x01a\x00\x00\x01\x00\x01")

var samples = []frame{
	{from: "192.0.2.2:4000", to: "192.0.2.1:53", payload: message},
	{from: "[2001:db8::2]:4000", to: "[2001:db8::1]:53", payload: message},
	{tag: 7, from: "192.0.2.2:4000", to: "192.0.2.1:53", payload: message},
	{tag: 4094, from: "[2001:db8::2]:4000", to: "[2001:db8::1]:53", payload: message[:12]},
}

// Replying to a reply restores the original addresses.
func TestReplies(t *testing.T) {
	for _, x := range samples {
		f := x.bytes()
		padded := append(bytes.Clone(f), 0xee, 0xee, 0xee)
		h, ok := Read(padded)
		if !ok || h.From.String() != x.from || h.To.String() != x.to || !bytes.Equal(padded[h.Start:h.End], x.payload) {
			t.Errorf("%+v: Read = %+v, %v; want the same addresses and payload", x, h, ok)
			continue
		}
		out := make([]byte, 4096)
		copy(out[h.Start:], "a reply of odd length")
		out = out[:h.Reply(out, padded, 21)]
		back, ok := Read(out)
		if !ok || back.From != h.To || back.To != h.From || string(out[back.Start:back.End]) != "a reply of odd length" {
			t.Errorf("reply to %+v: %+v %v %x", x, back, ok, out)
		}
		if !bytes.Equal(out[:6], f[6:12]) || !bytes.Equal(out[6:12], f[:6]) || !bytes.Equal(out[12:h.ip], f[12:h.ip]) {
			t.Errorf("Ethernet header %x of the reply to %x", out[:h.ip], f[:h.ip])
		}
	}
}

func TestDamagedFrames(t *testing.T) {
	v4 := samples[0]
	v6 := samples[1]
	udpOf := func(x frame, change func(u []byte)) []byte {
		f := x.bytes()
		change(f[len(f)-len(x.payload)-udpSize:])
		return f
	}
	for _, tt := range []struct {
		rule string
		f    []byte
		ok   bool
	}{
		{"RFC 768: IPv4 without a checksum", udpOf(v4, func(u []byte) { u[6], u[7] = 0, 0 }), true},
		{"RFC 8200 8.1: IPv6 without a checksum", udpOf(v6, func(u []byte) { u[6], u[7] = 0, 0 }), false},
		{"a wrong checksum", udpOf(v6, func(u []byte) { u[10] ^= 1 }), false},
		{"a checksum that the sending card should have completed", udpOf(v6, func(u []byte) {
			f := v6.bytes()
			binary.LittleEndian.PutUint16(u[6:], fold(pseudoHeader(f[22:54], len(u))))
		}), true},
		{"longer than the frame", udpOf(v4, func(u []byte) { u[4] = 9 }), false},
		{"shorter than its header", udpOf(v4, func(u []byte) { u[4], u[5] = 0, 7 }), false},
		{
			"longer than the IP packet",
			frame{from: v4.from, to: v4.to, payload: message, change: func(ip []byte) { ip[3]-- }}.bytes(), false,
		},
		{"a wrong IP checksum", func() []byte { f := v4.bytes(); f[22] = 9; return f }(), false},
		{"RFC 1122 3.2.1.3: from loopback", frame{from: "127.0.0.1:4000", to: v4.to, payload: message}.bytes(), false},
		{"RFC 4291 2.5.3: from loopback", frame{from: "[::1]:4000", to: v6.to, payload: message}.bytes(), false},
		{"from an IPv4-mapped address", frame{from: "[::ffff:192.0.2.2]:4000", to: v6.to, payload: message}.bytes(), false},
		{"to an IPv4-mapped address", frame{from: v6.from, to: "[::ffff:192.0.2.1]:53", payload: message}.bytes(), false},
		{"too short", make([]byte, 10), false},
		{"another protocol", make([]byte, 100), false},
	} {
		if _, ok := Read(tt.f); ok != tt.ok {
			t.Errorf("%s: Read accepts the frame: %v, want %v", tt.rule, ok, tt.ok)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, x := range samples {
		f.Add(x.bytes())
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		h, ok := Read(frame)
		if !ok {
			return
		}
		out := make([]byte, MaxHeaders+100)
		n := h.Reply(out, frame, 100)
		if back, ok := Read(out[:n]); !ok || back.From != h.To || back.To != h.From {
			t.Errorf("reply to %x: %x", frame, out[:n])
		}
	})
}
