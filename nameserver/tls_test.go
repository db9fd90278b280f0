package nameserver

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
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/message"
)

// selfSignedCertificate returns a self-signed certificate for ns1.example.org.
func selfSignedCertificate(t *testing.T) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"ns1.example.org"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	pair := &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	return func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return pair, nil }
}

// serveOverTLS starts a server with UDP, TCP and TLS on free ports.
func serveOverTLS(t *testing.T, o Options) (s *Server, plain, secure netip.AddrPort) {
	t.Helper()
	o.Addrs, o.TLSAddrs, o.Certificate = []string{"127.0.0.1:0"}, []string{"127.0.0.1:0"}, selfSignedCertificate(t)
	s, addrs := serve(t, o)
	if len(addrs) != 1 || len(s.TLSAddrs()) != 1 {
		t.Fatalf("listening at %v and %v", addrs, s.TLSAddrs())
	}
	return s, addrs[0], s.TLSAddrs()[0]
}

func dialTLS(t *testing.T, at netip.AddrPort, conf *tls.Config) *dns.Conn {
	t.Helper()
	conf.InsecureSkipVerify = true
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: testTimeout}, "tcp", at.String(), conf)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(testTimeout))
	return &dns.Conn{Conn: conn}
}

func exchange(t *testing.T, c *dns.Conn, m *dns.Msg) *dns.Msg {
	t.Helper()
	if err := c.WriteMsg(m); err != nil {
		t.Fatal(err)
	}
	r, err := c.ReadMsg()
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestHandshake(t *testing.T) {
	s, _, at := serveOverTLS(t, Options{})
	for _, tt := range []struct {
		rule string
		conf *tls.Config
		ok   bool
	}{
		{"RFC 7858 3.2: without ALPN", &tls.Config{}, true},
		{"RFC 9103 7.1: with ALPN", &tls.Config{NextProtos: []string{"dot"}}, true},
		{"another protocol", &tls.Config{NextProtos: []string{"h2"}}, false},
		{"one of several", &tls.Config{NextProtos: []string{"h2", "dot"}}, true},
		{"RFC 7858 3.2: TLS 1.2", &tls.Config{MaxVersion: tls.VersionTLS12}, true},
		{"RFC 8996: no older version", &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS11}, false},
	} {
		tt.conf.InsecureSkipVerify = true
		conn, err := tls.Dial("tcp", at.String(), tt.conf)
		if (err == nil) != tt.ok {
			t.Errorf("%s: the handshake returned %v, want success: %t", tt.rule, err, tt.ok)
		}
		if err != nil {
			continue
		}
		if r := exchange(t, &dns.Conn{Conn: conn}, addressQuery("www.example.org.")); len(r.Answer) != 1 {
			t.Errorf("%s: got %v, want a reply with one record", tt.rule, r)
		}
		_ = conn.Close()
	}
	waitUntil(t, "failures are counted", func() bool { return s.Stats().HandshakesFailed == 2 })
	for _, r := range s.Stats().Replies {
		if r.Transport != TLS || r.Transport.String() != "tls" || r.Count != 4 {
			t.Errorf("counted %+v", r)
		}
	}
}

