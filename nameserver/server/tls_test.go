package server

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/util/testenv"
)

// selfSignedCertificate returns a self-signed certificate for ns1.example.org.
func selfSignedCertificate(t *testing.T) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"ns1.example.org"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)

	pair := &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	return func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return pair, nil }
}

// serveOverTLS starts a server with UDP, TCP and TLS on free ports.
func serveOverTLS(t *testing.T, o Options) (s *Server, plain, secure netip.AddrPort) {
	t.Helper()
	o.Addrs = []string{"127.0.0.1:0"}
	o.TLSAddrs = []string{"127.0.0.1:0"}
	o.Certificate = selfSignedCertificate(t)
	s, addrs := serve(t, o)
	require.Len(t, addrs, 1)
	require.Len(t, s.TLSAddrs(), 1)
	return s, addrs[0], s.TLSAddrs()[0]
}

func dialTLS(t *testing.T, at netip.AddrPort, conf *tls.Config) *dns.Conn {
	t.Helper()
	conf.InsecureSkipVerify = true
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: testTimeout}, "tcp", at.String(), conf)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(testTimeout))
	return &dns.Conn{Conn: conn}
}

func exchange(t *testing.T, c *dns.Conn, m *dns.Msg) *dns.Msg {
	t.Helper()
	require.NoError(t, c.WriteMsg(m))
	r, err := c.ReadMsg()
	require.NoError(t, err)
	return r
}

func TestHandshake(t *testing.T) {
	s, _, at := serveOverTLS(t, Options{})
	tests := []struct {
		rule string
		conf *tls.Config
		ok   bool
	}{
		{rule: "RFC 7858 3.2: without ALPN", conf: &tls.Config{}, ok: true},
		{rule: "RFC 9103 7.1: with ALPN", conf: &tls.Config{NextProtos: []string{"dot"}}, ok: true},
		{rule: "another protocol", conf: &tls.Config{NextProtos: []string{"h2"}}, ok: false},
		{rule: "one of several", conf: &tls.Config{NextProtos: []string{"h2", "dot"}}, ok: true},
		{rule: "RFC 7858 3.2: TLS 1.2", conf: &tls.Config{MaxVersion: tls.VersionTLS12}, ok: true},
		{rule: "RFC 8996: no older version", conf: &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}, ok: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			tt.conf.InsecureSkipVerify = true
			conn, err := tls.Dial("tcp", at.String(), tt.conf)
			if !tt.ok {
				assert.Error(t, err)
				return
			}

			require.NoError(t, err)
			defer conn.Close()
			requireAnswer(t, conn)
		})
	}

	testenv.Until(t, "failures are counted", func() bool { return s.Stats().HandshakesFailed == 2 })
	assert.Equal(t, []ReplyCount{{Transport: TLS, Type: "A", Rcode: "NOERROR", Count: 4}}, s.Stats().Replies)
	assert.Equal(t, "tls", TLS.String())
}

// RFC 7858 section 3.4: sessions can be resumed.
func TestResumption(t *testing.T) {
	_, _, at := serveOverTLS(t, Options{})
	conf := &tls.Config{ClientSessionCache: tls.NewLRUClientSessionCache(1)}

	for _, again := range []bool{false, true} {
		c := dialTLS(t, at, conf)
		exchange(t, c, addressQuery("www.example.org."))
		assert.Equal(t, again, c.Conn.(*tls.Conn).ConnectionState().DidResume)
	}
}

// RFC 7828: the idle timeout is returned on request, as over TCP.
func TestKeepaliveOverTLS(t *testing.T) {
	_, _, at := serveOverTLS(t, Options{TCPIdle: 7 * time.Second})
	m := ednsQuery("www.example.org.", dns.TypeA, &dns.EDNS0_TCP_KEEPALIVE{Code: dns.EDNS0TCPKEEPALIVE})

	r := exchange(t, dialTLS(t, at, &tls.Config{}), m)

	require.Len(t, r.IsEdns0().Option, 1)
	assert.EqualValues(t, 70, optionOf[*dns.EDNS0_TCP_KEEPALIVE](r).Timeout)
}

