package server

import (
	"encoding/binary"
	"net/netip"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// batchSize is the number of packets that one system call receives or sends. Larger batches
	// gain little and delay the first reply.
	batchSize = 32
	// receiveTimeout is the interval in seconds at which a waiting TCP worker checks whether it must
	// stop. UDP workers are interrupted, so their check is only a fallback, and costs fewer wake-ups.
	receiveTimeout, udpReceiveTimeout = 1, 3
	// shortWait is the time in nanoseconds for which a busy AF_XDP worker waits for packets without
	// informing the Go scheduler. A longer wait gains nothing and delays garbage collection.
	shortWait = 50_000
	// fullBatch is the number of packets from which more are probably waiting already.
	fullBatch = batchSize / 2
	// A worker is busy if its last busyBatches batches took less than busyTime. At lower rates, the
	// runtime's preemptions of a worker that keeps its processor cost more than its monitor.
	busyBatches, busyTime = 32, 64 * time.Millisecond
	// packetStride is the distance between the packet buffers of a batch in bytes. It is not a
	// multiple of the page size, since the starts of all packets would then share a few cache
	// lines.
	packetStride = maxUDPQuery + 64
)

// batch is the memory for recvmmsg and sendmmsg: for each packet a header, a buffer, source and
// destination address; for each reply a header and a buffer. It must not move, since the headers
// contain pointers into it.
type batch struct {
	// The arguments of the system calls. Each header points to the entries with its index.
	in, out [batchSize]unix.Mmsghdr
	inVec   [batchSize]unix.Iovec
	outVec  [batchSize]unix.Iovec
	from    [batchSize]unix.RawSockaddrInet6 // large enough for any address
	control [batchSize][controlSize]byte     // destination addresses, for wildcard sockets
	packets [batchSize][packetStride]byte

	replies   []byte // batchSize buffers of replySize bytes
	replySize int
	used      int // number of leading entries of in that receive must reset before its system call

	// isBusy is measured again after every busyBatches batches.
	isBusy     bool
	batches    int // since countStart
	countStart time.Time

	names   queryNames
	proxied [batchSize]proxyResult // by packet; only set if there are proxies
}

func newBatch(maxUDP int) *batch {
	b := &batch{replySize: maxUDP + message.Slack}
	b.replies = make([]byte, batchSize*b.replySize)
	for i := range batchSize {
		b.inVec[i].Base = &b.packets[i][0]
		b.inVec[i].SetLen(maxUDPQuery)
		in := &b.in[i].Hdr
		in.Name = (*byte)(unsafe.Pointer(&b.from[i]))
		in.Iov = &b.inVec[i]
		in.SetIovlen(1)
		b.out[i].Hdr.Iov = &b.outVec[i]
		b.out[i].Hdr.SetIovlen(1)
	}

	b.used = batchSize // so that the first receive initializes all headers
	return b
}

// serveUDP is a worker: it receives at least one packet, answers all of them and sends the replies.
// Shutdown closes the socket after all workers have returned.
func (s *udpServer) serveUDP(u udpSocket, w *scratch) {
	s.raisePriority()
	scheduling.CountWorkers(1)
	defer scheduling.CountWorkers(-1)

	b := newBatch(s.options.MaxUDP)
	own := w.message.Buf // batch.answer builds replies in the memory of the batch instead
	defer func() { w.message.Buf = own }()

	for n := 0; !s.stopping(); {
		n = b.receive(u.handle, u.wildcard, n)
		if s.stopping() {
			return // after shutdown(2), receive returns without packets
		}

		w.policy = s.responder.policy.Load()
		if w.policy.proxies != nil {
			b.stripProxyHeaders(w.policy, n)
		}
		b.prefetch(s.options, n)

		sent := 0
		for i := range n {
			if b.answer(s, &u, w, i, sent) {
				sent++
			}
		}
		b.send(u.handle, sent)
	}
}

