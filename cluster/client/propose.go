package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/store/record"
)

// Propose implements Proposer. It sends a new RequestID for each change that has none, and passes the
// deadline of ctx to the node. After an error, the results are those of the first changes.
//
// A refusal is not an error here: the result of that change has the status [record.Refused], so check
// each result. [Client.AddRecord] and its relatives take text, and return a refusal as an error.
func (c *Client) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	results := make([]record.Result, 0, len(changes))
	for len(changes) > 0 {
		body, n, err := frameChanges(changes)
		if err != nil {
			return results, err
		}
		partial, err := c.proposeBody(ctx, v1Propose, body, changes[:n])
		results = append(results, partial...)
		if err != nil {
			return results, err
		}
		changes = changes[n:]
	}
	return results, nil
}

// frameChanges encodes as many changes as one request can hold, at least one, and returns their number n.
// It does not modify changes, so the RequestIDs that it adds are only in body.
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

// proposeBody sends body, which is the encoding of changes. If it takes several attempts, it returns the
// longest list of results that one of them has read.
func (c *Client) proposeBody(ctx context.Context, r *route.Route, body []byte, changes []record.Change) ([]record.Result, error) {
	path := r.URL(c.queryParams(ctx, r, url.Values{"causes": {strconv.Itoa(int(record.KnownCauses))}, "numbers": {"1"}}))
	ctx, cancel := withGrace(ctx)
	defer cancel()

	var results []record.Result
	var last *attempt
	err := c.run(ctx, byOwnIDs, purposeOfWrite(path), func(ctx context.Context, a *attempt) error {
		last = a
		resp, err := a.do(ctx, r.Method, path, ChangesType, body)
		if refused, ok := errors.AsType[*RequestError](err); ok && refused.Status == http.StatusServiceUnavailable {
			return fmt.Errorf("%w: %w", operator.ErrNoLeader, err)
		}
		if err != nil {
			return err
		}
		defer resp.Body.Close()

		partial, err := readResultFrames(bufio.NewReader(resp.Body), len(changes))
		if len(partial) > len(results) {
			results = partial
		}
		a.responded = err == nil || errors.As(err, new(*operator.OutcomeError)) // otherwise the response was interrupted
		a.unavailable = operator.OutcomeOf(err) != operator.Failed
		return err
	})
	if err == nil || errors.Is(err, operator.ErrUnknown) {
		return results, err
	}

	if !last.sent.Load() && !last.responded && !operator.LacksLeader(err) {
		return results, fmt.Errorf("%w: cannot connect: %w", operator.ErrNoLeader, err)
	}
	return results, err
}

// Preview returns the result of a change without applying it.
func (c *Client) Preview(ctx context.Context, change record.Change) (record.Result, error) {
	changes := []record.Change{change}
	body, _, err := frameChanges(changes)
	if err != nil {
		return record.Result{}, err
	}

	results, err := c.proposeBody(ctx, v1Preview, body, changes)
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}

// BatchSize is the size of a request for PreviewChanges. The zero value is an empty request.
type BatchSize struct{ changes, bytes int }

// Add adds changes, and reports whether the request is still within the limits.
func (s *BatchSize) Add(changes []record.Change) bool {
	for i := range changes {
		s.changes++
		s.bytes += frameLengthSize + len(changes[i].By) + 1 + changes[i].Size()
	}
	return s.changes <= maxProposeChanges && s.bytes <= MaxProposeBody
}

// CannotPreview reports whether an error of OpenSandbox or PreviewChanges means that the client has no
// permission for the preview.
func CannotPreview(err error) bool {
	var reqErr *RequestError
	return errors.As(err, &reqErr) && reqErr.Status == http.StatusForbidden
}

// PreviewChanges returns the results of changes without applying them. Each change sees the effects
// of the preceding ones. They must fit in one request (BatchSize).
func (c *Client) PreviewChanges(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if len(changes) == 0 {
		return nil, nil
	}

	body, n, err := frameChanges(changes)
	if err != nil {
		return nil, err
	}
	if n < len(changes) {
		return nil, errors.New("cannot preview the changes: they are invalid or exceed one request")
	}
	return c.proposeBody(ctx, v1Preview, body, changes)
}
