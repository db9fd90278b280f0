package server

import (
	"bytes"
	"net"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// workerConn is a connection that a worker serves itself. It is also the net.Conn of its own
// clientConn until detach, and implements only the two methods that the limiter calls.
type workerConn struct {
	net.Conn   // nil: the worker uses fd
	conn       clientConn
	fd         int
	registered bool      // registered with epoll
	deadline   time.Time // end of the idle time; zero: not waiting
}

// Close makes the worker close the connection. The limiter calls it while holding its lock.
func (wc *workerConn) Close() error { return unix.Shutdown(wc.fd, unix.SHUT_RDWR) }

// SetReadDeadline is called by the limiter and does nothing: the worker uses deadline.
func (wc *workerConn) SetReadDeadline(time.Time) error { return nil }

// detachedConn is a connection that a worker has handed over to a goroutine. Its addresses are not
// used, since clientConn.from contains the client.
type detachedConn struct{ *os.File }

func (detachedConn) LocalAddr() net.Addr { return nil }

func (detachedConn) RemoteAddr() net.Addr { return nil }

// serve answers the received queries of a connection.
func (t *tcpWorker) serve(wc *workerConn) {
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(wc.fd), uintptr(unsafe.Pointer(&t.in)),
		tcpReadBuffer, unix.MSG_DONTWAIT, 0, 0)
	switch {
	case errno == unix.EAGAIN || errno == unix.EINTR:
		t.awaitQuery(wc)
		return
	case errno != 0 || n == 0:
		t.closeConn(wc)
		return
	}

	s := t.scratch
	b := t.in[:n]
	s.port = wc.conn.from.Port()
	if isComplete(b) {
		t.server.limiter.gotQuery(&wc.conn)
		wc.deadline = time.Time{}
	}

	for {
		s.outgoing = s.outgoing[:0]
		used, unanswered := t.server.answerFastPath(&wc.conn, s, b)
		b = b[used:]
		unsent := t.send(wc.fd, s.outgoing)

		isPartial := len(b) > 0 && !isComplete(b)
		switch {
		case len(unsent) == 0 && unanswered && s.kind == msgNone: // a dropped message: the rest is not usable, either
			t.closeConn(wc)
			return
		case len(unsent) > 0 || unanswered || isPartial: // the worker would have to wait for the client or the cluster
			t.detach(wc, unsent, b, nil)
			return
		case len(b) == 0:
			t.awaitQuery(wc)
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
func (t *tcpWorker) awaitQuery(wc *workerConn) {
	wc.deadline = t.now.Add(t.server.options.TCPIdle)
	if !t.server.limiter.waitQuery(&wc.conn, wc.deadline) {
		t.closeConn(wc)
		return
	}

	if wc.registered {
		return
	}
	e := unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(wc.fd)}
	_, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_CTL, uintptr(t.epoll), unix.EPOLL_CTL_ADD, uintptr(wc.fd),
		uintptr(unsafe.Pointer(&e)), 0, 0)
	if errno != 0 {
		t.closeConn(wc)
		return
	}
	t.conns[e.Fd] = wc
	wc.registered = true
}

// closeConn closes a connection.
func (t *tcpWorker) closeConn(wc *workerConn) {
	delete(t.conns, int32(wc.fd))
	t.server.limiter.drop(&wc.conn) // before the descriptor is closed, since it may be reused immediately
	_, _, _ = unix.RawSyscall(unix.SYS_CLOSE, uintptr(wc.fd), 0, 0)
}

// detach hands a connection over to a new goroutine, with the unsent part of its replies and the
// received data that is not answered yet. If prepare is not nil, the goroutine calls it first and
// closes the connection if it returns false.
func (t *tcpWorker) detach(wc *workerConn, unsent, received []byte, prepare func(*clientConn) bool) {
	if wc.registered {
		delete(t.conns, int32(wc.fd))
		_ = unix.EpollCtl(t.epoll, unix.EPOLL_CTL_DEL, wc.fd, nil)
	}

	s := t.server
	c := &wc.conn
	isWaiting := !wc.deadline.IsZero()
	s.limiter.replaceConn(c, detachedConn{os.NewFile(uintptr(wc.fd), c.from.String())}, wc.deadline)

	// The worker reuses the memory of unsent and received for its next connection.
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
		if isWaiting || isComplete(in[:n]) || s.awaitQuery(c) { // a partial query does not extend the time limit
			s.answerConn(c, in, n)
		}
	})
}
