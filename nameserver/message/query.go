package message

import (
	"encoding/binary"
	"net/netip"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
)

// Rcode is a response code, including extended ones (RFC 6895 section 2.3).
type Rcode uint16

// maxRecords is the maximum number of records after the question of a query: OPT, TSIG or SIG(0),
// and the SOA of an IXFR. Queries with more get FORMERR.
const maxRecords = 8

// Offsets in the header of the numbers of entries in each section (RFC 1035 section 4.1.1).
const questionCountAt, answerCountAt, authorityCountAt, additionalCountAt = 4, 6, 8, 10

// Sizes of cookies in bytes (RFC 7873 section 4).
const (
	ClientCookieSize = 8
	minServerCookie  = 8
	maxServerCookie  = 32
)

// Query is a parsed message. Fields that could not be parsed keep their zero value.
type Query struct {
	flags  uint16
	Opcode int

	QuestionSize int // size of the question section in bytes; 0 if it could not be parsed
	Question     lookup.Question
	Class        uint16

	EDNS        bool // has an OPT record (RFC 6891)
	version     uint8
	PayloadSize int  // largest UDP reply that the client accepts, in bytes
	DO          bool // DNSSEC OK
	NSID        bool // requests NSID (RFC 5001)
	ZoneVersion bool // requests ZONEVERSION (RFC 9660)

	Signed     bool   // has a TSIG record (RFC 8945)
	Expire     bool   // requests the expire time of the zone (RFC 7314)
	Keepalive  bool   // requests the idle timeout of the connection (RFC 7828)
	Padding    bool   // requests padding, if the transport is encrypted (RFC 7830)
	Cookie     []byte // the COOKIE option, or nil (RFC 7873)
	Subnet     []byte // the client subnet option, or nil (RFC 7871)
	CookieOnly bool   // has no question, only a cookie (RFC 7873 section 5.4)
}

// ParseHeader resets q and parses the header. It reports whether the message is a query. Replies and
// messages that are too short get no answer, so that two servers cannot answer each other in a loop.
func (q *Query) ParseHeader(p []byte) bool {
	*q = Query{PayloadSize: MinUDP}
	if len(p) < HeaderSize {
		return false
	}
	q.flags = binary.BigEndian.Uint16(p[2:])
	q.Opcode = int(q.flags >> 11 & 15) // the four bits after QR
	return q.flags&FlagQR == 0
}

// Parse parses everything after the header in one pass. ParseHeader must have accepted p. The name of
// the question, Cookie and Subnet then point into p.
func (q *Query) Parse(p []byte) Rcode {
	if q.Opcode != OpcodeQuery {
		return q.parseUnsupported(p)
	}

	switch binary.BigEndian.Uint16(p[questionCountAt:]) { // RFC 9619
	case 0:
		return q.parseCookieOnly(p)
	case 1: // the usual query, which is parsed below
	default:
		return q.parseOPTOnly(p, FormErr)
	}

	at := q.parseQuestion(p)
	if at < 0 {
		return FormErr
	}
	return q.parseRecords(p, at)
}

// parseQuestion parses the only question and returns its end, or -1 if it is malformed.
func (q *Query) parseQuestion(p []byte) int {
	at := NameEnd(p, HeaderSize)
	if at < 0 || at+4 > len(p) { // type and class follow the name
		return -1
	}

	q.Question.Name = p[HeaderSize:at]
	q.Question.Type = record.Type(binary.BigEndian.Uint16(p[at:]))
	q.Class = binary.BigEndian.Uint16(p[at+2:])
	at += 4
	q.QuestionSize = at - HeaderSize
	return at
}

// parseUnsupported parses a message of an opcode that is not implemented, with or without a
// question: some opcodes use none (RFC 8490 section 5.4). EDNS applies to all opcodes (RFC 6891
// section 7).
func (q *Query) parseUnsupported(p []byte) Rcode {
	at := HeaderSize
	switch binary.BigEndian.Uint16(p[questionCountAt:]) {
	case 0: // the records follow the header
	case 1:
		at = q.parseQuestion(p)
		if at < 0 {
			return NotImp
		}
	default:
		return q.parseOPTOnly(p, NotImp)
	}

	if q.parseRecords(p, at) == BadVers {
		return BadVers
	}
	return NotImp
}

// parseOPTOnly looks for an OPT record in a message that is otherwise not parsed: every reply to a
// client that sent one must contain one (RFC 6891 section 7).
func (q *Query) parseOPTOnly(p []byte, code Rcode) Rcode {
	version, _, ok := FindOPT(p)
	q.EDNS = ok
	if version != 0 {
		return BadVers
	}
	return code
}

// parseCookieOnly parses a query without a question, which is valid only with a cookie.
func (q *Query) parseCookieOnly(p []byte) Rcode {
	code := q.parseRecords(p, HeaderSize)
	q.CookieOnly = code == NoError && q.Cookie != nil
	if code == NoError && !q.CookieOnly {
		return FormErr
	}
	return code
}

