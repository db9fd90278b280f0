package poolcheck

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// countingConn counts the bytes read from a connection.
type countingConn struct {
	net.Conn
	size *atomic.Int64
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.size.Add(int64(n))
	return n, err
}

// probedPages returns pages that respond in different ways. One redirects to otherURL.
func probedPages(otherURL string) http.Handler {
	pages := http.NewServeMux()
	pages.HandleFunc("/health", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "all is well at "+r.Host) })
	pages.HandleFunc("/busy", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	pages.HandleFunc("/moved", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, otherURL, http.StatusFound) })

	pages.HandleFunc("/endless", func(w http.ResponseWriter, r *http.Request) {
		for r.Context().Err() == nil {
			if _, err := io.WriteString(w, strings.Repeat("x", 1000)); err != nil {
				return
			}
		}
	})

	pages.HandleFunc("/late", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, strings.Repeat("x", maxResponse), "well")
	})
	pages.HandleFunc("/head", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X", strings.Repeat("x", maxResponse))
	})

	pages.HandleFunc("/early", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		fmt.Fprint(w, "well")
	})

	pages.HandleFunc("/hangs", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	return pages
}

// listenLikeSMTP returns a listener that responds in another protocol than HTTP.
func listenLikeSMTP(t *testing.T) net.Listener {
	noise, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { noise.Close() })

	go func() {
		for {
			c, err := noise.Accept()
			if err != nil {
				return
			}
			if _, err := c.Read(make([]byte, 1000)); err == nil { // a TCP check only opens the connection
				fmt.Fprint(c, "220 a secret\r\n")
			}
			c.Close()
		}
	}()
	return noise
}

func TestProbe(t *testing.T) {
	var elsewhere atomic.Int64
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) }))
	t.Cleanup(other.Close)
	for _, key := range []string{"HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy", "ALL_PROXY"} {
		t.Setenv(key, other.URL)
	}

	pages := probedPages(other.URL)
	plain := httptest.NewServer(pages)
	secure := httptest.NewUnstartedServer(pages)
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // one test connects to it without TLS
	secure.StartTLS()
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)

	port := func(l net.Listener) string { return fmt.Sprint(l.Addr().(*net.TCPAddr).Port) }
	http1 := "http:" + port(plain.Listener)
	https := "https:" + port(secure.Listener)
	smtp := port(listenLikeSMTP(t))

	tests := []struct {
		rule, check string
		want        Outcome
	}{
		{rule: "TCP connection", check: "tcp:" + smtp, want: healthy},
		{rule: "HTTP response", check: http1 + "/health", want: healthy},
		{rule: "HTTPS response with any certificate", check: https + "/health name=www.example.org", want: healthy},
		{rule: "Host header with the name of the check", check: http1 + "/health name=www.example.org word=www.example.org", want: healthy},
		{rule: "Host header with the address by default", check: http1 + "/health word=127.0.0.1", want: healthy},
		{rule: "missing text", check: http1 + "/health word=ill", want: textMissing},
		{rule: "unexpected status", check: http1 + "/busy", want: badStatus},
		{rule: "expected status", check: http1 + "/busy status=500-599", want: healthy},
		{rule: "a redirect is unhealthy by default", check: http1 + "/moved", want: badStatus},
		{rule: "an accepted redirect is not followed", check: http1 + "/moved status=302", want: healthy},
		{rule: "interim response", check: http1 + "/early word=well", want: healthy},
		{rule: "endless response", check: http1 + "/endless word=well", want: textMissing},
		{rule: "text after maxResponse bytes", check: http1 + "/late word=well", want: textMissing},
		{rule: "endless header", check: http1 + "/head", want: notHTTP},
		{rule: "no response", check: http1 + "/hangs every=2s", want: timedOut},
		{rule: "HTTP server for an HTTPS check", check: "https:" + port(plain.Listener), want: tlsFailed},
		{rule: "HTTPS server for an HTTP check", check: "http:" + port(secure.Listener), want: badStatus},
		{rule: "other protocol", check: "http:" + smtp, want: notHTTP},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c, err := record.ParseCheck(tt.check)
			require.NoError(t, err)
			var octets atomic.Int64

			prober := Prober{
				Policy: &TargetPolicy{Allow: allow(t, "127.0.0.0/8")},
				Dial: func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
					conn, err := Dial(ctx, to)
					return countingConn{Conn: conn, size: &octets}, err
				},
			}
			assert.Equal(t, tt.want, prober.Probe(t.Context(), netip.MustParseAddr("127.0.0.1"), &c))

			if c.Kind == record.CheckHTTP {
				assert.LessOrEqual(t, octets.Load(), int64(maxResponse))
			}
		})
	}

	assert.Zero(t, elsewhere.Load(), "requests to a proxy, or to the target of a redirect")
}

