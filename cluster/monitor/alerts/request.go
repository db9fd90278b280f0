package alerts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/store/util/httpclient"
)

const (
	// requestTimeout limits a request, including the lookup of the host.
	requestTimeout = 10 * time.Second
	// maxRetryAfter is the longest pause that a target can demand.
	maxRetryAfter = 15 * time.Minute

	// unknownHeartbeat is the body with which the hosted Healthchecks service responds to a mistyped
	// or deleted URL. The status is 200.
	unknownHeartbeat = "OK (not found)"
	// maxResponse is the number of bytes that are read of a body, to recognize that text.
	maxResponse = 64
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
	checkAddr := func(addr netip.Addr) error {
		if !isAllowedAddr(addr) {
			return errForbiddenAddr
		}
		return nil
	}

	client := httpclient.New(httpclient.Options{Timeout: requestTimeout, MaxResponse: maxResponse, CheckAddr: checkAddr})
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return client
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

	req, err := http.NewRequestWithContext(ctx, method, string(address), bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL is invalid")
	}
	req.Close = true // the next request is a minute away
	req.Header.Set("User-Agent", "eider")
	if mediaType != "" {
		req.Header.Set("Content-Type", mediaType)
	}

	res, err := s.http.Do(req)
	if err != nil {
		return errors.New(httpclient.Explain(err))
	}
	defer res.Body.Close()

	if err := checkStatus(req, res); err != nil {
		return err
	}
	if t.isHeartbeat() {
		return checkHeartbeatKnown(res.Body)
	}
	return nil
}

// statusError is a response whose status is an error.
type statusError struct {
	text       string
	retryAfter time.Duration // the pause that the target demands, or 0
}

func (e statusError) Error() string { return e.text }

func checkStatus(req *http.Request, res *http.Response) error {
	status := res.StatusCode
	switch {
	case status >= 200 && status < 300:
		return nil
	case status >= 300 && status < 400:
		return fmt.Errorf("it responds with status %d, and Eider follows no redirect; add the final URL", status)
	}
	return statusError{httpclient.ExplainStatus(req, status), httpclient.RetryAfter(res, maxRetryAfter)}
}

// checkHeartbeatKnown returns an error if the body of a successful response says that no monitor
// expects this heartbeat.
func checkHeartbeatKnown(body io.Reader) error {
	text, _ := io.ReadAll(body) // other monitors may send more than maxResponse
	if string(bytes.TrimSpace(text)) == unknownHeartbeat {
		return errors.New("the monitor does not know this URL; copy it from the monitor again")
	}
	return nil
}
