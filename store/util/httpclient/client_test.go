package httpclient

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// newServer returns a server with a certificate of its own CA, whose responses have ten bytes.
func newServer(t *testing.T) *httptest.Server {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "0123456789")
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

func get(t *testing.T, client *http.Client, address string) error {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}

	res, err := client.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()

	_, err = io.ReadAll(res.Body)
	return err
}

func TestLimitsAndGuardsApply(t *testing.T) {
	server := newServer(t)
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	refuse := func(netip.Addr) error { return errors.New("forbidden address") }

	for _, tt := range []struct {
		rule    string
		options Options
		want    string
	}{
		{"a body may reach the limit", Options{Roots: roots, MaxResponse: 10}, "<nil>"},
		{"a longer body is an error, and not cut", Options{Roots: roots, MaxResponse: 9}, "too large"},
		{"the guard sees each address", Options{Roots: roots, CheckAddr: refuse}, "forbidden address"},
		{"a new CA needs a restart", Options{Roots: x509.NewCertPool()}, "restart"},
	} {
		if err := get(t, New(tt.options), server.URL); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: got %v, want %q", tt.rule, err, tt.want)
		}
	}
}

func TestExtraCAsAreAddedToTheOthers(t *testing.T) {
	server := newServer(t)
	file := filepath.Join(t.TempDir(), "ca.pem")
	t.Setenv(extraCAEnv, file)
	if err := get(t, New(Options{}), server.URL); !strings.Contains(Explain(err), "cannot read "+extraCAEnv) {
		t.Errorf("without the file: got %v, want the name of the variable", err)
	}

	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(file, certificate, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := get(t, New(Options{MaxResponse: 10}), server.URL); err != nil {
		t.Error(err)
	}

	onlyExtra := x509.NewCertPool()
	onlyExtra.AddCert(server.Certificate())
	if pool, err := trustedCAs(); err != nil || pool.Equal(onlyExtra) {
		t.Errorf("the public CAs are missing: %v", err)
	}
}

func TestRefusalOfProxyNamesTheProxy(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "SECRET", http.StatusProxyAuthRequired)
	}))
	defer proxy.Close()

	viaProxy, err := Options{}.newTransport()
	if err != nil {
		t.Fatal(err)
	}
	viaProxy.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()})

	got := Explain(get(t, &http.Client{Transport: viaProxy}, "https://chat.test/SECRET"))
	if !strings.Contains(got, "HTTPS_PROXY responds with status 407") || strings.Contains(got, "SECRET") {
		t.Errorf("got %q, want the status of the proxy and no secret", got)
	}
}

func TestWrappedErrorsAreExplained(t *testing.T) {
	timeout := &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
	for want, err := range map[string]error{
		"it does not respond in time": timeout,
		"cannot use the proxy of HTTPS_PROXY or HTTP_PROXY: it does not respond in time": &net.OpError{Op: "proxyconnect", Err: timeout},
	} {
		if got := Explain(&url.Error{Err: fmt.Errorf("wrapped: %w", err)}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRetryAfterIsCapped(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"": 0, "soon": 0, "-5": 0, "120": 2 * time.Minute, "99999999999999999999": time.Hour,
		"Sat, 01 Jan 2000 00:00:00 GMT": 0, "Fri, 01 Jan 2100 00:00:00 GMT": time.Hour,
	} {
		res := &http.Response{Header: http.Header{"Retry-After": {text}}}
		if got := RetryAfter(res, time.Hour); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}

func TestIgnoredProxyIsNamed(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "http://user:SECRET#%@127.0.0.1:3128")
	if got := Explain(&net.DNSError{}); !strings.Contains(got, "HTTPS_PROXY is ignored") || strings.Contains(got, "SECRET") {
		t.Errorf("got %q, want the name of the variable and no secret", got)
	}
}
