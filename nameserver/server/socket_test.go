package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// serve starts a server on free ports until the end of the test.
func serve(t *testing.T, o Options) (*Server, []netip.AddrPort) {
	t.Helper()
	if o.View == nil {
		zones := exampleZones(t)
		o.View = func() View { return zones }
	}
	s, err := New(o)
	require.NoError(t, err)
	require.NoError(t, s.Listen(t.Context()))

	done := make(chan error, 1)
	go func() { done <- s.Serve() }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		assert.NoError(t, s.Shutdown(ctx), "shutdown")
		assert.NoError(t, <-done, "serve")
	})

	return s, s.Addrs()
}

// skipWithoutAddress skips the test if host is not a local address.
func skipWithoutAddress(t *testing.T, host string) {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Skip("the address is not available on this host:", err)
	}
	_ = l.Close()
}

// testTimeout is the time limit for everything in these tests, even on a busy host.
const testTimeout = 2 * time.Minute

func addressQuery(name string) *dns.Msg {
	m := new(dns.Msg)
	m.SetQuestion(name, dns.TypeA)
	return m
}

func TestSockets(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "::1", "localhost"} {
		t.Run(host, func(t *testing.T) {
			skipWithoutAddress(t, host)
			_, addrs := serve(t, Options{Addrs: []string{net.JoinHostPort(host, "0")}})

			for _, at := range addrs {
				for _, network := range []string{"udp", "tcp"} {
					c := dns.Client{Net: network, Timeout: testTimeout}
					r, _, err := c.Exchange(addressQuery("www.example.org."), at.String())
					require.NoError(t, err, "%s %v", network, at)
					assert.Len(t, r.Answer, 1, "%s %v", network, at)
					assert.True(t, r.Authoritative, "%s %v", network, at)
				}
			}
		})
	}
}

// A reply comes from the address that received the query, even if the socket is bound to all
// addresses.
func TestWildcardBindRepliesFromTheAddressAsked(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs 127.0.0.2")
	}
	skipWithoutAddress(t, "127.0.0.2")
	_, addrs := serve(t, Options{Addrs: []string{"0.0.0.0:0"}})

	for _, host := range []string{"127.0.0.1", "127.0.0.2"} {
		// A connected socket only accepts replies from that address.
		c := dns.Client{Timeout: testTimeout}
		at := netip.AddrPortFrom(netip.MustParseAddr(host), addrs[0].Port())
		_, _, err := c.Exchange(addressQuery("www.example.org."), at.String())
		assert.NoError(t, err, host)
	}
}

func TestWildcardBindRepliesOverIPv6(t *testing.T) {
	skipWithoutAddress(t, "::1")
	_, addrs := serve(t, Options{Addrs: []string{"[::]:0"}})
	c := dns.Client{Timeout: testTimeout}

	_, _, err := c.Exchange(addressQuery("www.example.org."), netip.AddrPortFrom(netip.IPv6Loopback(), addrs[0].Port()).String())

	assert.NoError(t, err)
}

func TestEmptyHostIsBothFamilies(t *testing.T) {
	skipWithoutAddress(t, "::1")

	_, addrs := serve(t, Options{Addrs: []string{":0"}})
	require.Len(t, addrs, 2)
	require.True(t, addrs[0].Addr().Is4())
	require.True(t, addrs[1].Addr().Is6())

	c := dns.Client{Timeout: testTimeout}
	for i, host := range []string{"127.0.0.1", "::1"} {
		_, _, err := c.Exchange(addressQuery("www.example.org."), netip.AddrPortFrom(netip.MustParseAddr(host), addrs[i].Port()).String())
		assert.NoError(t, err, "no reply from %s", host)
	}
}

func TestBadAddresses(t *testing.T) {
	tests := []struct{ addr, want string }{
		{addr: "127.0.0.1", want: "must be host:port"},
		{addr: "127.0.0.1:dns", want: "the port must be"},
		{addr: "127.0.0.1:70000", want: "the port must be"},
		{addr: "192.0.2.1:0", want: "192.0.2.1"},
	}

	for _, tt := range tests {
		t.Run(tt.addr, func(t *testing.T) {
			s, err := New(Options{View: func() View { return nil }, Addrs: []string{"127.0.0.1:0", tt.addr}})
			require.NoError(t, err)

			assert.ErrorContains(t, s.Listen(t.Context()), tt.want)
			assert.Empty(t, s.Addrs())
		})
	}
}