// receive waits for packets and returns their number; last is the number in the previous batch.
// wantsDestination requests the destination address of each packet.
//
// If the runtime's monitor sees a worker in an ordinary system call, it takes the processor away,
// and then polls 10,000 times per second for another. So receive bypasses the Go scheduler
// (receiveRaw) where it can:
//
//   - A busy worker that gets a processor of its own (scheduling.HoldProc) blocks on that processor.
//     The signal with which the runtime preempts a goroutine ends the wait, since the socket has a
//     timeout.
//   - After a batch of at least fullBatch packets, it first tries a call that does not block.
//   - Otherwise, or if no packet has arrived, it blocks in an ordinary system call.
func (b *batch) receive(fd int, wantsDestination bool, last int) int {
	// The kernel has replaced the sizes of the buffers by the lengths of their contents.
	for i := range b.used {
		h := &b.in[i].Hdr
		h.Namelen = unix.SizeofSockaddrInet6
		if wantsDestination {
			h.Control = &b.control[i][0]
			h.SetControllen(controlSize)
		}
	}

	n := uintptr(0)
	errno := syscall.EAGAIN // no packets yet
	if last > 0 && b.isBusy && scheduling.HoldProc() {
		n, errno = b.receiveRaw(fd, unix.MSG_WAITFORONE)
		scheduling.ReleaseProc()
	} else if last >= fullBatch {
		n, errno = b.receiveRaw(fd, unix.MSG_DONTWAIT)
	}
	if errno == syscall.EAGAIN {
		n, _, errno = unix.Syscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(&b.in[0])), batchSize, unix.MSG_WAITFORONE, 0, 0)
	}
	if errno != 0 {
		// recvmmsg fails only if it has received no packet, so it got no further than the first header.
		b.used = 1
		return 0 // timeout, signal, or an error of a single packet
	}

	b.used = int(n)
	b.countBatch()
	return int(n)
}

// countBatch counts a received batch, and updates isBusy if it is due.
func (b *batch) countBatch() {
	b.batches++
	if b.batches == busyBatches {
		b.isBusy = time.Since(b.countStart) < busyTime
		b.batches = 0
		b.countStart = time.Now()
	}
}

// receiveRaw calls recvmmsg without informing the Go scheduler, and returns the number of packets.
func (b *batch) receiveRaw(fd int, flags uintptr) (uintptr, syscall.Errno) {
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(&b.in[0])), batchSize, flags, 0, 0)
	return n, errno
}

// prefetch loads the data of the names in n packets.
func (b *batch) prefetch(o *Options, n int) {
	if b.names.reset(n) {
		for i := range n {
			b.names.add(i, b.packets[i][:b.in[i].Len])
		}
		b.names.prefetch(o)
	}
}

// stripProxyHeaders removes the PROXY headers from n packets.
func (b *batch) stripProxyHeaders(p *policy, n int) {
	for i := range n {
		length := 0
		b.proxied[i], length = p.stripProxyHeader(b.packets[i][:b.in[i].Len], b.sender(i))
		b.in[i].Len = uint32(length)
	}
}

// answer answers packet i and stores the reply at replyIndex among those to send, which is less than i
// after a packet without a reply. It returns false if there is no reply to send with this batch.
func (b *batch) answer(s *udpServer, u *udpSocket, w *scratch, i, replyIndex int) bool {
	from := b.sender(i)
	if drop := u.checkSource(from); drop != dropNone {
		w.counts.countDrop(drop)
		return false
	}

	w.proxied = false
	if w.policy.proxies != nil {
		var ok bool
		if from, ok = s.clientAddr(w, from, &b.proxied[i]); !ok {
			return false
		}
	}

	packet := b.packets[i][:b.in[i].Len]
	w.key = b.names.byPacket[i]
	w.port = from.Port()
	at := replyIndex * b.replySize
	w.message.Buf = b.replies[at : at : at+b.replySize]

	reply := s.responder.answer(w, packet, from.Addr(), UDP)
	if reply == nil {
		switch {
		case w.kind == msgUpdate:
			s.answerUpdateUDP(packet, from, b.deferredReply(u, i))
		case w.kind.isSlow():
			s.answerSlowUDP(w, packet, from, b.deferredReply(u, i))
		}
		return false
	}

	b.outVec[replyIndex].Base = &reply[0]
	b.outVec[replyIndex].SetLen(len(reply))
	in := &b.in[i].Hdr
	out := &b.out[replyIndex].Hdr
	out.Name = in.Name
	out.Namelen = in.Namelen
	out.Control = nil
	out.SetControllen(0)
	if u.wildcard {
		if c := replySource(b.control[i][:in.Controllen]); c != nil {
			out.Control = &c[0]
			out.SetControllen(len(c))
		}
	}
	return true
}