// Some connection errors are caused by the address, others by this node.
func TestConnectOutcome(t *testing.T) {
	for _, tt := range []struct {
		rule string
		err  error
		want Outcome
	}{
		{"connection refused", syscall.ECONNREFUSED, refused},
		{"no route to host", syscall.EHOSTUNREACH, noRoute},
		{"timeout", context.DeadlineExceeded, timedOut},
		{"timeout of the kernel", syscall.ETIMEDOUT, timedOut},
		{"no IPv6 on this node", syscall.ENETUNREACH, localFailure},
		{"no free file descriptors on this node", syscall.EMFILE, localFailure},
		{"no free ports on this node", syscall.EADDRNOTAVAIL, localFailure},
		{"local firewall", syscall.EPERM, localFailure},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			prober := Prober{Policy: &TargetPolicy{}, Dial: func(context.Context, netip.AddrPort) (net.Conn, error) {
				return nil, &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", tt.err)}
			}}
			got := prober.Probe(t.Context(), netip.MustParseAddr("8.8.8.8"), &record.Check{Kind: record.CheckTCP, Port: 443})
			assert.Equal(t, tt.want, got, "%v", tt.err)
		})
	}
}

func TestUnreachableNetworkCountsOnlyIfTheSourceShouldReachIt(t *testing.T) {
	for _, tt := range []struct {
		name, source, target string
		counts               bool
	}{
		{name: "no route", target: "2001:db8::80"},
		{name: "link-local source", source: "fe80::2", target: "fd00::80"},
		{name: "private IPv6 source, public target", source: "fd00::2", target: "2001:db8::80"},
		{name: "private IPv4 source, public target", source: "10.0.0.2", target: "192.0.2.80"},
		{name: "shared source, public target", source: "100.64.0.2", target: "192.0.2.80"},
		{name: "private source, private target", source: "fd00::2", target: "fd01::80", counts: true},
		{name: "private source, shared target", source: "10.0.0.2", target: "100.64.0.80", counts: true},
		{name: "public source, public target", source: "2001:db8::2", target: "2001:db8:1::80", counts: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			source, _ := netip.ParseAddr(tt.source) // the zero Addr without a route

			assert.Equal(t, tt.counts, shouldReach(source, netip.MustParseAddr(tt.target)))
		})
	}
}

// A probe ends before the next one is due, and after maxProbeTime at the latest.
func TestProbeTimeout(t *testing.T) {
	for every, most := range map[time.Duration]time.Duration{record.MinEvery: record.MinEvery / 2, time.Minute: maxProbeTime} {
		prober := Prober{Policy: &TargetPolicy{}, Dial: func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
			end, ok := ctx.Deadline()
			assert.True(t, ok, "a probe has no deadline")
			assert.LessOrEqual(t, time.Until(end), most, "with a probe every %v", every)
			return nil, context.DeadlineExceeded
		}}
		prober.Probe(t.Context(), netip.MustParseAddr("8.8.8.8"), &record.Check{Kind: record.CheckTCP, Port: 443, EveryOther: every})
	}
}
