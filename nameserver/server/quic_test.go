package server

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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/util/testenv"
)

// serveOverQUIC starts a server with QUIC on free ports.
func serveOverQUIC(t *testing.T, o Options) (*Server, netip.AddrPort) {
	t.Helper()
	o.Addrs = []string{"127.0.0.1:0"}
	o.QUICAddrs = []string{"127.0.0.1:0"}
	o.Certificate = selfSignedCertificate(t)
	s, _ := serve(t, o)
	return s, s.QUICAddrs()[0]
}

func dialQUIC(t *testing.T, at netip.AddrPort) *quic.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()

	c, err := quic.DialAddr(ctx, at.String(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"doq"}},
		&quic.Config{HandshakeIdleTimeout: testTimeout, MaxIdleTimeout: testTimeout})
	require.NoError(t, err)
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
	require.NoError(t, err)
	require.True(t, isComplete(b), "incomplete reply %x", b)
	return unpacked(t, b[2:])
}

// Protocol errors close the connection with DOQ_PROTOCOL_ERROR.
func TestQUICErrors(t *testing.T) {
	_, at := serveOverQUIC(t, Options{Update: func(p [][]byte, _ netip.AddrPort, _ Transport) [][]byte {
		return [][]byte{emptyReply(p[0])}
	}})
	good := quicMessage(t, addressQuery("www.example.org."))
	withID := bytes.Clone(good)
	withID[3] = 1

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
	tests := []struct {
		rule string
		sent []byte
		want error // nil: answered
	}{
		{rule: "RFC 9250 4.2: a message behind its length", sent: good, want: nil},
		{rule: "RFC 9250 4.2.1: the ID is 0", sent: withID, want: errMessageID},
		{rule: "RFC 9250 5.5.2: no keepalive", sent: keepalive(addressQuery("www.example.org.")), want: errKeepalive},
		{rule: "RFC 9250 5.5.2: nor in an UPDATE", sent: keepalive(update.Copy()), want: errKeepalive},
		{rule: "RFC 9250 4.2: UPDATE", sent: quicMessage(t, update), want: nil},
		{rule: "RFC 9250 4.3.3: the stream ends within the message", sent: good[:len(good)-1], want: errIncomplete},
		{rule: "RFC 9250 4.3.3: the stream ends within the length", sent: good[:1], want: errIncomplete},
		{rule: "RFC 9250 4.3.3: two queries on a stream", sent: append(bytes.Clone(good), good...), want: errSecondMessage},
		{rule: "a reply", sent: reply, want: errNotQuery},
		{rule: "less than a header", sent: []byte{0, 2, 0, 0}, want: errNotQuery},
		{rule: "nothing", sent: []byte{0, 0}, want: errNotQuery},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := dialQUIC(t, at)

			b, err := overStream(t, c, tt.sent)

			if tt.want == nil {
				require.NoError(t, err)
				assert.True(t, isComplete(b))
				assert.True(t, unpacked(t, b[2:]).Response)
				return
			}

			var closed *quic.ApplicationError
			require.ErrorAs(t, err, &closed)
			assert.EqualValues(t, doqProtocolError, closed.ErrorCode)
			assert.Equal(t, tt.want.Error(), closed.ErrorMessage)
		})
	}
}

// RFC 9250 section 4.3.3.
func TestQUICAllowsNoUnidirectionalStreams(t *testing.T) {
	_, at := serveOverQUIC(t, Options{})

	_, err := dialQUIC(t, at).OpenUniStream()

	assert.Error(t, err)
}

func TestQUICNegotiatesDoQOverTLS13(t *testing.T) {
	_, at := serveOverQUIC(t, Options{})

	state := dialQUIC(t, at).ConnectionState().TLS

	assert.Equal(t, "doq", state.NegotiatedProtocol)
	assert.EqualValues(t, tls.VersionTLS13, state.Version)
}

