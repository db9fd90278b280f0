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
	"unicode/utf8"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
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

// Call is the state of one request. It is not safe for concurrent use.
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
	wholeZoneAttempts int               // number of calls of admin.Server.DoWhole
	isRepeated        bool              // see errRepeated

	leases      ownLeases // see RequestLease
	ownWarnings []string  // see WarnCaller

	// SkipsAliases makes an ALIAS that the rules of a limited caller do not allow a conflict of its
	// name, so that the other names of the change are applied.
	SkipsAliases bool

	// Omissions is added to the result of an undo or a rollback.
	Omissions history.Omissions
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
		return Errorf(http.StatusRequestEntityTooLarge, "the body is longer than %d bytes; %s", c.bodyLimit, partsOrUpload)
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

// WithHeader declares a request header that the handler reads itself.
func (r *Route) WithHeader(h Parameter) *Route {
	r.headers = append(r.headers, h)
	return r
}

// IdempotencyKey describes the header that Call.Submit and Route.Once honor.
var IdempotencyKey = Parameter{idempotencyHeader, "any text of at most 255 bytes; a repeated request with it is applied only once"}

// Headers returns the optional headers of the request and the response, for the OpenAPI document.
func (r *Route) Headers() (request, response []Parameter) {
	request = append(request, r.headers...)
	isZoneChange := r.HasParameter("wait") // one of ChangeParameters
	if isZoneChange || (r.Method == http.MethodGet && strings.Contains(r.Path, "{zone}")) {
		response = append(response, Parameter{"ETag", "serial of the zone, if the response shows or previews its content"})
	}

	switch {
	case r.Role == route.NoAuth: // has none of these headers
	case r.Method == http.MethodGet:
		response = append(response, Parameter{"Eider-Stale", "age of the data in seconds, if no leader has confirmed it"})
	case r.Role == callers.Admin:
		request = append(request, Parameter{client.ReasonHeader, "one line of UTF-8 for the history"})
		response = append(response, Parameter{"Eider-Warning", "notes and likely mistakes"})
	}

	listsWarnings := isZoneChange
	if strings.HasPrefix(r.Path, EiderPath) {
		listsWarnings = r.isOnce
	}
	if listsWarnings {
		response = append(response, Parameter{operator.WarningsHeader, "warnings as a JSON array of strings"})
	}

	if isZoneChange || r.isOnce {
		request = append(request, IdempotencyKey)
	}
	if isZoneChange {
		request = append(request, Parameter{"If-Match", "serial that the zone must still have, as in its ETag"})
		response = append(response,
			Parameter{"Eider-Serving", "with wait=all: nodes that serve the change"},
			Parameter{"Eider-Behind", "with wait=all: nodes that do not serve it yet"},
			Parameter{"Eider-Arrived", "with wait=secondaries: true if all of them have the change"})
	}
	return request, response
}

// Reason returns the reason to store with a change: its own, followed by the header Eider-Reason,
// on one line. If the history cannot keep the whole text, it adds a warning to the response.
func (c *Call) Reason(change record.Change) (string, error) {
	header := c.R.Header.Get(client.ReasonHeader)
	if !utf8.ValidString(header) {
		return "", Errorf(http.StatusBadRequest, "Eider-Reason: the text is not valid UTF-8; convert it, or send only ASCII")
	}

	c.Caller.Reason = "" // the result includes the header
	reason := record.JoinReasons(change.Reason, header)
	if len(reason) > operator.MaxUserReason {
		c.SetWarning(fmt.Sprintf("the reason has %d bytes; the history keeps only the first %d", len(reason), operator.MaxUserReason))
	}

	return operator.UserReason(reason), nil
}
