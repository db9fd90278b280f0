package nameserver

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/miekg/dns"
	"github.com/quic-go/quic-go"

	"github.com/eider-dns/eider/nameserver/message"
)

// serveOverQUIC starts a server with QUIC on free ports.
func serveOverQUIC(t *testing.T, o Options) (*Server, netip.AddrPort) {
	t.Helper()
	o.Addrs, o.QUICAddrs, o.Certificate = []string{"127.0.0.1:0"}, []string{"127.0.0.1:0"}, selfSignedCertificate(t)
	s, _ := serve(t, o)
	return s, s.QUICAddrs()[0]
}

func dialQUIC(t *testing.T, at netip.AddrPort) *quic.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	c, err := quic.DialAddr(ctx, at.String(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"doq"}},
		&quic.Config{HandshakeIdleTimeout: testTimeout, MaxIdleTimeout: testTimeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.CloseWithError(doqNoError, "") })
	return c
}

// quicMessage encodes a message for a stream, with ID 0.
func quicMessage(t *testing.T, m *dns.Msg) []byte {
	t.Helper()
	m.Id = 0
	return frame(t, m)
}

// overStream sends bytes on a new stream, closes it and returns the response.
func overStream(t *testing.T, c *quic.Conn, b []byte) ([]byte, error) {
	t.Helper()
	st, err := c.OpenStreamSync(t.Context())
	if err != nil {
		return nil, err
	}
	_ = st.SetDeadline(time.Now().Add(testTimeout))
	if _, err := st.Write(b); err != nil {
		return nil, err
	}
	_ = st.Close()
	return io.ReadAll(st)
}

func askQUIC(t *testing.T, c *quic.Conn, m *dns.Msg) *dns.Msg {
	t.Helper()
	b, err := overStream(t, c, quicMessage(t, m))
	if err != nil || !isComplete(b) {
		t.Fatalf("got %x, %v", b, err)
	}
	r := new(dns.Msg)
	if err := r.Unpack(b[2:]); err != nil {
		t.Fatal(err)
	}
	return r
}

// Protocol errors close the connection with DOQ_PROTOCOL_ERROR.
func TestQUICErrors(t *testing.T) {
	_, at := serveOverQUIC(t, Options{Update: func(p [][]byte, _ netip.AddrPort, _ Transport) [][]byte {
		return [][]byte{emptyReply(p[0])}
	}})
	good := quicMessage(t, addressQuery("www.example.org."))
	named := bytes.Clone(good)
	named[3] = 1
	keepalive := func(m *dns.Msg) []byte {
		m.SetEdns0(1232, false)
		m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_TCP_KEEPALIVE{Code: dns.EDNS0TCPKEEPALIVE})
		return quicMessage(t, m)
	}
	update := new(dns.Msg)
	update.SetUpdate("example.org.")
	for range 20 { // more than parse accepts in a query
		update.Ns = append(update.Ns,
			&dns.A{Hdr: dns.RR_Header{Name: "a.example.org.", Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.IPv4(192, 0, 2, 1)})
	}
	reply := bytes.Clone(good)
	reply[4] |= 0x80
	for _, tt := range []struct {
		rule string
		b    []byte
		want error // nil: answered
	}{
		{"RFC 9250 4.2: a message behind its length", good, nil},
		{"RFC 9250 4.2.1: the ID is 0", named, errMessageID},
		{"RFC 9250 5.5.2: no keepalive", keepalive(addressQuery("www.example.org.")), errKeepalive},
		{"RFC 9250 5.5.2: nor in an UPDATE", keepalive(update.Copy()), errKeepalive},
		{"RFC 9250 4.2: UPDATE", quicMessage(t, update), nil},
		{"RFC 9250 4.3.3: the stream ends within the message", good[:len(good)-1], errIncomplete},
		{"RFC 9250 4.3.3: the stream ends within the length", good[:1], errIncomplete},
		{"RFC 9250 4.3.3: two queries on a stream", append(bytes.Clone(good), good...), errSecondMessage},
		{"a reply", reply, errNotQuery},
		{"less than a header", []byte{0, 2, 0, 0}, errNotQuery},
		{"nothing", []byte{0, 0}, errNotQuery},
	} {
		c := dialQUIC(t, at)
		b, err := overStream(t, c, tt.b)
		if tt.want == nil {
			if err != nil || !isComplete(b) || b[4]&0x80 == 0 {
				t.Errorf("%s: got %x, %v; want a complete reply", tt.rule, b, err)
			}
			continue
		}
		var closed *quic.ApplicationError
		if !errors.As(err, &closed) || closed.ErrorCode != doqProtocolError || closed.ErrorMessage != tt.want.Error() {
			t.Errorf("%s: got %x, %v; want the protocol error %q", tt.rule, b, err, tt.want)
		}
	}
	c := dialQUIC(t, at)
	if _, err := c.OpenUniStream(); err == nil {
		t.Error("RFC 9250 4.3.3: a unidirectional stream could be opened")
	}
	if st := c.ConnectionState(); st.TLS.NegotiatedProtocol != "doq" || st.TLS.Version != tls.VersionTLS13 {
		t.Errorf("got %+v", st.TLS)
	}
}

