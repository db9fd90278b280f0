package server

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/internal/xdp"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// startXDP starts receiving queries with AF_XDP on the interfaces of Options.XDP. The sockets
// continue to serve everything else, and all queries if AF_XDP does not work; a warning is logged
// then. The caller holds socketsMu.
func (s *udpServer) startXDP() {
	var bound []netip.AddrPort
	for i := range s.sockets {
		bound = append(bound, s.sockets[i].bound)
	}

	for _, name := range s.options.XDP {
		i, err := xdp.Open(xdp.Options{Name: name, Bound: bound})
		if err != nil {
			s.log.LogAttrs(context.Background(), slog.LevelWarn, "AF_XDP is unavailable; using sockets only", slog.Any("err", err))
			continue
		}

		s.xdp = append(s.xdp, i)
		st := i.Stats()
		s.log.LogAttrs(context.Background(), slog.LevelInfo, "AF_XDP enabled",
			slog.String("interface", st.Interface), slog.String("driver", st.Driver), slog.String("mode", st.Mode),
			slog.Int("queues", st.Queues))
		for _, queue := range i.Queues() {
			worker := &xdpWorker{server: s, iface: i, queue: queue, sockets: s.sockets, scratch: s.responder.newWorkerScratch()}
			s.serving.Go(worker.run)
		}
	}
}

// xdpWorker serves one queue of a network interface. It works like serveUDP, but uses AF_XDP rings
// instead of a socket. A frame is the memory of one packet in these rings, including its headers.
type xdpWorker struct {
	server  *udpServer
	iface   *xdp.Interface
	queue   *xdp.Queue
	sockets []udpSocket // send the replies that do not go through the queue
	scratch *scratch

	// The current batch, by packet.
	headers [batchSize]xdp.Headers
	valid   [batchSize]bool
	names   queryNames
}

// run answers queries until Shutdown.
func (x *xdpWorker) run() {
	s := x.server
	w := x.scratch
	s.raisePriority()

	ownBuf := w.message.Buf // answerFrame builds replies in frames instead
	defer func() { w.message.Buf = ownBuf }()

	for n := 0; !s.stopping(); {
		busyWait := time.Duration(0)
		if n > 1 && !s.options.PlainThreads {
			busyWait = shortWait
		}
		n = x.queue.Receive(batchSize, busyWait)

		w.policy = s.responder.policy.Load()
		x.readHeaders(n)
		for k := range n {
			if x.valid[k] {
				x.answerFrame(k)
			} else {
				w.counts.countDrop(dropDamaged)
			}
		}
		x.queue.Flush(n)
	}
}

// readHeaders parses the headers of n frames, and prefetches the data of their names.
func (x *xdpWorker) readHeaders(n int) {
	x.queue.Prefetch(n)
	for k := range n {
		x.headers[k], x.valid[k] = xdp.Read(x.queue.Frame(k))
	}

	if !x.names.reset(n) {
		return
	}
	for k := range n {
		if x.valid[k] {
			x.names.add(k, x.queue.Frame(k)[x.headers[k].Start:x.headers[k].End])
		}
	}
	x.names.prefetch(x.server.options)
}

// answerFrame answers packet k of the batch.
func (x *xdpWorker) answerFrame(k int) {
	s := x.server
	w := x.scratch
	h := &x.headers[k]
	frame := x.queue.Frame(k)

	u := socketOf(x.sockets, h.To)
	if u == nil {
		return // the address was just removed
	}
	if drop := u.checkSource(h.From); drop != dropNone {
		w.counts.countDrop(drop)
		return
	}

	packet := frame[h.Start:h.End]
	w.proxied = false
	if w.policy.proxies != nil { // the kernel handles packets with a PROXY header, so this one lacks it
		if p, _ := w.policy.stripProxyHeader(packet, h.From); p.fromProxy {
			_, _ = s.clientAddr(w, h.From, &p) // counts and logs the error
			return
		}
	}

	// The reply is built in the frame that will be sent, after the space for its headers.
	replyAddr, replyFrame := x.queue.AllocFrame()
	if replyFrame == nil {
		w.counts.countDrop(dropNoBuffer)
		return
	}
	w.key = x.names.byPacket[k]
	w.port = h.From.Port()
	w.message.Buf = replyFrame[h.Start:h.Start:len(replyFrame)]

	reply := s.responder.answer(w, packet, h.From.Addr(), UDP)
	if reply == nil {
		x.queue.ReleaseFrame(replyAddr)
		switch {
		case w.kind == msgUpdate:
			s.answerUpdateUDP(packet, h.From, u.sendFrom(h.To.Addr(), h.From))
		case w.kind.isSlow():
			s.answerSlowUDP(w, packet, h.From, u.sendFrom(h.To.Addr(), h.From))
		}
		return
	}

	outgrewFrame := &reply[0] != &replyFrame[h.Start] // append has moved it
	if outgrewFrame || h.Start+len(reply) > x.iface.MTU() {
		x.queue.ReleaseFrame(replyAddr)
		u.sendFrom(h.To.Addr(), h.From)(reply) // truncates or fragments it, depending on the options
		return
	}
	x.queue.Send(replyAddr, h.Reply(replyFrame, frame, len(reply)))
}

// socketOf returns the socket that would have received a packet to this address, or nil.
func socketOf(sockets []udpSocket, to netip.AddrPort) *udpSocket {
	for i := range sockets {
		u := &sockets[i]
		if u.bound.Port() != to.Port() {
			continue
		}
		if u.bound.Addr() == to.Addr() || (u.wildcard && u.bound.Addr().Is4() == to.Addr().Is4()) {
			return u
		}
	}
	return nil
}

// sendFrom returns a function that sends replies through the socket from the given local address.
func (u *udpSocket) sendFrom(from netip.Addr, to netip.AddrPort) func(reply []byte) {
	fd := u.handle
	var control []byte
	var sockaddr unix.Sockaddr
	if from.Is4() {
		control = unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: from.As4()})
		sockaddr = &unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()}
	} else {
		control = unix.PktInfo6(&unix.Inet6Pktinfo{Addr: from.As16()})
		sockaddr = &unix.SockaddrInet6{Port: int(to.Port()), Addr: to.Addr().As16()}
	}

	return func(reply []byte) {
		_, err := unix.SendmsgN(fd, reply, control, sockaddr, 0) // the client retries if the reply is lost
		if err == unix.EMSGSIZE {
			if size, ok := message.Truncate(reply); ok {
				_, _ = unix.SendmsgN(fd, reply[:size], control, sockaddr, 0)
			}
		}
	}
}

// filterSourcesXDP makes the XDP programs drop floods, where it costs least. The caller holds socketsMu.
func (s *udpServer) filterSourcesXDP(prefixes []uint64) error {
	var errs []error
	for _, i := range s.xdp {
		errs = append(errs, i.FilterPrefixes(ratelimit.PrefixesOf(prefixes)))
	}
	return errors.Join(errs...)
}
