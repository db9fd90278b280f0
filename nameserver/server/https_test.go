package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/util/testenv"
)

// serveOverHTTPS starts a server with HTTPS on free ports.
func serveOverHTTPS(t *testing.T, o Options, useHTTP2 bool) (s *Server, url string, client *http.Client) {
	t.Helper()
	o.Addrs = []string{"127.0.0.1:0"}
	o.HTTPSAddrs = []string{"127.0.0.1:0"}
	o.Certificate = selfSignedCertificate(t)
	s, _ = serve(t, o)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: useHTTP2}
	t.Cleanup(transport.CloseIdleConnections)
	return s, "https://" + s.HTTPSAddrs()[0].String(), &http.Client{Transport: transport, Timeout: testTimeout}
}

// forEachHTTPVersion runs a subtest for HTTP/1 and one for HTTP/2.
func forEachHTTPVersion(t *testing.T, test func(t *testing.T, major int)) {
	t.Run("HTTP1", func(t *testing.T) { test(t, 1) })
	t.Run("HTTP2", func(t *testing.T) { test(t, 2) })
}

func TestHTTPS(t *testing.T) {
	const media = "application/dns-message"
	update := new(dns.Msg).SetUpdate("example.org.")
	axfr := new(dns.Msg).SetAxfr("example.org.")
	ixfr := new(dns.Msg).SetIxfr("example.org.", 1, "ns.example.org.", "h.example.org.")
	query := packed(t, addressQuery("www.example.org."))
	encoded := base64.RawURLEncoding.EncodeToString(query)

	never := func(what string) { assert.Fail(t, what+" was forwarded") }
	o := Options{
		Update: func([][]byte, netip.AddrPort, Transport) [][]byte { never("UPDATE"); return [][]byte{nil} },
		Transfer: func([]byte, netip.AddrPort, Transport, func([]byte) error) error {
			never("a transfer")
			return nil
		},
	}

	tests := []struct {
		rule, method, path, media string
		body                      []byte
		status, rcode             int
	}{
		{rule: "RFC 8484 4.1: POST", method: "POST", path: "/dns-query", media: media, body: query, status: 200, rcode: dns.RcodeSuccess},
		{
			rule:   "media type with parameters, in another case",
			method: "POST",
			path:   "/dns-query",
			media:  "Application/DNS-Message; v=1",
			body:   query,
			status: 200,
			rcode:  dns.RcodeSuccess,
		},
		{rule: "RFC 8484 4.1: GET", method: "GET", path: "/dns-query?dns=" + encoded, status: 200, rcode: dns.RcodeSuccess},
		{
			rule:   "base64 padding is accepted",
			method: "GET",
			path:   "/dns-query?x=y&dns=" + encoded + "==",
			status: 200,
			rcode:  dns.RcodeSuccess,
		},
		{
			rule:   "RFC 9110 9.1: HEAD is supported if GET is",
			method: "HEAD",
			path:   "/dns-query?dns=" + encoded,
			status: 200,
			rcode:  dns.RcodeSuccess,
		},
		{rule: "HEAD without a query", method: "HEAD", path: "/dns-query", status: 400, rcode: 0},
		{
			rule:   "RFC 8484 4.2.1: status 200 for every rcode",
			method: "POST",
			path:   "/dns-query",
			media:  media,
			body:   packed(t, addressQuery("www.example.com.")),
			status: 200,
			rcode:  dns.RcodeRefused,
		},
		{
			rule:   "no UPDATE",
			method: "POST",
			path:   "/dns-query",
			media:  media,
			body:   packed(t, update),
			status: 200,
			rcode:  dns.RcodeRefused,
		},
		{rule: "no AXFR", method: "POST", path: "/dns-query", media: media, body: packed(t, axfr), status: 200, rcode: dns.RcodeRefused},
		{rule: "no IXFR", method: "POST", path: "/dns-query", media: media, body: packed(t, ixfr), status: 200, rcode: dns.RcodeRefused},
		{rule: "another path", method: "GET", path: "/?dns=" + encoded, status: 404, rcode: 0},
		{rule: "another method", method: "PUT", path: "/dns-query", media: media, body: query, status: 405, rcode: 0},
		{rule: "another type", method: "POST", path: "/dns-query", media: "application/dns-json", body: query, status: 415, rcode: 0},
		{rule: "no type", method: "POST", path: "/dns-query", body: query, status: 415, rcode: 0},
		{rule: "GET without a query", method: "GET", path: "/dns-query", status: 400, rcode: 0},
		{rule: "GET with an invalid query", method: "GET", path: "/dns-query?dns=w%20w", status: 400, rcode: 0},
		{
			rule:   "a reply",
			method: "POST",
			path:   "/dns-query",
			media:  media,
			body:   append([]byte{0, 0, 0x80}, query[3:]...),
			status: 400,
			rcode:  0,
		},
		{rule: "nothing", method: "POST", path: "/dns-query", media: media, status: 400, rcode: 0},
		{
			rule:   "body larger than a DNS message",
			method: "POST",
			path:   "/dns-query",
			media:  media,
			body:   make([]byte, message.MaxSize+1),
			status: 413,
			rcode:  0,
		},
	}

	forEachHTTPVersion(t, func(t *testing.T, major int) {
		s, url, client := serveOverHTTPS(t, o, major == 2)

		for _, tt := range tests {
			t.Run(tt.rule, func(t *testing.T) {
				r, err := http.NewRequestWithContext(t.Context(), tt.method, url+tt.path, bytes.NewReader(tt.body))
				require.NoError(t, err)
				if tt.media != "" {
					r.Header.Set("Content-Type", tt.media)
				}

				res, err := client.Do(r)
				require.NoError(t, err)
				defer res.Body.Close()
				body, err := io.ReadAll(res.Body)
				require.NoError(t, err)

				require.Equal(t, tt.status, res.StatusCode, "%q", body)
				assert.Equal(t, major, res.ProtoMajor)
				if tt.status == http.StatusOK {
					assert.Equal(t, media, res.Header.Get("Content-Type"))
				}

				if tt.method == http.MethodHead {
					assert.Empty(t, body)
					assert.Positive(t, res.ContentLength)
				} else if tt.status == http.StatusOK {
					assert.Equal(t, tt.rcode, unpacked(t, body).Rcode)
				}
			})
		}

		t.Run("everything is counted as HTTPS", func(t *testing.T) {
			stats := s.Stats()
			for _, r := range stats.Replies {
				assert.Equal(t, HTTPS, r.Transport, "counted %+v", r)
				assert.Equal(t, "https", r.Transport.String(), "counted %+v", r)
			}
			assert.NotZero(t, stats.HTTPS.Accepted)
			assert.Zero(t, stats.TLS.Accepted)
			assert.Zero(t, stats.TCP.Accepted)
		})
	})
}

