package protocol_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/quic-go/quic-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// allTransports lists all transports that a node supports.
var allTransports = []string{"udp", "tcp", "tls", "quic", "https"}

// encryptedClient queries a node of startEncryptedCluster over any transport from its own source
// address.
type encryptedClient struct {
	from      netip.Addr
	addrs     map[string]string // by transport
	tlsConfig *tls.Config
}

func newEncryptedClient(t *testing.T, node *eidertest.Node, ports []int, cert *ServerCertificate, from string) *encryptedClient {
	t.Helper()
	pem, err := os.ReadFile(cert.CA)
	require.NoError(t, err)
	ec := &encryptedClient{
		from:      netip.MustParseAddr(from),
		addrs:     map[string]string{"udp": node.Query, "tcp": node.Query},
		tlsConfig: &tls.Config{RootCAs: x509.NewCertPool(), ServerName: TLSServerName},
	}
	ec.tlsConfig.RootCAs.AppendCertsFromPEM(pem)
	for transport, port := range map[string]int{"tls": ports[0], "quic": ports[0], "https": ports[len(ports)/2]} {
		ec.addrs[transport] = fmt.Sprintf("127.0.0.1:%d", port)
	}
	if l, err := net.ListenPacket("udp", from+":0"); err != nil {
		t.Skipf("needs %s: %v", from, err)
	} else {
		_ = l.Close()
	}
	return ec
}

// tlsConfigFor returns the TLS configuration for an ALPN protocol.
func (ec *encryptedClient) tlsConfigFor(protocol string) *tls.Config {
	c := ec.tlsConfig.Clone()
	c.NextProtos = []string{protocol}
	return c
}

// dial connects over TCP, or over TLS if conf is not nil.
func (ec *encryptedClient) dial(ctx context.Context, addr string, conf *tls.Config) (net.Conn, error) {
	d := &net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(ec.from, 0))}
	if conf == nil {
		return d.DialContext(ctx, "tcp", addr)
	}
	return (&tls.Dialer{NetDialer: d, Config: conf}).DialContext(ctx, "tcp", addr)
}

// dialQUIC connects over QUIC; the socket is closed with the connection.
func (ec *encryptedClient) dialQUIC(ctx context.Context) (*quic.Conn, error) {
	socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ec.from, 0)))
	if err != nil {
		return nil, err
	}
	transport := &quic.Transport{Conn: socket}
	closeConns := func() { _ = transport.Close(); _ = socket.Close() }
	conn, err := transport.Dial(ctx, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(ec.addrs["quic"])), ec.tlsConfigFor("doq"), nil)
	if err != nil {
		closeConns()
		return nil, err
	}
	context.AfterFunc(conn.Context(), closeConns)
	return conn, nil
}

// exchange sends a packet over a new connection and returns the response.
func (ec *encryptedClient) exchange(transport string, packet []byte) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(context.Background(), eidertest.Patience)
	defer cancel()

	var response []byte
	var err error
	switch transport {
	case "udp":
		response, err = ec.exchangeUDP(ctx, packet)
	case "https":
		response, err = ec.exchangeHTTPS(ctx, packet)
	default:
		response, err = ec.exchangeStream(ctx, transport, packet)
	}
	if err != nil {
		return nil, err
	}

	m := new(dns.Msg)
	return m, m.Unpack(response)
}

func (ec *encryptedClient) exchangeUDP(ctx context.Context, packet []byte) ([]byte, error) {
	dialer := net.Dialer{LocalAddr: net.UDPAddrFromAddrPort(netip.AddrPortFrom(ec.from, 0))}
	conn, err := dialer.DialContext(ctx, "udp", ec.addrs["udp"])
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	response := make([]byte, 1500)
	for n := 0; n == 0; { // a busy host drops packets
		_ = conn.SetReadDeadline(time.Now().Add(time.Second))
		if _, err := conn.Write(packet); err != nil {
			return nil, err
		}
		if n, err = conn.Read(response); err != nil && ctx.Err() != nil {
			return nil, err
		}
		response = response[:max(n, 0)]
		if n == 0 {
			response = response[:cap(response)]
		}
	}
	return response, nil
}

