package api

import (
	"net/http"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tokens"
)

// accessRoutes returns the routes for sessions, tokens, users, access rules and TSIG keys.
func (s *Server) accessRoutes() []*apiRoute {
	const get, post, del = http.MethodGet, http.MethodPost, http.MethodDelete
	const open, all = route.Open, tokens.Admin
	return []*apiRoute{
		newRoute(get, "/eider/v1/session", route.Anyone, "show the current user and their permissions", nil, nil, sessionBody{}, 200, s.getSession),
		newRoute(post, "/eider/v1/session", open, "sign in; the response sets a cookie that is valid on every node for 12 hours", nil, route.Body{Of: signInBody{}, Max: maxSignIn}, sessionBody{}, 200, s.postSession),
		newRoute(del, "/eider/v1/session", open, "sign out and end the session on all nodes", nil, nil, nil, 204, s.deleteSession),
		newRoute(get, eiderPath+"/sessions", route.Anyone, "list your browser sessions, newest first; administrators get those of all users", nil, nil, []admin.BrowserSession{}, 200, s.getSessions).withAdmin(),
		newRoute(del, eiderPath+"/sessions/{id}", route.Anyone, "end a browser session on all nodes", nil, nil, nil, 204, s.endSession).withAdmin(),

		newRoute(get, signInPath, open, "list sign-in methods other than passwords, tokens and links", nil, nil, signInMethods{}, 200, s.getSignInMethods),
		newRoute(get, openIDPath, open, "redirect the browser to the OpenID provider", []parameter{{redirectedParam, "1: the browser was redirected to the external URL"}}, nil, nil, 302, s.startOpenID),
		newRoute(get, openIDCallbackPath, open, "complete a sign-in at the OpenID provider", []parameter{{"code", "authorization code"}, {"state", "state of the sign-in"}, {"error", "error code of the provider"}}, nil, nil, 302, s.finishOpenID).withAdmin(),

		newRoute(get, eiderPath+"/account/factor", route.Anyone, "generate a secret for a new second factor; it is not stored yet", nil, nil, factorEnrollment{}, 200, s.getFactor).withAdmin(),
		newRoute(post, eiderPath+"/account/factor", route.Anyone, "enable the second factor of the current user; only this response contains the recovery codes", nil, factorBody{}, recoveryCodes{}, 200, s.postFactor).withAdmin(),
		newRoute(post, eiderPath+"/account/factor/remove", route.Anyone, "disable the second factor of the current user", nil, factorBody{}, nil, 204, s.removeFactor).withAdmin(),

		newRoute(get, eiderPath+"/may", all, "list who can change an RRset", []parameter{{"name", "owner name with the final dot"}, {"type", "record type"}}, nil, rrsetPermissions{}, 200, s.getRRsetPermissions),
		listRoute(eiderPath+"/rules", tokens.Read, "list access rules", Backend.Rules),
		actionRoute(post, eiderPath+"/rules", "add an access rule", 201, addRule),
		actionRoute(del, eiderPath+"/rules/{id}", "remove an access rule", 204, removeRule),
		listRoute(eiderPath+"/tokens", all, "list tokens without their secrets", Backend.Tokens),
		actionRoute(post, eiderPath+"/tokens", "create a token; only this response contains its secret", 201, addToken),
		actionRoute(del, eiderPath+"/tokens/{name}", "remove a token", 204, removeToken),
		listRoute(eiderPath+"/people", all, "list users", Backend.People),
		actionRoute(post, eiderPath+"/people", "add a user; the response contains the link for setting their password", 201, addUser),
		actionRoute(post, eiderPath+"/people/{name}/reset", "remove a user's password and end their sessions; the response contains the link for setting a new one", 200, resetUser),
		actionRoute(del, eiderPath+"/people/{name}", "remove a user", 204, removeUser),
		actionRoute(del, eiderPath+"/people/{name}/factor", "remove the second factor of a user who has lost it", 200, removeLostFactor).withAdmin(),

		listRoute(eiderPath+"/keys", tokens.Read, "list TSIG keys without their secrets", Backend.Keys),
		actionRoute(post, eiderPath+"/keys", "add a TSIG key; a missing secret is generated", 201, addKey),
		actionRoute(get, eiderPath+"/keys/{id}", "show a TSIG key with its secret", 200, showKey),
		actionRoute(del, eiderPath+"/keys/{id}", "remove an unused TSIG key", 204, removeKey),
	}
}