// RFC 7830, RFC 8467: replies to padded queries are padded to full blocks, only over TLS.
func TestPadding(t *testing.T) {
	_, plain, at := serveOverTLS(t, Options{Identity: "ns1"})
	c := dialTLS(t, at, &tls.Config{})
	for _, name := range []string{
		"www.example.org.", "nowhere.example.org.", "www.example.com.", strings.Repeat("long-label.", 20) + "example.org.",
	} {
		for _, padded := range []bool{true, false} {
			m := addressQuery(name)
			m.SetEdns0(1232, true)
			if padded {
				addOptions(m, &dns.EDNS0_PADDING{Padding: make([]byte, 9)}, &dns.EDNS0_NSID{Code: dns.EDNS0NSID})
			}
			require.NoError(t, c.WriteMsg(m))

			raw, err := c.ReadMsgHeader(nil)
			require.NoError(t, err)
			assert.Equal(t, padded, hasPadding(unpacked(t, raw)), name)
			assert.Equal(t, padded, len(raw)%message.PaddingBlock == 0, "%s: %d bytes", name, len(raw))

			for _, network := range []string{"udp", "tcp"} {
				client := dns.Client{Net: network, Timeout: testTimeout}
				r, _, err := client.Exchange(m, plain.String())
				require.NoError(t, err, "%s in plain text over %s", name, network)
				assert.False(t, hasPadding(r), "%s in plain text over %s", name, network)
			}
		}
	}
}

func hasPadding(r *dns.Msg) bool {
	return optionOf[*dns.EDNS0_PADDING](r) != nil
}

// The longest reply cannot be padded, and the length includes the signature that follows.
func TestPad(t *testing.T) {
	tests := []struct {
		name                  string
		size, signature, want int
	}{
		{name: "short reply", size: 100, signature: 0, want: message.PaddingBlock},
		{name: "the option fills the block", size: message.PaddingBlock - message.PaddingHeader, signature: 0, want: message.PaddingBlock},
		{
			name:      "the option exceeds the block",
			size:      message.PaddingBlock - message.PaddingHeader + 1,
			signature: 0,
			want:      2 * message.PaddingBlock,
		},
		{name: "signed reply", size: 100, signature: 90, want: message.PaddingBlock - 90},
		{name: "the option fills the message", size: message.MaxSize - message.PaddingHeader, signature: 0, want: message.MaxSize},
		{name: "no room for a full block", size: message.MaxSize - 10, signature: 0, want: message.MaxSize},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := message.Pad(make([]byte, tt.size, message.MaxSize+message.Slack), 0, tt.signature)

			require.Len(t, b, tt.want)
			assert.Equal(t, tt.want-tt.size, int(binary.BigEndian.Uint16(b[tt.size-2:])))
		})
	}
}

// RFC 9103 section 7.2: transfers require TLS 1.3.
func TestTransfersOverTLS(t *testing.T) {
	log := new(logBuffer)
	_, _, at := serveOverTLS(t, Options{
		Log: slog.New(slog.NewTextHandler(log, nil)),
		Transfer: func(p []byte, from netip.AddrPort, transport Transport, send func([]byte) error) error {
			assert.Equal(t, TLS, transport, "from %v", from)
			assert.True(t, from.Addr().IsLoopback(), "from %v", from)
			assert.NotZero(t, from.Port(), "from %v", from)
			return send(emptyReply(p))
		},
	})

	tests := []struct {
		name    string
		version uint16
		signed  bool // with an unknown key
		rcode   int
	}{
		{name: "TLS 1.3", version: tls.VersionTLS13, rcode: dns.RcodeSuccess},
		{name: "TLS 1.3, signed", version: tls.VersionTLS13, signed: true, rcode: dns.RcodeSuccess},
		{name: "TLS 1.2", version: tls.VersionTLS12, rcode: dns.RcodeRefused},
		{name: "TLS 1.2, signed", version: tls.VersionTLS12, signed: true, rcode: dns.RcodeNotAuth},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := dialTLS(t, at, &tls.Config{MaxVersion: tt.version})
			q := new(dns.Msg).SetAxfr("example.org.")
			if tt.signed {
				q.SetTsig("nobody.", dns.HmacSHA256, 300, time.Now().Unix())
				c.TsigSecret = map[string]string{"nobody.": "c2VjcmV0"}
			}

			require.NoError(t, c.WriteMsg(q))

			raw, err := c.ReadMsgHeader(nil)
			require.NoError(t, err)
			assert.Equal(t, tt.rcode, int(raw[3]&15))
		})
	}

	assert.Contains(t, log.String(), `msg="transfer refused" zone=example.org. from=127.0.0.1 why="the client uses TLS 1.2`,
		"the log lacks the reason")
}

