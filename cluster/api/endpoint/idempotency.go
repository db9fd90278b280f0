package endpoint

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// A client may send a request again with the same Idempotency-Key. The key determines the ID of the
// change (Call.RequestID), and the cluster applies an ID only once: a second change with that ID gets
// the stored result of the first. The cluster stores no responses, so the response to a repeated
// request is built from that result, by a function called the replay of the route.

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

// AlreadyApplied returns a replay for Once that responds with the status 409. lost ends the message:
// it tells the client how to get what only the first response contained.
func AlreadyApplied(lost string) func(*Call, record.Result) error {
	return func(*Call, record.Result) error {
		return &Error{
			Status: http.StatusConflict, code: codeAlreadyApplied,
			Text: "an earlier request with this Idempotency-Key was applied; " + lost,
		}
	}
}

// changeID returns the ID that follows from Idempotency-Key. Without a key, it returns the argument.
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
	if !hasKey || IsPreview(c.R) {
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

	// Another request with this key may be applied first. The handler's response would then describe a
	// change that was not stored, so isRepeated makes WriteJSON return errRepeated instead.
	c.R = c.R.WithContext(operator.WithChangeID(c.R.Context(), id, func(change *record.Change) {
		c.isRepeated = r.replay != nil && !c.hasEntriesOf(change)
	}))
	c.R.Body = io.NopCloser(bytes.NewReader(body))
	if err = r.handle(c); err == nil {
		return nil
	}

	// The handler may have failed because the request is a repeated one after all: this node may have
	// lagged, or the first request was still running.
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

// storedResult returns the ID to use for a request, and the result that this node has stored for it,
// or nil. It starts at id, and skips the IDs of refused changes (operator.NextRequestID). If this
// node lags and misses a result, a change with that ID still gets that result.
func (c *Call) storedResult(id record.RequestID) (record.RequestID, *record.Result) {
	view, err := c.Admin.LocalView()
	if err != nil {
		return id, nil
	}
	defer view.Close()

	for ; ; id = operator.NextRequestID(id) {
		// The preview of an empty change yields the stored result of its ID, if there is one. Only a
		// stored result has the log index of an entry that the view contains.
		empty, err := view.PreviewChange(record.Change{ID: id}, 0)
		switch res := empty.Result; {
		case err != nil || res.Index == 0 || res.Index > view.Index():
			return id, nil
		case res.Status != record.Refused:
			return id, &res
		}
	}
}

// hasEntriesOf reports whether the stored lists (package settinglist), such as that of the tokens, contain
// the entries that a change writes. They do not if the change got the result of another request,
// which has generated its own secret or chosen another slot.
func (c *Call) hasEntriesOf(change *record.Change) bool {
	view, err := c.Admin.LocalView()
	if err != nil {
		return false
	}
	defer view.Close()

	return !slices.ContainsFunc(change.Ops, func(op record.Op) bool {
		isEntry := op.Kind == record.OpSetting && settinglist.KindOf(op.Type) != nil
		return isEntry && !bytes.Equal(view.Setting(op.Type), slices.Concat(op.Data...))
	})
}
