package diff

import (
	"encoding/binary"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
)

// HostileRule explains why Eider treats a hostile packet differently from most peers.
type HostileRule struct {
	Name  string
	Why   string
	Match func(packet []byte, ours, majority string) bool
}

// Explain returns the name of the first rule that matches, or "".
func Explain(packet []byte, ours, majority string) string {
	for _, r := range HostileRules {
		if r.Match(packet, ours, majority) {
			return r.Name
		}
	}
	return ""
}

// header returns the 16-bit header field at offset at, or -1 if p is too short.
func header(p []byte, at int) int {
	if len(p) < 12 {
		return -1
	}
	return int(binary.BigEndian.Uint16(p[at:]))
}

// HostileRules are tried in order.
var HostileRules = []HostileRule{
	{
		Name: "FORMERR where others are silent",
		Why: "RFC 1035 section 4.1.1 defines an rcode for unparsable queries; " +
			"RFC 8906 section 1: silence is a failure and causes retries; BIND also responds",
		Match: func(p []byte, ours, majority string) bool { return majority == "silence" && ours == "FORMERR" },
	},
	{
		Name: "unsupported opcode in a malformed packet",
		Why:  "RFC 1035 section 4.1.1: both NOTIMP and FORMERR apply",
		Match: func(p []byte, ours, majority string) bool {
			if opcode := header(p, 2) >> 11 & 15; opcode == 0 {
				return false
			}
			return ours == "NOTIMP" || (ours == "FORMERR" && majority == "NOTIMP")
		},
	},
	{
		Name: "transfers are refused",
		Why:  "RFC 1035 section 4.1.1 specifies REFUSED for a denied zone transfer; RFC 5936 section 4.2 defines no AXFR over UDP",
		Match: func(p []byte, ours, majority string) bool {
			t := qtype(p)
			return (t == 251 || t == 252) && ours == "REFUSED"
		},
	},
	{
		Name:  "NXNAME is not a valid query type",
		Why:   "RFC 9824 section 3.5 requires FORMERR; earlier servers treat the type like any other",
		Match: func(p []byte, ours, majority string) bool { return qtype(p) == 128 && ours == "FORMERR" },
	},
	{
		Name: "irrelevant records in a query are ignored",
		Why: "RFC 1035 section 4.1.1: FORMERR is for a query that cannot be interpreted; " +
			"Knot also answers these, while NSD and BIND check the record's RDATA or class",
		Match: func(p []byte, ours, majority string) bool {
			return majority == "FORMERR" && header(p, 6)+header(p, 8)+header(p, 10) > 0
		},
	},
}

// Question returns the QNAME in lower-case wire format, the QTYPE and the DO bit of a packet. The
// name is "" if the packet cannot be parsed.
func Question(p []byte) (qname string, qtype uint16, do bool) {
	r, err := reply.Parse(p)
	if err != nil || len(r.Question) == 0 {
		return "", 0, false
	}
	qname, end, err := reply.ReadName(p, 12)
	if err != nil || end+2 > len(p) {
		return "", 0, false
	}
	return qname, binary.BigEndian.Uint16(p[end:]), r.DO
}

// qtype returns the QTYPE of a packet, or -1 if its question cannot be parsed.
func qtype(p []byte) int {
	if len(p) < 12 {
		return -1
	}
	if _, end, err := reply.ReadName(p, 12); err == nil && end+2 <= len(p) {
		return int(binary.BigEndian.Uint16(p[end:]))
	}
	return -1
}
