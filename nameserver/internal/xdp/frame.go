package xdp

import (
	"encoding/binary"
	"math/bits"
	"net/netip"
)

// Sizes of headers in bytes.
const (
	ethernetSize = 14
	tagSize      = 4 // VLAN tag (IEEE 802.1Q)
	ipv4Size     = 20
	ipv6Size     = 40
	udpSize      = 8
	// MaxHeaders is the maximum total size of the headers before the DNS message.
	MaxHeaders = ethernetSize + tagSize + ipv6Size + udpSize
)

const (
	protocolUDP = 17
	etherIPv4   = 0x0800
	etherIPv6   = 0x86dd
	etherVLAN   = 0x8100
	hopLimit    = 64
)

// Headers contains the relevant header fields of a frame.
type Headers struct {
	From, To   netip.AddrPort
	Start, End int // range of the DNS message in the frame, which may be followed by padding
	ip         int // offset of the IP header
}

// Read parses the headers of a frame that the XDP program has accepted. ok is false if the kernel
// would drop the packet: the lengths or the checksum are wrong, or an address is invalid outside of
// the host, so that access rules may trust it.
//
// A checksum that covers only the addresses and the length is accepted, too: packets from this
// host, or from others on the same hypervisor, may rely on the sending card to complete it. Over
// IPv4 the checksum is optional (RFC 768).
func Read(f []byte) (h Headers, ok bool) {
	if len(f) < ethernetSize+ipv4Size+udpSize {
		return h, false
	}
	kind := binary.BigEndian.Uint16(f[12:])
	h.ip = ethernetSize
	if kind == etherVLAN {
		kind = binary.BigEndian.Uint16(f[16:])
		h.ip = ethernetSize + tagSize
	}
	p := f[h.ip:]
	var total int // length of the packet from the start of the IP header
	switch {
	case kind == etherIPv4 && len(p) >= ipv4Size+udpSize && p[0] == 0x45:
		total = int(binary.BigEndian.Uint16(p[2:]))
		if ^fold(sum(p[:ipv4Size])) != 0 {
			return h, false
		}
		h.Start = h.ip + ipv4Size + udpSize
		h.From = netip.AddrPortFrom(netip.AddrFrom4([4]byte(p[12:])), 0)
		h.To = netip.AddrPortFrom(netip.AddrFrom4([4]byte(p[16:])), 0)
	case kind == etherIPv6 && len(p) >= ipv6Size+udpSize:
		total = ipv6Size + int(binary.BigEndian.Uint16(p[4:]))
		h.Start = h.ip + ipv6Size + udpSize
		h.From = netip.AddrPortFrom(netip.AddrFrom16([16]byte(p[8:])), 0)
		h.To = netip.AddrPortFrom(netip.AddrFrom16([16]byte(p[24:])), 0)
	default:
		return h, false
	}
	if isHostOnly(h.From.Addr()) || isHostOnly(h.To.Addr()) {
		return h, false
	}
	u := f[h.Start-udpSize:]
	size := int(binary.BigEndian.Uint16(u[4:]))
	if size < udpSize || size > len(u) || h.Start-h.ip-udpSize+size > total {
		return h, false
	}
	h.From = netip.AddrPortFrom(h.From.Addr(), binary.BigEndian.Uint16(u))
	h.To = netip.AddrPortFrom(h.To.Addr(), binary.BigEndian.Uint16(u[2:]))
	h.End = h.Start - udpSize + size
	if u[6] == 0 && u[7] == 0 {
		return h, kind == etherIPv4
	}
	pseudo := pseudoHeader(h.addresses(f), size)
	stored := binary.LittleEndian.Uint16(u[6:])
	return h, fold(add(pseudo, sum(u[:size]))) == 0xffff || fold(pseudo) == stored
}

// isHostOnly reports whether an address is invalid outside of a host: loopback (RFC 1122 section
// 3.2.1.3, RFC 4291 section 2.5.3) and IPv4-mapped IPv6 addresses.
func isHostOnly(a netip.Addr) bool { return a.IsLoopback() || a.Is4In6() }

