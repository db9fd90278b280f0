// Package httpclient makes the clients for all HTTP requests to other services: alert targets, ACME
// servers, identity providers and the API of PowerDNS. They share the trusted CAs, the proxy, the
// order in which addresses are tried, and the explanation of failures.
package httpclient

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	// maxConnectTime limits the lookup of a host and the attempts at all its addresses.
	maxConnectTime = 30 * time.Second
	// idleTimeout is the time after which an unused connection is closed.
	idleTimeout = 5 * time.Second
	// maxResponseHeader is the maximum size of the header of a response in bytes.
	maxResponseHeader = 64 << 10
)

// Options has the limits and guards of one caller.
type Options struct {
	Timeout     time.Duration // of a whole request
	MaxResponse int64         // size of a body in bytes; reading more fails

	// Roots replaces the trusted CAs, unless it is nil.
	Roots *x509.CertPool
	// CheckAddr, unless it is nil, is called before each connection, and prevents it by an error.
	CheckAddr func(netip.Addr) error
}

// New returns a client. Its errors begin with the text of Explain, and keep the original error.
func New(o Options) *http.Client {
	return &http.Client{
		Timeout:   o.Timeout,
		Transport: &transport{maxResponse: o.MaxResponse, next: sync.OnceValues(o.newTransport)},
	}
}

// transport limits responses, and explains errors.
type transport struct {
	maxResponse int64
	// next is built for the first request, since reading the CAs would delay the start of a node.
	next func() (*http.Transport, error)
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	next, err := t.next()
	if err != nil {
		return nil, localError{err}
	}

	res, err := next.RoundTrip(req)
	if err != nil && req.Context().Err() != nil { // the caller knows why it gave up
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%s (%w)", Explain(err), err)
	}

	res.Body = http.MaxBytesReader(nil, res.Body, t.maxResponse)
	return res, nil
}

func (o Options) newTransport() (*http.Transport, error) {
	roots := o.Roots
	if roots == nil {
		var err error
		if roots, err = trustedCAs(); err != nil {
			return nil, err
		}
	}

	// The dialer divides its timeout among the addresses of a host. It does not see the deadline of
	// the request, so without a timeout it would never give up on the first address.
	dialer := &net.Dialer{Timeout: min(o.Timeout, maxConnectTime), Control: o.checkConnection}

	return &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		OnProxyConnectResponse: checkProxyResponse,
		DialContext:            dialer.DialContext,
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots},
		TLSHandshakeTimeout:    dialer.Timeout,
		IdleConnTimeout:        idleTimeout,
		MaxResponseHeaderBytes: maxResponseHeader,
	}, nil
}

// checkConnection applies CheckAddr. The dialer calls it after the lookup, since a name can have any address.
func (o Options) checkConnection(_, address string, _ syscall.RawConn) error {
	if o.CheckAddr == nil {
		return nil
	}

	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	if err := o.CheckAddr(at.Addr()); err != nil {
		return localError{err}
	}
	return nil
}

func checkProxyResponse(_ context.Context, _ *url.URL, _ *http.Request, res *http.Response) error {
	if res.StatusCode != http.StatusOK {
		return proxyStatusError(res.StatusCode)
	}
	return nil
}

// RetryAfter returns the time that a response asks its client to wait, up to a limit, or 0 (RFC 9110
// section 10.2.3).
func RetryAfter(res *http.Response, limit time.Duration) time.Duration {
	text := res.Header.Get("Retry-After")
	if at, err := http.ParseTime(text); err == nil {
		return min(max(time.Until(at), 0), limit)
	}

	seconds, _ := strconv.ParseUint(text, 10, 31) // 0 if it is invalid, the maximum if it is too large
	return min(time.Duration(seconds)*time.Second, limit)
}
