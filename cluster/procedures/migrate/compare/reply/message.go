// Package reply parses DNS replies and determines in which parts two of them differ.
//
// It normalizes replies and ignores what may legitimately differ between servers. It does not
// depend on sockets or zones, and does not determine the cause of a difference.
package reply

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

// Record is a record in a normalized form: names are uncompressed and in lower case.
type Record struct {
	Name  string // wire form
	Type  uint16
	Class uint16
	TTL   uint32
	Data  string // rdata
}

// Reply is a parsed reply.
type Reply struct {
	Flags    uint16 // the second 16 bits of the header without the rcode
	Rcode    int    // including the extended bits
	Question string // the encoded question section
	EDNS     bool
	DO       bool
	Version  uint8
	Room     uint16      // UDP payload size of the sender in bytes, if EDNS is set
	Sections [3][]Record // without OPT records
	Size     int
	Packet   []byte
}

// Header flags (RFC 1035 section 4.1.1, RFC 4035).
const (
	QR = 1 << 15
	AA = 1 << 10
	TC = 1 << 9
	RD = 1 << 8
	RA = 1 << 7
	Z  = 1 << 6
	AD = 1 << 5
	CD = 1 << 4
)

// Sections of a reply.
const (
	Answer = iota
	Authority
	Additional
)

var errShort = errors.New("the message is incomplete")

// Parse parses a reply.
func Parse(p []byte) (*Reply, error) {
	if len(p) < 12 {
		return nil, errShort
	}

	flags := binary.BigEndian.Uint16(p[2:])
	r := &Reply{Flags: flags &^ 15, Rcode: int(flags & 15), Size: len(p), Packet: p}

	at := 12
	for range binary.BigEndian.Uint16(p[4:]) {
		_, end, err := ReadName(p, at)
		if err != nil || end+4 > len(p) {
			return nil, fmt.Errorf("question: %w", errors.Join(err, errShort))
		}
		at = end + 4
	}
	r.Question = string(p[12:at])

	for s := range r.Sections {
		for range binary.BigEndian.Uint16(p[6+2*s:]) {
			rr, end, err := r.record(p, at)
			if err != nil {
				return nil, fmt.Errorf("section %d: %w", s, err)
			}
			at = end
			if rr.Type != dns.TypeOPT {
				r.Sections[s] = append(r.Sections[s], rr)
			}
		}
	}

	if at != len(p) {
		return nil, fmt.Errorf("%d bytes after the end of the message", len(p)-at)
	}
	return r, nil
}

func (r *Reply) record(p []byte, at int) (rr Record, end int, err error) {
	if rr.Name, at, err = ReadName(p, at); err != nil {
		return rr, 0, err
	}
	if at+10 > len(p) {
		return rr, 0, errShort
	}
	rr.Type = binary.BigEndian.Uint16(p[at:])
	rr.Class = binary.BigEndian.Uint16(p[at+2:])
	rr.TTL = binary.BigEndian.Uint32(p[at+4:])
	end = at + 10 + int(binary.BigEndian.Uint16(p[at+8:]))
	if end > len(p) {
		return rr, 0, errShort
	}
	if rr.Type == dns.TypeOPT {
		if r.EDNS {
			return rr, 0, errors.New("two OPT records")
		}
		r.EDNS = true
		r.DO = rr.TTL&0x8000 != 0
		r.Version = uint8(rr.TTL >> 16)
		r.Room = rr.Class
		r.Rcode |= int(rr.TTL>>24) << 4
	}
	rr.Data, err = data(p, rr.Type, at+10, end)
	return rr, end, err
}

// layout describes the names in the rdata of a type: the number of bytes before them, and the
// number of names.
var layout = map[uint16]struct{ before, names int }{
	dns.TypeNS: {0, 1}, dns.TypeCNAME: {0, 1}, dns.TypePTR: {0, 1}, dns.TypeDNAME: {0, 1}, dns.TypeMB: {0, 1},
	dns.TypeMG: {0, 1}, dns.TypeMR: {0, 1}, dns.TypeMD: {0, 1}, dns.TypeMF: {0, 1},
	dns.TypeSOA: {0, 2}, dns.TypeMINFO: {0, 2}, dns.TypeRP: {0, 2}, dns.TypeMX: {2, 1}, dns.TypeAFSDB: {2, 1},
	dns.TypeRT: {2, 1}, dns.TypeKX: {2, 1},
	dns.TypePX: {2, 2}, dns.TypeSRV: {6, 1}, dns.TypeSVCB: {2, 1}, dns.TypeHTTPS: {2, 1}, dns.TypeRRSIG: {18, 1}, dns.TypeNSEC: {0, 1},
}

func data(p []byte, t uint16, at, end int) (string, error) {
	l, ok := layout[t]
	if t == dns.TypeNAPTR {
		l.before = naptrNameOffset(p[at:end])
		l.names = 1
		ok = true
	}
	if !ok || at+l.before > end {
		return string(p[at:end]), nil
	}

	out := string(p[at : at+l.before])
	at += l.before
	for range l.names {
		n, next, err := ReadName(p[:end], at)
		if err != nil {
			return "", fmt.Errorf("rdata of type %d: %w", t, err)
		}
		out += n
		at = next
	}
	return out + string(p[at:end]), nil
}

// ReadName reads a possibly compressed name. Pointers must point backwards.
func ReadName(p []byte, at int) (wire string, end int, err error) {
	var b [256]byte
	n := 0
	limit := at
	pointers := 0
	for {
		if at >= len(p) {
			return "", 0, errShort
		}
		c := int(p[at])
		switch {
		case c >= 0xc0:
			if at+1 >= len(p) {
				return "", 0, errShort
			}
			if end == 0 {
				end = at + 2
			}
			to := (c&0x3f)<<8 | int(p[at+1])
			if to >= limit {
				return "", 0, errors.New("a compression pointer points forwards")
			}
			if pointers++; pointers > record.MaxPointers {
				return "", 0, errors.New("too many compression pointers")
			}
			at = to
			limit = to
			continue
		case c > 63:
			return "", 0, errors.New("unsupported label type")
		case at+1+c > len(p):
			return "", 0, errShort
		case n+1+c > 255:
			return "", 0, errors.New("the name is too long")
		}
		b[n] = byte(c)
		for i, o := range p[at+1 : at+1+c] {
			if o >= 'A' && o <= 'Z' {
				o += 'a' - 'A'
			}
			b[n+1+i] = o
		}
		n += 1 + c
		at += 1 + c
		if c == 0 {
			if end == 0 {
				end = at
			}
			return string(b[:n]), end, nil
		}
	}
}

// Show returns the reply in presentation format.
func (r *Reply) Show() string {
	var m dns.Msg
	if err := m.Unpack(r.Packet); err != nil {
		return fmt.Sprintf("%x (%v)", r.Packet, err)
	}
	return fmt.Sprintf("; %d bytes\n%s", r.Size, m.String())
}

// naptrNameOffset returns the offset of the name in NAPTR rdata, after two numbers and three strings.
func naptrNameOffset(rdata []byte) int {
	offset := 4
	for range 3 {
		if offset < len(rdata) {
			offset += int(rdata[offset])
		}
		offset++
	}
	return offset
}