func TestHTTPSRejectsLargeHeader(t *testing.T) {
	forEachHTTPVersion(t, func(t *testing.T, major int) {
		_, url, client := serveOverHTTPS(t, Options{}, major == 2)

		res, err := client.Get(url + "/dns-query?dns=" + strings.Repeat("A", maxHTTPSHeaderBytes+8192))

		if major == 2 {
			require.Error(t, err, "the client knows the limit and does not send the request")
			return
		}
		require.NoError(t, err)
		defer res.Body.Close()
		assert.Equal(t, http.StatusRequestHeaderFieldsTooLarge, res.StatusCode)
	})
}

// RFC 8484 section 5.1: caches must not store an answer longer than its records are valid.
func TestCacheLifetime(t *testing.T) {
	rr := func(text string) dns.RR {
		r, err := dns.NewRR(text)
		require.NoError(t, err)
		return r
	}

	soa := "example.org. 300 SOA ns h 1 2 3 4 "
	tests := []struct {
		rule              string
		rcode             int
		truncated         bool
		answer, authority []dns.RR
		want              uint32
	}{
		{
			rule:   "the lowest TTL",
			rcode:  0,
			answer: []dns.RR{rr("a. 300 A 192.0.2.1"), rr("a. 60 A 192.0.2.2"), rr("a. 90 A 192.0.2.3")},
			want:   60,
		},
		{
			rule:      "authority TTLs are ignored",
			rcode:     0,
			answer:    []dns.RR{rr("a. 300 A 192.0.2.1")},
			authority: []dns.RR{rr("a. 60 NS b.")},
			want:      300,
		},
		{rule: "RFC 2308 5: MINIMUM", rcode: dns.RcodeNameError, authority: []dns.RR{rr(soa + "60")}, want: 60},
		{rule: "RFC 2308 5: or the TTL of the SOA, if lower", rcode: 0, authority: []dns.RR{rr(soa + "600")}, want: 300},
		{
			rule:      "an alias to a name that does not exist",
			rcode:     dns.RcodeNameError,
			answer:    []dns.RR{rr("a. 900 CNAME b.")},
			authority: []dns.RR{rr(soa + "60")},
			want:      60,
		},
		{rule: "a referral", rcode: 0, authority: []dns.RR{rr("a. 60 NS b.")}, want: 0},
		{rule: "an error", rcode: dns.RcodeServerFailure, authority: []dns.RR{rr(soa + "60")}, want: 0},
		{rule: "truncated", rcode: 0, truncated: true, answer: []dns.RR{rr("a. 300 A 192.0.2.1")}, want: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			m := addressQuery("a.")
			m.Response = true
			m.Rcode = tt.rcode
			m.Truncated = tt.truncated
			m.Answer = tt.answer
			m.Ns = tt.authority
			m.Compress = true

			assert.Equal(t, tt.want, message.CacheLifetime(packed(t, m)))
		})
	}
}

