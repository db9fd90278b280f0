package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"

	"github.com/eider-dns/eider/cluster/operator"
)

// Request sends a request and returns the response if its status is 2xx. The caller must close the
// body. `eider api` lists the routes. A change that a node may have received is not repeated.
func (c *Client) Request(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	rule := ruleFor(method, path)
	if rule.repetition == byRequest { // the caller expects the whole response of the route
		rule.repetition = ifNotSent
	}
	return c.request(ctx, rule, method, path, body)
}

// request is Request with a given rule for repetitions. The body of a response to a change is already in
// memory; others are streamed, and end with an error if the node hangs while another one responds.
func (c *Client) request(ctx context.Context, rule repeatRule, method, path string, body []byte) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var resp *http.Response
	var node *Client
	isChange := !isRead(method) && rule.repetition != harmless
	why := toRead
	if isChange {
		why = purposeOfWrite(path)
	}

	err := c.run(ctx, rule.repetition, why, func(ctx context.Context, a *attempt) (err error) {
		node = a.node
		resp, err = a.do(ctx, method, path, "", body) //nolint:bodyclose // the caller closes it, or the end of ctx
		if err == nil && isChange {
			err = bufferBody(resp)
			a.responded = err == nil
		}
		return err
	})

	// With this status, an earlier attempt was applied, and the body has only its ChangeResult.
	if err == nil && resp.StatusCode == http.StatusAlreadyReported && rule.lost != "" {
		var done ChangeResult
		_ = json.NewDecoder(resp.Body).Decode(&done) // only for the message
		err = fmt.Errorf("the change was applied (index=%d), but the node failed before it responded; %s", done.Index, rule.lost)
	}
	if err != nil {
		cancel(nil)
		return nil, err
	}

	resp.Body = &cancelingBody{resp.Body, cancel}
	c.failover.onHang(ctx, node, func() { cancel(errNodeHangs) })
	return resp, nil
}

// do sends an HTTP request, and returns the response if its status is 2xx. It records in a how far the
// request got.
func (a *attempt) do(ctx context.Context, method, path, contentType string, body []byte) (*http.Response, error) {
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { a.sent.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, method, a.node.base+path, bytes.NewReader(body))
	if err != nil {
		a.responded = true // no other node would accept it
		return nil, err
	}

	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	if a.request != "" {
		req.Header.Set(RequestHeader, a.request)
	}
	if accepted := operator.AcceptedHazards(ctx); len(accepted) > 0 {
		req.Header.Set(operator.ConsentHeader, operator.FormatHazards(accepted))
	}
	if operator.InputOf(ctx).IsZoneFile {
		req.Header.Set(operator.ZoneFileHeader, "1")
	}
	warnings := operator.WarningsOf(ctx)
	if warnings != nil && !isRead(method) {
		req.Header.Set(operator.WarningsHeader, "1")
	}

	resp, err := a.node.http.Do(req)
	if withURL, ok := errors.AsType[*url.Error](err); ok && !isRead(method) {
		err = withURL.Err
	}
	if err != nil {
		return nil, err
	}

	isUnknown := resp.StatusCode == http.StatusGatewayTimeout && !isRead(method)
	a.responded = true
	a.unavailable = resp.StatusCode == http.StatusServiceUnavailable || isUnknown
	a.settled = a.request != "" && resp.Header.Get(RequestHeader) == a.request

	operator.HarmsOf(ctx).ReadHeader(resp.Header)
	if resp.StatusCode/100 != 2 {
		defer resp.Body.Close()
		return nil, readError(resp)
	}
	warnings.ReadHeader(resp.Header)
	return resp, nil
}

// bufferBody reads the body of a response, so that its loss counts as a failure of the attempt.
func bufferBody(resp *http.Response) error {
	body, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	if err != nil {
		return fmt.Errorf("the node's response was interrupted: %w", err)
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return nil
}

// cancelingBody ends the context of a request when its response is closed.
type cancelingBody struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
}

func (b *cancelingBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
