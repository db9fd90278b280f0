package client

import (
	"net/http"
	"net/url"

	"github.com/eider-dns/eider/cluster/route"
)

// routeIndex finds a property of a route by the URL of a request, since Call and Client.Request
// accept any path. The declarations of the routes fill it while the package is initialized.
type routeIndex[T any] struct {
	mux       http.ServeMux
	byPattern map[string]T
}

func (x *routeIndex[T]) add(r *route.Route, property T) {
	if x.byPattern == nil {
		x.byPattern = map[string]T{}
	}
	x.mux.Handle(r.Pattern(), http.NotFoundHandler())
	x.byPattern[r.Pattern()] = property
}

func (x *routeIndex[T]) find(method string, u *url.URL) (property T, ok bool) {
	_, pattern := x.mux.Handler(&http.Request{Method: method, URL: u})
	property, ok = x.byPattern[pattern]
	return property, ok
}