// RFC 7858 section 3.4: sessions can be resumed.
func TestResumption(t *testing.T) {
	_, _, at := serveOverTLS(t, Options{})
	conf := &tls.Config{ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	for _, again := range []bool{false, true} {
		c := dialTLS(t, at, conf)
		exchange(t, c, addressQuery("www.example.org."))
		if got := c.Conn.(*tls.Conn).ConnectionState().DidResume; got != again {
			t.Errorf("resumed: %v, want %v", got, again)
		}
	}
}

// RFC 7828: the idle timeout is returned on request, as over TCP.
func TestKeepaliveOverTLS(t *testing.T) {
	_, _, at := serveOverTLS(t, Options{TCPIdle: 7 * time.Second})
	m := addressQuery("www.example.org.")
	m.SetEdns0(1232, false)
	m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_TCP_KEEPALIVE{Code: dns.EDNS0TCPKEEPALIVE})
	r := exchange(t, dialTLS(t, at, &tls.Config{}), m)
	if o := r.IsEdns0(); o == nil || len(o.Option) != 1 || o.Option[0].String() != (&dns.EDNS0_TCP_KEEPALIVE{Timeout: 70}).String() {
		t.Errorf("got %v", r)
	}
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
				m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_PADDING{Padding: make([]byte, 9)},
					&dns.EDNS0_NSID{Code: dns.EDNS0NSID})
			}
			if err := c.WriteMsg(m); err != nil {
				t.Fatal(err)
			}
			raw, err := c.ReadMsgHeader(nil)
			if err != nil {
				t.Fatal(err)
			}
			r := new(dns.Msg)
			if err := r.Unpack(raw); err != nil {
				t.Fatal(err)
			}
			if has := hasPadding(r); has != padded || padded != (len(raw)%message.PaddingBlock == 0) {
				t.Errorf("%s: %d bytes, padded %v, want %v", name, len(raw), has, padded)
			}
			for _, network := range []string{"udp", "tcp"} {
				client := dns.Client{Net: network, Timeout: testTimeout}
				if r, _, err := client.Exchange(m, plain.String()); err != nil || hasPadding(r) {
					t.Errorf("%s in plain text over %s: %v, %v", name, network, r, err)
				}
			}
		}
	}
}

func hasPadding(r *dns.Msg) bool {
	return r.IsEdns0() != nil && slices.ContainsFunc(r.IsEdns0().Option, func(o dns.EDNS0) bool { return o.Option() == dns.EDNS0PADDING })
}

// The longest reply cannot be padded, and the length includes the signature that follows.
func TestPad(t *testing.T) {
	for _, tt := range []struct{ size, signature, want int }{
		{100, 0, message.PaddingBlock},
		{message.PaddingBlock - message.PaddingHeader, 0, message.PaddingBlock},
		{message.PaddingBlock - message.PaddingHeader + 1, 0, 2 * message.PaddingBlock},
		{100, 90, message.PaddingBlock - 90},
		{message.MaxSize - message.PaddingHeader, 0, message.MaxSize},
		{message.MaxSize - 10, 0, message.MaxSize},
	} {
		b := message.Pad(make([]byte, tt.size, message.MaxSize+message.Slack), 0, tt.signature)
		if len(b) != tt.want || int(binary.BigEndian.Uint16(b[tt.size-2:])) != tt.want-tt.size {
			t.Errorf("%+v: %d bytes", tt, len(b))
		}
	}
}

