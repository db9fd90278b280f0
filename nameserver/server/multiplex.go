package server

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/message"
)

// QUIC and HTTPS carry concurrent queries on one connection, each on its own stream. This file keeps a
// client from using much memory that way. A query passes through these states:
//
//  1. It is pending while it is read and while it waits. A pendingQuery charges its bytes to the
//     connLimiter, which closes the connection with the most bytes if the total is too high.
//  2. Once it is complete, beginAnswer marks the connection as busy.
//  3. It gets one of the answer slots of the connection, and with that a scratch for its reply. Its
//     pending bytes are released.
//  4. After the reply, endAnswer makes the connection idle again if no other query is unanswered.

const (
	// maxAnswersPerConn is the maximum number of replies that are computed and written concurrently
	// per connection, except for transfers. Each uses the memory of the longest message until it is
	// written.
	maxAnswersPerConn = 4
	// streamCost is the estimated memory of a stream in addition to its query: a goroutine and the
	// state of the library, in bytes.
	streamCost = 8 << 10
)

// pendingQuery accounts for the memory of a query until it gets an answer slot of its connection.
// It belongs to one goroutine.
type pendingQuery struct {
	conn     *clientConn
	reserved int // reserved bytes
}

// reserve adds to the reserved bytes.
func (p *pendingQuery) reserve(bytes int) {
	p.reserved += bytes
	p.conn.limiter.reserve(p.conn, bytes)
}

// release releases all reserved bytes. It may be called repeatedly.
func (p *pendingQuery) release() {
	if p.reserved > 0 {
		p.conn.limiter.release(p.conn, p.reserved)
		p.reserved = 0
	}
}

// reserve adds bytes to the pending queries of a connection. If the total exceeds the limit, the
// connection with the most bytes is closed.
func (l *connLimiter) reserve(c *clientConn, bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.removed {
		return
	}

	c.pending += bytes
	l.pending += bytes
	if l.pending <= l.maxConns*message.MaxSize { // as much as the same number of TCP connections can use
		return
	}

	largest := c // c has at least the new bytes, so closing a larger one makes enough room, too
	for other := range l.conns {
		if !other.removed && other.pending > largest.pending {
			largest = other
		}
	}
	l.evictConn(largest)
}

// release subtracts bytes from the pending queries of a connection.
func (l *connLimiter) release(c *clientConn, bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !c.removed {
		c.pending -= bytes
		l.pending -= bytes
	}
}

// multiplexedConn is a QUIC or HTTPS connection, which carries concurrent queries. It is idle while
// no complete query is unanswered.
type multiplexedConn struct {
	base  *transportBase
	conn  *clientConn
	slots chan struct{} // answer slots, for replies that are computed and written

	mu         sync.Mutex
	unanswered int            // number of queries between beginAnswer and endAnswer
	lastAnswer time.Time      // end of the last answer
	writes     []int64        // start times of the current writes in Unix nanoseconds, oldest first
	closed     bool           // no more queries are answered
	inProgress sync.WaitGroup // the same queries, for close
}

func newMultiplexedConn(base *transportBase, c *clientConn) *multiplexedConn {
	return &multiplexedConn{base: base, conn: c, slots: make(chan struct{}, maxAnswersPerConn)}
}

// beginAnswer is called for each complete query. It returns false if the connection has ended.
func (c *multiplexedConn) beginAnswer() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}

	c.inProgress.Add(1)
	c.unanswered++
	if c.unanswered == 1 {
		c.conn.limiter.gotQuery(c.conn)
	}
	return true
}

// close rejects further queries and waits until all current ones are answered.
func (c *multiplexedConn) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.inProgress.Wait()
}

// endAnswer is called after a query is answered. It returns false if the connection must be closed.
// Otherwise the connection may be idle for the given time.
func (c *multiplexedConn) endAnswer(idle time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.inProgress.Done()
	c.lastAnswer = time.Now()
	c.unanswered--
	return c.unanswered > 0 || c.conn.limiter.waitQuery(c.conn, c.lastAnswer.Add(idle))
}

// idle reports whether no query is being answered, and the time of the last answer.
func (c *multiplexedConn) idle() (since time.Time, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastAnswer, c.unanswered == 0
}

// trackWrite records that a write started now, until the returned function is called. evictStuck
// uses the longest current write.
func (c *multiplexedConn) trackWrite(now time.Time) (written func()) {
	at := now.UnixNano()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writes = append(c.writes, at)
	c.conn.writingSince.Store(c.writes[0])

	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		i := slices.Index(c.writes, at)
		c.writes = slices.Delete(c.writes, i, i+1)
		var oldest int64
		if len(c.writes) > 0 {
			oldest = c.writes[0]
		}
		c.conn.writingSince.Store(oldest)
	}
}

var (
	errNotQuery    = errors.New("the message is not a query")
	errManyUpdates = errors.New("too many UPDATE messages in progress")
	errNoAnswer    = errors.New("the query gets no answer")
)

// sendFunc writes the message m of a response. first is false for the further messages of a transfer.
// It may use the outgoing buffer of w.
type sendFunc = func(w *scratch, m []byte, first bool) error

// answerQueued waits for an answer slot of the connection until ctx is done, releases pending, and
// answers the packet, which it owns.
func (c *multiplexedConn) answerQueued(
	ctx context.Context, packet []byte, pending *pendingQuery, from netip.AddrPort, send sendFunc,
) error {
	select {
	case c.slots <- struct{}{}:
		pending.release()
	case <-ctx.Done():
		pending.release()
		return ctx.Err()
	}
	return c.answerInSlot(packet, from, send)
}

// answerInSlot answers a packet after the caller has acquired an answer slot, which it releases.
func (c *multiplexedConn) answerInSlot(packet []byte, from netip.AddrPort, send sendFunc) error {
	releaseSlot := sync.OnceFunc(func() { <-c.slots })
	defer releaseSlot()

	r := c.base.responder
	s := r.pool.Get().(*scratch)
	s.policy = r.policy.Load()
	s.proxied = c.conn.proxied
	s.port = from.Port()
	defer func() {
		s.port = 0
		r.pool.Put(s)
	}()

	hasSent := false
	sendMessage := func(m []byte) error {
		err := send(s, m, !hasSent)
		hasSent = true
		return err
	}

	transport := c.conn.transport
	reply := r.answer(s, packet, from.Addr(), transport)
	var err error
	switch {
	case s.kind == msgUpdate:
		releaseSlot() // updates wait for the cluster, and do not need the memory of a reply
		updates := c.base.updates
		if !updates.acquire(1) {
			return errManyUpdates
		}
		defer updates.release()
		err = sendReply(sendMessage, updates.answer([][]byte{packet}, from, transport)[0])
	case s.kind.isSlow():
		if s.kind == msgTransfer || s.kind == msgTKEY {
			releaseSlot() // these do not count toward maxAnswersPerConn
		}
		err = c.base.slowPath.answer(s, packet, from, transport, sendMessage)
	case reply == nil:
		return errNotQuery
	default:
		err = sendMessage(reply)
	}

	if err == nil && !hasSent {
		return errNoAnswer
	}
	return err
}
