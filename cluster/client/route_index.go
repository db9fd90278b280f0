package client

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/eider-dns/eider/cluster/operator/route"
)

// routeIndex finds a property of a route by the URL of a request, since Call and Client.Request
// accept any path. The declarations of the routes fill it while the package is initialized.
type routeIndex[T any] struct {
	entries []routeEntry[T]
}

type routeEntry[T any] struct {
	route    *route.Route
	property T
}

// add records the property of a route.
func (idx *routeIndex[T]) add(r *route.Route, property T) {
	idx.entries = append(idx.entries, routeEntry[T]{r, property})
}

// find returns the property of the route that a node would select for a request. A mux makes that
// selection. It gets only the few routes that may match, since one with all routes would delay the
// start of every command.
func (idx *routeIndex[T]) find(method string, u *url.URL) (property T, ok bool) {
	var mux http.ServeMux
	byPattern := map[string]T{}
	for _, entry := range idx.entries {
		if mayMatch(entry.route, method, u.Path) {
			mux.Handle(entry.route.Pattern(), http.NotFoundHandler())
			byPattern[entry.route.Pattern()] = entry.property
		}
	}

	_, pattern := mux.Handler(&http.Request{Method: method, URL: u})
	property, ok = byPattern[pattern]
	return property, ok
}

// mayMatch reports whether a request has the method of a route, and the parts of its path before the
// first and after the last wildcard.
func mayMatch(r *route.Route, method, path string) bool {
	if r.Method != method && !isRead(method) { // a route for GET also serves HEAD
		return false
	}

	start, _, _ := strings.Cut(r.Path, "{")
	end := r.Path[strings.LastIndexByte(r.Path, '}')+1:]
	return strings.HasPrefix(path, start) && strings.Contains(path, end)
}
