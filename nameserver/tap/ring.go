package tap

import (
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
)

const (
	// slots is the number of slots in a ring, a power of two. At 200,000 queries per second the
	// ring is full after 80 ms; a reader sleeps for at most 5 ms.
	slots = 16384
	// slotSize is the number of message bytes per slot, enough for most queries with their reply.
	// Longer ones use several consecutive slots.
	slotSize = 256
)

// slot describes the query that starts in a slot. It contains no pointers (see ring).
type slot struct {
	sequence  atomic.Uint64 // 1 + the slot number, once the content is complete
	when      int64         // Unix nanoseconds
	took      int64
	size      int
	from      [16]byte
	port      uint16
	query     uint16 // size in bytes
	reply     uint16
	transport access.Transport
	family    family
}

// family is the address family in a slot.
type family uint8

const (
	unknown family = iota
	ipv4
	ipv6
)

// ring is a queue of queries with their replies, for many writers and one reader. They never block:
// queries that do not fit are dropped and counted. Slot numbers increase forever; head and tail are
// such numbers.
type ring struct {
	// Copy of a message that wraps around the end of data. It is the first field because the
	// garbage collector does not scan a struct after its last pointer.
	wrapped []byte
	current uint64 // number of slots of the current message, which belong to the reader until the next call of read
	_       [32]byte

	head atomic.Uint64 // the first free slot; advanced by writers
	_    [56]byte      // separate cache lines
	tail atomic.Uint64 // the first used slot; advanced by the reader
	_    [56]byte
	lost atomic.Uint64
	_    [56]byte

	slots [slots]slot
	data  [slots * slotSize]byte
}

// write copies a query and its reply into the ring. now is the time in Unix nanoseconds.
func (r *ring) write(m *Message, now int64) {
	count := max(1, uint64(len(m.Query)+len(m.Reply)+slotSize-1)/slotSize)
	var at uint64
	for {
		at = r.head.Load()
		if int64(at+count-r.tail.Load()) > slots { // signed, since the tail may have passed the value of head that was read before
			r.lost.Add(1)
			return
		}
		if r.head.CompareAndSwap(at, at+count) {
			break
		}
	}
	s := &r.slots[at%slots]
	s.when = now
	s.took = int64(m.Took)
	s.size = m.Size
	s.transport = m.By
	s.query = uint16(len(m.Query))
	s.reply = uint16(len(m.Reply))
	s.port = m.From.Port()
	switch a := m.From.Addr(); {
	case a.Is4():
		v4 := a.As4()
		s.family = ipv4
		copy(s.from[:], v4[:])
	case a.IsValid():
		s.family = ipv6
		s.from = a.As16()
	default:
		s.family = unknown
	}
	start := int(at % slots * slotSize)
	r.copyData(start, m.Query)
	r.copyData((start+len(m.Query))%len(r.data), m.Reply)
	s.sequence.Store(at + 1)
}

// copyData copies b into data, which is used as a circular buffer.
func (r *ring) copyData(at int, b []byte) {
	n := copy(r.data[at:], b)
	copy(r.data[:], b[n:])
}

// read reads the next query. It returns false if the ring is empty or the query is still being written.
// The messages are valid until the next call.
func (r *ring) read(m *Message) bool {
	at := r.tail.Load() + r.current
	if r.current > 0 {
		r.tail.Store(at)
		r.current = 0
	}
	s := &r.slots[at%slots]
	if s.sequence.Load() != at+1 {
		return false
	}
	q := int(s.query)
	n := int(s.query) + int(s.reply)
	start := int(at % slots * slotSize)
	both := r.data[start:min(start+n, len(r.data))]
	if len(both) < n {
		r.wrapped = append(append(r.wrapped[:0], both...), r.data[:n-len(both)]...)
		both = r.wrapped
	}
	*m = Message{
		Time:  time.Unix(0, s.when),
		Took:  time.Duration(s.took),
		Size:  s.size,
		By:    s.transport,
		Query: both[:q:q],
		Reply: both[q:n:n],
	}
	switch s.family {
	case ipv4:
		m.From = netip.AddrPortFrom(netip.AddrFrom4([4]byte(s.from[:4])), s.port)
	case ipv6:
		m.From = netip.AddrPortFrom(netip.AddrFrom16(s.from), s.port)
	}
	r.current = max(1, uint64(n+slotSize-1)/slotSize)
	return true
}