// Concurrent queries on a connection are answered independently, padded as over TLS, and counted.
func TestQUICAnswers(t *testing.T) {
	s, at := serveOverQUIC(t, Options{TCPIdle: testTimeout})
	c := dialQUIC(t, at)
	late, err := c.OpenStreamSync(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	b := quicMessage(t, addressQuery("www.example.org."))
	if _, err := late.Write(b[:7]); err != nil {
		t.Fatal(err)
	}
	var queries sync.WaitGroup
	for i := range 2 * maxQUICStreams { // more than the limit on concurrent streams, so some wait
		queries.Go(func() {
			m := addressQuery("www.example.org.") // RFC 9250 section 5.4: padded even if the query is not
			m.SetEdns0(1232, false)
			if i%2 == 0 {
				m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_PADDING{Padding: make([]byte, 9)})
			}
			b, err := overStream(t, c, quicMessage(t, m))
			if err != nil || (len(b)-2)%message.PaddingBlock != 0 || len(b) < message.PaddingBlock {
				t.Errorf("%d bytes, %v", len(b), err)
			}
		})
	}
	queries.Wait()
	if _, err := late.Write(b[7:]); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 12) // without the end of the stream, which a client may send late
	if _, err := io.ReadFull(late, got); err != nil || got[9] != 1 {
		t.Errorf("got %x, %v", got, err)
	}
	for _, r := range s.Stats().Replies {
		if r.Transport != QUIC || r.Transport.String() != "quic" || r.Count != 2*maxQUICStreams+1 {
			t.Errorf("counted %+v", r)
		}
	}
}

// The messages of a transfer share a stream, and other queries are answered meanwhile.
func TestQUICTransfer(t *testing.T) {
	rest := make(chan struct{})
	finish := sync.OnceFunc(func() { close(rest) })
	defer finish()
	_, at := serveOverQUIC(t, Options{Transfer: func(p []byte, from netip.AddrPort, transport Transport, send func([]byte) error) error {
		if transport != QUIC || !from.Addr().IsLoopback() || from.Port() == 0 {
			t.Errorf("from %v over %v", from, transport)
		}
		for i := range 3 {
			if err := send(emptyReply(p)); err != nil {
				return err
			}
			if i == 0 {
				<-rest
			}
		}
		return nil
	}})
	c := dialQUIC(t, at)
	m := new(dns.Msg)
	m.SetAxfr("example.org.")
	b := quicMessage(t, m)
	var transfers sync.WaitGroup
	for range 2 * maxAnswersPerConn {
		transfers.Go(func() {
			if got, err := overStream(t, c, b); err != nil || len(got) != 3*(2+message.HeaderSize) {
				t.Errorf("got %x, %v", got, err)
			}
		})
	}
	if r := askQUIC(t, c, addressQuery("www.example.org.")); len(r.Answer) != 1 {
		t.Errorf("during transfers: %v", r)
	}
	finish()
	transfers.Wait()
}