// RFC 9103 section 7.2: transfers require TLS 1.3.
func TestTransfersOverTLS(t *testing.T) {
	log := new(logBuffer)
	_, _, at := serveOverTLS(t, Options{
		Log: slog.New(slog.NewTextHandler(log, nil)),
		Transfer: func(p []byte, from netip.AddrPort, transport Transport, send func([]byte) error) error {
			if transport != TLS || !from.Addr().IsLoopback() || from.Port() == 0 {
				t.Errorf("from %v over %v", from, transport)
			}
			return send(emptyReply(p))
		},
	})
	m := new(dns.Msg)
	m.SetAxfr("example.org.")
	for _, tt := range []struct {
		most  uint16
		rcode int
	}{{tls.VersionTLS13, dns.RcodeSuccess}, {tls.VersionTLS12, dns.RcodeRefused}} {
		c := dialTLS(t, at, &tls.Config{MaxVersion: tt.most})
		for _, signed := range []bool{false, true} {
			q := m.Copy()
			if signed { // with an unknown key
				q.SetTsig("nobody.", dns.HmacSHA256, 300, time.Now().Unix())
				c.TsigSecret = map[string]string{"nobody.": "c2VjcmV0"}
			}
			want := tt.rcode
			if signed && want != dns.RcodeSuccess {
				want = dns.RcodeNotAuth
			}
			if err := c.WriteMsg(q); err != nil {
				t.Fatal(err)
			}
			raw, err := c.ReadMsgHeader(nil)
			if err != nil || int(raw[3]&15) != want {
				t.Errorf("TLS %x, signed %v: %x, %v", tt.most, signed, raw, err)
			}
		}
	}
	if !strings.Contains(log.String(), `msg="transfer refused" zone=example.org. from=127.0.0.1 why="the client uses TLS 1.2`) {
		t.Errorf("the log lacks the reason:\n%s", log)
	}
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
	if _, err := c.Conn.Write(all); err != nil {
		t.Fatal(err)
	}
	record, left := make([]byte, 1<<16), 0 // Read returns the content of one record
	for count := 0; count < 3+len(sizes); {
		n, err := c.Conn.Read(record)
		if err != nil {
			t.Fatalf("after %d messages: %v", count, err)
		}
		if left == 0 {
			left = 2 + int(binary.BigEndian.Uint16(record))
			if left <= 1<<14 && n != left {
				t.Errorf("a message of %d bytes starts in a record of %d", left, n)
			}
		}
		left -= n
		if left < 0 {
			t.Fatalf("a record ends %d bytes into the next message", -left)
		}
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
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		silent = append(silent, c)
	}
	waitUntil(t, "the oldest connections are evicted", func() bool { return s.Stats().TLS.Evicted >= 8 })
	if got := exchange(t, dialTLS(t, at, &tls.Config{}), addressQuery("www.example.org.")); len(got.Answer) != 1 {
		t.Errorf("with idle connections: %v", got)
	}
	if got := exchange(t, &dns.Conn{Conn: tcp}, addressQuery("www.example.org.")); len(got.Answer) != 1 {
		t.Errorf("over TCP: %v", got)
	}
	if st := s.Stats(); st.TCP.Evicted+st.TCP.Refused > 0 || st.TLS.Open > 4 {
		t.Errorf("counted %+v, %+v", st.TCP, st.TLS)
	}
	last := silent[len(silent)-1]
	_ = last.SetReadDeadline(time.Now().Add(handshakeTimeout + testTimeout))
	if _, err := io.ReadAll(last); err != nil && strings.Contains(err.Error(), "timeout") {
		t.Error("the last connection stays open")
	}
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
	t.Errorf("the server waited %v for the rest of the handshake", quickest)
}

// Concurrent handshakes are limited, since a flood of them would otherwise take all CPU time.
func TestConcurrentTLSHandshakesAreLimited(t *testing.T) {
	var s atomic.Pointer[Server]
	var signed, idle atomic.Int32
	own := selfSignedCertificate(t)
	o := Options{
		Addrs:    []string{"127.0.0.1:0"},
		TLSAddrs: []string{"127.0.0.1:0"},
		Certificate: func(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
			signed.Add(1)
			if len(s.Load().handshakeSlots) == 0 {
				idle.Add(1)
			}
			return own(h)
		},
	}
	server, _ := serve(t, o)
	s.Store(server)
	for _, curves := range [][]tls.CurveID{nil, {tls.CurveP521}} {
		dialTLS(t, server.TLSAddrs()[0], &tls.Config{CurvePreferences: curves})
	}
	if signed.Load() != 2 || idle.Load() != 0 {
		t.Errorf("%d handshakes, %d without a slot", signed.Load(), idle.Load())
	}
	waitUntil(t, "the slots are released", func() bool { return len(server.handshakeSlots) == 0 })
	for range cap(server.handshakeSlots) {
		server.handshakeSlots <- struct{}{}
	}
	late := &rawConn{slots: server.handshakeSlots, closed: make(chan struct{})}
	close(late.closed)
	if late.acquireSlot() == nil || late.hasSlot {
		t.Error("acquired a slot although none is free")
	}
}