func (ec *encryptedClient) exchangeHTTPS(ctx context.Context, packet []byte) ([]byte, error) {
	transport := &http.Transport{
		TLSClientConfig:   ec.tlsConfig,
		ForceAttemptHTTP2: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return ec.dial(ctx, ec.addrs["https"], nil)
		},
	}
	defer transport.CloseIdleConnections()

	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+TLSServerName+"/dns-query", bytes.NewReader(packet))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/dns-message")
	res, err := transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	return io.ReadAll(res.Body)
}

// exchangeStream uses TCP, TLS or QUIC, where messages have a length prefix.
func (ec *encryptedClient) exchangeStream(ctx context.Context, transport string, packet []byte) ([]byte, error) {
	var stream io.ReadWriteCloser
	if transport == "quic" {
		conn, err := ec.dialQUIC(ctx)
		if err != nil {
			return nil, err
		}
		defer func() { _ = conn.CloseWithError(0, "") }()
		st, err := conn.OpenStream()
		if err != nil {
			return nil, err
		}
		_ = st.SetDeadline(time.Now().Add(eidertest.Patience))
		stream = st
	} else {
		conn, err := ec.dial(ctx, ec.addrs[transport], map[string]*tls.Config{"tls": ec.tlsConfigFor("dot")}[transport])
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(eidertest.Patience))
		stream = conn
	}

	if _, err := stream.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(packet))), packet...)); err != nil {
		return nil, err
	}
	if transport == "quic" {
		_ = stream.Close()
	}

	var length [2]byte
	if _, err := io.ReadFull(stream, length[:]); err != nil {
		return nil, err
	}
	response := make([]byte, binary.BigEndian.Uint16(length[:]))
	if _, err := io.ReadFull(stream, response); err != nil {
		return nil, err
	}
	return response, nil
}

// queryWithCookieAndPadding returns a packed query with the EDNS options that affect a response: a
// cookie and padding.
func queryWithCookieAndPadding(t *testing.T, name string) []byte {
	t.Helper()
	m := new(dns.Msg)
	m.SetQuestion(name, dns.TypeA)
	m.Id = 0
	m.SetEdns0(1232, false)
	m.IsEdns0().Option = []dns.EDNS0{
		&dns.EDNS0_COOKIE{Code: dns.EDNS0COOKIE, Cookie: "0123456789abcdef"},
		&dns.EDNS0_PADDING{Padding: make([]byte, 8)},
	}
	b, err := m.Pack()
	require.NoError(t, err)
	return b
}

