package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/route"
)

// EiderPath is the path prefix of the Eider API.
const EiderPath = "/eider/v1"

const post, put, del = http.MethodPost, http.MethodPut, http.MethodDelete

// NoBody is the type of an empty request or response body.
type NoBody struct{}

// JSONRoute is a route with a request of type In and a JSON response of type Out. The request is JSON,
// too, unless In is []byte. The server and all clients share the Route; it must not be modified.
type JSONRoute[In, Out any] struct{ *route.Route }

// action declares a route below EiderPath for administrators.
func action[In, Out any](method, path, summary string, q ...parameter) JSONRoute[In, Out] {
	r := &route.Route{
		Method: method, Path: EiderPath + path, Role: adminRole, Summary: summary, Query: q,
		In: bodyOf[In](), Out: bodyOf[Out](), Status: http.StatusOK,
	}
	if r.Out == nil {
		r.Status = http.StatusNoContent
	}
	return JSONRoute[In, Out]{r}
}

// bodyOf returns the description of a body of type T in a route.Route: its zero value, or nil for NoBody.
func bodyOf[T any]() any {
	if v := any(*new(T)); v != any(NoBody{}) {
		return v
	}
	return nil
}

// read declares a GET route below EiderPath for the role read.
func read[Out any](path, summary string, q ...parameter) JSONRoute[NoBody, Out] {
	return action[NoBody, Out](http.MethodGet, path, summary, q...).withRole(readRole)
}

// removal declares an action that deletes an item.
func removal(path, summary string) JSONRoute[NoBody, NoBody] {
	return action[NoBody, NoBody](del, path, summary)
}

// upload declares an action that replaces a file.
func upload[Out any](path, summary string, maxBytes int64) JSONRoute[[]byte, Out] {
	r := action[[]byte, Out](put, path, summary)
	r.In = route.Body{Type: "application/octet-stream", Max: maxBytes}
	return r
}

func (r JSONRoute[In, Out]) withRole(role callers.Role) JSONRoute[In, Out] {
	r.Role = role
	return r
}

// withMaxBody sets the maximum size of the request body in bytes.
func (r JSONRoute[In, Out]) withMaxBody(maxBytes int64) JSONRoute[In, Out] {
	r.In = route.Body{Of: *new(In), Max: maxBytes}
	return r
}

// oneChange marks a route whose requests may move to another node, since they make one change. Further
// changes must be safe to repeat and use operator.WithoutRequest. For lost, see repeatRule.
func (r JSONRoute[In, Out]) oneChange(lost string) JSONRoute[In, Out] {
	return r.repeated(func(*url.URL) repeatRule { return repeatRule{byRequest, lost} })
}

// repeated sets the treatment of a request whose node fails.
func (r JSONRoute[In, Out]) repeated(rule func(*url.URL) repeatRule) JSONRoute[In, Out] {
	repeatRules.add(r.Route, rule)
	return r
}

// Call sends a request to the route. params contains the parameters of the path and of the query.
func (r JSONRoute[In, Out]) Call(ctx context.Context, c *Client, params url.Values, in In) (Out, error) {
	switch in := any(in).(type) {
	case NoBody:
		return callEncoded[Out](ctx, c, r.Method, r.URL(params), nil)
	case []byte:
		return callEncoded[Out](ctx, c, r.Method, r.URL(params), in)
	}
	return Call[Out](ctx, c, r.Method, r.URL(params), in)
}

// Call sends a request and decodes the JSON response. path includes the query string; in is the
// request body to encode, or nil. For a declared route, use JSONRoute.Call.
func Call[Out any](ctx context.Context, c *Client, method, path string, in any) (out Out, err error) {
	var body []byte
	if in != nil {
		if body, err = route.MarshalValidUTF8(in); err != nil {
			return out, err
		}
	}
	return callEncoded[Out](ctx, c, method, path, body)
}

// callEncoded sends an encoded body and decodes the JSON response.
func callEncoded[Out any](ctx context.Context, c *Client, method, path string, body []byte) (out Out, err error) {
	resp, err := c.request(ctx, ruleFor(method, path), method, path, body)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()

	if resp.StatusCode == http.StatusNoContent {
		return out, nil
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxResponseBody)).Decode(&out); err != nil {
		return out, fmt.Errorf("reading the node's response: %w", err)
	}
	return out, nil
}
