package questions

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// maxPacket is the maximum size of a packet in bytes; tcpdump captures at most 262,144.
const maxPacket = 1 << 20

// Magic numbers of pcap files in the byte order of the writer, with timestamps in microseconds or
// nanoseconds.
const (
	magicMicro = 0xa1b2c3d4
	magicNano  = 0xa1b23c4d
)

func isPcap(head []byte) bool {
	for _, o := range []binary.ByteOrder{binary.BigEndian, binary.LittleEndian} {
		if m := o.Uint32(head); m == magicMicro || m == magicNano {
			return true
		}
	}
	return false
}

// readPcap reads the format of tcpdump -w (draft-ietf-opsawg-pcap).
func readPcap(r *bufio.Reader, skipped *Skipped, put Put) error {
	var head [24]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return fmt.Errorf("read the header of the capture: %w", err)
	}

	var order binary.ByteOrder = binary.BigEndian
	if m := order.Uint32(head[:]); m != magicMicro && m != magicNano {
		order = binary.LittleEndian
	}

	link := order.Uint32(head[20:]) & 0xffff
	if err := checkLinkType(link); err != nil {
		return err
	}

	var packet []byte
	for {
		var h [16]byte
		if _, err := io.ReadFull(r, h[:]); err != nil {
			return endOfCapture(err, skipped)
		}

		size := order.Uint32(h[8:])
		if size > maxPacket {
			return fmt.Errorf("invalid capture: packet with %d bytes", size)
		}

		packet = resize(packet, size)
		if _, err := io.ReadFull(r, packet); err != nil {
			return endOfCapture(err, skipped)
		}

		if err := readPacket(link, packet, skipped, put); err != nil {
			return err
		}
	}
}

// endOfCapture returns nil at the end of a capture, even if the last packet is incomplete because
// tcpdump was killed.
func endOfCapture(err error, skipped *Skipped) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		skipped.add(skipIncomplete)
		return nil
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func resize(b []byte, size uint32) []byte {
	if uint32(cap(b)) < size {
		return make([]byte, size)
	}
	return b[:size]
}

// Block types of pcapng (draft-ietf-opsawg-pcapng).
const (
	blockSection   = 0x0a0d0d0a
	blockInterface = 1
	blockSimple    = 3
	blockEnhanced  = 6
	byteOrderMagic = 0x1a2b3c4d
)

// readPcapng reads the format of Wireshark.
func readPcapng(r *bufio.Reader, skipped *Skipped, put Put) error {
	var order binary.ByteOrder = binary.LittleEndian
	var links []uint32 // link types of the section, by interface
	var body []byte

	for {
		head, err := r.Peek(12)
		if len(head) < 12 {
			if len(head) == 0 {
				return endOfCapture(err, skipped)
			}
			return endOfCapture(io.ErrUnexpectedEOF, skipped)
		}

		if binary.BigEndian.Uint32(head) == blockSection { // a palindrome in both byte orders
			order = binary.LittleEndian
			if order.Uint32(head[8:]) != byteOrderMagic {
				order = binary.BigEndian
			}
			links = links[:0]
		}

		kind := order.Uint32(head)
		size := order.Uint32(head[4:])
		if size < 12 || size%4 != 0 || size > maxPacket {
			return fmt.Errorf("invalid capture: block with %d bytes", size)
		}

		body = resize(body, size)
		if _, err := io.ReadFull(r, body); err != nil {
			return endOfCapture(err, skipped)
		}

		data := body[8 : size-4]
		var link uint32
		switch {
		case kind == blockInterface && len(data) >= 8:
			links = append(links, uint32(order.Uint16(data)))
			if err := checkLinkType(links[len(links)-1]); err != nil {
				return err
			}
			continue
		case kind == blockEnhanced && len(data) >= 20:
			if n := order.Uint32(data); n < uint32(len(links)) {
				link = links[n]
			}
			data = data[20 : 20+min(uint64(order.Uint32(data[12:])), uint64(len(data)-20))]
		case kind == blockSimple && len(data) >= 4 && len(links) > 0:
			link = links[0]
			data = data[4 : 4+min(uint64(order.Uint32(data)), uint64(len(data)-4))]
		default:
			continue
		}

		if err := readPacket(link, data, skipped, put); err != nil {
			return err
		}
	}
}
