package secondary

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/transfer/internal/sourceaddr"
	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Limits of one transfer. A compromised primary must not exhaust this node's memory or occupy its
// transfer slots forever.
const (
	// dialTimeout is the timeout for connecting, and for the TLS handshake.
	dialTimeout = 5 * time.Second
	// DefaultStall is the longest time without a message.
	DefaultStall = 15 * time.Second
	// DefaultTime is the longest duration of a transfer.
	DefaultTime = 2 * time.Hour
	// DefaultLeast is the number of bytes that a primary has to send in each DefaultPace: about 1
	// KB/s, which even slow lines reach. Otherwise a byte before each stall timeout would occupy a
	// slot for hours.
	DefaultLeast = 64 << 10
	DefaultPace  = time.Minute
	// soaTimeout is the timeout for an SOA query.
	soaTimeout = 10 * time.Second
	// maxMessages is enough for the largest zone with one record per message.
	maxMessages = draft.MaxRecords
	// maxEmpty limits the consecutive messages without a record.
	maxEmpty = 16
	// maxSteps limits the differences in an IXFR; otherwise the whole zone is transferred.
	maxSteps = 10000
	// maxIncrement limits the size of these differences in bytes.
	maxIncrement = 64 << 20
)

// ErrIncrement is wrapped by errors about an IXFR that is invalid or does not match the local zone.
// AXFR may succeed.
var ErrIncrement = errors.New("bad incremental transfer")

// errSlow is wrapped by the error about a primary below the minimum rate.
var errSlow = errors.New("too slow")

// Limits are the limits of a transfer; 0 selects the default.
type Limits struct {
	draft.Bounds
	Stall, Time time.Duration
	Least       int           // bytes in each Pace
	Pace        time.Duration // time spent waiting for the primary, excluding local processing
}

// minRate returns the number of bytes required within a time.
func (l *Limits) minRate() (least int, within time.Duration) {
	least = l.Least
	within = l.Pace
	if least <= 0 {
		least = DefaultLeast
	}
	if within <= 0 {
		within = DefaultPace
	}
	return least, within
}

// Client sends queries to one primary. It is safe for concurrent use.
type Client struct {
	Primary Primary
	Key     *tsig.Key // nil if messages are unsigned
	Limits  Limits
	Now     func() time.Time // nil means time.Now
	// Roots returns the CAs for primaries that are authenticated by name over TLS; nil selects
	// those of the system.
	Roots func() (*x509.CertPool, error)
	// Warn, unless it is nil, is called after a transfer in which records were skipped.
	Warn func(apex record.Name, text string)

	sources sourceaddr.Sources
	memory  *reservation // nil disables the shared memory limit
	slot    *slot        // nil: each query has its own connection. Otherwise, only one may run at a time
}

// SetSource sets the local address of connections. With the zero Addr, the system selects it.
func (c *Client) SetSource(address netip.Addr) { c.sources = sourceaddr.Sources{address} }

func (c *Client) now() time.Time {
	if c.Now != nil {
		return c.Now()
	}
	return time.Now()
}

// exchange is a query and its response messages. It has the connection to itself.
type exchange struct {
	question

	client   *Client
	conn     net.Conn
	r        *bufio.Reader
	signed   *tsig.ResponseVerifier // nil if unsigned
	id       uint16
	stall    time.Duration
	deadline time.Time
	reply    response
	count    int           // number of messages
	received int           // bytes received during waited
	waited   time.Duration // time spent waiting for the primary since the last checkRate interval
	buf      []byte        // for one message

	hasRecords bool // records were passed on, so the query cannot be repeated
	isComplete bool // no further message follows
}

// question is a query to a primary.
type question struct {
	apex    record.Name
	qtype   record.Type
	soa     []byte // the current one, for IXFR
	expire  bool   // requests the EXPIRE option
	timeout time.Duration
}

// query sends a question, and calls read for the response. It prefers the connection of the slot. Primaries
// may limit the use of a connection, so a failure before the first record is repeated on a new one.
func (c *Client) query(ctx context.Context, q question, read func(*exchange) error) error {
	if conn := c.slot.take(c.Primary); conn != nil {
		ex := c.newExchange(conn, q)
		err := ex.run(ctx, read)

		if err != nil && (ex.hasRecords || errors.Is(err, os.ErrDeadlineExceeded)) {
			c.slot.avoidsReuse = true
		}

		_, hasRcode := errors.AsType[rcodeError](err)
		isFinal := ex.hasRecords || (hasRcode && !c.slot.isInherited)
		if err == nil || isFinal || ctx.Err() != nil {
			return err
		}
	}

	conn, err := c.connect(ctx)
	if err != nil {
		return err
	}
	if c.slot != nil {
		c.slot.isInherited = false
		c.slot.opened = time.Now()
	}
	return c.newExchange(conn, q).run(ctx, read)
}