// Idle connections and those with incomplete queries are evicted, and closed properly.
func TestQUICConnectionLimit(t *testing.T) {
	s, at := serveOverQUIC(t, Options{MaxTCP: 4, MaxTCPPerPrefix: 4, TCPIdle: testTimeout})
	b := quicMessage(t, addressQuery("www.example.org."))
	var silent []*quic.Conn
	for i := range 12 {
		c := dialQUIC(t, at)
		waitUntil(t, "connections are accepted in order", func() bool { return s.Stats().QUIC.Accepted > uint64(i) })
		if i%2 == 0 {
			st, err := c.OpenStream()
			if err != nil {
				t.Fatal(err)
			}
			_, _ = st.Write(b[:5])
		}
		silent = append(silent, c)
	}
	waitUntil(t, "the oldest connections are evicted", func() bool { return s.Stats().QUIC.Evicted >= 8 })
	if r := askQUIC(t, dialQUIC(t, at), addressQuery("www.example.org.")); len(r.Answer) != 1 {
		t.Errorf("with idle connections: %v", r)
	}
	for _, c := range silent[:8] {
		<-c.Context().Done()
		var closed *quic.ApplicationError
		if err := context.Cause(c.Context()); !errors.As(err, &closed) || closed.ErrorCode != doqNoError {
			t.Errorf("closed with %v", err)
		}
	}
	if st := s.Stats(); st.QUIC.Open > 4 || st.TCP.Accepted > 0 {
		t.Errorf("counted %+v, %+v", st.QUIC, st.TCP)
	}
}

func TestQUICIdleConnectionsAreClosed(t *testing.T) {
	_, at := serveOverQUIC(t, Options{TCPIdle: 50 * time.Millisecond})
	c := dialQUIC(t, at)
	select {
	case <-c.Context().Done():
	case <-time.After(testTimeout):
		t.Error("the connection stays open")
	}
}

// The total memory of incomplete queries is limited.
func TestQUICPendingQueriesAreLimited(t *testing.T) {
	s, at := serveOverQUIC(t, Options{MaxTCP: 8, MaxTCPPerPrefix: 8}) // 512 KiB, or 64 streams
	b := quicMessage(t, addressQuery("www.example.org."))
	for range 3 {
		c := dialQUIC(t, at)
		for range maxQUICStreams {
			st, err := c.OpenStream()
			if err != nil {
				t.Fatal(err)
			}
			_, _ = st.Write(b[:5])
		}
	}
	waitUntil(t, "a connection is evicted", func() bool { return s.Stats().QUIC.Evicted >= 1 })
	if r := askQUIC(t, dialQUIC(t, at), addressQuery("www.example.org.")); len(r.Answer) != 1 {
		t.Errorf("with incomplete queries: %v", r)
	}
}

// Under load, clients must validate their address, and then have their own limit.
func TestQUICHandshakeLimit(t *testing.T) {
	p := handshakeLimiter{maxValidated: 3, maxPerClient: 2, clients: make(map[netip.Prefix]int)}
	begin := func(addr string, validated bool) (func(), bool) {
		ctx, cancel := context.WithCancel(t.Context())
		t.Cleanup(cancel)
		_, err := p.begin(ctx, &quic.ClientInfo{
			RemoteAddr:   net.UDPAddrFromAddrPort(netip.MustParseAddrPort(addr)),
			AddrVerified: validated,
		})
		return cancel, err == nil
	}
	for range quicRetryThreshold {
		if p.requireValidation(nil) {
			t.Fatal("validation required too early")
		}
		if _, ok := begin("192.0.2.1:1000", false); !ok {
			t.Fatal("unvalidated handshakes use up the limit of the address")
		}
	}
	if !p.requireValidation(nil) {
		t.Error("no validation required")
	}
	end, _ := begin("192.0.2.1:1000", true)
	for _, tt := range []struct {
		from string
		ok   bool
	}{{"192.0.2.1:1001", true}, {"192.0.2.1:1002", false}, {"192.0.2.2:1001", true}, {"192.0.2.3:1001", false}} {
		if _, ok := begin(tt.from, true); ok != tt.ok {
			t.Errorf("%s: the handshake is admitted: %v, want %v", tt.from, ok, tt.ok)
		}
	}
	end()
	waitUntil(t, "a slot is available", func() bool { _, ok := begin("192.0.2.3:1001", true); return ok })
}

// Handshakes wait for a slot before signing, shared with the other transports.
func TestConcurrentQUICHandshakesAreLimited(t *testing.T) {
	s, at := serveOverQUIC(t, Options{})
	for range cap(s.handshakeSlots) {
		s.handshakeSlots <- struct{}{}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	conf := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"doq"}}
	if _, err := quic.DialAddr(ctx, at.String(), conf, nil); err == nil {
		t.Error("a handshake without a slot")
	}
	for range cap(s.handshakeSlots) {
		<-s.handshakeSlots
	}
	dialQUIC(t, at)
	waitUntil(t, "the slots are released", func() bool { return len(s.handshakeSlots) == 0 })
	conf.NextProtos = []string{"h3"}
	if _, err := quic.DialAddr(t.Context(), at.String(), conf, nil); err == nil {
		t.Error("RFC 9250 4.1.1: accepted another protocol")
	}
	waitUntil(t, "failures are counted", func() bool { return s.Stats().QUICFailed >= 1 })
}

