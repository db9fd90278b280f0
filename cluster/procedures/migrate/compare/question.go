package compare

import (
	"encoding/binary"
	"hash/maphash"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/store/record"
)

// MaxSize is the maximum UDP payload size in queries. Clients may announce up to 65,535 bytes, but
// servers do not use that.
const MaxSize = 4096

// Question is a question with the header flags and EDNS parameters of the client, but without EDNS
// options (client subnet, cookies).
type Question struct {
	Name record.Name // in its original case
	Type uint16
	// Flags are the header flags that clients set: reply.RD, reply.AD, reply.CD.
	Flags uint16
	EDNS  bool
	DO    bool
	Size  uint16 // UDP payload size in bytes, if EDNS is set
}

// DNSSECQuestion returns a question as modern resolvers send it, with EDNS and DO.
func DNSSECQuestion(name record.Name, t uint16) Question {
	return Question{Name: name, Type: t, EDNS: true, DO: true, Size: 1232}
}

// String returns the question in the syntax of dig.
func (q Question) String() string {
	text := q.Name.String() + " " + TypeName(q.Type)
	for _, f := range []struct {
		set  bool
		name string
	}{{q.Flags&reply.RD != 0, " +rd"}, {q.Flags&reply.AD != 0, " +ad"}, {q.Flags&reply.CD != 0, " +cd"}, {q.DO, " +dnssec"}} {
		if f.set {
			text += f.name
		}
	}
	return text
}

// TypeName returns the mnemonic of a type.
func TypeName(t uint16) string { return dns.Type(t).String() }

// append appends the question as a query message.
func (q *Question) append(b []byte, id uint16) []byte {
	b = binary.BigEndian.AppendUint16(b, id)
	b = binary.BigEndian.AppendUint16(b, q.Flags&(reply.RD|reply.AD|reply.CD))
	b = append(b, 0, 1, 0, 0, 0, 0, 0, 0)
	if q.EDNS {
		b[len(b)-1] = 1
	}
	b = append(b, q.Name...)
	b = binary.BigEndian.AppendUint16(b, q.Type)
	b = binary.BigEndian.AppendUint16(b, dns.ClassINET)
	if !q.EDNS {
		return b
	}
	b = append(b, 0, 0, byte(dns.TypeOPT))
	b = binary.BigEndian.AppendUint16(b, min(q.Size, MaxSize))
	b = append(b, 0, 0, 0, 0, 0, 0)
	if q.DO {
		b[len(b)-4] = 0x80
	}
	return b
}

// cacheSlots is the number of remembered questions, 8 bytes each.
const cacheSlots = 1 << 22

// questionCache detects duplicate questions with limited memory. Questions in the same slot replace
// each other, so a question may be sent again after millions of others.
type questionCache struct {
	seed  maphash.Seed
	slots []uint64
	buf   []byte
}

func newQuestionCache() *questionCache {
	return &questionCache{seed: maphash.MakeSeed(), slots: make([]uint64, cacheSlots)}
}

// contains reports whether a question occurred before, ignoring case, and remembers it.
func (qc *questionCache) contains(q *Question) bool {
	qc.buf = append(qc.buf[:0], q.Name...)
	for i, c := range qc.buf {
		if c >= 'A' && c <= 'Z' { // label lengths are at most 63, so they are not affected
			qc.buf[i] = c + 'a' - 'A'
		}
	}
	qc.buf = binary.BigEndian.AppendUint16(qc.buf, q.Type)
	qc.buf = binary.BigEndian.AppendUint16(qc.buf, q.Flags)
	if q.EDNS {
		qc.buf = binary.BigEndian.AppendUint16(qc.buf, q.Size)
	}
	if q.DO {
		qc.buf = append(qc.buf, 1)
	}
	h := maphash.Bytes(qc.seed, qc.buf) | 1 // 0 means that the slot is empty
	at := &qc.slots[h>>1%cacheSlots]
	previous := *at
	*at = h
	return previous == h
}