func (c *Client) connect(ctx context.Context) (net.Conn, error) {
	conn, err := c.sources.Dial(ctx, "tcp", c.Primary.Addr, dialTimeout)
	if err != nil {
		return nil, explainNetworkError(err)
	}
	return c.startTLS(ctx, conn)
}

func (c *Client) newExchange(conn net.Conn, q question) *exchange {
	var id [2]byte
	_, _ = rand.Read(id[:]) // never fails

	ex := &exchange{
		question: q,
		client:   c,
		conn:     conn,
		r:        bufio.NewReader(conn),
		id:       binary.BigEndian.Uint16(id[:]),
		stall:    c.Limits.Stall,
		deadline: time.Now().Add(q.timeout),
	}
	if ex.stall <= 0 {
		ex.stall = DefaultStall
	}
	return ex
}

// run sends the question and calls read. Then it returns the connection to the slot, or closes it.
func (ex *exchange) run(ctx context.Context, read func(*exchange) error) error {
	stop := context.AfterFunc(ctx, ex.close)
	err := ex.send()
	if err == nil {
		err = read(ex)
	}
	isOpen := stop()

	isIdle := err == nil && ex.isComplete && ex.r.Buffered() == 0
	if isOpen && isIdle {
		ex.client.slot.keep(ex.client.Primary, ex.conn)
	} else {
		ex.close()
	}
	return err
}

func (ex *exchange) send() error {
	msg := newQuery(ex.id, ex.apex, ex.qtype, ex.soa, ex.expire)
	if key := ex.client.Key; key != nil {
		msg, ex.signed = tsig.SignRequest(msg, key, ex.client.now())
	}

	_ = ex.conn.SetWriteDeadline(time.Now().Add(ex.stall))
	_, err := ex.conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(msg))), msg...))
	return explainNetworkError(err)
}

func (ex *exchange) close() { ex.conn.Close() }

// readMessage reads the next message of the response.
func (ex *exchange) readMessage() error {
	ex.count++
	if ex.count > maxMessages {
		return fmt.Errorf("%w: too many messages", errMessage)
	}

	start := time.Now()
	deadline := start.Add(ex.stall)
	if deadline.After(ex.deadline) {
		deadline = ex.deadline
	}
	_ = ex.conn.SetReadDeadline(deadline)

	var length [2]byte
	if _, err := io.ReadFull(ex.r, length[:]); err != nil {
		return wrapEOF(err)
	}

	n := int(binary.BigEndian.Uint16(length[:]))
	if cap(ex.buf) < n {
		ex.buf = make([]byte, max(n, 2*cap(ex.buf)))
	}
	msg := ex.buf[:n]
	if _, err := io.ReadFull(ex.r, msg); err != nil {
		return wrapEOF(err)
	}

	if err := ex.checkRate(n, time.Since(start)); err != nil {
		return err
	}

	end := n
	if ex.signed != nil {
		var err error
		if end, err = ex.signed.Check(msg, ex.client.now()); err != nil {
			if len(msg) >= headerSize && msg[3]&15 != 0 {
				return fmt.Errorf("%w (%w)", rcodeError(msg[3]&15), err)
			}
			return err
		}
	}
	return ex.reply.parseHeader(msg, end, ex.id, ex.apex, ex.qtype, ex.count == 1)
}

// checkRate returns errSlow if the primary has sent too little.
func (ex *exchange) checkRate(octets int, took time.Duration) error {
	ex.received = ex.received + octets
	ex.waited = ex.waited + took
	least, within := ex.client.Limits.minRate()
	if ex.waited < within {
		return nil
	}
	if ex.received < least {
		return fmt.Errorf("%w: received %d bytes in %v; the minimum is %d in %v",
			errSlow, ex.received, ex.waited.Round(time.Millisecond), least, within)
	}
	ex.received = 0
	ex.waited = 0
	return nil
}

// wrapEOF replaces the error of a closed or failed connection.
func wrapEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: connection closed early", errMessage)
	}
	return explainNetworkError(err)
}

// checkSigned returns an error if the response has to be signed and its end is not.
func (ex *exchange) checkSigned() error {
	if ex.signed != nil && !ex.signed.AllVerified() {
		return fmt.Errorf("%w: the last message is not signed", errMessage)
	}
	return nil
}

