package server

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// tcpEvents is the maximum number of events per system call.
	tcpEvents = 64
	// acceptBatch is the maximum number of connections that are accepted before existing ones are
	// served.
	acceptBatch = 32
	// idleCheckDivisor bounds how late idle connections are closed: by up to
	// TCPIdle/idleCheckDivisor.
	idleCheckDivisor = 100
)

// tcpWorker accepts TCP connections and answers queries that have already arrived. It bypasses the
// poller of the Go runtime and needs no goroutine per connection, since opening and closing a
// connection is most of the cost of a single query. Connections that have to wait for anything but
// their next query are handed over to a goroutine.
type tcpWorker struct {
	server    *tcpServer
	scratch   *scratch
	epoll     int   // epoll descriptor
	listeners []int // duplicated descriptors of the listening sockets

	now        time.Time             // time of the current events
	conns      map[int32]*workerConn // connections registered with epoll, by descriptor
	nextExpiry time.Time             // next check for idle connections
	resumeAt   time.Time             // accepting is paused until then, for example because there are no free descriptors; zero: not paused

	// Memory for the arguments and results of system calls.
	events [tcpEvents]unix.EpollEvent
	in     [tcpReadBuffer]byte
	from   unix.RawSockaddrInet6 // large enough for any address
	pause  unix.Timespec
}

// startWorkers starts the workers for TCP connections. It returns false if that failed; the listening
// sockets are unchanged then. The caller holds socketsMu.
func (s *tcpServer) startWorkers() bool {
	if !slices.ContainsFunc(s.listeners, func(l *tcpListener) bool { return l.transport == TCP }) {
		return false
	}

	var workers []*tcpWorker
	for range s.options.UDPWorkers {
		t := &tcpWorker{server: s, epoll: -1, conns: make(map[int32]*workerConn)}
		workers = append(workers, t)
		if err := t.openDescriptors(); err != nil {
			s.log.LogAttrs(context.Background(), slog.LevelWarn, "failed to start TCP workers; TCP connections will use more CPU time",
				slog.Any("err", err))
			for _, t := range workers {
				t.close()
			}
			return false
		}
	}

	for _, t := range workers {
		t.scratch = s.responder.newWorkerScratch()
		s.serving.Go(t.run)
	}
	return true
}

// openDescriptors opens the descriptors of a worker.
func (t *tcpWorker) openDescriptors() (err error) {
	if t.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return os.NewSyscallError("epoll_create1", err)
	}

	for _, l := range t.server.listeners {
		if l.transport != TCP {
			continue
		}
		listener, err := duplicate(l.listener.(*net.TCPListener))
		if err != nil {
			return err
		}
		t.listeners = append(t.listeners, listener)
	}
	return t.resumeAccept()
}

// resumeAccept registers the listening sockets with epoll. Each new connection wakes one worker.
// After an error it may be called again.
func (t *tcpWorker) resumeAccept() error {
	for _, listener := range t.listeners {
		err := unix.EpollCtl(t.epoll, unix.EPOLL_CTL_ADD, listener,
			&unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLEXCLUSIVE, Fd: int32(listener)})
		if err != nil && !errors.Is(err, unix.EEXIST) {
			return os.NewSyscallError("epoll_ctl", err)
		}
	}
	return nil
}

// pauseAccept stops accepting connections for acceptPause. Existing ones are still served.
func (t *tcpWorker) pauseAccept() {
	for _, listener := range t.listeners {
		_ = unix.EpollCtl(t.epoll, unix.EPOLL_CTL_DEL, listener, nil)
	}
	t.resumeAt = t.now.Add(acceptPause)
}

func (t *tcpWorker) close() {
	for _, fd := range append(t.listeners, t.epoll) {
		_ = unix.Close(fd)
	}
}

