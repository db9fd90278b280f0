package server

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/message"
)

// udpHandle is a blocking descriptor that is not registered with the Go runtime.
type udpHandle = int

// takeOver closes conn and returns a duplicate of its descriptor. If the runtime kept the socket,
// each packet would also wake its poller, which costs more than the answer.
func takeOver(conn *net.UDPConn) (udpHandle, error) {
	fd, err := duplicate(conn)
	if err != nil {
		return fd, err
	}

	// A size above net.core.rmem_max requires CAP_NET_ADMIN. Without it the granted size is used.
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, socketBuffer)

	_ = conn.Close() // before the mode changes, since Close requires a non-blocking descriptor
	if err = unix.SetNonblock(fd, false); err == nil {
		err = unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: udpReceiveTimeout})
	}
	if err != nil {
		_ = unix.Close(fd)
	}
	return fd, err
}

// duplicate returns a new descriptor for a socket.
func duplicate(conn syscall.Conn) (fd int, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return -1, err
	}
	if e := raw.Control(func(f uintptr) { fd, err = unix.FcntlInt(f, unix.F_DUPFD_CLOEXEC, 0) }); e != nil {
		return -1, e
	}
	return fd, os.NewSyscallError("fcntl", err)
}

func (u *udpSocket) close() { _ = unix.Close(u.handle) }

// interrupt wakes the worker: on Linux, shutdown(2) does so even for unconnected sockets, although
// it returns an error.
func (u *udpSocket) interrupt() { _ = unix.Shutdown(u.handle, unix.SHUT_RD) }

// skMeminfoDrops is the index of the dropped packets in SO_MEMINFO (SK_MEMINFO_DROPS of
// linux/sock_diag.h), skMeminfoVars the number of values.
const (
	skMeminfoDrops = 8
	skMeminfoVars  = 9
)

// kernelDrops returns the number of packets that the kernel dropped at this socket, modulo 2^32.
func (u *udpSocket) kernelDrops() (uint64, bool) {
	var info [skMeminfoVars]uint32
	size := uint32(unsafe.Sizeof(info))
	_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(u.handle), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	return uint64(info[skMeminfoDrops]), errno == 0 && size >= uint32(unsafe.Sizeof(info))
}

// listenUDP opens one socket per worker; the kernel distributes the clients over them.
func listenUDP(ctx context.Context, addr netip.AddrPort, workers, maxUDP int) ([]udpSocket, error) {
	var sockets []udpSocket
	for range workers {
		u, err := openUDPSocket(ctx, addr, maxUDP)
		if err != nil {
			for _, u := range sockets {
				u.close()
			}
			return nil, err
		}

		sockets = append(sockets, u)
		addr = netip.AddrPortFrom(addr.Addr(), u.bound.Port()) // for port 0, the others must share the port of the first
	}
	return sockets, nil
}

// openUDPSocket opens a socket whose address other sockets may use, too (SO_REUSEPORT).
func openUDPSocket(ctx context.Context, addr netip.AddrPort, maxUDP int) (udpSocket, error) {
	setOptions := func(fd int) error {
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1); err != nil {
			return err
		}
		return ignorePathMTU(fd, addr.Addr().Is4(), maxUDP)
	}
	lc := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var optionErr error
		if err := raw.Control(func(fd uintptr) { optionErr = setOptions(int(fd)) }); err != nil {
			return err
		}
		return optionErr
	}}

	conn, err := lc.ListenPacket(ctx, family("udp", addr.Addr()), addr.String())
	if err != nil {
		return udpSocket{}, err
	}
	return newUDPSocket(conn.(*net.UDPConn))
}

// ignorePathMTU makes the kernel ignore the discovered path MTU when it sends replies: anyone can
// forge it, and fragmented replies can be manipulated. Replies that fit every IPv6 path are sent
// with DF over IPv4 (RFC 9715 section 3.1), which also saves the kernel from assigning IP IDs.
// Larger ones, if configured, may be fragmented.
func ignorePathMTU(fd int, v4 bool, maxUDP int) error {
	level := unix.IPPROTO_IPV6
	option := unix.IPV6_MTU_DISCOVER
	mode := unix.IPV6_PMTUDISC_PROBE
	if v4 {
		level = unix.IPPROTO_IP
		option = unix.IP_MTU_DISCOVER
		mode = unix.IP_PMTUDISC_PROBE
	}

	if maxUDP > DefaultMaxUDP {
		mode = unix.IP_PMTUDISC_OMIT // the value is the same for IPv6
	}
	return unix.SetsockoptInt(fd, level, option, mode)
}

// enablePacketInfo makes the kernel return the destination address of each packet.
func enablePacketInfo(conn *net.UDPConn, v4 bool) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}

	level := unix.IPPROTO_IPV6
	option := unix.IPV6_RECVPKTINFO
	if v4 {
		level = unix.IPPROTO_IP
		option = unix.IP_PKTINFO
	}

	if e := raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, option, 1) }); e != nil {
		return e
	}
	return err
}

// replySource converts the control message of a packet in place into that of its reply, which
// selects the same local address and leaves the interface to routing.
func replySource(control []byte) []byte {
	if len(control) < unix.SizeofCmsghdr {
		return nil
	}

	// The header is a length of one machine word, followed by the level and the type in native byte
	// order. So it has 16 bytes on 64-bit systems, and 12 otherwise.
	var level, kind int32
	if unix.SizeofCmsghdr == 16 {
		level = int32(binary.NativeEndian.Uint32(control[8:]))
		kind = int32(binary.NativeEndian.Uint32(control[12:]))
	} else {
		level = int32(binary.NativeEndian.Uint32(control[4:]))
		kind = int32(binary.NativeEndian.Uint32(control[8:]))
	}

	info := control[unix.SizeofCmsghdr:]
	switch {
	case level == unix.IPPROTO_IP && kind == unix.IP_PKTINFO && len(info) >= unix.SizeofInet4Pktinfo:
		clear(info[:4]) // interface index; the source address follows
		return control[:unix.CmsgSpace(unix.SizeofInet4Pktinfo)]
	case level == unix.IPPROTO_IPV6 && kind == unix.IPV6_PKTINFO && len(info) >= unix.SizeofInet6Pktinfo:
		isLinkLocal := info[0] == 0xfe && info[1]&0xc0 == 0x80 // fe80::/10
		if !isLinkLocal {
			clear(info[16:20]) // interface index, which only link-local addresses need
		}
		return control[:unix.CmsgSpace(unix.SizeofInet6Pktinfo)]
	}
	return nil
}

// truncateReply applies message.Truncate to a reply that exceeds the MTU of the interface.
func truncateReply(v *unix.Iovec) bool {
	size, ok := message.Truncate(unsafe.Slice(v.Base, v.Len))
	if ok {
		v.SetLen(size)
	}
	return ok
}