// send sends the first n replies. It blocks only while the socket buffer is full. A reply that
// exceeds the MTU of the interface is truncated and sent with TC (RFC 9715 section 3.1). Replies
// that the kernel rejects for other reasons are skipped, and the client retries.
func (b *batch) send(fd, n int) {
	for at := 0; at < n; {
		sent, _, errno := unix.RawSyscall6(unix.SYS_SENDMMSG, uintptr(fd), uintptr(unsafe.Pointer(&b.out[at])),
			uintptr(n-at), unix.MSG_DONTWAIT, 0, 0)
		if errno == syscall.EAGAIN {
			sent, _, errno = unix.Syscall6(unix.SYS_SENDMMSG, uintptr(fd), uintptr(unsafe.Pointer(&b.out[at])), uintptr(n-at), 0, 0, 0)
		}

		switch {
		case errno == syscall.EINTR: // try again
		case errno == syscall.EMSGSIZE && truncateReply(&b.outVec[at]): // try again with the shorter reply
		case errno != 0 || sent == 0:
			at++
		default:
			at += int(sent)
		}
	}
}

// sender returns the source address of packet i.
func (b *batch) sender(i int) netip.AddrPort { return addrPort(&b.from[i]) }

// addrPort converts an IPv4 or IPv6 address written by the kernel.
func addrPort(a *unix.RawSockaddrInet6) netip.AddrPort {
	port := binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&a.Port))[:])
	if a.Family == unix.AF_INET {
		v4 := (*unix.RawSockaddrInet4)(unsafe.Pointer(a))
		return netip.AddrPortFrom(netip.AddrFrom4(v4.Addr), port)
	}
	return netip.AddrPortFrom(netip.AddrFrom16(a.Addr), port)
}

// deferredReply returns a function that sends the reply to packet i later. It copies what it needs,
// since the batch is reused.
func (b *batch) deferredReply(u *udpSocket, i int) func(reply []byte) {
	to := b.from[i]
	size := b.in[i].Hdr.Namelen
	fd := u.handle
	var control []byte
	if u.wildcard {
		control = append(control, replySource(b.control[i][:b.in[i].Hdr.Controllen])...)
	}

	return func(reply []byte) {
		vec := unix.Iovec{Base: &reply[0]}
		vec.SetLen(len(reply))
		h := unix.Msghdr{Name: (*byte)(unsafe.Pointer(&to)), Namelen: size, Iov: &vec}
		h.SetIovlen(1)
		if len(control) > 0 {
			h.Control = &control[0]
			h.SetControllen(len(control))
		}

		// The client retries if the reply is lost.
		_, _, errno := unix.Syscall(unix.SYS_SENDMSG, uintptr(fd), uintptr(unsafe.Pointer(&h)), 0)
		if errno == unix.EMSGSIZE && truncateReply(&vec) {
			_, _, _ = unix.Syscall(unix.SYS_SENDMSG, uintptr(fd), uintptr(unsafe.Pointer(&h)), 0)
		}
		runtime.KeepAlive(reply)
		runtime.KeepAlive(control)
	}
}
