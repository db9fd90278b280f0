package nameserver

import (
	"bytes"
	"net"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// workerConn is a connection that a worker serves itself.
type workerConn struct {
	net.Conn   // nil: the worker uses fd
	conn       clientConn
	fd         int
	registered bool      // registered with epoll
	deadline   time.Time // end of the idle time; zero: not waiting
}

// Close makes the worker close the connection. The limiter calls it while holding its lock.
func (h *workerConn) Close() error { return unix.Shutdown(h.fd, unix.SHUT_RDWR) }

// SetReadDeadline is called by the limiter and does nothing: the worker uses deadline.
func (h *workerConn) SetReadDeadline(time.Time) error { return nil }

// detachedConn is a connection that a worker has handed over to a goroutine. Its addresses are not
// used, since clientConn.from contains the client.
type detachedConn struct{ *os.File }

func (detachedConn) LocalAddr() net.Addr { return nil }

func (detachedConn) RemoteAddr() net.Addr { return nil }

// serve answers the received queries of a connection.
func (t *tcpWorker) serve(h *workerConn) {
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(h.fd), uintptr(unsafe.Pointer(&t.in)),
		tcpReadBuffer, unix.MSG_DONTWAIT, 0, 0)
	switch {
	case errno == unix.EAGAIN || errno == unix.EINTR:
		t.awaitQuery(h)
		return
	case errno != 0 || n == 0:
		t.closeConn(h)
		return
	}
	w := t.scratch
	b := t.in[:n]
	w.port = h.conn.from.Port()
	if isComplete(b) {
		t.server.limiter.gotQuery(&h.conn)
		h.deadline = time.Time{}
	}
	for {
		w.outgoing = w.outgoing[:0]
		used, other := t.server.answerFastPath(&h.conn, w, b)
		b = b[used:]
		unsent := t.send(h.fd, w.outgoing)
		switch {
		case len(unsent) == 0 && other && w.kind == msgNone: // a dropped message: the rest is not usable, either
			t.closeConn(h)
			return
		case len(unsent) > 0 || other || (len(b) > 0 && !isComplete(b)):
			t.detach(h, unsent, b, nil)
			return
		case len(b) == 0:
			t.awaitQuery(h)
			return
		}
	}
}

// send sends what the kernel accepts immediately, and returns the rest.
func (t *tcpWorker) send(fd int, b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	n, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)),
		unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL, 0, 0)
	if errno != 0 {
		return b
	}
	return b[n:]
}

// awaitQuery makes a connection wait for the next query or its end.
func (t *tcpWorker) awaitQuery(h *workerConn) {
	h.deadline = t.now.Add(t.server.options.TCPIdle)
	if !t.server.limiter.waitQuery(&h.conn, h.deadline) {
		t.closeConn(h)
		return
	}
	if h.registered {
		return
	}
	e := unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(h.fd)}
	_, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_CTL, uintptr(t.epoll), unix.EPOLL_CTL_ADD, uintptr(h.fd),
		uintptr(unsafe.Pointer(&e)), 0, 0)
	if errno != 0 {
		t.closeConn(h)
		return
	}
	t.conns[e.Fd] = h
	h.registered = true
}

// closeConn closes a connection.
func (t *tcpWorker) closeConn(h *workerConn) {
	delete(t.conns, int32(h.fd))
	t.server.limiter.drop(&h.conn) // before the descriptor is closed, since it may be reused immediately
	_, _, _ = unix.RawSyscall(unix.SYS_CLOSE, uintptr(h.fd), 0, 0)
}

// detach hands a connection over to a new goroutine, with the unsent part of its replies and the
// received data that is not answered yet. If prepare is not nil, the goroutine calls it first and
// closes the connection if it returns false.
func (t *tcpWorker) detach(h *workerConn, unsent, received []byte, prepare func(*clientConn) bool) {
	if h.registered {
		delete(t.conns, int32(h.fd))
		_ = unix.EpollCtl(t.epoll, unix.EPOLL_CTL_DEL, h.fd, nil)
	}
	s := t.server
	c := &h.conn
	waits := !h.deadline.IsZero()
	s.limiter.replaceConn(c, detachedConn{os.NewFile(uintptr(h.fd), c.from.String())}, h.deadline)
	unsent = bytes.Clone(unsent)
	in := make([]byte, tcpReadBuffer)
	n := copy(in, received)
	s.serving.Go(func() {
		defer s.limiter.close(c)
		if prepare != nil && !prepare(c) {
			return
		}
		if len(unsent) > 0 && s.write(c, unsent, time.Now()) != nil {
			return
		}
		if waits || isComplete(in[:n]) || s.awaitQuery(c) { // a partial query does not extend the time limit
			s.answerConn(c, in, n)
		}
	})
}