// readRecords passes the records of all messages to add until that returns done. add must not retain
// the pointer.
func (ex *exchange) readRecords(add func(r *rr) (done bool, err error)) error {
	current := new(rr)
	for empty := 0; ; {
		if err := ex.readMessage(); err != nil {
			return err
		}

		if ex.reply.answers > 0 {
			empty = 0
		} else {
			empty++
			if empty > maxEmpty {
				return fmt.Errorf("%w: %d consecutive messages without a record", errMessage, empty)
			}
		}

		for {
			r, ok, err := ex.reply.next()
			if err != nil {
				return err
			}
			if !ok {
				break
			}

			*current = r
			done, err := add(current)
			if err != nil {
				return err
			}
			if !done {
				continue
			}

			if ex.reply.answers > 0 {
				return fmt.Errorf("%w: records after the last SOA", errMessage)
			}
			return ex.checkSigned()
		}
	}
}

// SOA queries the SOA of a zone. expire is the remaining lifetime of the primary's copy in seconds,
// from the EXPIRE option (RFC 7314) or the SOA.
func (c *Client) SOA(ctx context.Context, apex record.Name) (soa []byte, expire uint32, err error) {
	return c.firstSOA(ctx, apex, record.TypeSOA, nil)
}

// latestSOA is like SOA. If the primary refuses queries, it reads the start of a transfer instead.
// IXFR comes first: if the SOA current is still the latest, the response is a single record.
func (c *Client) latestSOA(ctx context.Context, apex record.Name, current []byte) (soa []byte, expire uint32, err error) {
	soa, expire, refusal := c.SOA(ctx, apex)
	if !hasRcode(refusal, rcodeRefused, rcodeNotAuth, rcodeNotImp) {
		return soa, expire, refusal
	}
	for _, t := range [...]record.Type{record.TypeIXFR, record.TypeAXFR} {
		if soa, expire, err = c.firstSOA(ctx, apex, t, current); err == nil {
			return soa, expire, nil
		}
		current = nil
	}
	return nil, 0, fmt.Errorf("%w; %w", refusal, err)
}

// firstSOA returns the SOA in the first response to a query of type t. IXFR needs the current SOA.
func (c *Client) firstSOA(ctx context.Context, apex record.Name, t record.Type, current []byte) (soa []byte, expire uint32, err error) {
	soa, expire, err = c.soa(ctx, apex, t, current, true)
	if hasRcode(err, rcodeFormErr, rcodeNotImp) { // the primary does not support EDNS (RFC 6891 section 7)
		soa, expire, err = c.soa(ctx, apex, t, current, false)
	}
	return soa, expire, c.wrapError(err, "%v of %v", t, apex)
}

func (c *Client) soa(
	ctx context.Context, apex record.Name, t record.Type, current []byte, edns bool,
) (soa []byte, expire uint32, err error) {
	q := question{apex: apex, qtype: t, soa: current, expire: edns, timeout: soaTimeout}
	err = c.query(ctx, q, func(ex *exchange) (err error) {
		soa, expire, err = ex.readSOA()
		ex.isComplete = t == record.TypeSOA // of a transfer, only the first message was read
		return err
	})
	return soa, expire, err
}

// readSOA returns the results of Client.SOA from the first message of the response.
func (ex *exchange) readSOA() (soa []byte, expire uint32, err error) {
	if err := ex.readMessage(); err != nil {
		return nil, 0, err
	}
	if err := ex.checkSigned(); err != nil {
		return nil, 0, err
	}
	for {
		r, ok, err := ex.reply.next()
		switch {
		case err != nil:
			return nil, 0, err
		case !ok:
			return nil, 0, fmt.Errorf("%w: no SOA; the primary does not have the zone", errMessage)
		case r.t == record.TypeSOA && r.owner.Equal(ex.apex):
			if !ex.reply.aa && ex.qtype == record.TypeSOA {
				return nil, 0, fmt.Errorf("%w: not authoritative; the zone may have expired on the primary", errMessage)
			}
			numbers, _ := record.ParseSOA(r.data)
			expire = numbers.Expire
			if e, ok := ex.reply.expireOption(); ok {
				expire = min(e, expire)
			}
			if numbers.Expire < minExpire {
				expire = minExpire
			}
			return r.data, expire, nil
		}
	}
}

// AXFR transfers a whole zone (RFC 5936).
func (c *Client) AXFR(ctx context.Context, apex record.Name) (content *draft.Content, err error) {
	defer func() { err = c.wrapError(err, "AXFR of %v", apex) }()
	t := transferReader{apex: apex, bounds: c.Limits.Bounds, reserve: c.reserveMemory(ctx)}
	if err := c.receive(ctx, apex, record.TypeAXFR, nil, &t); err != nil {
		return nil, err
	}
	return t.content, checkContent(t.content)
}

