package endpoint

import (
	"net/http"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tokens"
)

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
	isZoneChange := r.HasParameter("wait")
	if isZoneChange || r.Method == http.MethodGet && strings.Contains(r.Path, "{zone}") {
		response = append(response, Parameter{"ETag", "serial of the zone, if the response shows or previews its content"})
	}
	switch {
	case r.Role == route.NoAuth:
	case r.Method == http.MethodGet:
		response = append(response, Parameter{"Eider-Stale", "age of the data in seconds, if no leader has confirmed it"})
	case r.Role == tokens.Admin:
		request = append(request, Parameter{client.ReasonHeader, "one line of UTF-8 for the history"})
		response = append(response, Parameter{"Eider-Warning", "notes and likely mistakes"})
	}
	if isEider := strings.HasPrefix(r.Path, EiderPath); isEider && r.isOnce || !isEider && isZoneChange {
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
