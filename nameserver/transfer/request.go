package transfer

import (
	"encoding/binary"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// rcode is a response code.
type rcode uint8

const (
	noError  rcode = message.NoError
	formErr  rcode = message.FormErr
	servFail rcode = message.ServFail
	refused  rcode = message.Refused
	notAuth  rcode = message.NotAuth
)

const (
	classIN = message.ClassIN

	optionExpire = message.OptionExpire

	// The flags within the byte at flagsAt.
	flagQR = message.FlagQR >> 8
	flagAA = message.FlagAA >> 8
	flagTC = message.FlagTC >> 8

	// minUDP is the message size that all clients support over UDP, in bytes (RFC 1035 section
	// 2.3.4).
	minUDP = message.MinUDP
)

// request is a query for a transfer.
type request struct {
	msg         []byte
	questionLen int // length of the question section in bytes
	apex        record.Name
	t           record.Type
	class       uint16
	serial      uint32 // serial of the client in an IXFR query
	edns        bool   // has an OPT record
	size        int    // maximum UDP response size in bytes
	expire      bool   // has the EXPIRE option (RFC 7314)
	padding     bool   // has the Padding option (RFC 7830)
}

// parse parses a query; ok is false if it is invalid (RFC 5936 section 2.1, RFC 1995 section 3).
// The valid part is kept for the response. msg must have a complete header, and r retains it.
func (r *request) parse(msg []byte) (ok bool) {
	*r = request{msg: msg, size: minUDP}
	if binary.BigEndian.Uint16(msg[4:]) != 1 { // the number of questions
		return false
	}

	name, at, err := record.NameFromWire(msg[headerSize:])
	at += headerSize
	if err != nil || at+4 > len(msg) { // type and class follow the name
		return false
	}

	r.apex = name
	r.t = record.Type(binary.BigEndian.Uint16(msg[at:]))
	r.class = binary.BigEndian.Uint16(msg[at+2:])
	at += 4
	r.questionLen = at - headerSize

	const authority, additional = 1, 2 // indexes of sections, after the answer section
	hasSerial := false
	for section := range 3 {
		for range binary.BigEndian.Uint16(msg[answerCountAt+2*section:]) {
			rr, next, ok := readRecord(msg, at)
			if !ok {
				return false
			}

			isAuthoritySOA := section == authority && rr.t == record.TypeSOA
			switch {
			case isAuthoritySOA && !hasSerial && rr.owner.Equal(r.apex):
				numbers, ok := record.ParseSOA(msg[rr.rdata:next])
				if !ok {
					return false
				}
				r.serial = numbers.Serial
				hasSerial = true
			case section == additional && rr.t == record.TypeOPT:
				r.edns = true
				r.size = max(minUDP, int(rr.class))
				options := msg[rr.rdata:next]
				r.expire = message.HasOption(options, message.OptionExpire)
				r.padding = message.HasOption(options, message.OptionPadding)
			}
			at = next
		}
	}

	return r.t != record.TypeIXFR || hasSerial
}

// rr is a record in a query.
type rr struct {
	owner record.Name
	t     record.Type
	class uint16
	rdata int // start offset
}

// readRecord parses the record at msg[at:], and returns the offset after it as next.
func readRecord(msg []byte, at int) (r rr, next int, ok bool) {
	owner, at, err := record.AppendExpandedName(nil, msg, at)
	if err != nil || at+recordHeaderSize > len(msg) {
		return r, 0, false
	}

	// After the owner: type[2], class[2], TTL[4], length of the RDATA[2].
	r = rr{record.Name(owner), record.Type(binary.BigEndian.Uint16(msg[at:])), binary.BigEndian.Uint16(msg[at+2:]), at + recordHeaderSize}
	next = r.rdata + int(binary.BigEndian.Uint16(msg[at+8:]))
	return r, next, next <= len(msg)
}
