package alerts

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor/alerts/webhook"
)

func TestFailuresRevealNeitherURLNorResponse(t *testing.T) {
	t.Parallel()
	raw := func(response string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			assert.Equal(t, "/SECRET", r.URL.Path, "the node has followed a redirect to %s", r.URL)
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = io.WriteString(conn, response)
				conn.Close()
			}
		}
	}

	for _, tt := range []struct {
		rule, response, want string
		usesTLS              bool
	}{
		{"an error has only its status", "HTTP/1.1 403 SECRET\r\n\r\nSECRET", "status 403 (Forbidden)", false},
		{"a redirect is not followed", "HTTP/1.1 307 Moved\r\nLocation: /SECRET/next\r\n\r\n", "follows no redirect", false},
		{"an invalid redirect is not quoted", "HTTP/1.1 307 Moved\r\nLocation: %SECRET\r\n\r\n", "invalid", false},
		{"another protocol is not quoted", "SECRET\r\n\r\n", "invalid", false},
		{"the certificate is verified", "HTTP/1.1 200 OK\r\n\r\n", "certificate", true},
	} {
		server := httptest.NewUnstartedServer(raw(tt.response))
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		if tt.usesTLS {
			server.StartTLS()
		} else {
			server.Start()
		}

		n := newFakeNode(t)
		n.add(server.URL+"/SECRET", "")
		results, err := n.Test(t.Context(), webhook.AlertSelection{})
		server.Close()
		require.NoError(t, err)
		got := results[0].Error
		assert.Contains(t, got, tt.want, tt.rule)
		assert.NotContains(t, got, "SECRET", tt.rule)
	}
}

func TestInvalidURLsAreNotQuoted(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"", "SECRET", "ftp://a.test/SECRET", "https:///SECRET", "https://a.test:SECRET/", "https://a.test/SECRET x",
		"https://a.test/SECRET\n", "https://a.test/%SECRET", "https://<SECRET>/", "https://a.test/" + strings.Repeat("SECRET", 400),
	} {
		_, err := parseURL(text)
		require.Error(t, err, "%.40q", text)
		assert.NotContains(t, err.Error(), "SECRET", "%.40q", text)
	}
}

func TestOnlyUnicastBeyondTheLinkIsAllowed(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"192.0.2.1": true, "10.0.0.1": true, "127.0.0.1": true, "::1": true, "2001:db8::1": true,
		"169.254.0.1": false, "::ffff:169.254.0.1": false, "fe80::1": false, "0.0.0.0": false, "224.0.0.1": false,
	} {
		got := isAllowedAddr(netip.MustParseAddr(text))
		assert.Equal(t, want, got, "%s: allowed is %t, want %t", text, got, want)
	}
}

func TestHeartbeatMustBeKnownToItsMonitor(t *testing.T) {
	t.Parallel()
	for body, isKnown := range map[string]bool{"OK": true, "": true, strings.Repeat("long", 100): true, "OK (not found)": false} {
		monitor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }))
		n := newFakeNode(t)
		n.add(monitor.URL, webhook.Heartbeat)
		results, err := n.Test(t.Context(), webhook.AlertSelection{})
		monitor.Close()
		require.NoError(t, err)

		got := results[0].Error
		assert.Equal(t, isKnown, got == "", "%.20q: got the error %q, want success: %t", body, got, isKnown)
	}
}

// busyTarget counts requests, and refuses them with a Retry-After.
type busyTarget struct {
	retryAfter string
	requests   atomic.Int32
}

func (b *busyTarget) RoundTrip(*http.Request) (*http.Response, error) {
	b.requests.Add(1)
	header := http.Header{"Retry-After": {b.retryAfter}}
	return &http.Response{StatusCode: http.StatusTooManyRequests, Header: header, Body: http.NoBody}, nil
}

func TestTargetCanDemandALimitedPause(t *testing.T) {
	t.Parallel()
	for retryAfter, want := range map[string]int32{"1": 30, "600": 3, "86400": 2} {
		synctest.Test(t, func(t *testing.T) {
			target := &busyTarget{retryAfter: retryAfter}
			n := newFakeNode(t)
			n.http.Transport = target
			n.add("https://busy.test/", webhook.Heartbeat)

			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute-pollInterval/2)
			defer cancel()
			n.Run(ctx)

			got := target.requests.Load()
			assert.Equal(t, want, got, "Retry-After %s: got %d requests in half an hour, want %d", retryAfter, got, want)
		})
	}
}
