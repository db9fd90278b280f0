package secondary

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// Constants of DNS messages (RFC 1035 section 4.1.1).
const (
	headerSize = message.HeaderSize
	classIN    = message.ClassIN
	flagQR     = message.FlagQR
	flagAA     = message.FlagAA
	flagTC     = message.FlagTC

	optionExpire = message.OptionExpire
	optNone      = "\x00\x00\x29\x04\xd0\x00\x00\x00\x00\x00\x00"
	optExpire    = "\x00\x00\x29\x04\xd0\x00\x00\x00\x00\x00\x04\x00\x09\x00\x00"
)

// errMessage is wrapped by errors about an invalid response.
var errMessage = errors.New("invalid response")

// rcodeError is the rcode of an error response.
type rcodeError uint8

// hasRcode reports whether err is a response with one of the rcodes.
func hasRcode(err error, codes ...rcodeError) bool {
	var code rcodeError
	return errors.As(err, &code) && slices.Contains(codes, code)
}

func (e rcodeError) Error() string {
	switch message.Rcode(e) {
	case message.FormErr, message.ServFail, message.NXDomain, message.NotImp, message.Refused, message.NotAuth:
		return "the primary returned " + message.RcodeName(uint16(e))
	}
	return fmt.Sprintf("the primary returned rcode %d", uint8(e))
}

// newQuery returns a query for apex. soa, if not nil, is added to the authority section, as IXFR
// requires (RFC 1995 section 3); expire requests the EXPIRE option.
func newQuery(id uint16, apex record.Name, t record.Type, soa []byte, expire bool) []byte {
	msg := binary.BigEndian.AppendUint16(make([]byte, 0, 512), id)
	msg = append(msg, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0)
	msg = append(msg, apex...)
	msg = binary.BigEndian.AppendUint16(msg, uint16(t))
	msg = append(msg, 0, classIN)
	if soa != nil {
		msg[9] = 1
		msg = append(msg, 0xc0, headerSize, 0, byte(record.TypeSOA), 0, classIN, 0, 0, 0, 0)
		msg = append(binary.BigEndian.AppendUint16(msg, uint16(len(soa))), soa...)
	}
	if expire {
		msg[11] = 1
		msg = append(msg, optExpire...)
	}
	return msg
}

// rr is a record of a response.
type rr struct {
	owner record.Name
	t     record.Type
	ttl   uint32
	data  []byte // uncompressed, in its original case; not shared with the message
}

// response reads the records of a message.
type response struct {
	msg        []byte // without the TSIG record
	offset     int
	answers    int // remaining records of the answer section
	authority  int
	additional int
	aa         bool
	lastOwner  record.Name // owner of the previous record, which is often the same
	arena      []byte
}

const (
	// arenaSize is the maximum size of the blocks for rdata in bytes. The first ones are smaller, like most zones.
	arenaSize = 64 << 10
	// arenaShare limits a record to this fraction of a block. Larger ones are allocated separately:
	// the unused end of a block would be lost, and is not included in memoryCost.
	arenaShare = 8
)

// parseHeader checks the header and question section of a message. end is its length without the
// TSIG record, which is not counted. The first message must repeat the question, later ones may
// (RFC 5936 section 2.2.1). For AXFR the first one may omit it, too, as djbdns does: the connection
// and the ID already identify the query.
func (r *response) parseHeader(msg []byte, end int, id uint16, apex record.Name, t record.Type, first bool) error {
	if len(msg) < headerSize {
		return fmt.Errorf("%w: %d bytes", errMessage, len(msg))
	}

	flags := binary.BigEndian.Uint16(msg[2:])
	switch {
	case binary.BigEndian.Uint16(msg) != id:
		return fmt.Errorf("%w: wrong ID", errMessage)
	case flags&flagQR == 0 || flags>>11&15 != 0:
		return fmt.Errorf("%w: not a response", errMessage)
	case flags&15 != 0:
		return rcodeError(flags & 15)
	case flags&flagTC != 0:
		return fmt.Errorf("%w: truncated over TCP", errMessage)
	}

	r.msg = msg[:end]
	r.offset = headerSize
	r.aa = flags&flagAA != 0
	r.answers = int(binary.BigEndian.Uint16(msg[6:]))
	r.authority = int(binary.BigEndian.Uint16(msg[8:]))
	r.additional = int(binary.BigEndian.Uint16(msg[10:]))
	if end < len(msg) {
		r.additional--
	}

	questions := binary.BigEndian.Uint16(msg[4:])
	needsQuestion := first && t != record.TypeAXFR
	if questions > 1 || (questions == 0 && needsQuestion) {
		return fmt.Errorf("%w: %d questions", errMessage, questions)
	}
	if questions == 0 {
		return nil
	}
	return r.readQuestion(apex, t)
}