// The query ACL, cookies, padding and UPDATE work on every transport, each according to its
// specification.
func TestFeaturesOnEveryTransport(t *testing.T) {
	t.Parallel()
	cert := NewServerCertificate(t)
	c, ports := startEncryptedCluster(t, 1, cert, map[string]any{"query_acl": map[string]any{"deny": []string{"127.0.0.3/32"}}})
	Run(t, c, "acl", "add", "--zone", "zone.test", "--key", xfrKey, "--tls", "--allow", "update")
	node := c.Nodes[0]
	allowed := newEncryptedClient(t, node, ports, cert, "127.0.0.2")
	denied := newEncryptedClient(t, node, ports, cert, "127.0.0.3")
	testenv.Until(t, "the cookie secrets are generated", func() bool {
		r, err := allowed.exchange("udp", queryWithCookieAndPadding(t, "www.zone.test."))
		return err == nil && slices.ContainsFunc(r.IsEdns0().Option, func(o dns.EDNS0) bool { return o.Option() == dns.EDNS0COOKIE })
	})

	firstResponse := ""
	for _, transport := range allTransports {
		r, err := allowed.exchange(transport, queryWithCookieAndPadding(t, "www.zone.test."))
		require.NoError(t, err, transport)
		require.Equal(t, dns.RcodeSuccess, r.Rcode, "over %s: %v", transport, r)
		require.Len(t, r.Answer, 1, transport)

		cookie := false
		padded := false
		for _, o := range r.IsEdns0().Option {
			switch o := o.(type) {
			case *dns.EDNS0_COOKIE:
				cookie = len(o.Cookie) == 2*24
			case *dns.EDNS0_PADDING:
				padded = true
			}
		}
		assert.True(t, cookie, "cookie over %s", transport)
		assert.Equal(t, transport != "udp" && transport != "tcp", padded, "padding over %s", transport)

		m := NewQuery("www.zone.test.", "")
		m.Id = 0
		m.SetEdns0(1232, false)
		plain, err := m.Pack()
		require.NoError(t, err)
		// RFC 9250 section 5.4.
		unpadded, err := allowed.exchange(transport, plain)
		require.NoError(t, err, transport)
		assert.Equal(t, transport == "quic", len(unpadded.IsEdns0().Option) == 1, "without padding over %s: %v", transport, unpadded)

		r.Extra = nil
		if firstResponse == "" {
			firstResponse = r.String()
		}
		assert.Equal(t, firstResponse, r.String(), "over %s", transport)

		refusal, err := denied.exchange(transport, queryWithCookieAndPadding(t, "www.zone.test."))
		require.NoError(t, err, transport)
		assert.Equal(t, dns.RcodeRefused, refusal.Rcode, "a denied client over %s: %v", transport, refusal)
		assert.Empty(t, refusal.Answer, "a denied client over %s", transport)

		m = new(dns.Msg)
		m.SetUpdate("zone.test.")
		m.Id = 0
		rr, err := dns.NewRR(transport + ".zone.test. 60 A 192.0.2.9")
		require.NoError(t, err)
		m.Insert([]dns.RR{rr})
		m.SetTsig(xfrKey+".", dns.HmacSHA256, 300, time.Now().Unix())
		signed, _, err := dns.TsigGenerate(m, UpdateSecret, "", false)
		require.NoError(t, err)
		want := dns.RcodeRefused
		if transport == "tls" || transport == "quic" {
			want = dns.RcodeSuccess
		}

		r, err = allowed.exchange(transport, signed)
		require.NoError(t, err, transport)
		assert.Equal(t, want, r.Rcode, "UPDATE over %s: %v", transport, r)
		assert.NotNil(t, r.IsTsig(), "UPDATE over %s: %v", transport, r)
		if want == dns.RcodeSuccess {
			WaitData(t, node, transport+".zone.test.", dns.TypeA, "192.0.2.9")
		}
	}

	// A restarted node resets the QUIC connections of its previous run.
	kill := func() {
		node.Signal(syscall.SIGKILL)
		node.Wait(eidertest.Patience)
		require.NoError(t, node.Start())
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}

	kill() // the first run started without the secret for QUIC stateless resets
	conn, err := allowed.dialQUIC(t.Context())
	require.NoError(t, err)
	start := time.Now()
	kill()
	st, err := conn.OpenStream()
	if err == nil {
		_, _ = st.Write(make([]byte, 100))
		<-conn.Context().Done()
		err = context.Cause(conn.Context())
	}
	var reset *quic.StatelessResetError
	if took := time.Since(start); took < 15*time.Second { // the client gives up after 30 s
		assert.ErrorAs(t, err, &reset, "%v after the kill", took)
	}
}

// curl resolves a name over HTTPS, and a HEAD request, as sent by health checks, succeeds.
func TestCurlOverHTTPS(t *testing.T) {
	t.Parallel()
	curl := RequireProgram(t, "curl", "Debian: curl")
	c, ports := startEncryptedCluster(t, 1, NewServerCertificate(t))
	WantLine(t, c.Nodes[0], "ADD: here.zone.test A 127.0.0.1", "OK")
	WaitData(t, c.Nodes[0], "here.zone.test.", dns.TypeA, "127.0.0.1")
	_, port, err := net.SplitHostPort(c.Nodes[0].HTTP)
	require.NoError(t, err)
	out, err := RunProgram(t, nil, "", curl, "-sS", "--noproxy", "*", "--doh-insecure",
		"--doh-url", fmt.Sprintf("https://127.0.0.1:%d/dns-query", ports[1]), "http://here.zone.test:"+port+"/health")
	require.NoError(t, err, "%s", out)
	assert.Contains(t, out, "alive")

	const soa = "AAABAAABAAAAAAAABHpvbmUEdGVzdAAABgAB" // zone.test
	out, err = RunProgram(t, nil, "", curl, "-sS", "--noproxy", "*", "--insecure",
		"--head", fmt.Sprintf("https://127.0.0.1:%d/dns-query?dns=%s", ports[1], soa))
	require.NoError(t, err, "%s", out)
	assert.Contains(t, out, " 200")
	assert.Contains(t, out, "application/dns-message")
}

