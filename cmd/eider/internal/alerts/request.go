package alerts

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"
)

const (
	// requestTimeout limits a request, from the lookup of the host to the header of the response.
	requestTimeout = 10 * time.Second
	// maxResponseHeader is the maximum size of that header in bytes. The body is never read.
	maxResponseHeader = 64 << 10
)

var errForbiddenAddr = errors.New("its address is link-local, multicast or unspecified; use another address of the target")

// isAllowedAddr reports whether a target may have an address. Cloud hosts serve their credentials at
// link-local addresses, which a token or user must not be able to reach through a node.
func isAllowedAddr(addr netip.Addr) bool {
	addr = addr.Unmap()
	return addr.IsGlobalUnicast() || addr.IsLoopback()
}

// newHTTPClient returns the client for all targets.
func newHTTPClient() *http.Client {
	// The check follows the lookup, since a name can have any address.
	dialer := &net.Dialer{Control: func(_, address string, _ syscall.RawConn) error {
		if at, err := netip.ParseAddrPort(address); err != nil || !isAllowedAddr(at.Addr()) {
			return errForbiddenAddr
		}
		return nil
	}}

	return &http.Client{
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, TLSHandshakeTimeout: requestTimeout,
			DisableKeepAlives: true, MaxResponseHeaderBytes: maxResponseHeader,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// send posts a message to a target, or calls a heartbeat. The error contains neither the URL nor any
// text of the target.
func (s *Service) send(ctx context.Context, t target, m *message) error {
	address, err := s.options.Secret.Open(t.sealContext(), t.Sealed)
	if err != nil {
		return errors.New("this node lacks the secret that decrypts the URL")
	}

	method := http.MethodGet
	body := []byte(nil)
	mediaType := ""
	if !t.isHeartbeat() {
		method = http.MethodPost
		body, mediaType = m.encode(t.Format)
	}

	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, string(address), bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL is invalid")
	}
	req.Header.Set("User-Agent", "eider")
	if mediaType != "" {
		req.Header.Set("Content-Type", mediaType)
	}

	res, err := s.http.Do(req)
	if err != nil {
		return connectionError(err)
	}
	defer res.Body.Close()

	return statusError(res.StatusCode)
}

func statusError(status int) error {
	switch {
	case status >= 200 && status < 300:
		return nil
	case status >= 300 && status < 400:
		return fmt.Errorf("it responds with status %d, and Eider follows no redirect; add the final URL", status)
	case http.StatusText(status) == "":
		return fmt.Errorf("it responds with status %d", status)
	}
	return fmt.Errorf("it responds with status %d (%s)", status, http.StatusText(status))
}

// connectionError returns a fixed text for an error of package http, which quotes the URL and malformed responses.
func connectionError(err error) error {
	var (
		lookup      *net.DNSError
		certificate *tls.CertificateVerificationError
		errno       syscall.Errno
		network     net.Error
	)

	switch {
	case errors.Is(err, errForbiddenAddr):
		return errForbiddenAddr
	case errors.As(err, &lookup):
		return errors.New("its host name cannot be resolved")
	case errors.As(err, &certificate):
		return errors.New("its certificate has expired, has another name, or is from a CA that this host does not trust")
	case errors.As(err, &errno):
		return fmt.Errorf("the connection failed: %w", errno)
	case errors.As(err, &network) && network.Timeout():
		return fmt.Errorf("it does not respond within %v", requestTimeout)
	}
	return errors.New("it closed the connection, or its response is invalid; check the scheme and the port of the URL")
}