// NameEnd returns the end of the uncompressed name at p[at:], or -1 if it is malformed. The name in
// a question cannot be compressed, since there is nothing before it.
func NameEnd(p []byte, at int) int {
	for i := at; i < len(p) && i-at < record.MaxName; i += int(p[i]) + 1 {
		if p[i] == 0 {
			return i + 1
		}
		if p[i] > record.MaxLabel {
			return -1
		}
	}
	return -1
}

// parseRecords parses the sections after the question, at p[at:]. Only OPT and TSIG matter.
func (q *Query) parseRecords(p []byte, at int) Rcode {
	// before is the number of records before the additional section.
	before := int(binary.BigEndian.Uint16(p[answerCountAt:])) + int(binary.BigEndian.Uint16(p[authorityCountAt:]))
	additional := int(binary.BigEndian.Uint16(p[additionalCountAt:]))
	if before+additional > maxRecords {
		return q.parseOPTOnly(p, FormErr)
	}

	for i := range before + additional {
		hasRootName := at < len(p) && p[at] == 0
		at = SkipName(p, at)
		if at < 0 || at+recordFixedSize > len(p) {
			return FormErr
		}

		fixed := p[at : at+recordFixedSize]
		length := int(binary.BigEndian.Uint16(p[at+8:]))
		at += recordFixedSize
		if at+length > len(p) {
			return FormErr
		}

		switch record.Type(binary.BigEndian.Uint16(fixed)) {
		case record.TypeTSIG:
			q.Signed = true // the slow path verifies it
		case record.TypeOPT:
			isMisplaced := q.EDNS || !hasRootName || i < before // RFC 6891 section 6.1.1
			if isMisplaced || !q.ParseOptions(p[at:at+length]) {
				q.EDNS = true
				return FormErr
			}

			// In an OPT record, fixed is type[2], UDP size[2], extended rcode, version, flags[2], length[2].
			q.EDNS = true
			q.PayloadSize = max(MinUDP, int(binary.BigEndian.Uint16(fixed[2:])))
			q.version = fixed[5]
			q.DO = fixed[6]&flagDO != 0
			q.Question.DNSSEC = q.DO
		}
		at += length
	}

	if q.version != 0 {
		return BadVers // RFC 6891 section 6.1.3
	}
	return NoError
}

// ParseOptions parses the options of an OPT record and ignores unknown ones (RFC 6891 section
// 6.1.2). It returns false if they are malformed.
func (q *Query) ParseOptions(b []byte) bool {
	for len(b) > 0 {
		if len(b) < optionHeaderSize {
			return false
		}
		code := binary.BigEndian.Uint16(b)
		n := optionHeaderSize + int(binary.BigEndian.Uint16(b[2:]))
		if len(b) < n {
			return false
		}

		switch code {
		case OptionNSID:
			q.NSID = true
		case OptionVersion:
			if n > optionHeaderSize || q.ZoneVersion {
				return false // a query has at most one, which is empty (RFC 9660 section 3.2.1)
			}
			q.ZoneVersion = true
		case OptionSubnet:
			if q.Subnet == nil {
				q.Subnet = b[optionHeaderSize:n]
			}
		case OptionExpire:
			q.Expire = true
		case OptionKeepalive:
			q.Keepalive = true
		case OptionPadding:
			q.Padding = true
		case OptionCookie:
			if !validCookieLength(n - optionHeaderSize) {
				return false // RFC 7873 section 5.2.2
			}
			if q.Cookie == nil { // only the first one is used (RFC 7873 section 5.2)
				q.Cookie = b[optionHeaderSize:n]
			}
		}
		b = b[n:]
	}
	return true
}

// validCookieLength reports whether a COOKIE option may have n bytes (RFC 7873 section 5.2.2).
func validCookieLength(n int) bool {
	return n == ClientCookieSize || (n >= ClientCookieSize+minServerCookie && n <= ClientCookieSize+maxServerCookie)
}

// Format of the client subnet option: family[2], source prefix length[1], scope prefix length[1]
// and the significant bytes of the address (RFC 7871 section 6).
const (
	subnetFixed = 4
	MaxSubnet   = subnetFixed + 16

	familyIPv4, familyIPv6 = 1, 2
)

// ParseSubnet parses the option of a query. known is false if the address family is unsupported; ok
// is false if the option is malformed and the query must get FORMERR.
func ParseSubnet(b []byte) (client netip.Addr, length int, known, ok bool) {
	if len(b) < subnetFixed {
		return client, 0, false, false
	}

	length = int(b[2])
	var full [16]byte
	width := 32 // bits of an IPv4 address
	switch binary.BigEndian.Uint16(b) {
	case familyIPv4:
	case familyIPv6:
		width = 128
	default:
		return client, 0, false, true
	}

	given := b[subnetFixed:]
	// The scope prefix length of a query must be 0, and the address must have no spare bytes.
	if b[3] != 0 || length > width || len(given) != (length+7)/8 {
		return client, 0, true, false
	}

	copy(full[:], given)
	client = netip.AddrFrom16(full)
	if width == 32 {
		client = netip.AddrFrom4([4]byte(full[:4]))
	}

	// The bits of the last byte after the prefix must be 0.
	if rest := length % 8; rest != 0 && given[len(given)-1]<<rest != 0 {
		return client, 0, true, false
	}
	return client, length, true, true
}
