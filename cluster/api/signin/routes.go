// Package signin identifies the callers of HTTP requests, and provides the routes for browser
// sessions, OpenID Connect and second factors.
//
// It handles headers, cookies and redirects. admin.Server verifies the credentials.
package signin

import (
	"net/http"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/route"
)

// Routes returns the routes for browser sessions, OpenID Connect and second factors.
func Routes() []*endpoint.Route {
	const get, post, del = http.MethodGet, http.MethodPost, http.MethodDelete
	const open = route.Open
	return []*endpoint.Route{
		endpoint.NewRoute(get, "/eider/v1/session", route.Anyone, "show the current user and their permissions", nil, nil, sessionBody{}, 200, getSession),
		endpoint.NewRoute(post, "/eider/v1/session", open, "sign in; the response sets a cookie that is valid on every node for 12 hours", nil, route.Body{Of: signInBody{}, Max: maxSignIn}, sessionBody{}, 200, postSession),
		endpoint.NewRoute(del, "/eider/v1/session", open, "sign out and end the session on all nodes", nil, nil, nil, 204, deleteSession),
		endpoint.NewRoute(get, endpoint.EiderPath+"/sessions", route.Anyone, "list your browser sessions, newest first; administrators get those of all users", nil, nil, []accounts.BrowserSession{}, 200, getSessions).WithAdmin(),
		endpoint.NewRoute(del, endpoint.EiderPath+"/sessions/{id}", route.Anyone, "end a browser session on all nodes", nil, nil, nil, 204, endSession).WithAdmin(),

		endpoint.NewRoute(get, signInPath, open, "list sign-in methods other than passwords, tokens and links", nil, nil, signInMethods{}, 200, getSignInMethods),
		endpoint.NewRoute(get, openIDPath, open, "redirect the browser to the OpenID provider", []endpoint.Parameter{{redirectedParam, "1: the browser was redirected to the external URL"}}, nil, nil, 302, startOpenID),
		endpoint.NewRoute(get, openIDCallbackPath, open, "complete a sign-in at the OpenID provider", []endpoint.Parameter{{"code", "authorization code"}, {"state", "state of the sign-in"}, {"error", "error code of the provider"}}, nil, nil, 302, finishOpenID).WithAdmin(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/account/factor", route.Anyone, "generate a secret for a new second factor; it is not stored yet", nil, nil, factorEnrollment{}, 200, getFactor).WithAdmin(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/account/factor", route.Anyone, "enable the second factor of the current user; only this response contains the recovery codes", nil, factorBody{}, recoveryCodes{}, 200, postFactor).WithAdmin(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/account/factor/remove", route.Anyone, "disable the second factor of the current user", nil, factorBody{}, nil, 204, removeFactor).WithAdmin(),
	}
}