// After a crash, the restarted node resets the old connections of its clients.
func TestQUICReset(t *testing.T) {
	key := bytes.Repeat([]byte{7}, 32)
	killed, at := serveOverQUIC(t, Options{QUICReset: key})
	c := dialQUIC(t, at)
	askQUIC(t, c, addressQuery("www.example.org."))
	killed.quic.listeners[0].close()
	again, err := New(Options{
		QUICAddrs:   []string{at.String()},
		Addrs:       []string{"127.0.0.1:0"},
		Certificate: selfSignedCertificate(t),
		QUICReset:   key,
		View:        func() View { return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := again.Listen(t.Context()); err != nil {
		t.Skip("the port is in use:", err)
	}
	defer func() { _ = again.Shutdown(context.Background()) }()
	var reset *quic.StatelessResetError
	if _, err := overStream(t, c, quicMessage(t, addressQuery("www.example.org."))); !errors.As(err, &reset) {
		t.Errorf("got %v", err)
	}
}

// Shutdown waits for answers in progress.
func TestShutdownAnswersOverQUIC(t *testing.T) {
	received := make(chan struct{})
	answer := make(chan struct{})
	finish := sync.OnceFunc(func() { close(answer) })
	defer finish()
	s, at := serveOverQUIC(t, Options{Update: func(p [][]byte, _ netip.AddrPort, _ Transport) [][]byte {
		close(received)
		<-answer
		return [][]byte{emptyReply(p[0])}
	}})
	busy := dialQUIC(t, at)
	idle := dialQUIC(t, at)
	m := new(dns.Msg)
	m.SetUpdate("example.org.")
	b := quicMessage(t, m)
	got := make(chan error, 1)
	go func() {
		r, err := overStream(t, busy, b)
		if err == nil && !isComplete(r) {
			err = io.ErrUnexpectedEOF
		}
		got <- err
	}()
	select {
	case <-received:
	case err := <-got:
		t.Fatal("no query received:", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Shutdown(context.Background()) }()
	<-idle.Context().Done()
	select {
	case err := <-ended:
		t.Fatal("shutdown did not wait:", err)
	default:
	}
	finish()
	if err := <-got; err != nil {
		t.Error(err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// The same message is read from a stream, however it is split into pieces.
func FuzzReadQUICQuery(f *testing.F) {
	f.Add([]byte("\x00\x0c\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00"))
	f.Add([]byte("\xff\xff" + strings.Repeat("a", 3000)))
	f.Add([]byte("\x00"))
	f.Add([]byte("\x00\x000"))
	f.Add([]byte("\x02\x00" + strings.Repeat("a", 513))) // the message fills the buffer, and a byte follows
	f.Fuzz(func(t *testing.T, b []byte) {
		l := newConnLimiter(2, 2)
		c := &clientConn{limiter: &l}
		read := func(r io.Reader) ([]byte, bool, error) {
			in := &pendingQuery{conn: c}
			defer in.release()
			return in.readQuery(r)
		}
		whole := bytes.NewReader(b)
		want, ended, errWhole := read(whole)
		if ended && whole.Len() > 0 { // the caller would miss a second message
			t.Fatalf("the stream ended %d bytes early", whole.Len())
		}
		for _, r := range []io.Reader{
			iotest.OneByteReader(bytes.NewReader(b)),
			iotest.DataErrReader(bytes.NewReader(b)),
			iotest.HalfReader(bytes.NewReader(b)),
		} {
			got, _, err := read(r)
			if errors.Is(errWhole, errSecondMessage) && err == nil { // later data is checked later
				continue
			}
			if !bytes.Equal(got, want) || !errors.Is(err, errWhole) {
				t.Fatalf("%x, %v, and in pieces %x, %v", want, errWhole, got, err)
			}
		}
		if consumed := len(b) - whole.Len(); errWhole == nil &&
			(len(want) < message.HeaderSize || len(want) != int(binary.BigEndian.Uint16(b)) || !bytes.Equal(want, b[2:consumed])) {
			t.Fatalf("read %x of %x", want, b)
		}
		if l.pending+c.pending != 0 {
			t.Fatalf("%d bytes are still reserved", l.pending)
		}
	})
}
