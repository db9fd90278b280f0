// Package tap provides a live copy of queries and their replies to subscribers: dnstap and `eider
// tail`.
//
// Each subscriber has a ring buffer. Answering a query never waits for it, and reads no clock: a
// goroutine updates the time while there are subscribers. Without subscribers, a query costs one
// atomic load.
//
// The package does not depend on sockets, or on the use of the messages.
package tap

import (
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// PollInterval is the time that a reader should wait after Next returned false. It is also the
// resolution of timestamps.
const PollInterval = 5 * time.Millisecond

// Message is a query with its reply.
type Message struct {
	Time  time.Time        // of the reply, accurate to a few milliseconds
	Took  time.Duration    // time to answer the query; 0: not measured
	From  netip.AddrPort   // the client, also behind proxies; the zero AddrPort or port 0 if unknown
	By    access.Transport // the transport of the query
	Query []byte
	Reply []byte // the first message of a transfer; empty: no reply
	Size  int    // total size of the reply in bytes, including all messages of a transfer
}

// Options selects the queries for a Tap.
type Options struct {
	Reader string       // name of the subscriber, for Lost
	Sample int          // select one in this many queries at random; up to 1: all
	From   netip.Prefix // select only queries from this prefix; the zero Prefix: all
}

// Tap is a subscription. Only one goroutine may call Next; the other methods are safe for
// concurrent use.
type Tap struct {
	options Options
	set     *Set
	ring    ring
}

// Set distributes queries to all current subscribers. The zero value is ready to use. Its methods
// are safe for concurrent use.
type Set struct {
	taps atomic.Pointer[[]*Tap] // nil: no subscribers
	now  atomic.Int64           // Unix nanoseconds; only updated while there are subscribers

	mu     sync.Mutex
	closed map[string]uint64 // number of queries lost by closed taps, by subscriber
	stop   chan struct{}     // stops the clock
}

// HasSubscribers reports whether there are subscribers. It is called for every query.
func (s *Set) HasSubscribers() bool { return s.taps.Load() != nil }

// Put sends a query to all subscribers. It copies the messages, ignores Time, allocates nothing and
// never blocks. random is a random number, by which samples are selected.
func (s *Set) Put(m *Message, random uint32) {
	taps := s.taps.Load()
	if taps == nil {
		return
	}
	m.From = netip.AddrPortFrom(m.From.Addr().Unmap(), m.From.Port())
	for _, t := range *taps {
		if t.options.Sample > 1 && random%uint32(t.options.Sample) != 0 {
			continue
		}
		if t.options.From.IsValid() && !t.options.From.Contains(m.From.Addr()) {
			continue
		}
		t.ring.write(m, s.now.Load())
	}
}

// Open adds a subscription, which lasts until Close.
func (s *Set) Open(o Options) *Tap {
	t := &Tap{options: o, set: s}
	s.mu.Lock()
	defer s.mu.Unlock()
	var taps []*Tap
	if old := s.taps.Load(); old != nil {
		taps = slices.Clone(*old)
	} else {
		s.stop = make(chan struct{})
		s.now.Store(time.Now().UnixNano())
		go s.clock(s.stop)
	}
	taps = append(taps, t)
	s.taps.Store(&taps)
	return t
}

// clock updates the time until stop is closed.
func (s *Set) clock(stop <-chan struct{}) {
	tick := time.NewTicker(PollInterval)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
			s.now.Store(time.Now().UnixNano())
		}
	}
}

// Next reads the next query. It returns false if the buffer is empty. The messages are valid until
// the next call.
func (t *Tap) Next(m *Message) bool { return t.ring.read(m) }

// Lost returns the number of queries that were lost because the reader was too slow, or reported by
// AddLost.
func (t *Tap) Lost() uint64 { return t.ring.lost.Load() }

// AddLost adds n queries to the lost ones that the subscriber received but could not process.
func (t *Tap) AddLost(n int) { t.ring.lost.Add(uint64(n)) }

// Close ends the subscription. It may be called repeatedly.
func (t *Tap) Close() {
	s := t.set
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.taps.Load()
	if old == nil || !slices.Contains(*old, t) {
		return
	}
	if s.closed == nil {
		s.closed = make(map[string]uint64)
	}
	s.closed[t.options.Reader] += t.Lost()
	taps := slices.DeleteFunc(slices.Clone(*old), func(o *Tap) bool { return o == t })
	if len(taps) > 0 {
		s.taps.Store(&taps)
		return
	}
	s.taps.Store(nil)
	close(s.stop)
}

// Lost returns the number of queries that each subscriber has lost since the start.
func (s *Set) Lost() map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	lost := make(map[string]uint64)
	maps.Copy(lost, s.closed)
	if taps := s.taps.Load(); taps != nil {
		for _, t := range *taps {
			lost[t.options.Reader] += t.Lost()
		}
	}
	return lost
}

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
