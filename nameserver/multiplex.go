package nameserver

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
func (q *multiplexedConn) beginAnswer() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}

	q.inProgress.Add(1)
	q.unanswered++
	if q.unanswered == 1 {
		q.conn.limiter.gotQuery(q.conn)
	}
	return true
}

// close rejects further queries and waits until all current ones are answered.
func (q *multiplexedConn) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.inProgress.Wait()
}

// endAnswer is called after a query is answered. It returns false if the connection must be closed.
// Otherwise the connection may be idle for the given time.
func (q *multiplexedConn) endAnswer(idle time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.inProgress.Done()
	q.lastAnswer = time.Now()
	q.unanswered--
	return q.unanswered > 0 || q.conn.limiter.waitQuery(q.conn, q.lastAnswer.Add(idle))
}

// idle reports whether no query is being answered, and the time of the last answer.
func (q *multiplexedConn) idle() (since time.Time, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lastAnswer, q.unanswered == 0
}

// trackWrite records that a write started now, until the returned function is called. evictStuck
// uses the longest current write.
func (q *multiplexedConn) trackWrite(now time.Time) (written func()) {
	at := now.UnixNano()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.writes = append(q.writes, at)
	q.conn.writingSince.Store(q.writes[0])

	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		i := slices.Index(q.writes, at)
		q.writes = slices.Delete(q.writes, i, i+1)
		var oldest int64
		if len(q.writes) > 0 {
			oldest = q.writes[0]
		}
		q.conn.writingSince.Store(oldest)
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
func (q *multiplexedConn) answerQueued(
	ctx context.Context, packet []byte, pending *pendingQuery, from netip.AddrPort, send sendFunc,
) error {
	select {
	case q.slots <- struct{}{}:
		pending.release()
	case <-ctx.Done():
		pending.release()
		return ctx.Err()
	}
	return q.answerInSlot(packet, from, send)
}

// answerInSlot answers a packet after the caller has acquired an answer slot, which it releases.
func (q *multiplexedConn) answerInSlot(packet []byte, from netip.AddrPort, send sendFunc) error {
	releaseSlot := sync.OnceFunc(func() { <-q.slots })
	defer releaseSlot()

	r := q.base.responder
	w := r.pool.Get().(*scratch)
	w.policy = r.policy.Load()
	w.proxied = q.conn.proxied
	w.port = from.Port()
	defer func() {
		w.port = 0
		r.pool.Put(w)
	}()

	hasSent := false
	sendMessage := func(m []byte) error {
		err := send(w, m, !hasSent)
		hasSent = true
		return err
	}

	transport := q.conn.transport
	reply := r.answer(w, packet, from.Addr(), transport)
	var err error
	switch {
	case w.kind == msgUpdate:
		releaseSlot() // updates wait for the cluster, and do not need the memory of a reply
		updates := q.base.updates
		if !updates.acquire(1) {
			return errManyUpdates
		}
		defer updates.release()
		err = sendReply(sendMessage, updates.answer([][]byte{packet}, from, transport)[0])
	case w.kind.isSlow():
		if w.kind == msgTransfer || w.kind == msgTKEY {
			releaseSlot() // these do not count toward maxAnswersPerConn
		}
		err = q.base.slowPath.answer(w, packet, from, transport, sendMessage)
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