func TestCheckSource(t *testing.T) {
	u := udpSocket{bound: netip.MustParseAddrPort("127.0.0.1:53")}
	tests := []struct {
		from string
		want dropReason
	}{
		{from: "127.0.0.1:53000", want: dropNone},
		{from: "192.0.2.1:53", want: dropNone}, // old resolvers use port 53
		{from: "192.0.2.1:0", want: dropPort},
		{from: "192.0.2.1:19", want: dropPort},
		{from: "192.0.2.1:7", want: dropPort},
		{from: "127.0.0.1:53", want: dropSource},
		{from: "224.0.0.1:5000", want: dropSource},
		{from: "255.255.255.255:5000", want: dropSource},
		{from: "0.0.0.0:5000", want: dropSource},
		{from: "[ff02::1]:5000", want: dropSource},
		{from: "[::ffff:127.0.0.1]:53", want: dropSource},
	}

	for _, tt := range tests {
		assert.Equal(t, tt.want, u.checkSource(netip.MustParseAddrPort(tt.from)), "from %s", tt.from)
	}
}

// frame encodes a message with its length prefix.
func frame(t *testing.T, m *dns.Msg) []byte {
	t.Helper()
	p := packed(t, m)
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(p))), p...)
}

func dial(t *testing.T, at netip.AddrPort) *net.TCPConn {
	t.Helper()
	c, err := net.Dial("tcp", at.String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(testTimeout))
	return c.(*net.TCPConn)
}

func readReply(c net.Conn) (*dns.Msg, error) {
	return (&dns.Conn{Conn: c}).ReadMsg()
}

func mustWrite(t *testing.T, c net.Conn, b []byte) {
	t.Helper()
	_, err := c.Write(b)
	require.NoError(t, err)
}

func mustReadReply(t *testing.T, c net.Conn) *dns.Msg {
	t.Helper()
	r, err := readReply(c)
	require.NoError(t, err)
	return r
}

// requireAnswer checks that a query on the connection is answered.
func requireAnswer(t *testing.T, c net.Conn) {
	t.Helper()
	mustWrite(t, c, frame(t, addressQuery("www.example.org.")))
	require.Equal(t, "192.0.2.80", answerData(mustReadReply(t, c)))
}

// assertClosed checks that the server closes the connection without sending anything more.
func assertClosed(t *testing.T, c net.Conn) {
	t.Helper()
	_, err := c.Read(make([]byte, 1))
	assert.Error(t, err, "the server sent more")
	assert.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the connection stays open")
}

// pipeConn returns a connection for a limiter, without a socket.
func pipeConn(t *testing.T) *clientConn {
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close(); far.Close() })
	return &clientConn{Conn: near}
}

func TestTCPPipelining(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	c := dial(t, addrs[0])
	var all []byte

	for id := range 2000 {
		m := addressQuery("www.example.org.")
		m.Id = uint16(id)
		all = append(all, frame(t, m)...)
	}

	go func() { // in pieces that do not match the messages
		for len(all) > 0 {
			n := min(len(all), 777)
			if _, err := c.Write(all[:n]); err != nil {
				return
			}
			all = all[n:]
		}
	}()

	for id := range 2000 {
		m := mustReadReply(t, c)
		require.Equal(t, id, int(m.Id))
		require.Len(t, m.Answer, 1)
	}
}

func TestTCPLargeMessages(t *testing.T) {
	zones := lookuptest.New()
	var text strings.Builder
	text.WriteString("@ SOA ns1 h 1 2 3 4 5\n@ NS ns1\n")
	for i := range 240 {
		text.WriteString("big TXT \"" + strings.Repeat("x", 250) + string(rune('a'+i%26)) + string(rune('a'+i/26)) + "\"\n")
	}
	require.NoError(t, zones.Add("example.org", text.String()))

	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, View: func() View { return zones }})
	c := dial(t, addrs[0])

	mustWrite(t, c, frame(t, ednsQuery("big.example.org.", dns.TypeTXT, &dns.EDNS0_PADDING{Padding: make([]byte, 60000)})))

	r := mustReadReply(t, c)
	assert.False(t, r.Truncated)
	assert.Len(t, r.Answer, 240)
}