// addresses returns the source and destination address as they are in the frame.
func (h *Headers) addresses(f []byte) []byte {
	if h.Start-h.ip == ipv4Size+udpSize {
		return f[h.ip+12 : h.ip+20]
	}
	return f[h.ip+8 : h.ip+40]
}

// Reply writes the headers for a reply of n bytes, which is already in out at the same offset as
// the query in its frame f. It returns the size of the new frame. The reply is sent to the Ethernet
// address from which the query came.
func (h *Headers) Reply(out, f []byte, n int) int {
	// Ethernet: the addresses are swapped; the VLAN tag and the type remain.
	copy(out[0:6], f[6:12])
	copy(out[6:12], f[0:6])
	copy(out[12:h.ip], f[12:h.ip])

	ip := out[h.ip : h.Start+n]
	old := f[h.ip:h.Start]
	u := out[h.Start-udpSize : h.Start+n]
	if len(old) == ipv4Size+udpSize {
		copy(ip, "\x45\x00\x00\x00\x00\x00\x40\x00") // do not fragment
		ip[8] = hopLimit
		ip[9] = protocolUDP
		ip[10] = 0
		ip[11] = 0
		binary.BigEndian.PutUint16(ip[2:], uint16(len(ip)))
		copy(ip[12:16], old[16:20])
		copy(ip[16:20], old[12:16])
		binary.LittleEndian.PutUint16(ip[10:], ^fold(sum(ip[:ipv4Size])))
	} else {
		copy(ip, "\x60\x00\x00\x00")
		binary.BigEndian.PutUint16(ip[4:], uint16(len(u)))
		ip[6] = protocolUDP
		ip[7] = hopLimit
		copy(ip[8:24], old[24:40])
		copy(ip[24:40], old[8:24])
	}

	// UDP: the ports are swapped. The checksum is 0 while it is computed.
	copy(u[0:2], old[len(old)-6:])
	copy(u[2:4], old[len(old)-8:])
	binary.BigEndian.PutUint16(u[4:], uint16(len(u)))
	u[6] = 0
	u[7] = 0

	c := ^fold(add(pseudoHeader(h.addresses(out), len(u)), sum(u)))
	if c == 0 { // 0 stands for a missing checksum
		c = 0xffff
	}
	binary.LittleEndian.PutUint16(u[6:], c)
	return h.Start + n
}

// pseudoHeader returns the checksum of the pseudo header (RFC 768, RFC 8200 section 8.1).
func pseudoHeader(addresses []byte, size int) uint64 {
	return add(sum(addresses), uint64(bits.ReverseBytes16(protocolUDP))+uint64(bits.ReverseBytes16(uint16(size))))
}

func add(a, b uint64) uint64 {
	s, carry := bits.Add64(a, b, 0)
	return s + carry
}

// sum adds the data as 16-bit numbers in little-endian order. The Internet checksum is independent
// of the byte order if it is stored in the same way (RFC 1071 section 2 (B)).
func sum(p []byte) (s uint64) {
	var carry uint64
	for len(p) >= 16 {
		s, carry = bits.Add64(s, binary.LittleEndian.Uint64(p), carry)
		s, carry = bits.Add64(s, binary.LittleEndian.Uint64(p[8:]), carry)
		p = p[16:]
	}
	s = add(s, carry)
	if len(p) >= 8 {
		s = add(s, binary.LittleEndian.Uint64(p))
		p = p[8:]
	}
	var tail uint64
	for i, b := range p {
		tail |= uint64(b) << (8 * i)
	}
	return add(s, tail)
}

// fold reduces a sum to 16 bits.
func fold(s uint64) uint16 {
	s = s>>32 + s&0xffffffff
	s = s>>32 + s&0xffffffff
	s = s>>16 + s&0xffff
	s = s>>16 + s&0xffff
	return uint16(s)
}
