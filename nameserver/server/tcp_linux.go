package server

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// setListenOptions delays accepting a connection until its first data has arrived, so that a
// connection with a single query wakes the process once less. Connections without data are accepted
// after one second.
func setListenOptions(_, _ string, raw syscall.RawConn) error {
	return raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_DEFER_ACCEPT, 1) // an optimization, so errors do not matter
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)      // inherited by accepted connections
	})
}

// interrupt stops listening on all descriptors of the socket and wakes waiting goroutines.
func (l *tcpListener) interrupt() {
	if raw, err := l.listener.(*net.TCPListener).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_RD) })
	}
}
