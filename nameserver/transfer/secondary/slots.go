package secondary

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/util/sleep"
)

// A slot is the right to one connection to an address. While zones wait for that address, each passes its
// slot to the next with the connection still open (RFC 7766 section 6.2.1).

const (
	// maxTransfers limits the slots. Memory has a separate limit.
	maxTransfers = 32
	// maxTransfersPerPrimary limits the slots for one address, since primaries have quotas.
	maxTransfersPerPrimary = 4
	// sharedSlots is the number of slots of which one address may use several. The others are for
	// addresses without one, so that a few slow primaries do not block all others.
	sharedSlots = 16

	// maxReuseTime is the age up to which a connection passes to another zone. Other clients of the
	// primary may be waiting for it to close.
	maxReuseTime = 2 * time.Second

	// maxYielded limits the refreshes that commit without a slot.
	maxYielded = 256
	// commitInterval is the interval at which these refreshes propose their changes.
	commitInterval = 50 * time.Millisecond
)

var errNoSlot = errors.New("too many concurrent transfers from this address")

// slot belongs to one refresh at a time. A nil slot keeps no connection.
type slot struct {
	addr netip.Addr

	conn    net.Conn // idle; may be nil
	primary Primary  // of conn, since zones may differ in port, key and TLS
	opened  time.Time

	isInherited bool // conn is that of an earlier refresh
	avoidsReuse bool // such a connection has stalled, or has broken during a transfer
}

// keep stores a connection whose response was read completely.
func (s *slot) keep(primary Primary, conn net.Conn) {
	if s == nil {
		conn.Close()
		return
	}

	s.close()
	s.conn = conn
	s.primary = primary
}

// take removes and returns the connection to a primary, or nil. It closes one that must not be used.
func (s *slot) take(primary Primary) net.Conn {
	if s == nil {
		return nil
	}

	isWornOut := s.avoidsReuse || time.Since(s.opened) > maxReuseTime
	if s.primary != primary || (s.isInherited && isWornOut) {
		s.close()
	}

	conn := s.conn
	s.conn = nil
	return conn
}

func (s *slot) close() {
	if s != nil && s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}

// transferSlots limits the connections to primaries. Refresher.mu guards it.
type transferSlots struct {
	used      int
	byAddress map[netip.Addr]int
	idle      []*slot // released, and still connected
	yielded   int     // refreshes that continue without a slot
}

// acquire returns a slot for addr, or nil if none is available.
func (ts *transferSlots) acquire(addr netip.Addr) *slot {
	n := ts.byAddress[addr]
	isFull := ts.used >= maxTransfers || n >= maxTransfersPerPrimary
	needsSharedSlot := n > 0
	if isFull || (needsSharedSlot && ts.used >= sharedSlots) {
		return nil
	}

	ts.used++
	ts.byAddress[addr]++
	for i, s := range ts.idle {
		if s.addr == addr {
			ts.idle = slices.Delete(ts.idle, i, i+1)
			s.isInherited = true
			return s
		}
	}
	return &slot{addr: addr}
}

// release frees a slot. nil ends a refresh that has yielded its slot.
func (ts *transferSlots) release(s *slot) {
	if s == nil {
		ts.yielded--
		return
	}

	ts.used--
	ts.byAddress[s.addr]--
	if ts.byAddress[s.addr] == 0 {
		delete(ts.byAddress, s.addr)
	}
	ts.idle = append(ts.idle, s)
}

// yield frees the slot of a refresh that continues.
func (ts *transferSlots) yield(z *task) {
	ts.release(z.slot)
	ts.yielded++
	z.slot = nil
}

// closeIdle closes the connections that no zone has taken over. They have no unsent data, so it does not block.
func (ts *transferSlots) closeIdle() {
	for _, s := range ts.idle {
		s.close()
	}
	ts.idle = nil
}

// signalFreeSlot makes Refresher.run start the next refresh.
func (rf *Refresher) signalFreeSlot() {
	select {
	case rf.slotFreed <- struct{}{}:
	default:
	}
}

// moveSlot exchanges the slot of a refresh for one of another primary. After an error, it has none.
func (rf *Refresher) moveSlot(z *task, index int) error {
	to := z.primaries[index]

	rf.mu.Lock()
	defer rf.mu.Unlock()
	defer rf.signalFreeSlot()

	rf.slots.yield(z)
	z.slot = rf.slots.acquire(to.Addr.Addr())
	if z.slot == nil {
		z.busyPrimary = index
		return fmt.Errorf("primary %v: %w", to, errNoSlot)
	}

	rf.slots.yielded--
	return nil
}

// yieldSlot passes the slot of a zone that has arrived to a waiting one, if there is any. It then waits for
// the end of the commitInterval, so that the zones of that interval share a log entry.
func (rf *Refresher) yieldSlot(ctx context.Context, z *task) {
	rf.mu.Lock()
	isWanted := rf.ready[z.slot.addr] != nil && rf.slots.yielded < maxYielded
	if isWanted {
		rf.slots.yield(z)
	}
	rf.mu.Unlock()

	if isWanted {
		rf.signalFreeSlot()
		now := time.Now()
		sleep.For(ctx, commitInterval-now.Sub(now.Truncate(commitInterval)))
	}
}
