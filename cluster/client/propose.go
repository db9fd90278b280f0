package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/store/record"
)

// Propose implements Proposer. It sets missing RequestIDs and passes the deadline of ctx to the
// node.
func (c *Client) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	results := make([]record.Result, 0, len(changes))
	for len(changes) > 0 {
		body, n, err := frameChanges(changes)
		if err != nil {
			return results, err
		}
		partial, err := c.proposeBody(ctx, v1Propose, body, n)
		results = append(results, partial...)
		if err != nil {
			return results, err
		}
		changes = changes[n:]
	}
	return results, nil
}

// frameChanges encodes as many changes as one request can hold, at least one.
func frameChanges(changes []record.Change) (body []byte, n int, err error) {
	size := 0
	for i := 0; i < min(len(changes), maxProposeChanges) && size < MaxProposeBody; i++ {
		size += frameLengthSize + len(changes[i].By) + 1 + changes[i].Size()
	}
	body = make([]byte, 0, min(size, MaxProposeBody))
	for n < len(changes) && n < maxProposeChanges {
		change := changes[n]
		if change.ID == (record.RequestID{}) {
			change.ID = operator.NewRequestID()
		}
		before := len(body)
		if body, err = appendChange(body, &change); err != nil {
			if n > 0 {
				return body[:before], n, nil // send the valid changes first
			}
			return nil, 0, err
		}
		if len(body) > MaxProposeBody && n > 0 {
			return body[:before], n, nil
		}
		n++
	}
	return body, n, nil
}

func (c *Client) proposeBody(ctx context.Context, r *route.Route, body []byte, n int) ([]record.Result, error) {
	path := r.URL(c.queryParams(ctx, r, url.Values{"causes": {strconv.Itoa(int(record.KnownCauses))}}))
	ctx, cancel := withGrace(ctx)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, r.Method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", ChangesType)
	resp, err := c.http.Do(req)
	if err != nil {
		var op *net.OpError
		if errors.As(err, &op) && op.Op == "dial" {
			return nil, fmt.Errorf("%w: cannot connect: %w", operator.ErrNoLeader, errors.Unwrap(err))
		}
		return nil, fmt.Errorf("%w: %w", operator.ErrUnknown, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, readError(resp)
	}
	return readResultFrames(bufio.NewReader(resp.Body), n)
}

// Preview returns the result of a change without applying it.
func (c *Client) Preview(ctx context.Context, change record.Change) (record.Result, error) {
	body, n, err := frameChanges([]record.Change{change})
	if err != nil {
		return record.Result{}, err
	}
	results, err := c.proposeBody(ctx, v1Preview, body, n)
	if isUnknownRoute(err) {
		return record.Result{}, errors.New("this node runs an older release that cannot preview changes; nothing was done")
	}
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}
