package route

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/operator/callers"
)

// Object is a JSON object.
type Object = map[string]any

// DocumentInfo contains general information for an OpenAPI document.
type DocumentInfo struct {
	Text, Version string
	Failure       any    // value of the type of all error responses
	Security      Object // OpenAPI security schemes by name; nil: no authentication

	// Headers returns the optional headers of the request and the response of a route. It may be nil.
	Headers func(*Route) (request, response []Parameter)
}

// OpenAPI returns an OpenAPI 3.1 document for routes and the types of their bodies.
func OpenAPI(info DocumentInfo, routes []*Route) []byte {
	s := schemas{byName: Object{}, goTypes: map[string]string{}}
	paths := Object{}
	failure := Object{
		"description": "error; nothing was changed unless the text says otherwise",
		"content":     s.content(info.Failure, Responses),
	}

	for _, r := range routes {
		methods, _ := paths[r.Path].(Object)
		if methods == nil {
			methods = Object{}
			paths[r.Path] = methods
		}

		op := s.operation(r)
		if info.Headers != nil {
			request, response := info.Headers(r)
			addHeaders(op, request, response)
		}
		op["responses"].(Object)["default"] = failure
		if info.Security != nil && r.Role == NoAuth {
			op["security"] = []any{}
		}
		methods[strings.ToLower(r.Method)] = op
	}

	out := Object{
		"openapi":    "3.1.0",
		"info":       Object{"title": "Eider", "version": info.Version, "description": info.Text},
		"paths":      paths,
		"components": Object{"schemas": s.byName},
	}
	if info.Security != nil {
		out["components"].(Object)["securitySchemes"] = info.Security
		options := []any{}
		for _, name := range slices.Sorted(maps.Keys(info.Security)) {
			options = append(options, Object{name: []any{}})
		}
		out["security"] = options
	}

	b, err := json.Marshal(out)
	if err != nil {
		panic(err) // contains only strings, numbers and maps
	}
	return b
}

// operation describes a route.
func (s schemas) operation(r *Route) Object {
	response := Object{"description": http.StatusText(r.Status)}
	if r.Out != nil {
		response["content"] = s.content(r.Out, Responses)
	}
	responses := Object{strconv.Itoa(r.Status): response}
	if r.Preview != nil && reflect.TypeOf(r.Preview) != reflect.TypeOf(r.Out) {
		preview := s.value(r.Preview, Responses)
		if r.Status == http.StatusOK {
			preview = Object{"anyOf": []any{s.value(r.Out, Responses), preview}}
		}
		responses["200"] = Object{
			"description": "with dry_run=1: the expected result",
			"content":     Object{typeJSON: Object{"schema": preview}},
		}
	}
	op := Object{"summary": r.Summary, "operationId": operationID(r), "parameters": parameters(r), "responses": responses}
	if r.In != nil {
		body := Object{"required": true, "content": s.content(r.In, Requests)}
		if limit := r.BodyLimit(0); limit > 0 {
			body["description"] = fmt.Sprintf("at most %d bytes", limit)
		}
		op["requestBody"] = body
	}
	if r.Role != NoAuth {
		op["description"] = "Requires " + describeRoles(r.Roles()) + "."
	}
	return op
}

const typeJSON, typeJSONLines = "application/json", "application/x-ndjson"

// content describes a body.
func (s schemas) content(v any, direction Direction) Object {
	b, isBody := v.(Body)
	if !isBody {
		return Object{typeJSON: Object{"schema": s.value(v, direction)}}
	}
	kind := typeJSON
	if b.Lines {
		kind = typeJSONLines
	}
	kind = cmp.Or(b.Type, kind)
	var schema Object
	switch {
	case b.Last != nil:
		schema = Object{"anyOf": []any{s.value(b.Of, direction), s.value(b.Last, direction)}}
	case b.Of != nil:
		schema = s.value(b.Of, direction)
	case kind == typeJSON:
		schema = Object{"type": "object"}
	case strings.HasPrefix(kind, "text/"):
		schema = Object{"type": "string"}
	default:
		schema = Object{"type": "string", "format": "binary"}
	}
	out := Object{kind: Object{"schema": schema}}
	if b.JSON != nil {
		out[typeJSON] = Object{"schema": s.value(b.JSON, direction)}
	}
	return out
}

// addHeaders adds headers to an operation and its responses.
func addHeaders(op Object, request, response []Parameter) {
	text := Object{"type": "string"}
	headers := Object{}
	for _, h := range request {
		op["parameters"] = append(op["parameters"].([]any), Object{"name": h[0], "in": "header", "description": h[1], "schema": text})
	}
	for _, h := range response {
		headers[h[0]] = Object{"description": h[1], "schema": text}
	}
	for _, r := range op["responses"].(Object) {
		r.(Object)["headers"] = headers
	}
}

// describeRoles names the tokens that have one of the roles.
func describeRoles(roles []callers.Role) string {
	if len(roles) > 1 {
		return describeRoles(roles[:1]) + ", or one of role rules if access rules allow it"
	}
	switch role := roles[0]; role {
	case AnyRole:
		return "any token"
	case callers.Admin:
		return "a token of role admin"
	default:
		return "a token of role " + string(role) + " or admin"
	}
}

// operationID returns a unique name for a route.
func operationID(r *Route) string {
	words := []string{strings.ToLower(r.Method)}
	for part := range strings.SplitSeq(strings.TrimPrefix(r.Path, "/"), "/") {
		words = append(words, strings.Trim(part, "{}"))
	}
	return strings.Join(words, "-")
}

func parameters(r *Route) []any {
	out := []any{}
	for part := range strings.SplitSeq(r.Path, "/") {
		if name := strings.Trim(part, "{}"); name != part {
			out = append(out, Object{"name": name, "in": "path", "required": true, "schema": Object{"type": "string"}})
		}
	}
	for _, p := range r.Query {
		out = append(out, Object{"name": p[0], "in": "query", "description": p[1], "schema": Object{"type": "string"}})
	}
	return out
}
