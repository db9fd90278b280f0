package message

import (
	"encoding/binary"
	"math"

	"github.com/eider-dns/eider/store/record"
)

// fixedSize is the size of a record between its owner and its rdata: type, class, TTL and length.
const fixedSize = 10

// sectionCount returns the number of records in a section; 0 is the question section.
func sectionCount(p []byte, section int) int { return int(binary.BigEndian.Uint16(p[4+2*section:])) }

// skipQuestions returns the end of the question section, or -1 if the message is malformed.
func skipQuestions(p []byte) int {
	if len(p) < HeaderSize {
		return -1
	}
	at := HeaderSize
	for range sectionCount(p, 0) {
		at = SkipName(p, at)
		if at < 0 || at+4 > len(p) {
			return -1
		}
		at += 4
	}
	return at
}

// splitRecord returns the type of the record at p[at:], the offset of its fixed part and its end,
// which may exceed p. fixed is -1 if the record is malformed before its rdata.
func splitRecord(p []byte, at int) (t record.Type, fixed, end int) {
	fixed = SkipName(p, at)
	if fixed < 0 || fixed+fixedSize > len(p) {
		return 0, -1, 0
	}
	return record.Type(binary.BigEndian.Uint16(p[fixed:])), fixed, fixed + fixedSize + int(binary.BigEndian.Uint16(p[fixed+8:]))
}

// FindOPT finds the EDNS record (RFC 6891 section 6.1.1) in a message with any opcode. If it exists,
// the response must contain one as well, and the error BADVERS if the version is not 0. The options
// are part of p, and may be incomplete.
func FindOPT(p []byte) (version uint8, options []byte, ok bool) {
	at := skipQuestions(p)
	if at < 0 {
		return 0, nil, false
	}
	before := sectionCount(p, 1) + sectionCount(p, 2)
	for i := range before + sectionCount(p, 3) {
		t, fixed, end := splitRecord(p, at)
		if fixed < 0 {
			break
		}
		if t == record.TypeOPT && i >= before {
			return p[fixed+5], p[fixed+fixedSize : min(end, len(p))], true
		}
		at = end
	}
	return 0, nil, false
}

// Truncate reduces a reply in place to its question and OPT record, and sets TC. It returns false if
// that is not possible, because the reply is signed or has no other records.
func Truncate(p []byte) (size int, ok bool) {
	size = skipQuestions(p)
	if size < 0 {
		return 0, false
	}
	at := size
	opts := uint16(0)
	for range sectionCount(p, 1) + sectionCount(p, 2) + sectionCount(p, 3) {
		t, fixed, end := splitRecord(p, at)
		if fixed < 0 || end > len(p) || t == record.TypeTSIG {
			return 0, false
		}
		if t == record.TypeOPT {
			opts++
			size += copy(p[size:], p[at:end])
		}
		at = end
	}
	if size == len(p) {
		return 0, false
	}
	p[2] |= FlagTC >> 8
	clear(p[6:10])
	binary.BigEndian.PutUint16(p[10:], opts)
	return size, true
}

// CacheLifetime returns the number of seconds for which HTTP caches may store a reply: the lowest
// TTL in its answer section, or the negative caching TTL of its SOA (RFC 8484 section 5.1, RFC 2308
// section 5).
func CacheLifetime(reply []byte) (seconds uint32) {
	at := skipQuestions(reply)
	if at < 0 {
		return 0
	}

	isTruncated := reply[2]&(FlagTC>>8) != 0
	rcode := reply[3] & 15
	if isTruncated || (rcode != NoError && rcode != NXDomain) {
		return 0
	}

	answers := sectionCount(reply, 1)
	lifetime := uint32(math.MaxUint32)
	found := false
	for i := range answers + sectionCount(reply, 2) {
		t, fixed, end := splitRecord(reply, at)
		if fixed < 0 || end > len(reply) {
			return 0
		}

		ttl := binary.BigEndian.Uint32(reply[fixed+4:])
		switch {
		case i < answers:
			lifetime = min(lifetime, ttl)
			found = true
		case t == record.TypeSOA && end-4 >= fixed+fixedSize:
			minimum := binary.BigEndian.Uint32(reply[end-4:]) // the last field of the SOA
			lifetime = min(lifetime, ttl, minimum)
			found = true
		}
		at = end
	}

	if !found {
		return 0
	}
	return lifetime
}
