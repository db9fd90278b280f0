package client

import (
	"net/http"
	"net/url"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRouteIndexSelectsLikeAMuxWithAllRoutes(t *testing.T) {
	var mux http.ServeMux
	var patterns routeIndex[string]
	for _, entry := range repeatRules.entries {
		mux.Handle(entry.route.Pattern(), http.NotFoundHandler())
		patterns.add(entry.route, entry.route.Pattern())
	}

	wildcard := regexp.MustCompile(`{[^}]*}`)
	methods := []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}
	for _, entry := range repeatRules.entries {
		for _, end := range []string{"", "x", "/more"} {
			u, err := url.Parse(wildcard.ReplaceAllString(entry.route.Path, "0%2F25.example") + end)
			require.NoError(t, err)

			for _, method := range methods {
				_, want := mux.Handler(&http.Request{Method: method, URL: u})
				got, _ := patterns.find(method, u)
				assert.Equal(t, want, got, "%s %s", method, u)
			}
		}
	}
}
