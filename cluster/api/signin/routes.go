// Package signin identifies the callers of HTTP requests, and provides the routes for browser
// sessions, OpenID Connect and second factors.
//
// It handles headers, cookies and redirects. admin.Server verifies the credentials.
package signin

import (
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/route"
)

// Routes returns the routes for browser sessions, OpenID Connect and second factors.
func Routes() []*endpoint.Route {
	const get, post, del = http.MethodGet, http.MethodPost, http.MethodDelete
	const noAuth = route.NoAuth
	return []*endpoint.Route{
		endpoint.NewRoute(get, "/eider/v1/session", route.AnyRole, "show the current user and their permissions",
			nil, nil, sessionBody{}, 200, getSession),
		endpoint.NewRoute(post, "/eider/v1/session", noAuth, "sign in; the response sets a cookie that is valid on every node for 12 hours",
			nil, route.Body{Of: signInBody{}, Max: maxSignInBody}, sessionBody{}, 200, postSession),
		endpoint.NewRoute(del, "/eider/v1/session", noAuth, "sign out and end the session on all nodes", nil, nil, nil, 204, deleteSession),
		endpoint.Handle(client.RouteSessions.Route, getSessions),
		endpoint.Handle(client.RouteEndSession.Route, endSession),

		endpoint.NewRoute(get, signInPath, noAuth, "list sign-in methods other than passwords, tokens and links",
			nil, nil, signInMethods{}, 200, getSignInMethods),
		endpoint.NewRoute(get, openIDPath, noAuth, "redirect the browser to the OpenID provider",
			[]endpoint.Parameter{{redirectedParam, "1: the browser was redirected to the external URL"}}, nil, nil,
			302, startOpenID).AllowAnyQuery(),
		endpoint.NewRoute(get, openIDCallbackPath, noAuth, "complete a sign-in at the OpenID provider", []endpoint.Parameter{
			{"code", "authorization code"},
			{"state", "state of the sign-in"},
			{"error", "error code of the provider"},
		}, nil, nil, 302, finishOpenID).AllowAnyQuery(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/account/factor", route.AnyRole,
			"generate a secret for a new second factor; it is not stored yet", nil, nil, factorEnrollment{}, 200, getFactor),
		endpoint.NewRoute(post, endpoint.EiderPath+"/account/factor", route.AnyRole,
			"enable the second factor of the current user; only this response contains the recovery codes",
			nil, factorBody{}, recoveryCodes{}, 200, postFactor),
		endpoint.NewRoute(post, endpoint.EiderPath+"/account/factor/remove", route.AnyRole,
			"disable the second factor of the current user", nil, factorBody{}, nil, 204, removeFactor),
	}
}
