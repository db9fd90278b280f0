// Package resolvertest provides small DNS servers for tests.
package resolvertest

import (
	"net"
	"net/netip"
	"testing"

	"github.com/miekg/dns"
)

// Serve starts a server on a loopback port for UDP and TCP until the end of the test. It calls
// answer to complete each reply, possibly concurrently.
func Serve(tb testing.TB, answer func(q dns.Question, m *dns.Msg)) netip.AddrPort {
	tb.Helper()
	l, p := listen(tb)
	h := dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg)
		m.SetReply(q)
		m.RecursionAvailable = true
		answer(q.Question[0], m)
		_ = w.WriteMsg(m)
	})
	Start(tb, &dns.Server{PacketConn: p, Handler: h})
	return netip.MustParseAddrPort(Start(tb, &dns.Server{Listener: l, Handler: h}))
}

// Start runs s until the end of the test and returns its address. If s has no socket, it listens on
// s.Addr. The test fails if the server cannot start.
func Start(tb testing.TB, s *dns.Server) string {
	tb.Helper()
	serve := s.ActivateAndServe
	if s.Listener == nil && s.PacketConn == nil {
		serve = s.ListenAndServe
	}
	started := make(chan struct{})
	ended := make(chan error, 1)
	s.NotifyStartedFunc = func() { close(started) }
	go func() { ended <- serve() }()
	select {
	case <-started:
	case err := <-ended:
		tb.Fatalf("cannot start a DNS server: %v", err)
	}
	tb.Cleanup(func() {
		if err := s.Shutdown(); err != nil {
			tb.Error(err)
		}
		if err := <-ended; err != nil {
			tb.Error(err)
		}
	})
	if s.Listener != nil {
		return s.Listener.Addr().String()
	}
	return s.PacketConn.LocalAddr().String()
}

// listen opens a loopback port for TCP and UDP. A free TCP port may be in use for UDP, so it tries
// several.
func listen(tb testing.TB) (net.Listener, net.PacketConn) {
	tb.Helper()
	for attempt := 1; ; attempt++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			tb.Fatal(err)
		}
		p, err := net.ListenPacket("udp", l.Addr().String())
		if err == nil {
			return l, p
		}
		l.Close()
		if attempt == 20 {
			tb.Fatal(err)
		}
	}
}

// RR parses a record in the syntax of zone files.
func RR(text string) dns.RR {
	rr, err := dns.NewRR(text)
	if err != nil {
		panic(err)
	}
	return rr
}
