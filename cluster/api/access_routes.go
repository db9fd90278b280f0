package api

import (
	"net/http"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/callers"
)

// accessRoutes returns the routes for tokens, users, access rules, keytabs and TSIG keys.
func (s *Server) accessRoutes() []*endpoint.Route {
	const get, post, del, adminRole = http.MethodGet, http.MethodPost, http.MethodDelete, callers.Admin
	return []*endpoint.Route{
		endpoint.NewRoute(get, endpoint.EiderPath+"/may", adminRole, "list who can change an RRset",
			[]endpoint.Parameter{{"name", "owner name with the final dot"}, {"type", "record type"}},
			nil, rrsetPermissions{}, 200, getRRsetPermissions).SkipLeaderCheck(),
		listRoute(endpoint.EiderPath+"/rules", callers.Read, "list access rules", (*admin.Server).Rules),
		listRoute(endpoint.EiderPath+"/connect", callers.Read, "list the kinds of clients that can be connected", listClients),
		connectRoute(),
		declaredAction(client.RouteDisconnect, disconnectClient).WithSandbox().WithConsent(),
		endpoint.Handle(client.RouteDeclared.Route, getDeclared).AllowRepeated("zone"),
		endpoint.Handle(client.RouteEditDeclared.Route, postDeclared),
		addRuleRoute(),
		declaredAction(client.RouteImportRules, importRules).WithConsent(),
		replaceRuleRoute(),
		removeRuleRoute("/rules/{id}", "remove an access rule"),
		removeRuleRoute("/rules/{id}/zones/{zone}", "remove a zone from an access rule, and the rule with its last zone"),
		listRoute(endpoint.EiderPath+"/tokens", adminRole, "list tokens without their secrets", (*admin.Server).Tokens),
		previewedRoute(post, endpoint.EiderPath+"/tokens",
			"create a token; only this response contains its secret", 201, addToken).WithConsent(),
		declaredAction(client.RouteRotateToken, rotateToken).WithSandbox(),
		previewedRoute(del, endpoint.EiderPath+"/tokens/{name}", "remove a token", 204, removeToken),
		listRoute(endpoint.EiderPath+"/people", adminRole, "list users", (*admin.Server).Users),
		previewedRoute(post, endpoint.EiderPath+"/people",
			"add a user; the response contains the link for setting their password", 201, addUser).WithConsent(),
		previewedRoute(post, endpoint.EiderPath+"/people/{name}/reset",
			"remove a user's password and end their sessions; the response contains the link for setting a new one", 200, resetUser),
		declaredAction(client.RouteSetRole, setUserRole).WithSandbox(),
		previewedRoute(del, endpoint.EiderPath+"/people/{name}", "remove a user", 204, removeUser),
		declaredAction(client.RouteRemoveFactor, removeLostFactor).WithSandbox(),

		endpoint.Handle(client.RouteRevocations.Route, endpoint.OnView(getRevocations)),
		declaredAction(client.RouteRevoke, revokeCertificate),
		endpoint.Handle(client.RouteNodeCertificates.Route, endpoint.OnView(getNodeCertificates)),
		declaredAction(client.RouteRevokeNodeCertificates, revokeNodeCertificates),

		endpoint.Handle(client.RouteKeytabs.Route, endpoint.OnView(getKeytabs)),
		declaredAction(client.RouteImportKeytab, importKeytab),
		declaredAction(client.RouteRemoveKeytab, removeKeytab),

		endpoint.Handle(client.RouteStolenKeys.Route, endpoint.OnView(getStolenKeys)),
		declaredAction(client.RouteAcceptStolenKeys, acceptStolenKeys),

		listRoute(endpoint.EiderPath+"/keys", callers.Read, "list TSIG keys without their secrets", s.listKeys),
		previewedRoute(post, endpoint.EiderPath+"/keys", "add a TSIG key; a missing secret is generated", 201, addKey).WithConsent(),
		declaredAction(client.RouteImportKeys, importKeys).WithConsent(),
		actionRoute(get, endpoint.EiderPath+"/keys/{id}", "show a TSIG key with its secret", 200, showKey),
		previewedRoute(post, endpoint.EiderPath+"/keys/{id}/rotate",
			"replace the secret of a TSIG key; by default with a generated one for its algorithm", 200, rotateKey),
		previewedRoute(del, endpoint.EiderPath+"/keys/{id}", "remove an unused TSIG key", 204, removeKey),
	}
}
