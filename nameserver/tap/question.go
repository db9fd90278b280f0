package tap

import (
	"encoding/binary"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// Question returns the first question of the query, in its original case. ok is false if it is
// missing or malformed.
func (m *Message) Question() (name record.Name, t record.Type, class uint16, ok bool) {
	if len(m.Query) < message.HeaderSize || binary.BigEndian.Uint16(m.Query[4:]) == 0 {
		return "", 0, 0, false
	}
	name, n, err := record.NameFromWire(m.Query[message.HeaderSize:])
	rest := m.Query[message.HeaderSize+n:]
	if err != nil || len(rest) < 4 {
		return "", 0, 0, false
	}
	return name, record.Type(binary.BigEndian.Uint16(rest)), binary.BigEndian.Uint16(rest[2:]), true
}

// Opcode returns the opcode of the query.
func (m *Message) Opcode() int {
	if len(m.Query) < 3 {
		return message.OpcodeQuery
	}
	return int(m.Query[2] >> 3 & 15)
}

// Rcode returns the rcode of the reply; ok is false if there was none. The upper bits of extended
// rcodes (RFC 6891 section 6.1.3) are in the OPT record, which directly follows the question in
// Eider's replies with such rcodes.
func (m *Message) Rcode() (code uint16, ok bool) {
	r := m.Reply
	if len(r) < message.HeaderSize {
		return 0, false
	}
	code = uint16(r[3] & 15)
	if binary.BigEndian.Uint32(r[6:]) != 0 || binary.BigEndian.Uint16(r[10:]) == 0 { // records before the additional section, or none in it
		return code, true
	}
	at := message.HeaderSize
	if binary.BigEndian.Uint16(r[4:]) == 1 {
		at = message.SkipName(r, at) + 4
		if at < message.HeaderSize+4 {
			return code, true
		}
	}
	if at+6 <= len(r) && r[at] == 0 && record.Type(binary.BigEndian.Uint16(r[at+1:])) == record.TypeOPT {
		code |= uint16(r[at+5]) << 4
	}
	return code, true
}