// readQuestion checks that the question is that of the query, and advances past it.
func (r *response) readQuestion(apex record.Name, t record.Type) error {
	name, at, err := record.AppendExpandedName(nil, r.msg, r.offset)
	if err != nil || at+4 > len(r.msg) {
		return fmt.Errorf("%w: incomplete question", errMessage)
	}

	questionType := record.Type(binary.BigEndian.Uint16(r.msg[at:]))
	class := binary.BigEndian.Uint16(r.msg[at+2:])
	if !record.Name(name).Equal(apex) || questionType != t || class != classIN {
		return fmt.Errorf("%w: wrong question", errMessage)
	}

	r.offset = at + 4
	return nil
}

// recordHeader is the part of a record before its RDATA (RFC 1035 section 4.1.3).
type recordHeader struct {
	owner      record.Name
	t          record.Type
	class      uint16
	ttl        uint32
	start, end int // the offsets of the RDATA in the message
}

// nextHeader reads the header of the next record of any section, and advances past the record.
func (r *response) nextHeader() (recordHeader, error) {
	var buf [record.MaxName]byte
	name, at, err := record.AppendExpandedName(buf[:0], r.msg, r.offset)
	if err != nil {
		return recordHeader{}, fmt.Errorf("%w: %w", errMessage, err)
	}

	start := at + 10 // after TYPE, CLASS, TTL and RDLENGTH
	if start > len(r.msg) {
		return recordHeader{}, fmt.Errorf("%w: incomplete record", errMessage)
	}
	if string(name) != string(r.lastOwner) {
		r.lastOwner = record.Name(name)
	}

	end := start + int(binary.BigEndian.Uint16(r.msg[at+8:]))
	if end > len(r.msg) {
		return recordHeader{}, fmt.Errorf("%w: incomplete record", errMessage)
	}

	r.offset = end
	return recordHeader{
		owner: r.lastOwner,
		t:     record.Type(binary.BigEndian.Uint16(r.msg[at:])),
		class: binary.BigEndian.Uint16(r.msg[at+2:]),
		ttl:   binary.BigEndian.Uint32(r.msg[at+4:]),
		start: start,
		end:   end,
	}, nil
}

// next reads the next record of the answer section; ok is false at its end.
func (r *response) next() (out rr, ok bool, err error) {
	if r.answers == 0 {
		return rr{}, false, nil
	}
	r.answers--

	h, err := r.nextHeader()
	if err != nil {
		return rr{}, false, err
	}
	if h.class != classIN {
		return rr{}, false, fmt.Errorf("%w: %v %v has class %d", errMessage, h.owner, h.t, h.class)
	}

	room := h.end - h.start + 2*record.MaxName // no type has more compressible names
	block := r.arena
	switch {
	case room > arenaSize/arenaShare:
		block = make([]byte, 0, room)
	case cap(block)-len(block) < room:
		block = make([]byte, 0, min(2*max(cap(block), room), arenaSize))
	}

	from := len(block)
	data, err := record.AppendExpanded(block, h.t, r.msg, h.start, h.end)
	if err != nil {
		return rr{}, false, fmt.Errorf("%w: %v: %w", errMessage, h.owner, err)
	}
	if room <= arenaSize/arenaShare {
		r.arena = data
	}
	data = data[from:len(data):len(data)]

	if err := record.CheckRData(h.t, data); err != nil {
		return rr{}, false, fmt.Errorf("%w: %v: %w", errMessage, h.owner, err)
	}
	if h.ttl > record.MaxTTL {
		h.ttl = 0 // RFC 2181 section 8
	}
	return rr{h.owner, h.t, h.ttl, data}, true, nil
}

// expireOption returns the value of the EXPIRE option, after the remaining records.
func (r *response) expireOption() (seconds uint32, ok bool) {
	for r.answers+r.authority+r.additional > 0 {
		switch {
		case r.answers > 0:
			r.answers--
		case r.authority > 0:
			r.authority--
		default:
			r.additional--
		}

		h, err := r.nextHeader()
		if err != nil {
			return 0, false
		}
		if h.t != record.TypeOPT {
			continue
		}

		for o := r.msg[h.start:h.end]; len(o) >= 4; {
			n := 4 + int(binary.BigEndian.Uint16(o[2:]))
			if n > len(o) {
				return 0, false
			}
			if binary.BigEndian.Uint16(o) == optionExpire && n == 8 {
				return binary.BigEndian.Uint32(o[4:]), true
			}
			o = o[n:]
		}
	}
	return 0, false
}
