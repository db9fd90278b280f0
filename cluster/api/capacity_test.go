package api

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/storetest"
)

func TestOnlyListedProxiesNameTheirClient(t *testing.T) {
	tests := []struct {
		rule, from, forwarded, external string
		isPlaintext                     bool
		want                            string // empty: not limited as a network
	}{
		{rule: "a direct client", from: "[2001:db8:1:2::1]:1", want: "2001:db8:1::/56"},
		{rule: "a stranger writes the header", from: "192.0.2.1:1", forwarded: "10.0.0.1", isPlaintext: true, want: "192.0.2.1/32"},
		{rule: "a listed proxy", from: "127.0.0.2:1", forwarded: "10.0.0.1, 10.0.0.2", external: "https://a", want: "10.0.0.2/32"},
		{rule: "a listed proxy without the header", from: "127.0.0.2:1"},
		{rule: "an unlisted proxy on this host", from: "127.0.0.1:1", external: "https://a"},
		{rule: "an unlisted proxy with the header", from: "127.0.0.1:1", forwarded: "10.0.0.1"},
		{rule: "an unlisted proxy on another host", from: "10.0.0.9:1", isPlaintext: true},
		{rule: "a client on this host", from: "127.0.0.1:1", want: "127.0.0.1/32"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := New(Options{
				Plaintext: tt.isPlaintext, External: func() string { return tt.external },
				Proxies: func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("127.0.0.2/32")} },
			})

			r := &http.Request{RemoteAddr: tt.from, Header: http.Header{"X-Forwarded-For": {tt.forwarded}}}
			if strings.HasPrefix(tt.from, "192.") {
				r.TLS = new(tls.ConnectionState)
			}
			assert.Equal(t, tt.want, s.senderOf(r).origin.Network())
		})
	}
}

func TestStalledUploadsBlockNoOtherRequest(t *testing.T) {
	s := newServer(t, storetest.New(t))
	synctest.Test(t, func(t *testing.T) {
		ctx := fairshare.WithOrigin(t.Context(), fairshare.Origin{IsProxy: true})
		admit := func(token, start string, rest io.Reader) error {
			r := httptest.NewRequest(http.MethodPatch, "/", io.MultiReader(strings.NewReader(start), rest))
			_, err := s.admit(r.WithContext(ctx), operator.Caller{Who: token, Token: token, Role: callers.Rules})
			return err
		}

		stalled, end := io.Pipe()
		defer end.CloseWithError(io.ErrUnexpectedEOF)
		long := strings.Repeat(" ", bodyStep)
		for i := range 2 * maxActive {
			go admit(strings.Repeat("x", i+1), "{", stalled)
			go admit("router", long, stalled)
		}

		synctest.Wait()
		assert.NoError(t, admit("other", "{}", http.NoBody), "a short request")
		assert.NoError(t, admit("other", long, http.NoBody), "an upload, while those of one token stall")

		for i := range maxUploads {
			go admit(strings.Repeat("y", i+1), long, stalled)
		}
		synctest.Wait()
		assert.NoError(t, admit("other", "{}", http.NoBody), "a short request, while all uploads stall")
		assert.NoError(t, admit("", long, http.NoBody), "the upload of an operator, while all others stall")
	})
}

type connWriter struct {
	http.ResponseWriter
	conn net.Conn
}

func (w connWriter) SetReadDeadline(at time.Time) error { return w.conn.SetReadDeadline(at) }

func TestBodyMustMakeProgress(t *testing.T) {
	tests := []struct {
		name string
		size int // of each write
		want error
	}{
		{name: "silence", size: 0, want: os.ErrDeadlineExceeded},
		{name: "single bytes", size: 1, want: os.ErrDeadlineExceeded},
		{name: "slow progress", size: bodyStep / 2, want: nil},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client, server := net.Pipe()
				go func() {
					defer client.Close()
					for range 10 {
						time.Sleep(bodyTimeout / 3) // virtual time
						if _, err := client.Write(make([]byte, tt.size)); err != nil {
							return
						}
					}
				}()

				start := time.Now()
				_, err := io.ReadAll(&pacedBody{ReadCloser: server, control: http.NewResponseController(connWriter{conn: server})})
				assert.ErrorIs(t, err, tt.want)
				if tt.want != nil {
					assert.Equal(t, bodyTimeout, time.Since(start))
				}

				server.Close()
				time.Sleep(bodyTimeout)
			})
		})
	}
}