// run serves connections until Shutdown.
func (t *tcpWorker) run() {
	defer t.close()
	if !t.server.options.PlainThreads {
		scheduling.PrioritizeWorker(0) // for precise timers
	}

	served := 0 // number of connections in the previous round
	for {
		n := t.wait(served)
		if t.server.stopping() {
			break
		}

		t.now = time.Now()
		t.scratch.policy = t.server.responder.policy.Load()
		served = t.handleEvents(t.events[:n])

		if t.now.After(t.nextExpiry) {
			t.expire()
		}
		if !t.resumeAt.IsZero() && t.now.After(t.resumeAt) && t.resumeAccept() == nil {
			t.resumeAt = time.Time{}
		}
	}
	for _, wc := range t.conns {
		t.closeConn(wc)
	}
}

// handleEvents serves or accepts the connections that epoll has reported, and returns their number.
func (t *tcpWorker) handleEvents(events []unix.EpollEvent) (served int) {
	for _, e := range events {
		if wc := t.conns[e.Fd]; wc != nil {
			t.serve(wc)
			served++
		} else {
			served += t.accept(int(e.Fd))
		}
	}
	return served
}

// expire closes connections that have exceeded the idle time.
func (t *tcpWorker) expire() {
	t.nextExpiry = t.now.Add(t.server.options.TCPIdle)
	for _, wc := range t.conns {
		switch {
		case t.now.After(wc.deadline):
			t.closeConn(wc)
		case wc.deadline.Before(t.nextExpiry):
			t.nextExpiry = wc.deadline
		}
	}

	// Do not check for each connection separately.
	if soon := t.now.Add(t.server.options.TCPIdle / idleCheckDivisor); t.nextExpiry.Before(soon) {
		t.nextExpiry = soon
	}
}

// wait waits for events and returns their number; last is the number of connections that the
// previous ones belonged to. It sleeps briefly between batches to collect events, and bypasses the
// scheduler for calls that do not block (batch.receive).
func (t *tcpWorker) wait(last int) int {
	const gatherTime = 20_000 // nanoseconds; the kernel adds up to 50 us
	if last > 1 && !t.server.options.PlainThreads {
		t.pause = unix.Timespec{Nsec: gatherTime}
		_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&t.pause)), 0, 0)
		n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(t.epoll), uintptr(unsafe.Pointer(&t.events)), tcpEvents, 0, 0, 0)
		if errno == 0 && n > 0 {
			return int(n)
		}
	}

	timeout := receiveTimeout * time.Second // to check for Shutdown
	if len(t.conns) > 0 {
		timeout = min(timeout, time.Until(t.nextExpiry))
	}
	if !t.resumeAt.IsZero() {
		timeout = min(timeout, acceptPause)
	}

	n, err := unix.EpollWait(t.epoll, t.events[:], int(max(0, timeout)/time.Millisecond)+1)
	if err != nil {
		return 0 // interrupted by a signal
	}
	return n
}

// accept accepts the waiting connections of a listening socket and returns their number.
func (t *tcpWorker) accept(listener int) (n int) {
	for n < acceptBatch {
		size := uint32(unsafe.Sizeof(t.from))
		fd, _, errno := unix.RawSyscall6(unix.SYS_ACCEPT4, uintptr(listener), uintptr(unsafe.Pointer(&t.from)),
			uintptr(unsafe.Pointer(&size)), unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0)
		switch errno {
		case 0:
			t.add(int(fd))
			n++
		case unix.ECONNABORTED, unix.EINTR:
		case unix.EAGAIN: // none left, or accepted by another worker
			return n
		default:
			t.server.logAcceptError(errno)
			t.pauseAccept()
			return n
		}
	}
	return n
}

// add registers a new connection from the client t.from and serves it.
func (t *tcpWorker) add(fd int) {
	wc := &workerConn{fd: fd, conn: clientConn{transport: TCP, from: addrPort(&t.from)}}
	wc.conn.Conn = wc
	switch proxies := t.scratch.policy.proxies; {
	case !t.server.limiter.admit(&wc.conn):
		_ = unix.Close(fd)
	case proxies != nil && proxies.Of(wc.conn.from.Addr()):
		t.detach(wc, nil, nil, t.server.acceptProxyHeader)
	default:
		t.serve(wc)
	}
}
