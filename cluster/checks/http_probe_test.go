package checks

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
			if err != nil {
				t.Fatal(err)
			}
			prober := Prober{Guard: &Guard{Allow: allow(t, "127.0.0.0/8")}, Dial: Dial}
			if got := prober.Probe(t.Context(), pool.Groups[0][0], &pool.Check); got != tt.want {
				t.Errorf("%v, want %v", got, tt.want)
			}
		})
	}
}

// A check follows redirects up to its limit, and only to addresses that the guard allows.
func TestCheckFollowsRedirects(t *testing.T) {
	pages := http.NewServeMux()
	pages.HandleFunc("/health", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "well at "+r.Host) })
	to := func(path, location string) {
		pages.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", location)
			w.WriteHeader(http.StatusFound)
		})
	}
	to("/relative", "health")
	to("/twice", "/relative")
	to("/loop", "/loop")
	to("/name", "http://elsewhere.example/health")
	to("/private", "http://private.example/health")
	to("/literal", "http://10.0.0.1/health")
	to("/metadata", "http://169.254.169.254/health")
	to("/port", "http://www.example.org:25/health")
	to("/gone", "http://gone.example/")
	to("/file", "file:///etc/passwd")
	server := httptest.NewServer(pages)
	t.Cleanup(server.Close)
	names := map[string][]netip.Addr{
		"elsewhere.example": {netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("8.8.4.4")},
		"private.example":   {netip.MustParseAddr("192.168.0.1")},
	}
	for _, tt := range []struct {
		rule, check string
		want        Outcome
		last        string // address of the last connection
	}{
		{"redirects are not followed by default", "http:/relative", badStatus, "8.8.8.8:80"},
		{"path on the same server", "http:/relative redirects=1 word=www.example.org", healthy, "8.8.8.8:80"},
		{"more redirects than allowed", "http:/twice redirects=1", badStatus, "8.8.8.8:80"},
		{"maximum number of redirects", "http:/twice redirects=2", healthy, "8.8.8.8:80"},
		{"loop", "http:/loop redirects=10", badStatus, "8.8.8.8:80"},
		{"other name with an allowed and a private address", "http:/name redirects=1 word=elsewhere.example", healthy, "8.8.4.4:80"},
		{"name with a private address", "http:/private redirects=1", badRedirect, "8.8.8.8:80"},
		{"private address", "http:/literal redirects=1", badRedirect, "8.8.8.8:80"},
		{"link-local address", "http:/metadata redirects=1", badRedirect, "8.8.8.8:80"},
		{"forbidden port", "http:/port redirects=1", badRedirect, "8.8.8.8:80"},
		{"name without addresses", "http:/gone redirects=1", badRedirect, "8.8.8.8:80"},
		{"other scheme", "http:/file redirects=1", badRedirect, "8.8.8.8:80"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c, err := record.ParseCheck(tt.check + " name=www.example.org")
			if err != nil {
				t.Fatal(err)
			}
			var mu sync.Mutex
			last := ""
			prober := Prober{Guard: &Guard{}, Dial: func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
				mu.Lock()
				defer mu.Unlock()
				last = to.String()
				// All connections go to the local test server.
				return new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
			}, Resolve: func(_ context.Context, name string) ([]netip.Addr, error) { return names[name], nil }}
			if got := prober.Probe(t.Context(), netip.MustParseAddr("8.8.8.8"), &c); got != tt.want || last != tt.last {
				t.Errorf("%v, connected to %s last; want %v and %s", got, last, tt.want, tt.last)
			}
			if up, conclusive := tt.want.health(); !conclusive || up != (tt.want == healthy) {
				t.Errorf("%v counts as up=%v says=%v", tt.want, up, conclusive)
			}
		})
	}
}
