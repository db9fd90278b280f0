package acmecert

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/eider-dns/eider/store/util/httpclient"
)

const (
	maxResponse   = 1 << 20            // bytes
	maxRetryAfter = 7 * 24 * time.Hour // the longest period of a rate limit at Let's Encrypt
)

// loopbackOnlyEnv names the variable with which test environments exclude public CAs.
const loopbackOnlyEnv = "EIDER_ACME_LOOPBACK_ONLY"

// CheckURL returns an error if this process may not send ACME requests to a URL.
func CheckURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.Hostname() == "" {
		return fmt.Errorf("invalid URL %q: ACME requires https, for example https://ca.example.org/directory", text)
	}
	if u.User != nil {
		return fmt.Errorf("invalid URL %q: it must not contain a user name or password", u.Redacted())
	}
	if host := u.Hostname(); os.Getenv(loopbackOnlyEnv) != "" && host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return fmt.Errorf("%s is not on this host, and %s is set", host, loopbackOnlyEnv)
	}
	return nil
}

// transport checks each URL, and records Retry-After of errors, which the library does not return.
type transport struct {
	next      http.RoundTripper
	requested time.Duration

	directoryURL  string // empty until fetchDirectory has succeeded
	directory     http.Response
	directoryBody []byte
}

func newTransport(roots string) *transport {
	options := httpclient.Options{Timeout: requestTimeout, MaxResponse: maxResponse}
	if roots != "" {
		options.Roots = x509.NewCertPool()
		options.Roots.AppendCertsFromPEM([]byte(roots))
	}
	return &transport{next: httpclient.New(options).Transport}
}

func isOverload(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable
}

// fetchDirectory gets the directory before the library does, which then reads it from memory. The
// library holds a global lock during that request, so a CA that hangs would block all others.
func (t *transport) fetchDirectory(ctx context.Context, c *acme.Client) error {
	if t.directoryURL != "" {
		return nil
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.Directory, http.NoBody)
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", cmp.Or(c.UserAgent, "eider"))

	resp, err := c.HTTPClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	if t.directoryBody, err = io.ReadAll(resp.Body); err != nil {
		return fmt.Errorf("cannot read the directory at %s: %w", c.Directory, err)
	}
	t.directoryURL = req.URL.String()
	t.directory = *resp
	return nil
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := CheckURL(req.URL.String()); err != nil {
		return nil, err
	}

	if req.Method == http.MethodGet && req.URL.String() == t.directoryURL {
		resp := t.directory
		resp.Request = req
		resp.Body = io.NopCloser(bytes.NewReader(t.directoryBody))
		return &resp, nil
	}

	resp, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}

	if resp.StatusCode >= http.StatusBadRequest {
		t.requested = max(t.requested, httpclient.RetryAfter(resp, maxRetryAfter))
	}
	return resp, nil
}

func (t *transport) retryAfter() time.Duration { return t.requested }