// Concurrent queries on a connection are answered independently, padded as over TLS, and counted.
func TestQUICAnswers(t *testing.T) {
	s, at := serveOverQUIC(t, Options{TCPIdle: testTimeout})
	c := dialQUIC(t, at)

	late, err := c.OpenStreamSync(t.Context())
	require.NoError(t, err)
	b := quicMessage(t, addressQuery("www.example.org."))
	_, err = late.Write(b[:7])
	require.NoError(t, err)

	var queries sync.WaitGroup
	for i := range 2 * maxQUICStreams { // more than the limit on concurrent streams, so some wait
		m := addressQuery("www.example.org.") // RFC 9250 section 5.4: padded even if the query is not
		m.SetEdns0(1232, false)
		if i%2 == 0 {
			m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_PADDING{Padding: make([]byte, 9)})
		}
		query := quicMessage(t, m)

		queries.Go(func() {
			b, err := overStream(t, c, query)
			assert.NoError(t, err)
			assert.Zero(t, (len(b)-2)%message.PaddingBlock)
			assert.GreaterOrEqual(t, len(b), message.PaddingBlock)
		})
	}
	queries.Wait()

	_, err = late.Write(b[7:])
	require.NoError(t, err)
	got := make([]byte, 12) // without the end of the stream, which a client may send late
	_, err = io.ReadFull(late, got)
	require.NoError(t, err)
	assert.EqualValues(t, 1, got[9], "number of answers")

	assert.Equal(t, []ReplyCount{{Transport: QUIC, Type: "A", Rcode: "NOERROR", Count: 2*maxQUICStreams + 1}}, s.Stats().Replies)
	assert.Equal(t, "quic", QUIC.String())
}

// The messages of a transfer share a stream, and other queries are answered meanwhile.
func TestQUICTransfer(t *testing.T) {
	rest := make(chan struct{})
	finish := sync.OnceFunc(func() { close(rest) })
	defer finish()

	_, at := serveOverQUIC(t, Options{Transfer: func(p []byte, from netip.AddrPort, transport Transport, send func([]byte) error) error {
		assert.Equal(t, QUIC, transport, "from %v", from)
		assert.True(t, from.Addr().IsLoopback(), "from %v", from)
		assert.NotZero(t, from.Port(), "from %v", from)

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
	request := quicMessage(t, new(dns.Msg).SetAxfr("example.org."))
	var transfers sync.WaitGroup

	for range 2 * maxAnswersPerConn {
		transfers.Go(func() {
			got, err := overStream(t, c, request)
			assert.NoError(t, err)
			assert.Len(t, got, 3*(2+message.HeaderSize))
		})
	}

	assert.Len(t, askQUIC(t, c, addressQuery("www.example.org.")).Answer, 1, "during transfers")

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
		testenv.Until(t, "connections are accepted in order", func() bool { return s.Stats().QUIC.Accepted > uint64(i) })
		if i%2 == 0 {
			st, err := c.OpenStream()
			require.NoError(t, err)
			_, _ = st.Write(b[:5])
		}

		silent = append(silent, c)
	}

	testenv.Until(t, "the oldest connections are evicted", func() bool { return s.Stats().QUIC.Evicted >= 8 })
	assert.Len(t, askQUIC(t, dialQUIC(t, at), addressQuery("www.example.org.")).Answer, 1, "with idle connections")

	for _, c := range silent[:8] {
		<-c.Context().Done()
		var closed *quic.ApplicationError
		require.ErrorAs(t, context.Cause(c.Context()), &closed)
		assert.EqualValues(t, doqNoError, closed.ErrorCode)
	}

	st := s.Stats()
	assert.LessOrEqual(t, st.QUIC.Open, 4)
	assert.Zero(t, st.TCP.Accepted)
}

func TestQUICIdleConnectionsAreClosed(t *testing.T) {
	_, at := serveOverQUIC(t, Options{TCPIdle: 50 * time.Millisecond})
	c := dialQUIC(t, at)
	select {
	case <-c.Context().Done():
	case <-time.After(testTimeout):
		assert.Fail(t, "the connection stays open")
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
			require.NoError(t, err)
			_, _ = st.Write(b[:5])
		}
	}

	testenv.Until(t, "a connection is evicted", func() bool { return s.Stats().QUIC.Evicted >= 1 })
	assert.Len(t, askQUIC(t, dialQUIC(t, at), addressQuery("www.example.org.")).Answer, 1, "with incomplete queries")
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
		require.False(t, p.requireValidation(nil), "validation required too early")
		_, ok := begin("192.0.2.1:1000", false)
		require.True(t, ok, "unvalidated handshakes use up the limit of the address")
	}
	assert.True(t, p.requireValidation(nil), "no validation required")

	end, _ := begin("192.0.2.1:1000", true)
	_, ok := begin("192.0.2.1:1001", true)
	assert.True(t, ok, "second handshake of a client")
	_, ok = begin("192.0.2.1:1002", true)
	assert.False(t, ok, "third handshake of a client")
	_, ok = begin("192.0.2.2:1001", true)
	assert.True(t, ok, "third handshake in total")
	_, ok = begin("192.0.2.3:1001", true)
	assert.False(t, ok, "fourth handshake in total")

	end()
	testenv.Until(t, "a slot is available", func() bool { _, ok := begin("192.0.2.3:1001", true); return ok })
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
	_, err := quic.DialAddr(ctx, at.String(), conf, nil)
	assert.Error(t, err, "a handshake without a slot")

	for range cap(s.handshakeSlots) {
		<-s.handshakeSlots
	}
	dialQUIC(t, at)
	testenv.Until(t, "the slots are released", func() bool { return len(s.handshakeSlots) == 0 })
}