// Memory for a long message is allocated as it arrives, not when it is announced.
func TestTCPAnnouncedLengths(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	const connections, limit = 100, 16 << 10
	allocatedByEach := func() uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range connections {
			c := dial(t, addrs[0])
			mustWrite(t, c, []byte{0xff, 0xff, 0x12, 0x34})
			_ = c.CloseWrite()
			assertClosed(t, c) // after the server has read everything
		}

		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / connections
	}

	// The UDP workers allocate their buffers when they first run, which can be during any round.
	assert.LessOrEqual(t, min(allocatedByEach(), allocatedByEach(), allocatedByEach()), uint64(limit))
}

func TestTCPGarbageEndsTheConnection(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	c := dial(t, addrs[0])

	mustWrite(t, c, []byte{0, 3, 1, 2, 3})

	assertClosed(t, c)
}

// Queries before an invalid message are still answered.
func TestTCPGarbageBehindQueries(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	reply := frame(t, addressQuery("www.example.org."))
	reply[4] |= 0x80
	queries := bytes.Repeat(frame(t, addressQuery("www.example.org.")), 3)

	for name, garbage := range map[string][]byte{"an empty message": {0, 0}, "three bytes": {0, 3, 1, 2, 3}, "a reply": reply} {
		t.Run(name, func(t *testing.T) {
			c := dial(t, addrs[0])

			mustWrite(t, c, slices.Concat(queries, garbage))

			for range 3 {
				mustReadReply(t, c)
			}
			assertClosed(t, c)
		})
	}
}

func TestTCPIdleConnectionsAreClosed(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, TCPIdle: 50 * time.Millisecond})
	for _, sent := range []string{"", "\x00", "\x00\x40half"} {
		c := dial(t, addrs[0])
		_, err := io.WriteString(c, sent)
		require.NoError(t, err)

		_, err = c.Read(make([]byte, 1))
		if !errors.Is(err, io.EOF) {
			assert.ErrorContains(t, err, "reset", "after %q", sent)
		}
	}
}

// A client that never reads must not hold memory or a goroutine forever.
func TestTCPClientThatNeverReads(t *testing.T) {
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, TCPWrite: 50 * time.Millisecond})
	c := dial(t, addrs[0])
	_ = c.SetReadBuffer(4096)
	q := frame(t, addressQuery("www.example.org."))

	for { // until the server closes the connection
		if _, err := c.Write(q); err != nil {
			assert.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the connection stays open")
			break
		}
	}
}

// busyClients returns the number of connections that are not idle.
func (l *connLimiter) busyClients() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if !c.idle {
			n++
		}
	}
	return n
}

// makeIdleInOrder queries over each connection, so that the first one has been idle the longest.
func makeIdleInOrder(t *testing.T, s *Server, conns ...net.Conn) {
	t.Helper()
	for _, c := range conns {
		requireAnswer(t, c) // the reply may arrive before the connection counts as idle
		testenv.Until(t, "no client is busy", func() bool { return s.tcp.limiter.busyClients() == 0 })
	}
}

func TestTCPLimitEvictsLongestIdleConnection(t *testing.T) {
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, MaxTCP: 3, MaxTCPPerPrefix: 2})
	first := dial(t, addrs[0])
	second := dial(t, addrs[0])
	makeIdleInOrder(t, s, first, second)

	requireAnswer(t, dial(t, addrs[0]))

	assertClosed(t, first)
	requireAnswer(t, second)

	got := s.Stats().TCP
	assert.Equal(t, 2, got.Open)
	assert.EqualValues(t, 3, got.Accepted)
	assert.EqualValues(t, 1, got.Evicted)
}

