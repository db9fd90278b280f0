package api

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/storetest"
)

// serverBehindProxies has 127.0.0.1 and 10.0.0.1 in http_proxy_from, and 127.0.0.2 in proxy_from.
func serverBehindProxies(t *testing.T, external string) *Server {
	return New(Options{
		Door:     &storeBackend{store: storetest.New(t)},
		External: func() string { return external },
		Proxies:  func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("127.0.0.2/32")} },
		HTTPProxies: func() []netip.Prefix {
			return []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("10.0.0.1/32")}
		},
	})
}

func forwardedRequest(peer, host, forwardedFor string) *http.Request {
	r := newRequest(http.MethodGet, "/api/v1/servers", "")
	r.RemoteAddr = peer + ":1"
	r.Host = host
	if forwardedFor != "" {
		r.Header.Set("X-Forwarded-For", forwardedFor)
	}
	return r
}

func TestRequestHasOneClientAddress(t *testing.T) {
	const none = "invalid IP"
	s := serverBehindProxies(t, "https://dns.test")

	for _, tt := range []struct {
		rule, peer, host, header string
		logged, matched          string
		isPublic                 bool
	}{
		{"a proxy for HTTP", "127.0.0.1", "a", "192.0.2.7", "192.0.2.7:0", "192.0.2.7", true},
		{"entries of the client do not count", "127.0.0.1", "a", "10.9.9.9, 192.0.2.7", "192.0.2.7:0", "192.0.2.7", true},
		{"a chain through both lists", "127.0.0.1", "a", "192.0.2.7, 127.0.0.2, 10.0.0.1", "192.0.2.7:0", "192.0.2.7", true},
		{"an outer proxy without the header", "127.0.0.1", "a", "10.0.0.1", "10.0.0.1:0", none, true},
		{"an invalid header", "127.0.0.1", "a", "192.0.2.7, unknown", "127.0.0.1:1", none, true},
		{"no header", "127.0.0.1", "dns.test", "", "127.0.0.1:1", none, true},
		{"a program on the host of the proxy", "127.0.0.1", "localhost", "", "127.0.0.1:1", none, false},
		{"proxy_from alone", "127.0.0.2", "a", "192.0.2.7", "192.0.2.7:0", "127.0.0.2", true},
		{"an unlisted sender", "127.0.0.3", "dns.test", "192.0.2.7", "127.0.0.3:1", "127.0.0.3", false},
	} {
		r := forwardedRequest(tt.peer, tt.host, tt.header)
		from := s.senderOf(r)

		logged := from.attachTo(r).RemoteAddr
		matched := from.origin.RuleAddr.String()
		if logged != tt.logged || matched != tt.matched || from.isForwarded != tt.isPublic {
			t.Errorf("%s: logs see %s, rules see %s, public %t; want %s, %s, %t",
				tt.rule, logged, matched, from.isForwarded, tt.logged, tt.matched, tt.isPublic)
		}
	}
}

func TestPlaintextDependsOnConnectionAndHost(t *testing.T) {
	for _, tt := range []struct {
		rule, external, peer, host, header string
		want                               int
	}{
		{"a local proxy", "https://dns.test", "127.0.0.1", "DNS.test", "192.0.2.7", 200},
		{"a remote proxy that names a local client", "https://dns.test", "10.0.0.1", "dns.test", "127.0.0.9", 403},
		{"the same, for a local host name", "", "10.0.0.1", "localhost", "127.0.0.9", 403},
		{"the proxy keeps the port", "https://dns.test:8443", "127.0.0.1", "dns.test:8443", "192.0.2.7", 200},
		{"the proxy removes the port", "https://dns.test:8443", "127.0.0.1", "dns.test", "192.0.2.7", 200},
		{"the default port in the URL", "https://dns.test:443", "127.0.0.1", "dns.test", "192.0.2.7", 200},
		{"the default port in the request", "https://dns.test", "127.0.0.1", "dns.test:443", "192.0.2.7", 200},
		{"an address", "https://[2001:db8::1]:8443", "127.0.0.1", "[2001:db8::1]", "192.0.2.7", 200},
		{"another port", "https://dns.test:8443", "127.0.0.1", "dns.test:8080", "192.0.2.7", 403},
		{"another name", "https://dns.test:8443", "127.0.0.1", "other.test:8443", "192.0.2.7", 403},
	} {
		w := httptest.NewRecorder()
		serverBehindProxies(t, tt.external).ServeHTTP(w, forwardedRequest(tt.peer, tt.host, tt.header))
		if w.Code != tt.want {
			t.Errorf("%s: status %d, want %d: %s", tt.rule, w.Code, tt.want, w.Body)
		}
	}
}

// Browsers without Sec-Fetch-Site send only Origin, which has the port that the proxy has removed from Host.
func TestExternalURLIsTheSameOrigin(t *testing.T) {
	s := serverBehindProxies(t, "https://dns.test:8443")
	for origin, isRefused := range map[string]bool{"https://dns.test:8443": false, "https://dns.test:9443": true} {
		r := httptest.NewRequest(http.MethodDelete, "http://dns.test/eider/v1/session", nil)
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("Origin", origin)

		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if strings.Contains(w.Body.String(), "another origin") != isRefused {
			t.Errorf("%s: got %d %s; want a refusal: %t", origin, w.Code, w.Body, isRefused)
		}
	}
}
