//go:build !linux

package server

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

// udpHandle is the connection of a socket.
type udpHandle = *net.UDPConn

func takeOver(conn *net.UDPConn) (udpHandle, error) { return conn, nil }

func (u *udpSocket) close() { _ = u.handle.Close() }

// kernelDrops is not supported on this system.
func (u *udpSocket) kernelDrops() (uint64, bool) { return 0, false }

// listenUDP opens one socket that all workers read, since the kernel does not distribute clients
// over several sockets here.
func listenUDP(ctx context.Context, addr netip.AddrPort, workers, _ int) ([]udpSocket, error) {
	var lc net.ListenConfig
	conn, err := lc.ListenPacket(ctx, family("udp", addr.Addr()), addr.String())
	if err != nil {
		return nil, err
	}
	u, err := newUDPSocket(conn.(*net.UDPConn))
	if err != nil {
		return nil, err
	}
	out := make([]udpSocket, workers)
	for i := range out {
		out[i] = u
	}
	return out, nil
}

// enablePacketInfo makes the kernel return the destination address of each packet. It has no effect
// on Windows, where each address must be configured separately.
func enablePacketInfo(conn *net.UDPConn, v4 bool) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	if v4 {
		return ipv4.NewPacketConn(conn).SetControlMessage(ipv4.FlagDst, true)
	}
	return ipv6.NewPacketConn(conn).SetControlMessage(ipv6.FlagDst, true)
}

// replySource converts the control message of a packet into that of its reply.
func replySource(control []byte) []byte {
	var v4 ipv4.ControlMessage
	if err := v4.Parse(control); err == nil && v4.Dst != nil {
		return (&ipv4.ControlMessage{Src: v4.Dst}).Marshal()
	}
	var v6 ipv6.ControlMessage
	if err := v6.Parse(control); err == nil && v6.Dst != nil {
		return (&ipv6.ControlMessage{Src: v6.Dst}).Marshal()
	}
	return nil
}

// interrupt makes a blocked read return.
func (u *udpSocket) interrupt() { _ = u.handle.SetReadDeadline(longAgo) }

// serveUDP is a worker: it receives, answers and sends one packet at a time.
func (s *udpServer) serveUDP(u udpSocket, w *scratch) {
	packet := make([]byte, maxUDPQuery)
	control := make([]byte, controlSize)
	for {
		n, controlLen, _, from, err := u.handle.ReadMsgUDPAddrPort(packet, control)
		if err != nil {
			if s.stopping() || errors.Is(err, net.ErrClosed) {
				return
			}
			continue // an error of a single packet: ICMP, or too long on some systems
		}

		var source []byte
		if u.wildcard {
			source = replySource(control[:controlLen])
		}
		s.answerPacket(&u, w, packet[:n], from, source)
	}
}

// answerPacket answers one packet. source is the control message for its reply, or nil.
func (s *udpServer) answerPacket(u *udpSocket, w *scratch, packet []byte, from netip.AddrPort, source []byte) {
	if drop := u.checkSource(from); drop != dropNone {
		w.counts.countDrop(drop)
		return
	}

	client := from
	w.policy = s.responder.policy.Load()
	w.proxied = false
	if w.policy.proxies != nil {
		header, n := w.policy.stripProxyHeader(packet, from)
		packet = packet[:n]

		var ok bool
		if client, ok = s.clientAddr(w, from, &header); !ok {
			return
		}
	}

	w.port = client.Port()
	reply := s.responder.answer(w, packet, client.Addr(), UDP)
	switch {
	case reply != nil:
		_, _, _ = u.handle.WriteMsgUDPAddrPort(reply, source, from) // the client retries if the reply is lost
	case w.kind == msgUpdate:
		s.answerUpdateUDP(packet, client, u.deferredReply(from, source))
	case w.kind.isSlow():
		s.answerSlowUDP(w, packet, client, u.deferredReply(from, source))
	}
}

// deferredReply returns a function that sends a reply later, with a copy of the control message source.
func (u *udpSocket) deferredReply(to netip.AddrPort, source []byte) func(reply []byte) {
	conn := u.handle
	control := append([]byte(nil), source...)
	return func(reply []byte) { _, _, _ = conn.WriteMsgUDPAddrPort(reply, control, to) }
}