// Connections that are idle or have sent only part of a query do not keep other clients out.
func TestTCPHalfOpenConnections(t *testing.T) {
	const half = 5000
	const maxOpen = 400 // more than MaxTCP, but both ends fit into 1,024 descriptors
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, MaxTCP: 200, MaxTCPPerPrefix: 100})
	var open []net.Conn
	defer func() {
		for _, c := range open {
			_ = c.Close()
		}
	}()

	attacker := func(i int) {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+i%250))}, Timeout: testTimeout}
		c, err := d.Dial("tcp", addrs[0].String())
		if errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Skip("needs 127.0.1.x:", err)
		}
		require.NoError(t, err)

		_, _ = c.Write([]byte{0, 40, 1}[:i%4])
		open = append(open, c)
		if len(open) > maxOpen {
			_ = open[len(open)-maxOpen].Close()
		}
	}

	lost := 0
	for i := range half {
		attacker(i)
		if i%100 != 99 {
			continue
		}
		d := dns.Client{Net: "tcp", Timeout: testTimeout}
		if r, _, err := d.Exchange(addressQuery("www.example.org."), addrs[0].String()); err != nil || len(r.Answer) != 1 {
			lost++
		}
		require.LessOrEqual(t, s.Stats().TCP.Open, 200)
	}

	assert.LessOrEqual(t, lost, half/100/20)

	got := s.Stats().TCP
	assert.NotZero(t, got.Evicted+got.Refused)
}

// A client with a single connection keeps it while another prefix opens more than the limit, even
// if it has been idle longer.
func TestTCPEvictionIsFair(t *testing.T) {
	const places = 8
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, MaxTCP: places})
	question := frame(t, addressQuery("www.example.org."))
	dialFrom := func(c, d byte) net.Conn {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, c, d)}, Timeout: testTimeout}
		conn, err := dialer.Dial("tcp", addrs[0].String())
		if errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Skip("needs 127.0.1.x:", err)
		}
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })

		// connections without data are accepted later
		_, _ = conn.Write(question[:1]) // it may have been evicted already
		return conn
	}

	old := dialFrom(2, 1)
	for i := range 5 * places {
		dialFrom(1, byte(1+i))
		testenv.Until(t, "connections are accepted in order", func() bool { return s.Stats().TCP.Accepted >= uint64(i) })
	}

	mustWrite(t, old, question[1:])
	_, err := readReply(old)
	assert.NoError(t, err, "the only connection of its prefix was evicted for another prefix")

	got := s.Stats().TCP
	assert.LessOrEqual(t, got.Open, places)
	assert.GreaterOrEqual(t, got.Evicted, uint64(3*places))
}

// A connection can be evicted before its goroutine has started, since that may take long on a busy
// host.
func TestNewTCPConnectionCanBeEvicted(t *testing.T) {
	l := newConnLimiter(2, 8)
	clients := []*clientConn{pipeConn(t), pipeConn(t), pipeConn(t)}

	for i, c := range clients {
		require.True(t, l.admit(c), "connection %d was rejected", i)
	}

	got := l.stats()
	assert.Equal(t, 2, got.Open)
	assert.EqualValues(t, 1, got.Evicted)
	assert.Zero(t, got.Refused)
	assert.False(t, l.waitQuery(clients[0], time.Now()), "another connection than the first was evicted")
	assert.True(t, l.waitQuery(clients[1], time.Now()))
}

// A connection whose client reads no replies is evicted, but not one that is currently written to.
func TestStuckTCPConnectionIsEvicted(t *testing.T) {
	l := newConnLimiter(2, 8)
	clients := []*clientConn{pipeConn(t), pipeConn(t)}
	for _, c := range clients {
		require.True(t, l.admit(c), "connection rejected")
		l.gotQuery(c)
		c.writingSince.Store(time.Now().Add(testTimeout).UnixNano()) // in the future, so that it is recent however long the test takes
	}
	assert.False(t, l.admit(pipeConn(t)), "a connection with a recent write was evicted")

	clients[1].writingSince.Store(time.Now().Add(-2 * stuckAfter).UnixNano())
	assert.True(t, l.admit(pipeConn(t)), "a connection with a stuck write was not evicted")
	assert.False(t, clients[0].removed, "another connection than the stuck one was evicted")
	assert.True(t, clients[1].removed)
}