// openIdleConnections opens n idle connections, 32 at a time, and returns a function that closes
// them.
func (ec *encryptedClient) openIdleConnections(t *testing.T, transport string, n int) (closeConns func()) {
	t.Helper()
	var mu sync.Mutex
	var closers []func()
	var failed error
	var wg sync.WaitGroup
	semaphore := make(chan struct{}, 32)

	for range n {
		semaphore <- struct{}{}
		wg.Go(func() {
			defer func() { <-semaphore }()
			ctx, cancel := context.WithTimeout(context.Background(), eidertest.Patience)
			defer cancel()

			var closeConns func()
			var err error
			if transport == "quic" {
				var conn *quic.Conn
				if conn, err = ec.dialQUIC(ctx); err == nil {
					closeConns = func() { _ = conn.CloseWithError(0, "") }
				}
			} else {
				var conn net.Conn
				conn, err = ec.dial(ctx, ec.addrs[transport],
					map[string]*tls.Config{"tls": ec.tlsConfigFor("dot"), "https": ec.tlsConfigFor("h2")}[transport])
				if err == nil {
					closeConns = func() { _ = conn.Close() }
				}
			}

			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = err
				return
			}
			closers = append(closers, closeConns)
		})
	}
	wg.Wait()

	// Near the limit, some may be refused while others are in the handshake.
	assert.GreaterOrEqual(t, len(closers), n*9/10, "connections over %s; last error: %v", transport, failed)
	return func() {
		for _, closeConns := range closers {
			closeConns()
		}
	}
}

// testIdleConnections opens n idle connections on each transport in turn, while another client
// sends queries over all transports.
func testIdleConnections(t *testing.T, n int, extra map[string]any) {
	cert := NewServerCertificate(t)
	c, ports := startEncryptedCluster(t, 1, cert, extra)
	node := c.Nodes[0]
	idler := newEncryptedClient(t, node, ports, cert, "127.0.0.1")
	other := newEncryptedClient(t, node, ports, cert, "127.0.0.2")
	for _, transport := range allTransports[1:] {
		start := time.Now()
		closeConns := idler.openIdleConnections(t, transport, n)
		t.Logf("%d connections over %s in %v; %d open, the node uses %d MB", n, transport, time.Since(start).Round(time.Millisecond),
			MetricValue(t, node, "eider_dns_"+transport+"_connections"), MetricValue(t, node, "process_resident_memory_bytes")>>20)
		for _, queryTransport := range allTransports {
			for range 5 {
				start := time.Now()
				r, err := other.exchange(queryTransport, queryWithCookieAndPadding(t, "www.zone.test."))
				query := fmt.Sprintf("over %s with %d idle connections over %s, after %v", queryTransport, n, transport, time.Since(start))
				if assert.NoError(t, err, query) && assert.Len(t, r.Answer, 1, "%s: %v", query, r) {
					assert.Equal(t, "192.0.2.80", r.Answer[0].(*dns.A).A.String(), query)
				}
			}
		}
		closeConns()
	}
}

// With the default limits, idle connections evict each other and do not block other clients.
func TestQueriesWithIdleConnections(t *testing.T) {
	t.Parallel()
	testIdleConnections(t, 100, nil)
}

// Other clients are also served with 3,000 idle connections per transport.
func TestLongQueriesWithIdleConnections(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	testIdleConnections(t, 3000, nil)
	testIdleConnections(t, 3000, map[string]any{"limits": map[string]any{"tcp_connections": 4000, "tcp_per_client": 4000}})
}
