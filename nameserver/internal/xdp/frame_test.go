package xdp

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// frame describes a packet from a client.
type frame struct {
	tag      uint16 // VLAN tag; 0: none
	from, to string
	payload  []byte
	change   func(ip []byte) // called before the IPv4 checksum is computed
}

func (fr frame) bytes() []byte {
	from := netip.MustParseAddrPort(fr.from)
	to := netip.MustParseAddrPort(fr.to)
	f := []byte("\x02\x00\x00\x00\x00\x01\x02\x00\x00\x00\x00\x02")
	if fr.tag != 0 {
		f = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(f, etherVLAN), 0x6000|fr.tag) // with a priority
	}

	size := uint16(udpSize + len(fr.payload))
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
	f = append(f, fr.payload...)
	header := ipv6Size
	if from.Addr().Is4() {
		header = ipv4Size
	}

	ip := f[len(f)-len(fr.payload)-udpSize-header:]
	if from.Addr().Is4() {
		binary.BigEndian.PutUint16(ip[2:], uint16(len(ip)))
	}
	if fr.change != nil {
		fr.change(ip)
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
	const reply = "a reply of odd length"

	for _, fr := range samples {
		t.Run(fmt.Sprintf("from %s with tag %d", fr.from, fr.tag), func(t *testing.T) {
			f := fr.bytes()
			padded := append(bytes.Clone(f), 0xee, 0xee, 0xee)

			h, ok := Read(padded)
			require.True(t, ok)
			assert.Equal(t, fr.from, h.From.String())
			assert.Equal(t, fr.to, h.To.String())
			assert.Equal(t, fr.payload, padded[h.Start:h.End])

			out := make([]byte, 4096)
			copy(out[h.Start:], reply)
			out = out[:h.Reply(out, padded, len(reply))]

			back, ok := Read(out)
			require.True(t, ok)
			assert.Equal(t, h.To, back.From)
			assert.Equal(t, h.From, back.To)
			assert.Equal(t, reply, string(out[back.Start:back.End]))
			assert.Equal(t, f[6:12], out[:6], "destination MAC address")
			assert.Equal(t, f[:6], out[6:12], "source MAC address")
			assert.Equal(t, f[12:h.ip], out[12:h.ip], "VLAN tag and EtherType")
		})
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

	tests := []struct {
		rule string
		f    []byte
		ok   bool
	}{
		{rule: "RFC 768: IPv4 without a checksum", f: udpOf(v4, func(u []byte) { clear(u[6:8]) }), ok: true},
		{rule: "RFC 8200 8.1: IPv6 without a checksum", f: udpOf(v6, func(u []byte) { clear(u[6:8]) }), ok: false},
		{rule: "a wrong checksum", f: udpOf(v6, func(u []byte) { u[10] ^= 1 }), ok: false},
		{
			rule: "a checksum that the sending card should have completed",
			f: udpOf(v6, func(u []byte) {
				f := v6.bytes()
				binary.LittleEndian.PutUint16(u[6:], fold(pseudoHeader(f[22:54], len(u))))
			}),
			ok: true,
		},
		{rule: "longer than the frame", f: udpOf(v4, func(u []byte) { u[4] = 9 }), ok: false},
		{rule: "shorter than its header", f: udpOf(v4, func(u []byte) { binary.BigEndian.PutUint16(u[4:], udpSize-1) }), ok: false},
		{
			rule: "longer than the IP packet",
			f:    frame{from: v4.from, to: v4.to, payload: message, change: func(ip []byte) { ip[3]-- }}.bytes(),
			ok:   false,
		},
		{rule: "a wrong IP checksum", f: func() []byte { f := v4.bytes(); f[22] = 9; return f }(), ok: false},
		{rule: "RFC 1122 3.2.1.3: from loopback", f: frame{from: "127.0.0.1:4000", to: v4.to, payload: message}.bytes(), ok: false},
		{rule: "RFC 4291 2.5.3: from loopback", f: frame{from: "[::1]:4000", to: v6.to, payload: message}.bytes(), ok: false},
		{rule: "from an IPv4-mapped address", f: frame{from: "[::ffff:192.0.2.2]:4000", to: v6.to, payload: message}.bytes(), ok: false},
		{rule: "to an IPv4-mapped address", f: frame{from: v6.from, to: "[::ffff:192.0.2.1]:53", payload: message}.bytes(), ok: false},
		{rule: "too short", f: make([]byte, 10), ok: false},
		{rule: "another protocol", f: make([]byte, 100), ok: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, ok := Read(tt.f)
			assert.Equal(t, tt.ok, ok, "Read accepts the frame")
		})
	}
}

func FuzzRead(f *testing.F) {
	for _, fr := range samples {
		f.Add(fr.bytes())
	}

	f.Fuzz(func(t *testing.T, frame []byte) {
		h, ok := Read(frame)
		if !ok {
			return
		}

		out := make([]byte, MaxHeaders+100)
		n := h.Reply(out, frame, 100)

		back, ok := Read(out[:n])
		require.True(t, ok)
		assert.Equal(t, h.To, back.From)
		assert.Equal(t, h.From, back.To)
	})
}