func TestHTTPSCacheControlIsTheTTL(t *testing.T) {
	_, url, client := serveOverHTTPS(t, Options{}, true)

	res, err := client.Get(url + "/dns-query?dns=" + base64.RawURLEncoding.EncodeToString(packed(t, addressQuery("www.example.org."))))
	require.NoError(t, err)
	defer res.Body.Close()

	assert.Equal(t, "max-age=300", res.Header.Get("Cache-Control"))
}

// Idle connections and those with incomplete requests are closed to make room, as over TLS.
func TestHTTPSConnectionLimit(t *testing.T) {
	s, url, client := serveOverHTTPS(t, Options{MaxTCP: 4, MaxTCPPerPrefix: 4}, true)
	at := strings.TrimPrefix(url, "https://")
	for i := range 12 {
		c, err := net.Dial("tcp", at)
		require.NoError(t, err)
		defer c.Close()

		if i%2 == 0 {
			secure := tls.Client(c, &tls.Config{InsecureSkipVerify: true})
			_, _ = secure.Write([]byte("POST /dns-query HTTP/1.1\r\nHost: x\r\n" +
				"Content-Type: application/dns-message\r\nContent-Length: 100\r\n\r\nhalf"))
		}
	}

	testenv.Until(t, "the oldest connections are evicted", func() bool { return s.Stats().HTTPS.Evicted >= 8 })

	res, err := client.Post(url+"/dns-query", mediaDNS, bytes.NewReader(packed(t, addressQuery("www.example.org."))))
	require.NoError(t, err)
	defer res.Body.Close()

	assert.Equal(t, http.StatusOK, res.StatusCode)
	assert.LessOrEqual(t, s.Stats().HTTPS.Open, 4)
}

// A signed SOA query waits for the node to catch up. The other streams of its connection do not.
func TestSignedQueryDoesNotBlockHTTP2Connection(t *testing.T) {
	t.Parallel()
	waiting := make(chan struct{})
	caughtUp := make(chan struct{})
	finish := sync.OnceFunc(func() { close(caughtUp) })
	defer finish()

	_, url, client := serveOverHTTPS(t, Options{Access: withKeys(t), CatchUp: func() {
		close(waiting)
		<-caughtUp
	}}, true)

	post := func(packet []byte) error {
		res, err := client.Post(url+httpsPath, mediaDNS, bytes.NewReader(packet))
		if err != nil {
			return err
		}
		defer res.Body.Close()

		assert.Equal(t, http.StatusOK, res.StatusCode)
		assert.Equal(t, 2, res.ProtoMajor)

		_, err = io.ReadAll(res.Body)
		return err
	}

	signed, _ := signedQuery(t, new(dns.Msg).SetQuestion("example.org.", dns.TypeSOA), "good.", keySecret, time.Now())
	answered := make(chan error, 1)
	go func() { answered <- post(signed) }()

	select {
	case <-waiting:
	case err := <-answered:
		require.FailNow(t, "the signed query did not wait for the node to catch up", err)
	}

	assert.NoError(t, post(packed(t, addressQuery("www.example.org."))), "no response while the signed query waits")
	finish()
	assert.NoError(t, <-answered, "no response to the signed query")
}

// Shutdown waits for answers in progress, but not for idle clients.
func TestShutdownAnswersOverHTTPS(t *testing.T) {
	received := make(chan struct{})
	answer := make(chan struct{})
	finish := sync.OnceFunc(func() { close(answer) })
	defer finish()

	var once sync.Once
	s, url, client := serveOverHTTPS(t, Options{Notify: func(p []byte, _ netip.AddrPort, _ Transport) []byte {
		once.Do(func() { close(received) })
		<-answer
		return emptyReply(p)
	}}, true)

	silent, err := tls.Dial("tcp", strings.TrimPrefix(url, "https://"), &tls.Config{InsecureSkipVerify: true})
	require.NoError(t, err)
	defer silent.Close()

	notify := packed(t, new(dns.Msg).SetNotify("example.org."))
	answered := make(chan error, 1)

	go func() {
		res, err := client.Post(url+"/dns-query", mediaDNS, bytes.NewReader(notify))
		if err == nil {
			_, err = io.ReadAll(res.Body)
			_ = res.Body.Close()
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
	_, err = silent.Read(make([]byte, 1))
	assert.Error(t, err, "received data on an idle connection")

	finish()
	assert.NoError(t, <-answered)
	assert.NoError(t, <-ended)
}

func FuzzCacheLifetime(f *testing.F) {
	m := addressQuery("a.")
	m.Response = true
	b, _ := m.Pack()
	f.Add(b)
	f.Add([]byte("\x00\x00\x80\x00\x00\x00\x00\x01\x00\x00\x00\x00\xc0\x00\x00\x01\x00\x01\x00\x00\x00\x07\x00\x00"))

	f.Fuzz(func(t *testing.T, b []byte) {
		got := message.CacheLifetime(b)
		r := new(dns.Msg)
		if r.Unpack(b) != nil || got == 0 {
			return
		}
		for _, rr := range r.Answer {
			require.GreaterOrEqual(t, rr.Header().Ttl, got)
		}
	})
}