func TestTCPKeepalive(t *testing.T) {
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, TCPIdle: 7 * time.Second})
	asking := ednsQuery("www.example.org.", dns.TypeA, &dns.EDNS0_TCP_KEEPALIVE{Code: dns.EDNS0TCPKEEPALIVE})

	t.Run("RFC 7828 3.1: the timeout is sent on request", func(t *testing.T) {
		r := exchange(t, &dns.Conn{Conn: dial(t, addrs[0])}, asking)

		require.Len(t, r.IsEdns0().Option, 1)
		assert.EqualValues(t, 70, optionOf[*dns.EDNS0_TCP_KEEPALIVE](r).Timeout)
	})

	t.Run("not without a request", func(t *testing.T) {
		assert.Empty(t, askFrom(t, s, ednsQuery("www.example.org.", dns.TypeA), "192.0.2.1", TCP).IsEdns0().Option)
	})

	t.Run("RFC 7828 3.2.1: not over UDP", func(t *testing.T) {
		assert.Empty(t, askFrom(t, s, asking, "192.0.2.1", UDP).IsEdns0().Option)
	})
}

// Packets that the kernel drops because of a full buffer are counted.
func TestKernelDrops(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only supported on Linux")
	}
	s, err := New(Options{Addrs: []string{"127.0.0.1:0"}, View: func() View { return nil }, UDPWorkers: 1})
	require.NoError(t, err)
	require.NoError(t, s.Listen(t.Context()))
	defer func() {
		assert.NoError(t, s.Shutdown(t.Context()))
		assert.False(t, s.Stats().HasKernel, "closed sockets are counted")
	}()

	st := s.Stats()
	require.True(t, st.HasKernel)
	require.Zero(t, st.KernelDropped)

	c, err := net.Dial("udp", s.Addrs()[0].String())
	require.NoError(t, err)
	defer c.Close()

	for range 100_000 { // the server is not reading
		_, err := c.Write(make([]byte, 1200))
		require.NoError(t, err)
		if s.Stats().KernelDropped > 0 {
			return
		}
	}

	assert.Fail(t, "no packet was counted as dropped")
}

func TestShutdownClosesIdleConnections(t *testing.T) {
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}})
	idle := dial(t, addrs[0])
	requireAnswer(t, idle)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()

	require.NoError(t, s.Shutdown(ctx))

	assertClosed(t, idle)

	if c, err := net.Dial("tcp", addrs[0].String()); !assert.Error(t, err, "the listener is open after the shutdown") {
		_ = c.Close()
	}

	assert.NoError(t, s.Shutdown(ctx), "a second shutdown")
	assert.Error(t, s.Listen(ctx), "Listen succeeded after a shutdown")
}

func TestShutdownWithoutServe(t *testing.T) {
	s, err := New(Options{Addrs: []string{"127.0.0.1:0"}, View: func() View { return nil }})
	require.NoError(t, err)
	require.NoError(t, s.Listen(t.Context()))

	require.NoError(t, s.Shutdown(t.Context()))
}

// writeWatch is a connection that closes written on the first write.
type writeWatch struct {
	net.Conn
	once    sync.Once
	written chan struct{}
}

func (w *writeWatch) Write(b []byte) (int, error) {
	w.once.Do(func() { close(w.written) })
	return w.Conn.Write(b)
}

// Shutdown waits for a stuck write only until its context ends, and then closes the connection
// regardless of TCPWrite.
func TestShutdownClosesStuckConnections(t *testing.T) {
	s, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, TCPWrite: time.Hour, TCPIdle: time.Hour})
	_, _, err := (&dns.Client{Net: "tcp", Timeout: testTimeout}).Exchange(addressQuery("www.example.org."), addrs[0].String())
	require.NoError(t, err) // Serve is running after this

	near, far := net.Pipe() // a write blocks until the other end reads
	defer near.Close()

	stuck := &clientConn{transport: TCP, Conn: &writeWatch{Conn: far, written: make(chan struct{})}}
	require.True(t, s.tcp.limiter.admit(stuck), "connection rejected")

	s.serving.Go(func() {
		defer s.tcp.limiter.close(stuck)
		s.tcp.serveConn(stuck)
	})

	mustWrite(t, near, frame(t, addressQuery("www.example.org.")))
	<-stuck.Conn.(*writeWatch).written

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Shutdown(ctx) }()

	for { // until the listener is closed
		c, err := net.Dial("tcp", addrs[0].String())
		if err != nil {
			break
		}
		_ = c.Close()
	}

	select {
	case err := <-ended:
		require.FailNow(t, "shutdown did not wait", err)
	default:
	}

	cancel()
	assert.ErrorIs(t, <-ended, context.Canceled)

	assertClosed(t, near)
	assert.Zero(t, s.Stats().TCP.Open)
}
