package nameserver

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/ratelimit"
	"github.com/eider-dns/eider/nameserver/xdp"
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
		sockets := s.sockets
		for _, q := range i.Queues() {
			w := s.responder.newWorkerScratch()
			s.serving.Go(func() { s.serveXDP(i, q, sockets, w) })
		}
	}
}

// xdpBatch describes the packets of the current batch.
type xdpBatch struct {
	headers [batchSize]xdp.Headers
	valid   [batchSize]bool
	names   queryNames
}

// serveXDP is a worker like serveUDP, but uses AF_XDP rings instead of a socket.
func (s *udpServer) serveXDP(i *xdp.Interface, q *xdp.Queue, sockets []udpSocket, w *scratch) {
	s.raisePriority()
	own := w.message.Buf
	defer func() { w.message.Buf = own }()
	b := new(xdpBatch)
	for n := 0; !s.stopping(); {
		busy := time.Duration(0)
		if n > 1 && !s.options.PlainThreads {
			busy = shortWait
		}
		n = q.Receive(batchSize, busy)
		w.policy = s.responder.policy.Load()
		q.Prefetch(n)
		for k := range n {
			b.headers[k], b.valid[k] = xdp.Read(q.Frame(k))
		}
		if b.names.reset(n) {
			for k := range n {
				if b.valid[k] {
					b.names.add(k, q.Frame(k)[b.headers[k].Start:b.headers[k].End])
				}
			}
			b.names.prefetch(s.options)
		}
		for k := range n {
			if b.valid[k] {
				s.answerFrame(i, q, b, k, sockets, w)
			} else {
				w.counts.countDrop(dropDamaged)
			}
		}
		q.Flush(n)
	}
}

// answerFrame answers packet k of a batch.
func (s *udpServer) answerFrame(i *xdp.Interface, q *xdp.Queue, b *xdpBatch, k int, sockets []udpSocket, w *scratch) {
	h, frame := &b.headers[k], q.Frame(k)
	u := socketOf(sockets, h.To)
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
			_, _ = s.clientAddr(w, h.From, &p)
			return
		}
	}
	at, out := q.AllocFrame()
	if out == nil {
		w.counts.countDrop(dropNoBuffer)
		return
	}
	w.key = b.names.byPacket[k]
	w.port = h.From.Port()
	w.message.Buf = out[h.Start:h.Start:len(out)]
	reply := s.responder.answer(w, packet, h.From.Addr(), UDP)
	switch {
	case reply == nil:
		q.ReleaseFrame(at)
		switch {
		case w.kind == msgUpdate:
			s.answerUpdateUDP(packet, h.From, u.sendFrom(h.To.Addr(), h.From))
		case w.kind.isSlow():
			s.answerSlowUDP(w, packet, h.From, u.sendFrom(h.To.Addr(), h.From))
		}
	case &reply[0] != &out[h.Start] || h.Start+len(reply) > i.MTU():
		q.ReleaseFrame(at)
		u.sendFrom(h.To.Addr(), h.From)(reply) // truncates or fragments it, depending on the options
	default:
		q.Send(at, h.Reply(out, frame, len(reply)))
	}
}

// socketOf returns the socket that would have received a packet to this address.
func socketOf(sockets []udpSocket, to netip.AddrPort) *udpSocket {
	for i := range sockets {
		u := &sockets[i]
		if u.bound.Port() == to.Port() && (u.bound.Addr() == to.Addr() || (u.wildcard && u.bound.Addr().Is4() == to.Addr().Is4())) {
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
