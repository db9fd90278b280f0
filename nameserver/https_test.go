package nameserver

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"io"
	"math"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/message"
)

// serveOverHTTPS starts a server with HTTPS on free ports. two selects HTTP/2.
func serveOverHTTPS(t *testing.T, o Options, two bool) (s *Server, url string, client *http.Client) {
	t.Helper()
	o.Addrs, o.HTTPSAddrs, o.Certificate = []string{"127.0.0.1:0"}, []string{"127.0.0.1:0"}, selfSignedCertificate(t)
	s, _ = serve(t, o)
	over := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: two}
	t.Cleanup(over.CloseIdleConnections)
	return s, "https://" + s.HTTPSAddrs()[0].String(), &http.Client{Transport: over, Timeout: testTimeout}
}

func packed(t testing.TB, m *dns.Msg) []byte {
	t.Helper()
	b, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestHTTPS(t *testing.T) {
	update := new(dns.Msg)
	axfr := new(dns.Msg)
	ixfr := new(dns.Msg)
	update.SetUpdate("example.org.")
	axfr.SetAxfr("example.org.")
	ixfr.SetIxfr("example.org.", 1, "ns.example.org.", "h.example.org.")
	never := func(what string) { t.Errorf("%s was forwarded", what) }
	o := Options{
		Update: func([][]byte, netip.AddrPort, Transport) [][]byte { never("UPDATE"); return [][]byte{nil} },
		Transfer: func([]byte, netip.AddrPort, Transport, func([]byte) error) error {
			never("a transfer")
			return nil
		},
	}
	good := packed(t, addressQuery("www.example.org."))
	text := base64.RawURLEncoding.EncodeToString(good)
	for _, two := range []bool{false, true} {
		s, url, client := serveOverHTTPS(t, o, two)
		for _, tt := range []struct {
			rule, method, path, media string
			body                      []byte
			status, rcode             int
		}{
			{"RFC 8484 4.1: POST", "POST", "/dns-query", "application/dns-message", good, 200, dns.RcodeSuccess},
			{
				"media type with parameters, in another case", "POST", "/dns-query",
				"Application/DNS-Message; v=1", good, 200, dns.RcodeSuccess,
			},
			{"RFC 8484 4.1: GET", "GET", "/dns-query?dns=" + text, "", nil, 200, dns.RcodeSuccess},
			{"base64 padding is accepted", "GET", "/dns-query?x=y&dns=" + text + "==", "", nil, 200, dns.RcodeSuccess},
			{"RFC 9110 9.1: HEAD is supported if GET is", "HEAD", "/dns-query?dns=" + text, "", nil, 200, dns.RcodeSuccess},
			{"HEAD without a query", "HEAD", "/dns-query", "", nil, 400, 0},
			{
				"RFC 8484 4.2.1: status 200 for every rcode", "POST", "/dns-query", "application/dns-message",
				packed(t, addressQuery("www.example.com.")), 200, dns.RcodeRefused,
			},
			{"no UPDATE", "POST", "/dns-query", "application/dns-message", packed(t, update), 200, dns.RcodeRefused},
			{"no AXFR", "POST", "/dns-query", "application/dns-message", packed(t, axfr), 200, dns.RcodeRefused},
			{"no IXFR", "POST", "/dns-query", "application/dns-message", packed(t, ixfr), 200, dns.RcodeRefused},
			{"another path", "GET", "/?dns=" + text, "", nil, 404, 0},
			{"another method", "PUT", "/dns-query", "application/dns-message", good, 405, 0},
			{"another type", "POST", "/dns-query", "application/dns-json", good, 415, 0},
			{"no type", "POST", "/dns-query", "", good, 415, 0},
			{"GET without a query", "GET", "/dns-query", "", nil, 400, 0},
			{"GET with an invalid query", "GET", "/dns-query?dns=w%20w", "", nil, 400, 0},
			{"a reply", "POST", "/dns-query", "application/dns-message", append([]byte{0, 0, 0x80}, good[3:]...), 400, 0},
			{"nothing", "POST", "/dns-query", "application/dns-message", nil, 400, 0},
			{"body larger than a DNS message", "POST", "/dns-query", "application/dns-message", make([]byte, message.MaxSize+1), 413, 0},
		} {
			r, err := http.NewRequestWithContext(t.Context(), tt.method, url+tt.path, bytes.NewReader(tt.body))
			if err != nil {
				t.Fatal(err)
			}
			if tt.media != "" {
				r.Header.Set("Content-Type", tt.media)
			}
			res, err := client.Do(r)
			if err != nil {
				t.Errorf("%s: the request failed: %v", tt.rule, err)
				continue
			}
			b, err := io.ReadAll(res.Body)
			_ = res.Body.Close()
			if err != nil || res.StatusCode != tt.status || (res.ProtoMajor == 2) != two {
				t.Errorf("%s: %s over %s, %q, %v", tt.rule, res.Status, res.Proto, b, err)
				continue
			}
			if tt.method == "HEAD" && (len(b) > 0 || res.ContentLength <= 0) {
				t.Errorf("%s: %d bytes, Content-Length %d", tt.rule, len(b), res.ContentLength)
			}
			if tt.status != 200 || (tt.method == "HEAD" && res.Header.Get("Content-Type") == "application/dns-message") {
				continue
			}
			m := new(dns.Msg)
			if err := m.Unpack(b); err != nil || m.Rcode != tt.rcode || res.Header.Get("Content-Type") != "application/dns-message" {
				t.Errorf("%s: got %v, %v with the header %v; want the rcode %d as application/dns-message",
					tt.rule, m, err, res.Header, tt.rcode)
			}
		}
		res, err := client.Get(url + "/dns-query?dns=" + strings.Repeat("A", maxHTTPSHeaderBytes+8192))
		if err == nil {
			_ = res.Body.Close()
		}
		// Over HTTP/2, the client knows the limit and does not send the request.
		if (two && err == nil) || (!two && (err != nil || res.StatusCode != http.StatusRequestHeaderFieldsTooLarge)) {
			t.Error("too large a header was accepted")
		}
		for _, r := range s.Stats().Replies {
			if r.Transport != HTTPS || r.Transport.String() != "https" {
				t.Errorf("counted %+v", r)
			}
		}
		if st := s.Stats(); st.HTTPS.Accepted == 0 || st.TLS.Accepted+st.TCP.Accepted > 0 {
			t.Errorf("counted %+v", st)
		}
	}
}

// RFC 8484 section 5.1: caches must not store an answer longer than its records are valid.
func TestHTTPSCacheControl(t *testing.T) {
	rr := func(text string) dns.RR {
		r, err := dns.NewRR(text)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	soa := "example.org. 300 SOA ns h 1 2 3 4 "
	for _, tt := range []struct {
		rule              string
		rcode             int
		cut               bool
		answer, authority []dns.RR
		want              uint32
	}{
		{"the lowest TTL", 0, false, []dns.RR{rr("a. 300 A 192.0.2.1"), rr("a. 60 A 192.0.2.2"), rr("a. 90 A 192.0.2.3")}, nil, 60},
		{"authority TTLs are ignored", 0, false, []dns.RR{rr("a. 300 A 192.0.2.1")}, []dns.RR{rr("a. 60 NS b.")}, 300},
		{"RFC 2308 5: MINIMUM", dns.RcodeNameError, false, nil, []dns.RR{rr(soa + "60")}, 60},
		{"RFC 2308 5: or the TTL of the SOA, if lower", 0, false, nil, []dns.RR{rr(soa + "600")}, 300},
		{
			"an alias to a name that does not exist", dns.RcodeNameError, false,
			[]dns.RR{rr("a. 900 CNAME b.")},
			[]dns.RR{rr(soa + "60")},
			60,
		},
		{"a referral", 0, false, nil, []dns.RR{rr("a. 60 NS b.")}, 0},
		{"an error", dns.RcodeServerFailure, false, nil, []dns.RR{rr(soa + "60")}, 0},
		{"truncated", 0, true, []dns.RR{rr("a. 300 A 192.0.2.1")}, nil, 0},
	} {
		m := addressQuery("a.")
		m.Response = true
		m.Rcode = tt.rcode
		m.Truncated = tt.cut
		m.Answer = tt.answer
		m.Ns = tt.authority
		m.Compress = true
		if got := message.CacheLifetime(packed(t, m)); got != tt.want {
			t.Errorf("%s: %d s, want %d", tt.rule, got, tt.want)
		}
	}
	s, url, client := serveOverHTTPS(t, Options{}, true)
	res, err := client.Get(url + "/dns-query?dns=" + base64.RawURLEncoding.EncodeToString(packed(t, addressQuery("www.example.org."))))
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	r := new(dns.Msg)
	if err := r.Unpack(s.Handle(packed(t, addressQuery("www.example.org.")), nil, HTTPS)); err != nil {
		t.Fatal(err)
	}
	least := uint32(math.MaxUint32)
	for _, rr := range r.Answer {
		least = min(least, rr.Header().Ttl)
	}
	if want := "max-age=" + (&dns.EDNS0_EXPIRE{Expire: least}).String(); res.Header.Get("Cache-Control") != want {
		t.Errorf("got %v, want %s", res.Header, want)
	}
}

// Idle connections and those with incomplete requests are closed to make room, as over TLS.
func TestHTTPSConnectionLimit(t *testing.T) {
	s, url, client := serveOverHTTPS(t, Options{MaxTCP: 4, MaxTCPPerPrefix: 4}, true)
	at := strings.TrimPrefix(url, "https://")
	for i := range 12 {
		c, err := net.Dial("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if i%2 == 0 {
			secure := tls.Client(c, &tls.Config{InsecureSkipVerify: true})
			_, _ = secure.Write([]byte("POST /dns-query HTTP/1.1\r\nHost: x\r\n" +
				"Content-Type: application/dns-message\r\nContent-Length: 100\r\n\r\nhalf"))
		}
	}
	waitUntil(t, "the oldest connections are evicted", func() bool { return s.Stats().HTTPS.Evicted >= 8 })
	res, err := client.Post(url+"/dns-query", mediaDNS, bytes.NewReader(packed(t, addressQuery("www.example.org."))))
	if err != nil || res.StatusCode != 200 {
		t.Fatalf("with idle connections: %v, %v", res, err)
	}
	_ = res.Body.Close()
	if st := s.Stats(); st.HTTPS.Open > 4 {
		t.Errorf("counted %+v", st.HTTPS)
	}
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

		if res.StatusCode != http.StatusOK || res.ProtoMajor != 2 {
			t.Errorf("got %s over %s, want 200 over HTTP/2", res.Status, res.Proto)
		}
		_, err = io.ReadAll(res.Body)
		return err
	}

	signed, _ := signedQuery(t, new(dns.Msg).SetQuestion("example.org.", dns.TypeSOA), "good.", keySecret, time.Now())
	answered := make(chan error, 1)
	go func() { answered <- post(signed) }()
	select {
	case <-waiting:
	case err := <-answered:
		t.Fatal("the signed query did not wait for the node to catch up:", err)
	}

	if err := post(packed(t, addressQuery("www.example.org."))); err != nil {
		t.Error("no response while the signed query waits:", err)
	}
	finish()
	if err := <-answered; err != nil {
		t.Error("no response to the signed query:", err)
	}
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
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	m := new(dns.Msg)
	m.SetNotify("example.org.")
	b := packed(t, m)
	got := make(chan error, 1)
	go func() {
		res, err := client.Post(url+"/dns-query", mediaDNS, bytes.NewReader(b))
		if err == nil {
			_, err = io.ReadAll(res.Body)
			_ = res.Body.Close()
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
	if _, err := silent.Read(make([]byte, 1)); err == nil {
		t.Error("received data on an idle connection")
	}
	finish()
	if err := <-got; err != nil {
		t.Error(err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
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
			if rr.Header().Ttl < got {
				t.Fatalf("%d s for %v", got, r)
			}
		}
	})
}
