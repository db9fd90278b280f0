package api

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/storetest"
)

// serverBehindProxies has 127.0.0.1 and 10.0.0.1 in http_proxy_from, and 127.0.0.2 in proxy_from.
func serverBehindProxies(t *testing.T, external string) *Server {
	return New(Options{
		Admin:    newAdmin(t, optionsOn(storetest.New(t))),
		External: func() string { return external },
		Proxies:  func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("127.0.0.2/32")} },
		HTTPProxies: func() []netip.Prefix {
			return []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("10.0.0.1/32")}
		},
	})
}

func forwardedRequest(peer, host, forwardedFor string) *http.Request {
	r := newHTTPRequest(http.MethodGet, "/api/v1/servers", "")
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

	tests := []struct {
		rule, peer, host, header string
		logged, matched          string
		isForwarded              bool
	}{
		{
			rule:        "a proxy for HTTP",
			peer:        "127.0.0.1",
			host:        "a",
			header:      "192.0.2.7",
			logged:      "192.0.2.7:0",
			matched:     "192.0.2.7",
			isForwarded: true,
		},
		{
			rule:        "entries of the client do not count",
			peer:        "127.0.0.1",
			host:        "a",
			header:      "10.9.9.9, 192.0.2.7",
			logged:      "192.0.2.7:0",
			matched:     "192.0.2.7",
			isForwarded: true,
		},
		{
			rule:        "a chain through both lists",
			peer:        "127.0.0.1",
			host:        "a",
			header:      "192.0.2.7, 127.0.0.2, 10.0.0.1",
			logged:      "192.0.2.7:0",
			matched:     "192.0.2.7",
			isForwarded: true,
		},
		{
			rule:        "an outer proxy without the header",
			peer:        "127.0.0.1",
			host:        "a",
			header:      "10.0.0.1",
			logged:      "10.0.0.1:0",
			matched:     none,
			isForwarded: true,
		},
		{
			rule:        "an invalid header",
			peer:        "127.0.0.1",
			host:        "a",
			header:      "192.0.2.7, unknown",
			logged:      "127.0.0.1:1",
			matched:     none,
			isForwarded: true,
		},
		{rule: "no header", peer: "127.0.0.1", host: "dns.test", logged: "127.0.0.1:1", matched: none, isForwarded: true},
		{rule: "a program on the host of the proxy", peer: "127.0.0.1", host: "localhost", logged: "127.0.0.1:1", matched: none},
		{
			rule:        "proxy_from alone",
			peer:        "127.0.0.2",
			host:        "a",
			header:      "192.0.2.7",
			logged:      "192.0.2.7:0",
			matched:     "127.0.0.2",
			isForwarded: true,
		},
		{rule: "an unlisted sender", peer: "127.0.0.3", host: "dns.test", header: "192.0.2.7", logged: "127.0.0.3:1", matched: "127.0.0.3"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			r := forwardedRequest(tt.peer, tt.host, tt.header)
			from := s.senderOf(r)

			assert.Equal(t, tt.logged, from.attachTo(r).RemoteAddr)
			assert.Equal(t, tt.matched, from.origin.RuleAddr.String())
			assert.Equal(t, tt.isForwarded, from.isForwarded)
		})
	}
}

func TestPlaintextDependsOnConnectionAndHost(t *testing.T) {
	tests := []struct {
		rule, external, peer, host, header string
		want                               int
	}{
		{rule: "a local proxy", external: "https://dns.test", peer: "127.0.0.1", host: "DNS.test", header: "192.0.2.7", want: 200},
		{
			rule:     "a remote proxy that names a local client",
			external: "https://dns.test",
			peer:     "10.0.0.1",
			host:     "dns.test",
			header:   "127.0.0.9",
			want:     403,
		},
		{rule: "the same, for a local host name", external: "", peer: "10.0.0.1", host: "localhost", header: "127.0.0.9", want: 403},
		{
			rule:     "the proxy keeps the port",
			external: "https://dns.test:8443",
			peer:     "127.0.0.1",
			host:     "dns.test:8443",
			header:   "192.0.2.7",
			want:     200,
		},
		{
			rule:     "the proxy removes the port",
			external: "https://dns.test:8443",
			peer:     "127.0.0.1",
			host:     "dns.test",
			header:   "192.0.2.7",
			want:     200,
		},
		{
			rule:     "the default port in the URL",
			external: "https://dns.test:443",
			peer:     "127.0.0.1",
			host:     "dns.test",
			header:   "192.0.2.7",
			want:     200,
		},
		{
			rule:     "the default port in the request",
			external: "https://dns.test",
			peer:     "127.0.0.1",
			host:     "dns.test:443",
			header:   "192.0.2.7",
			want:     200,
		},
		{
			rule:     "an address",
			external: "https://[2001:db8::1]:8443",
			peer:     "127.0.0.1",
			host:     "[2001:db8::1]",
			header:   "192.0.2.7",
			want:     200,
		},
		{rule: "another port", external: "https://dns.test:8443", peer: "127.0.0.1", host: "dns.test:8080", header: "192.0.2.7", want: 403},
		{
			rule:     "another name",
			external: "https://dns.test:8443",
			peer:     "127.0.0.1",
			host:     "other.test:8443",
			header:   "192.0.2.7",
			want:     403,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := serverBehindProxies(t, tt.external)
			token, err := s.Admin.AddToken(t.Context(), accounts.NewToken{Name: "reader", Role: callers.Read})
			noError(t, err)
			r := forwardedRequest(tt.peer, tt.host, tt.header)
			r.Header.Set("X-API-Key", token.Token)

			w := httptest.NewRecorder()
			s.ServeHTTP(w, r)
			assert.Equal(t, tt.want, w.Code)
		})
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
		assert.Equal(t, isRefused, strings.Contains(w.Body.String(), "another origin"), origin)
	}
}