// NSD 4.6 hangs if two messages end in one TLS record, in transfers and in pipelined answers.
func TestOneTLSRecordPerMessage(t *testing.T) {
	sizes := []int{500, 700, 16000, 16382, 16384, 40, 65535, 12, 3000}
	_, _, at := serveOverTLS(t, Options{Transfer: func(p []byte, _ netip.AddrPort, _ Transport, send func([]byte) error) error {
		for _, n := range sizes {
			m := make([]byte, n)
			copy(m, emptyReply(p))
			if err := send(m); err != nil {
				return err
			}
		}
		return nil
	}})

	c := dialTLS(t, at, &tls.Config{})
	question := packed(t, addressQuery("www.example.org."))
	transfer := packed(t, new(dns.Msg).SetAxfr("example.org."))
	var all []byte
	for _, m := range [][]byte{question, question, question, transfer} {
		all = append(binary.BigEndian.AppendUint16(all, uint16(len(m))), m...)
	}
	_, err := c.Conn.Write(all)
	require.NoError(t, err)

	record := make([]byte, 1<<16)
	left := 0 // Read returns the content of one record
	for count := 0; count < 3+len(sizes); {
		n, err := c.Conn.Read(record)
		require.NoError(t, err, "after %d messages", count)
		if left == 0 {
			left = 2 + int(binary.BigEndian.Uint16(record))
			if left <= 1<<14 {
				assert.Equal(t, left, n, "a message that fits into one record was split")
			}
		}

		left -= n
		require.GreaterOrEqual(t, left, 0, "a record continues after the end of a message")
		if left == 0 {
			count++
		}
	}
}

// logBuffer is a log buffer that is safe for concurrent use.
type logBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// Connections without a handshake do not count towards the TCP limit, are evicted to make room, and
// time out.
func TestHalfOpenHandshakes(t *testing.T) {
	s, plain, at := serveOverTLS(t, Options{MaxTCP: 4, MaxTCPPerPrefix: 4, TCPIdle: testTimeout})
	tcp := dial(t, plain)
	var silent []net.Conn

	for range 12 {
		c, err := net.Dial("tcp", at.String())
		require.NoError(t, err)
		defer c.Close()
		silent = append(silent, c)
	}

	testenv.Until(t, "the oldest connections are evicted", func() bool { return s.Stats().TLS.Evicted >= 8 })
	assert.Len(t, exchange(t, dialTLS(t, at, &tls.Config{}), addressQuery("www.example.org.")).Answer, 1, "with idle connections")
	assert.Len(t, exchange(t, &dns.Conn{Conn: tcp}, addressQuery("www.example.org.")).Answer, 1, "over TCP")

	st := s.Stats()
	assert.Zero(t, st.TCP.Evicted)
	assert.Zero(t, st.TCP.Refused)
	assert.LessOrEqual(t, st.TLS.Open, 4)

	last := silent[len(silent)-1]
	_ = last.SetReadDeadline(time.Now().Add(handshakeTimeout + testTimeout))
	_, err := io.ReadAll(last)
	assert.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the last connection stays open")
}

// The size of a handshake is limited.
func TestHandshakeSizeLimit(t *testing.T) {
	_, _, at := serveOverTLS(t, Options{})
	record := append([]byte{22, 3, 1, 0x40, 0, 1, 0, 0xff, 0}, make([]byte, 0x4000-4)...) // the first 16 KiB of a hello with 65,280 bytes
	quickest := testTimeout
	for range 5 { // repeated, since a busy host may exceed the time limit
		begin := time.Now()
		c := dial(t, at)
		_, _ = c.Write(record)
		_, _ = c.Write(append([]byte{22, 3, 1, 0x40, 0}, make([]byte, 1000)...))
		_, _ = io.ReadAll(c)
		quickest = min(quickest, time.Since(begin))
		if quickest < handshakeTimeout {
			return
		}
	}

	assert.Fail(t, "the server waited for the rest of the handshake", quickest)
}

// Concurrent handshakes are limited, since a flood of them would otherwise take all CPU time.
func TestConcurrentTLSHandshakesAreLimited(t *testing.T) {
	var s atomic.Pointer[Server]
	var signed, signedWithoutSlot atomic.Int32
	own := selfSignedCertificate(t)
	o := Options{
		Addrs:    []string{"127.0.0.1:0"},
		TLSAddrs: []string{"127.0.0.1:0"},
		Certificate: func(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
			signed.Add(1)
			if len(s.Load().handshakeSlots) == 0 {
				signedWithoutSlot.Add(1)
			}
			return own(h)
		},
	}

	server, _ := serve(t, o)
	s.Store(server)

	for _, curves := range [][]tls.CurveID{nil, {tls.CurveP521}} {
		dialTLS(t, server.TLSAddrs()[0], &tls.Config{CurvePreferences: curves})
	}

	assert.EqualValues(t, 2, signed.Load())
	assert.Zero(t, signedWithoutSlot.Load())
	testenv.Until(t, "the slots are released", func() bool { return len(server.handshakeSlots) == 0 })
}

func TestClosedConnectionStopsWaitingForHandshakeSlot(t *testing.T) {
	slots := make(chan struct{}, 1)
	slots <- struct{}{}
	late := &rawConn{slots: slots, closed: make(chan struct{})}

	close(late.closed)

	assert.Error(t, late.acquireSlot())
	assert.False(t, late.hasSlot)
}
