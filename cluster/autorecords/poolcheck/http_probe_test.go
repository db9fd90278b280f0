package poolcheck

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// An HTTPS check can connect to every server that `curl -k` can connect to.
func TestHTTPSCheckAcceptsOldServers(t *testing.T) {
	for _, tt := range []struct {
		rule   string
		config *tls.Config
		want   Outcome
	}{
		{"TLS 1.0", &tls.Config{MinVersion: tls.VersionTLS10, MaxVersion: tls.VersionTLS10}, healthy},
		{"RSA key exchange", &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA}}, healthy},
		{"a server that requires the server name", &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if hello.ServerName != "www.example.org" {
				return nil, errors.New("no certificate for this name")
			}
			return nil, nil
		}}, healthy},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
			server.TLS = tt.config
			server.StartTLS()
			t.Cleanup(server.Close)
			data := fmt.Sprintf("127.0.0.1 check=https:%d/", server.Listener.Addr().(*net.TCPAddr).Port)
			pool, err := record.ParsePool(string(record.WithServerName(record.MustName("www.example.org."), record.TypePool, []byte(data))))
			require.NoError(t, err)
			prober := Prober{Policy: &TargetPolicy{Allow: allow(t, "127.0.0.0/8")}, Dial: Dial}
			assert.Equal(t, tt.want, prober.Probe(t.Context(), pool.Groups[0][0], &pool.Check))
		})
	}
}

// A check follows redirects up to its limit, and only to addresses that the policy allows.
func TestCheckFollowsRedirects(t *testing.T) {
	pages := http.NewServeMux()
	pages.HandleFunc("/health", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "well at "+r.Host) })
	redirect := func(path, location string) {
		pages.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", location)
			w.WriteHeader(http.StatusFound)
		})
	}

	redirect("/relative", "health")
	redirect("/twice", "/relative")
	redirect("/loop", "/loop")
	redirect("/name", "http://elsewhere.example/health")
	redirect("/private", "http://private.example/health")
	redirect("/literal", "http://10.0.0.1/health")
	redirect("/metadata", "http://169.254.169.254/health")
	redirect("/port", "http://www.example.org:25/health")
	redirect("/gone", "http://gone.example/")
	redirect("/file", "file:///etc/passwd")
	server := httptest.NewServer(pages)
	t.Cleanup(server.Close)

	names := map[string][]netip.Addr{
		"elsewhere.example": {netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("8.8.4.4")},
		"private.example":   {netip.MustParseAddr("192.168.0.1")},
	}

	tests := []struct {
		rule, check string
		want        Outcome
		last        string // address of the last connection
	}{
		{rule: "redirects are not followed by default", check: "http:/relative", want: badStatus, last: "8.8.8.8:80"},
		{rule: "path on the same server", check: "http:/relative redirects=1 word=www.example.org", want: healthy, last: "8.8.8.8:80"},
		{rule: "more redirects than allowed", check: "http:/twice redirects=1", want: badStatus, last: "8.8.8.8:80"},
		{rule: "maximum number of redirects", check: "http:/twice redirects=2", want: healthy, last: "8.8.8.8:80"},
		{rule: "loop", check: "http:/loop redirects=10", want: badStatus, last: "8.8.8.8:80"},
		{
			rule:  "other name with an allowed and a private address",
			check: "http:/name redirects=1 word=elsewhere.example",
			want:  healthy,
			last:  "8.8.4.4:80",
		},
		{rule: "name with a private address", check: "http:/private redirects=1", want: badRedirect, last: "8.8.8.8:80"},
		{rule: "private address", check: "http:/literal redirects=1", want: badRedirect, last: "8.8.8.8:80"},
		{rule: "link-local address", check: "http:/metadata redirects=1", want: badRedirect, last: "8.8.8.8:80"},
		{rule: "forbidden port", check: "http:/port redirects=1", want: badRedirect, last: "8.8.8.8:80"},
		{rule: "name without addresses", check: "http:/gone redirects=1", want: badRedirect, last: "8.8.8.8:80"},
		{rule: "other scheme", check: "http:/file redirects=1", want: badRedirect, last: "8.8.8.8:80"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c, err := record.ParseCheck(tt.check + " name=www.example.org")
			require.NoError(t, err)
			var mu sync.Mutex
			last := ""

			prober := Prober{Policy: &TargetPolicy{}, Dial: func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
				mu.Lock()
				defer mu.Unlock()
				last = to.String()
				// All connections go to the local test server.
				return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
			}, Resolve: func(_ context.Context, name string) ([]netip.Addr, error) { return names[name], nil }}

			assert.Equal(t, tt.want, prober.Probe(t.Context(), netip.MustParseAddr("8.8.8.8"), &c))
			assert.Equal(t, tt.last, last)

			up, conclusive := tt.want.health()
			assert.True(t, conclusive)
			assert.Equal(t, tt.want == healthy, up)
		})
	}
}

func TestInterimResponseDecidesOnlyACheckThatAsksForIt(t *testing.T) {
	assert.False(t, awaitsFinalResponse(&record.Check{From: 103, To: 103}, 103))
	assert.True(t, awaitsFinalResponse(&record.Check{From: 100, To: 399}, 103))
	assert.True(t, awaitsFinalResponse(&record.Check{}, 103))
}
