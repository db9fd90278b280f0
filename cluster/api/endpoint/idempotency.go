package endpoint

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
)

const (
	idempotencyHeader = "Idempotency-Key"
	// maxKeyLength is the maximum length of its value in bytes.
	maxKeyLength = 255
)

// errRepeated is returned in place of a response that describes a change other than the applied one.
var errRepeated = errors.New("another request with this Idempotency-Key came first")

// Once makes a route honor Idempotency-Key, although its handler makes its one change without
// Call.Submit. replay responds to a repeated request, from the result of the first one. If it is nil,
// the response is empty for status 204; otherwise the handler runs again, and gets the stored result.
func (r *Route) Once(replay func(*Call, record.Result) error) *Route {
	if replay == nil && r.Status == http.StatusNoContent {
		replay = func(c *Call, _ record.Result) error { return c.NoContent() }
	}
	r.isOnce = true
	r.replay = replay
	return r
}

// AlreadyApplied returns a replay for Once that reports what the response to the first request contained.
func AlreadyApplied(lost string) func(*Call, record.Result) error {
	return func(*Call, record.Result) error {
		return &Error{
			Status: http.StatusConflict, code: codeAlreadyApplied,
			Text: "an earlier request with this Idempotency-Key was applied; " + lost,
		}
	}
}

// changeID returns the ID that follows from Idempotency-Key, or otherwise if the request has no key.
func (c *Call) changeID(otherwise record.RequestID) (record.RequestID, error) {
	switch key := c.R.Header.Get(idempotencyHeader); {
	case key == "":
		return otherwise, nil
	case len(key) > maxKeyLength:
		return otherwise, Errorf(http.StatusBadRequest, "%s: at most %d bytes", idempotencyHeader, maxKeyLength)
	default:
		return c.RequestID(key), nil
	}
}

// handleOnce runs the handler, or the replay if the request was applied before.
func (r *Route) handleOnce(c *Call) error {
	hasKey := r.isOnce && c.R.Header.Get(idempotencyHeader) != ""
	if !hasKey || c.Admin == nil || IsPreview(c.R) {
		return r.handle(c)
	}
	body, err := io.ReadAll(c.NewBodyStream()) // the ID depends on it
	if err != nil {
		return c.BodyError(err, "JSON", "send less")
	}
	id, err := c.changeID(record.RequestID{})
	if err != nil {
		return err
	}
	id, earlier := c.storedResult(id)
	if earlier != nil && r.replay != nil {
		return r.replay(c, *earlier)
	}
	c.R = c.R.WithContext(operator.WithChangeID(c.R.Context(), id, func(change *record.Change) {
		c.isRepeated = r.replay != nil && !c.hasEntriesOf(change)
	}))
	c.R.Body = io.NopCloser(bytes.NewReader(body))
	if err = r.handle(c); err == nil {
		return nil
	}
	// This node may have lagged, or the first request was still running.
	c.isRepeated = false
	switch _, earlier := c.storedResult(id); {
	case earlier == nil:
		return err
	case r.replay == nil:
		return AlreadyApplied("the data has changed since")(c, *earlier)
	default:
		return r.replay(c, *earlier)
	}
}

// storedResult follows the refusals that this node has stored, starting at an ID. It returns the first
// other ID, with its result if it has one. If it misses a result, a change with that ID still gets it.
func (c *Call) storedResult(id record.RequestID) (record.RequestID, *record.Result) {
	view := c.Backend.Here()
	if view == nil {
		return id, nil
	}
	defer view.Close()
	for ; ; id = operator.NextRequestID(id) {
		empty, err := operator.Complete(view).PreviewChange(record.Change{ID: id}, 0)
		switch res := empty.Result; {
		case err != nil || res.Index == 0 || res.Index > view.Index():
			return id, nil
		case res.Status != record.Refused:
			return id, &res
		}
	}
}

// hasEntriesOf reports whether the lists contain what a change writes. They do not if it got the result
// of another request, which has generated its own secret or chosen another slot.
func (c *Call) hasEntriesOf(change *record.Change) bool {
	view := c.Backend.Here()
	if view == nil {
		return false
	}
	defer view.Close()
	return !slices.ContainsFunc(change.Ops, func(op record.Op) bool {
		isEntry := op.Kind == record.OpSetting && slots.KindOf(op.Type) != nil
		return isEntry && !bytes.Equal(view.Setting(op.Type), slices.Concat(op.Data...))
	})
}
