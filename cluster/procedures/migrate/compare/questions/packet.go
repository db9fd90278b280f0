package questions

import (
	"encoding/binary"
	"fmt"
)

// Link types of captures (https://www.tcpdump.org/linktypes.html).
const (
	linkNull     = 0 // BSD loopback
	linkEthernet = 1
	linkRaw      = 101
	linkLoop     = 108
	linkCooked   = 113 // tcpdump -i any
	linkIPv4     = 228
	linkIPv6     = 229
	linkCooked2  = 276
)

func checkLinkType(link uint32) error {
	switch link {
	case linkNull, linkEthernet, linkRaw, 12, 14, linkLoop, linkCooked, linkIPv4, linkIPv6, linkCooked2:
		return nil
	}
	return fmt.Errorf("unsupported link type %d; supported are Ethernet, `tcpdump -i any` and plain IP", link)
}

const (
	etherIPv4 = 0x0800
	etherIPv6 = 0x86dd
	etherVLAN = 0x8100
	etherQinQ = 0x88a8
)

// readPacket passes on the questions in a captured packet.
func readPacket(link uint32, p []byte, skipped *Skipped, put Put) error {
	const noEtherType = -1 // the IP version is only in the packet itself
	etherType := noEtherType
	at := 0
	switch link {
	case linkNull, linkLoop:
		at = 4
	case linkEthernet:
		etherType = be16(p, 12)
		at = 14
	case linkCooked:
		etherType = be16(p, 14)
		at = 16
	case linkCooked2:
		etherType = be16(p, 0)
		at = 20
	}

	for etherType == etherVLAN || etherType == etherQinQ {
		etherType = be16(p, at+2)
		at += 4
	}

	mayBeIP := etherType < 0 || etherType == etherIPv4 || etherType == etherIPv6
	if len(p) <= at || !mayBeIP {
		return nil // ARP and other protocols
	}
	return readIP(p[at:], skipped, put)
}

// be16 returns a 16-bit number, or 0 after the end of the packet.
func be16(p []byte, at int) int {
	if at+2 > len(p) {
		return 0
	}
	return int(binary.BigEndian.Uint16(p[at:]))
}

const (
	protoHop      = 0
	protoTCP      = 6
	protoUDP      = 17
	protoRouting  = 43
	protoFragment = 44
	protoOptions  = 60
)

// readIP passes on the questions in an IP packet.
func readIP(p []byte, skipped *Skipped, put Put) error {
	version := p[0] >> 4
	switch {
	case version == 4 && len(p) >= 20:
		return readIPv4(p, skipped, put)
	case version == 6 && len(p) >= 40:
		return readIPv6(p, skipped, put)
	}
	return nil
}

// readIPv4 is readIP for a packet that has at least the fixed header of IPv4.
func readIPv4(p []byte, skipped *Skipped, put Put) error {
	headerSize := int(p[0]&15) * 4
	size := be16(p, 2)
	protocol := p[9]

	if headerSize < 20 || size > len(p) || size < headerSize {
		if protocol == protoUDP && len(p) > headerSize+4 && isDNSPort(be16(p, headerSize+2)) {
			skipped.add(skipIncomplete)
		}
		return nil
	}

	isFragment := be16(p, 6)&0x3fff != 0
	if isFragment {
		skipped.add(skipIncomplete)
		return nil
	}
	return readSegment(protocol, p[headerSize:size], skipped, put)
}

// readIPv6 is readIP for a packet that has at least the fixed header of IPv6.
func readIPv6(p []byte, skipped *Skipped, put Put) error {
	nextHeader := p[6]
	rest := p[40:min(len(p), 40+be16(p, 4))]

	for nextHeader == protoHop || nextHeader == protoRouting || nextHeader == protoOptions {
		if len(rest) < 8 || len(rest) < 8+int(rest[1])*8 {
			return nil
		}
		nextHeader = rest[0]
		rest = rest[8+int(rest[1])*8:]
	}

	if nextHeader == protoFragment {
		skipped.add(skipIncomplete)
		return nil
	}
	return readSegment(nextHeader, rest, skipped, put)
}

// isDNSPort reports whether packets to a port may be DNS queries. Multicast DNS and LLMNR use the
// same format, but must be ignored.
func isDNSPort(n int) bool { return n != 5353 && n != 5355 && n != 0 }

// readSegment passes on the question in a UDP packet, or the questions in a TCP segment.
func readSegment(proto byte, p []byte, skipped *Skipped, put Put) error {
	switch {
	case proto == protoUDP && len(p) > 8 && isDNSPort(be16(p, 2)):
		if be16(p, 2) != 53 && !isLikelyQuery(p[8:]) {
			return nil
		}
		return readMessage(p[8:], skipped, put)
	case proto == protoTCP && len(p) >= 20 && isDNSPort(be16(p, 2)):
		head := int(p[12]>>4) * 4
		if head < 20 || head >= len(p) {
			return nil
		}
		for p = p[head:]; len(p) > 2; {
			size := be16(p, 0)
			if size < 12 || size > len(p)-2 || !isLikelyQuery(p[2:2+size]) {
				return nil // part of a larger message, or another protocol
			}
			if err := readMessage(p[2:2+size], skipped, put); err != nil {
				return err
			}
			p = p[2+size:]
		}
	}
	return nil
}

// isLikelyQuery reports whether data sent to an arbitrary port is a DNS query.
func isLikelyQuery(p []byte) bool {
	_, reason := parse(p)
	return reason == "" && p[2]&0x7e == 0 && p[3]&0x4f == 0
}
