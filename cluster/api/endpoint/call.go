// Package endpoint contains what all HTTP handlers of a node share: the definition of a route, the
// state of a request (Call), views that are restricted by access rules, the submission of changes,
// and error responses.
//
// It must not depend on particular routes or on how callers are authenticated.
package endpoint

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/route"
)

// Limits of requests.
const (
	// maxBody is the maximum length of a request body in bytes. Larger zones are loaded by `eider
	// zone load`.
	maxBody = 4 << 20
	// readLeaderWait is the time to wait for a leader before a read. Without one, the response
	// shows the data of this node.
	readLeaderWait = 250 * time.Millisecond
	// WriteLeaderWait is the time to wait for a leader before a change. It is longer than an election,
	// and short enough for clients that time out after 5 s.
	WriteLeaderWait = 4500 * time.Millisecond
	// sendTimeout is the timeout for sending a part of a response.
	sendTimeout = 30 * time.Second
)

// Call is the state of one request.
type Call struct {
	*Env
	W        http.ResponseWriter
	R        *http.Request // its context has the caller, so that all changes are made on their behalf
	Received *http.Request // R without that caller, to authenticate it again
	Caller   operator.Caller
	bodyHash hash.Hash // hash of the body read so far

	Route     *Route
	bodyLimit int64 // maximum length of the body in bytes

	ReleaseSlot func() // releases the slot among the active requests
	Attempt     int    // number of times the change was rebuilt; each attempt has its own request ID

	servingNodes, laggingNodes []string         // after a change with wait=all: nodes that serve it, and those that do not yet
	secondaries                *SecondaryStatus // after a change with wait=secondaries

	expected          []expectedVersion // see ExpectVersion
	wholeZoneAttempts int               // number of calls of Backend.DoWhole
	isRepeated        bool              // see errRepeated

	// SkipsAliases makes an ALIAS that the rules of a limited caller do not allow a conflict of its
	// name, so that the other names of the change are applied.
	SkipsAliases bool

	// Omissions is added to the result of an undo or a rollback.
	Omissions history.Omissions
}

// AgreedTime returns the time on which the nodes agree, if the backend knows it.
func (env *Env) AgreedTime() time.Time {
	if env.Admin == nil {
		return time.Now()
	}
	return env.Admin.AgreedTime()
}

// WriteJSON sends v as the response.
func (c *Call) WriteJSON(status int, v any) error {
	if c.isRepeated {
		return errRepeated
	}
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	c.ExtendWriteDeadline()
	c.W.Header().Set("Content-Type", "application/json")
	c.W.WriteHeader(status)
	_, _ = c.W.Write(b) // ignore clients that have disconnected
	return nil
}

// NoContent sends an empty response.
func (c *Call) NoContent() error {
	c.W.WriteHeader(http.StatusNoContent)
	return nil
}

// ExtendWriteDeadline gives the client sendTimeout for the next part of the response.
func (c *Call) ExtendWriteDeadline() {
	_ = http.NewResponseController(c.W).SetWriteDeadline(time.Now().Add(sendTimeout)) // fails with a test recorder
}

// ReadJSON decodes the body, whatever its content type. The PowerDNS API ignores unknown members,
// since its clients send some. The Eider API rejects them: a misspelled member may be a condition,
// or limit an access rule.
func (c *Call) ReadJSON(v any) error {
	dec := json.NewDecoder(route.NewJSONReader(io.TeeReader(http.MaxBytesReader(c.W, c.R.Body, c.bodyLimit), c.bodyHash)))
	if isEiderAPI(c.R) {
		dec.DisallowUnknownFields()
	}
	err := dec.Decode(v)
	var tooLarge *http.MaxBytesError
	var wrongType *json.UnmarshalTypeError
	var syntax *json.SyntaxError
	var encoding *route.BodyError
	var httpErr *Error
	switch {
	case errors.As(err, &httpErr):
		return err
	case errors.As(err, &tooLarge):
		return Errorf(http.StatusRequestEntityTooLarge,
			"the body is longer than %d bytes; send it in parts, or load a zone by `eider zone load`", c.bodyLimit)
	case errors.As(err, &wrongType):
		err = fmt.Errorf("%s: unexpected JSON %s", cmp.Or(wrongType.Field, "the body"), wrongType.Value)
		return InvalidInput(operator.InField(wrongType.Field, err))
	case err != nil && strings.HasPrefix(err.Error(), "json: unknown field "):
		return Invalidf("unknown member %s; see %s/openapi.json", strings.TrimPrefix(err.Error(), "json: unknown field "), EiderPath)
	case errors.As(err, &syntax), errors.As(err, &encoding), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return Errorf(http.StatusBadRequest, "invalid JSON body: %v", err)
	case err != nil: // about a value
		return inputError(http.StatusBadRequest, err)
	case dec.More():
		return Errorf(http.StatusBadRequest, "unexpected data after the JSON body")
	}
	return nil
}

// Write sends a part of a long response. It extends the write deadline each time.
func (c *Call) Write(b []byte) (int, error) {
	c.ExtendWriteDeadline()
	return c.W.Write(b)
}
