package checks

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

func TestProbe(t *testing.T) {
	var elsewhere atomic.Int64
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) }))
	t.Cleanup(other.Close)
	for _, key := range []string{"HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy", "ALL_PROXY"} {
		t.Setenv(key, other.URL)
	}
	pages := http.NewServeMux()
	pages.HandleFunc("/health", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "all is well at "+r.Host) })
	pages.HandleFunc("/busy", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	pages.HandleFunc("/moved", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, other.URL, http.StatusFound) })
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
	plain := httptest.NewServer(pages)
	secure := httptest.NewUnstartedServer(pages)
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // one test connects to it without TLS
	secure.StartTLS()
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)
	noise, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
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
	port := func(l net.Listener) string { return fmt.Sprint(l.Addr().(*net.TCPAddr).Port) }
	http1, https, smtp := "http:"+port(plain.Listener), "https:"+port(secure.Listener), port(noise)
	for _, tt := range []struct {
		rule, check string
		want        Outcome
	}{
		{"TCP connection", "tcp:" + smtp, healthy},
		{"HTTP response", http1 + "/health", healthy},
		{"HTTPS response with any certificate", https + "/health name=www.example.org", healthy},
		{"Host header with the name of the check", http1 + "/health name=www.example.org word=www.example.org", healthy},
		{"Host header with the address by default", http1 + "/health word=127.0.0.1", healthy},
		{"missing text", http1 + "/health word=ill", textMissing},
		{"unexpected status", http1 + "/busy", badStatus},
		{"expected status", http1 + "/busy status=500-599", healthy},
		{"a redirect is unhealthy by default", http1 + "/moved", badStatus},
		{"an accepted redirect is not followed", http1 + "/moved status=302", healthy},
		{"interim response", http1 + "/early word=well", healthy},
		{"endless response", http1 + "/endless word=well", textMissing},
		{"text after maxResponse bytes", http1 + "/late word=well", textMissing},
		{"endless header", http1 + "/head", notHTTP},
		{"no response", http1 + "/hangs every=2s", timedOut},
		{"HTTP server for an HTTPS check", "https:" + port(plain.Listener), tlsFailed},
		{"HTTPS server for an HTTP check", "http:" + port(secure.Listener), badStatus},
		{"other protocol", "http:" + smtp, notHTTP},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c, err := record.ParseCheck(tt.check)
			if err != nil {
				t.Fatal(err)
			}
			var octets atomic.Int64
			prober := Prober{
				Guard: &Guard{Allow: allow(t, "127.0.0.0/8")},
				Dial: func(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
					conn, err := Dial(ctx, to)
					return countingConn{conn, &octets}, err
				},
			}
			if got := prober.Probe(t.Context(), netip.MustParseAddr("127.0.0.1"), &c); got != tt.want {
				t.Errorf("%s: %v, want %v", tt.check, got, tt.want)
			}
			if n := octets.Load(); n > maxResponse && c.Kind == record.CheckHTTP {
				t.Errorf("%s: %d bytes were read, the limit is %d", tt.check, n, maxResponse)
			}
		})
	}
	if n := elsewhere.Load(); n > 0 {
		t.Errorf("%d requests to a server that only appears in a redirect or the environment", n)
	}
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
			prober := Prober{Guard: &Guard{}, Dial: func(context.Context, netip.AddrPort) (net.Conn, error) {
				return nil, &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", tt.err)}
			}}
			got := prober.Probe(t.Context(), netip.MustParseAddr("8.8.8.8"), &record.Check{Kind: record.CheckTCP, Port: 443})
			if got != tt.want {
				t.Errorf("%v is %q, want %q", tt.err, got, tt.want)
			}
		})
	}
}

// A probe ends before the next one is due, and after maxProbeTime at the latest.
func TestProbeTimeout(t *testing.T) {
	for every, most := range map[time.Duration]time.Duration{record.MinEvery: record.MinEvery / 2, time.Minute: maxProbeTime} {
		prober := Prober{Guard: &Guard{}, Dial: func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
			if end, ok := ctx.Deadline(); !ok || time.Until(end) > most {
				t.Errorf("with a probe every %v, the timeout is %v, want %v", every, end, most)
			}
			return nil, context.DeadlineExceeded
		}}
		prober.Probe(t.Context(), netip.MustParseAddr("8.8.8.8"), &record.Check{Kind: record.CheckTCP, Port: 443, EveryOther: every})
	}
}
