package peerconn

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"
)

// silenceTimeout is the time without received data after which a connection with timed-out calls is
// closed.
const silenceTimeout = 3 * time.Second

// Method identifies the operation of a call.
type Method byte

var (
	// ErrNotSent means that the other node did not receive the request.
	ErrNotSent  = errors.New("call not sent")
	errConnLost = errors.New("connection lost while waiting for the response")
)

// NotSentError is ErrNotSent with its cause.
type NotSentError struct{ Cause error }

func (e *NotSentError) Error() string   { return ErrNotSent.Error() + ": " + e.Cause.Error() }
func (e *NotSentError) Unwrap() []error { return []error{ErrNotSent, e.Cause} }

// RemoteError is an error returned by the other node.
type RemoteError string

func (e RemoteError) Error() string { return string(e) }

// ErrUnknownCall means that a node does not implement a method, since it runs an earlier release.
var ErrUnknownCall = errors.New("unknown call")

// unknownCallError is a RemoteError with the code of ErrUnknownCall. It does not wrap that error,
// since it is not an error of this node.
type unknownCallError struct{ RemoteError }

func (e unknownCallError) Unwrap() error { return e.RemoteError }

// IsRemote reports whether err is a RemoteError that was target on the other node. Only ErrUnknownCall has a
// code. For any other target, it compares the text, which must therefore never change.
func IsRemote(err, target error) bool {
	if errors.Is(target, ErrUnknownCall) {
		return errors.As(err, new(unknownCallError))
	}
	var remote RemoteError
	return errors.As(err, &remote) && strings.HasPrefix(string(remote), target.Error())
}

// client is the calling side of a connection. It is safe for concurrent use.
type client struct {
	conn       net.Conn
	onClose    func()
	maxRequest int // maximum size of a request
	out        chan frame
	done       chan struct{} // closed when the connection is closed

	mu           sync.Mutex
	seq          uint64
	pending      map[uint64]chan frame
	lastReceived time.Time
	oldestCall   time.Time // start of the first call since lastReceived
	closed       bool
}

// newClient returns the calling side of conn. onClose is called once when the connection is closed.
func newClient(conn net.Conn, maxRequest int, onClose func()) *client {
	c := &client{
		conn: conn, onClose: onClose, maxRequest: maxRequest, out: make(chan frame, 64), done: make(chan struct{}),
		pending: map[uint64]chan frame{}, lastReceived: time.Now(),
	}
	go func() {
		if writeFrames(conn, c.out, c.done) != nil {
			c.close()
		}
	}()
	go c.read()
	return c
}

func (c *client) read() {
	defer c.close()
	r := bufio.NewReaderSize(c.conn, 32<<10)
	for {
		f, err := readFrame(r, maxResponse)
		if err != nil {
			return
		}
		c.mu.Lock()
		response := c.pending[f.seq]
		delete(c.pending, f.seq)
		c.lastReceived = time.Now()
		c.mu.Unlock()
		if response != nil {
			response <- f // has room for one
		}
	}
}

// close closes the connection. All pending calls return errConnLost.
func (c *client) close() {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return
	}
	c.closed = true
	close(c.done)
	c.mu.Unlock()
	c.onClose()
}

func (c *client) isOpen() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.closed
}

// call sends a request and waits for the response. If the error wraps ErrNotSent, the other node
// did not receive the request. A RemoteError is its response. After any other error, it may have
// processed the request.
func (c *client) call(ctx context.Context, m Method, payload []byte) ([]byte, error) {
	return c.callUntil(ctx, nil, m, payload)
}

// callUntil is like call, but also returns when canceled is closed, as if ctx had been canceled.
func (c *client) callUntil(ctx context.Context, canceled <-chan struct{}, m Method, payload []byte) ([]byte, error) {
	if len(payload)+frameHeaderSize > c.maxRequest {
		return nil, &NotSentError{fmt.Errorf("%d bytes exceed the limit of %d", len(payload), c.maxRequest)}
	}
	response := make(chan frame, 1)
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil, &NotSentError{errors.New("connection closed")}
	}
	if !c.oldestCall.After(c.lastReceived) {
		c.oldestCall = time.Now()
	}
	c.seq++
	seq := c.seq
	c.pending[seq] = response
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		delete(c.pending, seq)
		c.mu.Unlock()
	}()
	select {
	case c.out <- frame{seq, byte(m), payload}:
	case <-c.done:
		return nil, &NotSentError{errors.New("connection closed")}
	case <-ctx.Done():
		return nil, &NotSentError{ctx.Err()}
	case <-canceled:
		return nil, &NotSentError{context.Canceled}
	}
	select {
	case f := <-response:
		return f.result()
	case <-canceled:
		c.closeIfSilent()
		return nil, context.Canceled
	case <-c.done:
		select {
		case f := <-response: // the response was the last data received
			return f.result()
		default:
			return nil, errConnLost
		}
	case <-ctx.Done():
		c.closeIfSilent()
		return nil, ctx.Err()
	}
}

// closeIfSilent closes the connection if nothing was received for a long time since the oldest
// pending call. Idle time before that call does not count.
func (c *client) closeIfSilent() {
	c.mu.Lock()
	since := c.lastReceived
	if c.oldestCall.After(since) {
		since = c.oldestCall
	}
	silent := time.Since(since) > silenceTimeout
	c.mu.Unlock()
	if silent {
		c.close()
	}
}