// reserveMemory returns the function that reserves memory for records.
func (c *Client) reserveMemory(ctx context.Context) func(octets int) error {
	return func(octets int) error { return c.memory.acquire(ctx, octets) }
}

// checkContent validates a transferred zone, including its ZONEMD record if it has one (RFC 8976
// section 4).
func checkContent(content *draft.Content) error {
	if err := content.Check(); err != nil {
		return err
	}
	_, err := zonemd.Verify(content.Apex(), content.RRsets())
	return err
}

// IXFR requests the changes since the version with this SOA (RFC 1995). It returns steps, a whole
// zone, or neither if there is no newer version. If the error wraps ErrIncrement, AXFR may succeed;
// this includes all failures of a reachable primary, since it would fail in the same way each time.
func (c *Client) IXFR(ctx context.Context, apex record.Name, soa []byte) (steps []Step, content *draft.Content, err error) {
	defer func() { err = c.wrapError(err, "IXFR of %v", apex) }()
	numbers, ok := record.ParseSOA(soa)
	if !ok {
		return nil, nil, errors.New("cannot read the local SOA")
	}

	t := transferReader{
		apex:          apex,
		bounds:        c.Limits.Bounds,
		reserve:       c.reserveMemory(ctx),
		incremental:   true,
		currentSerial: numbers.Serial,
	}
	if err := c.receive(ctx, apex, record.TypeIXFR, soa, &t); err != nil {
		mayAXFRSucceed := t.content == nil && ctx.Err() == nil && !errors.Is(err, errMemory)
		if mayAXFRSucceed && !unreachable(err) && !errors.Is(err, ErrIncrement) {
			err = fmt.Errorf("%w: %w", ErrIncrement, err)
		}
		return nil, nil, err
	}

	if t.content != nil {
		return nil, t.content, checkContent(t.content)
	}
	return t.steps, nil, nil
}

// unreachable reports whether the connection failed.
func unreachable(err error) bool {
	var op *net.OpError
	return errors.Is(err, errTLS) || (errors.As(err, &op) && op.Op == "dial")
}

// receive requests a transfer, and passes its records to reader.
func (c *Client) receive(ctx context.Context, apex record.Name, t record.Type, soa []byte, reader *transferReader) error {
	q := question{apex: apex, qtype: t, soa: soa, timeout: c.Limits.Time}
	if q.timeout <= 0 {
		q.timeout = DefaultTime
	}

	err := c.query(ctx, q, func(ex *exchange) error {
		err := ex.readRecords(reader.add)
		ex.hasRecords = reader.count > 0
		ex.isComplete = reader.count > 1 // more may follow the SOA of a version that is not newer
		return err
	})
	if err == nil && reader.skipped > 0 && c.Warn != nil {
		c.Warn(apex, fmt.Sprintf("records outside the zone %v are skipped: %d, the first at %v", apex, reader.skipped, reader.firstSkipped))
	}
	return err
}

func (c *Client) wrapError(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	if hasRcode(err, rcodeRefused, rcodeNotAuth) {
		if source, routeErr := c.sources.Route(c.Primary.Addr); routeErr == nil {
			err = fmt.Errorf("%w (source address %v)", err, source)
		}
	}
	return fmt.Errorf("%s from %v: %w", fmt.Sprintf(format, args...), c.Primary, err)
}

// networkError is an error of the connection to a primary. Its text omits the addresses and the
// system call, which net.OpError includes.
type networkError struct{ op *net.OpError }

func (e networkError) Unwrap() error { return e.op }

func (e networkError) Error() string {
	var errno syscall.Errno
	switch {
	case errors.Is(e.op, syscall.ECONNREFUSED):
		return "connection refused; check that the primary runs and accepts TCP at this port"
	case errors.Is(e.op, syscall.EADDRNOTAVAIL) && e.op.Source != nil:
		return sourceaddr.ErrNoSource.Error()
	case e.op.Timeout() && e.op.Op == "dial":
		return "no response to the connection attempt; check the address of the primary and the firewalls"
	case e.op.Timeout():
		return "timeout while waiting for the primary"
	case errors.As(e.op, &errno):
		return errno.Error()
	}
	return e.op.Err.Error()
}

// explainNetworkError returns a networkError for an error of a socket, and other errors as they are.
func explainNetworkError(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Net != "" { // TLS alerts have no network
		return networkError{op}
	}
	return err
}
