package client

import (
	"context"
	"errors"
	"net/http"

	"github.com/eider-dns/eider/store/record"
)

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
// permission for the preview, or that the node does not support it.
func CannotPreview(err error) bool {
	var reqErr *RequestError
	return errors.As(err, &reqErr) && (reqErr.noRoute || reqErr.Status == http.StatusForbidden)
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
