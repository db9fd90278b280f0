package notify

import (
	"encoding/binary"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

const (
	headerSize   = message.HeaderSize
	classIN      = message.ClassIN
	opcodeNotify = message.OpcodeNotify
	flagQR       = message.FlagQR >> 8
	flagAA       = message.FlagAA >> 8
)

// Offsets in the header of a message (RFC 1035 section 4.1.1). Each count has two bytes.
const (
	flagsAt          = 2 // QR, the opcode in the next four bits, AA, TC and RD
	rcodeAt          = 3 // in the low four bits
	questionCountAt  = 4
	answerCountAt    = 6
	authorityCountAt = 8
)

// Sizes of the fields after a name, in bytes.
const (
	questionFixedSize = 4  // type and class
	recordFixedSize   = 10 // type, class, TTL and the length of the RDATA
)

// notifyMessage returns a NOTIFY with the current SOA of a zone (RFC 1996 section 3.7).
func notifyMessage(id uint16, apex record.Name, ttl uint32, soa []byte) []byte {
	b := make([]byte, headerSize, headerSize+len(apex)+len(soa)+64)
	binary.BigEndian.PutUint16(b, id)
	b[flagsAt] = opcodeNotify<<3 | flagAA
	b[questionCountAt+1] = 1
	b[answerCountAt+1] = 1

	b = append(b, apex...)
	b = append(b, 0, byte(record.TypeSOA), 0, classIN)

	// The answer, whose owner is a compression pointer to the name of the question.
	b = append(b, 0xc0, headerSize, 0, byte(record.TypeSOA), 0, classIN)
	b = binary.BigEndian.AppendUint32(b, ttl)
	b = binary.BigEndian.AppendUint16(b, uint16(len(soa)))
	return append(b, soa...)
}

// soaQuery returns a query for the SOA of a zone.
func soaQuery(id uint16, apex record.Name) []byte {
	b := make([]byte, headerSize, headerSize+len(apex)+questionFixedSize)
	binary.BigEndian.PutUint16(b, id)
	b[questionCountAt+1] = 1
	return append(append(b, apex...), 0, byte(record.TypeSOA), 0, classIN)
}

// ixfrQuery returns a request for the changes of a zone since its current serial. The response starts with
// the SOA record of the server, and over UDP usually has nothing else (RFC 1995 section 2).
func ixfrQuery(id uint16, zone record.Zone) []byte {
	b := make([]byte, headerSize)
	binary.BigEndian.PutUint16(b, id)
	b[questionCountAt+1] = 1
	b[authorityCountAt+1] = 1
	b = append(append(b, zone.Apex...), 0, byte(record.TypeIXFR), 0, classIN)

	// Only the serial of this SOA record matters. Its two names are the root, and its four intervals are 0.
	soa := binary.BigEndian.AppendUint32([]byte{0, 0}, zone.Serial)
	soa = append(soa, make([]byte, 4*4)...)

	b = append(b, 0xc0, headerSize, 0, byte(record.TypeSOA), 0, classIN)
	b = binary.BigEndian.AppendUint32(b, 0) // the TTL
	b = binary.BigEndian.AppendUint16(b, uint16(len(soa)))
	return append(b, soa...)
}

// response is a parsed response.
type response struct {
	id       uint16
	rcode    uint8
	isNotify bool // responds to a NOTIFY, otherwise to an SOA query
	hasSOA   bool // the answer section starts with an SOA
	serial   uint32
}

// parseResponse parses the header and, for a query, the SOA. Only the header of a response to a
// NOTIFY matters (RFC 1996 section 3.12).
func parseResponse(b []byte) (a response, ok bool) {
	if len(b) < headerSize || b[flagsAt]&flagQR == 0 {
		return a, false
	}

	a.id = binary.BigEndian.Uint16(b)
	a.rcode = b[rcodeAt] & 15
	switch opcode := b[flagsAt] >> 3 & 15; opcode {
	case opcodeNotify:
		a.isNotify = true
	case message.OpcodeQuery:
		a.serial, a.hasSOA = answerSerial(b)
	default:
		return a, false
	}
	return a, true
}

// answerSerial returns the serial of the SOA at the start of the answer section.
func answerSerial(b []byte) (serial uint32, ok bool) {
	if binary.BigEndian.Uint16(b[questionCountAt:]) != 1 || binary.BigEndian.Uint16(b[answerCountAt:]) == 0 {
		return 0, false
	}

	at := message.SkipName(b, headerSize)
	if at < 0 {
		return 0, false
	}
	at = message.SkipName(b, at+questionFixedSize)
	if at < 0 || at+recordFixedSize > len(b) || record.Type(binary.BigEndian.Uint16(b[at:])) != record.TypeSOA {
		return 0, false
	}
	at += recordFixedSize

	for range 2 { // MNAME and RNAME
		at = message.SkipName(b, at)
		if at < 0 {
			return 0, false
		}
	}

	if at+4 > len(b) {
		return 0, false
	}
	return binary.BigEndian.Uint32(b[at:]), true
}