func TestQUICRejectsOtherProtocols(t *testing.T) {
	s, at := serveOverQUIC(t, Options{})

	_, err := quic.DialAddr(t.Context(), at.String(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h3"}}, nil)

	assert.Error(t, err, "RFC 9250 4.1.1: accepted another protocol")
	testenv.Until(t, "failures are counted", func() bool { return s.Stats().QUICFailed >= 1 })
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
	require.NoError(t, err)
	if err := again.Listen(t.Context()); err != nil {
		t.Skip("the port is in use:", err)
	}
	defer func() { _ = again.Shutdown(context.Background()) }()

	var reset *quic.StatelessResetError
	_, err = overStream(t, c, quicMessage(t, addressQuery("www.example.org.")))
	assert.ErrorAs(t, err, &reset)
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
	request := quicMessage(t, updateMessage(0))
	answered := make(chan error, 1)

	go func() {
		r, err := overStream(t, busy, request)
		if err == nil && !isComplete(r) {
			err = io.ErrUnexpectedEOF
		}
		answered <- err
	}()

	select {
	case <-received:
	case err := <-answered:
		require.FailNow(t, "no query received", err)
	}

	ended := make(chan error, 1)
	go func() { ended <- s.Shutdown(context.Background()) }()
	<-idle.Context().Done()

	select {
	case err := <-ended:
		require.FailNow(t, "shutdown did not wait", err)
	default:
	}

	finish()
	assert.NoError(t, <-answered)
	assert.NoError(t, <-ended)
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

		if ended {
			require.Zero(t, whole.Len(), "the caller would miss a second message")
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
			require.Equal(t, string(want), string(got))
			require.ErrorIs(t, err, errWhole)
		}

		consumed := len(b) - whole.Len()
		if errWhole == nil {
			require.GreaterOrEqual(t, len(want), message.HeaderSize)
			require.Len(t, want, int(binary.BigEndian.Uint16(b)))
			require.Equal(t, want, b[2:consumed])
		}
		require.Zero(t, l.pending)
		require.Zero(t, c.pending)
	})
}
