package api

import (
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tokens"
)

// apiRoute is a route and its handler.
type apiRoute struct {
	route.Route
	handle         func(*call) error
	needsAdmin     bool // the handler uses Server.admin
	allowsVariants bool // accepts IDs of zone variants
}

// parameter is a query parameter.
type parameter = route.Parameter

// newRoute returns a route. in and out are values of the types of the request and response body.
func newRoute(method, path string, role tokens.Role, summary string, query []parameter, in, out any, status int, handle func(*call) error) *apiRoute {
	r := &apiRoute{Route: route.Route{Method: method, Path: path, Role: role, Sum: summary, Query: query, In: in, Out: out, Status: status}, handle: handle}
	if r.Takes(dryRun) {
		r.Preview = changeResult{}
	}
	return r
}

// allowRules also admits callers of role rules. checkPermission decides about their changes, and
// their views only contain the zones for which they have an access rule. Handlers of such routes
// must not reveal data from other sources than call.openView.
func (r *apiRoute) allowRules() *apiRoute {
	r.Ruled = true
	return r
}

// errUnsupported is the response of a Backend that is not an *admin.Server to newer routes.
var errUnsupported = httpErrorf(http.StatusNotFound, "Not Found: the backend of this node does not support this request")

// withAdmin marks a route whose handler uses Server.admin.
func (r *apiRoute) withAdmin() *apiRoute {
	r.needsAdmin = true
	return r
}

const (
	serverPath = "/api/v1/servers/{server}"
	zonesPath  = serverPath + "/zones"
	zonePath   = zonesPath + "/{zone}"
)

// allRoutes returns all routes. openapi.json is generated from them.
func (s *Server) allRoutes() []*apiRoute {
	const get, post, put, patch, del = http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete
	const open, read, admin = route.Open, tokens.Read, tokens.Admin
	includeRRsets := parameter{"rrsets", "true or false: include the RRsets"}
	return slices.Concat(s.eiderRoutes(), s.accessRoutes(), []*apiRoute{
		newRoute(get, "/api", open, "list versions of the PowerDNS API", nil, nil, []apiVersion{}, 200, s.getVersions),
		newRoute(get, "/api/v1", open, "show version 1 of the PowerDNS API", nil, nil, apiVersion{}, 200, s.getVersion),
		newRoute(get, "/api/docs", open, "this description in OpenAPI 3.1 format", nil, nil, nil, 200, s.getOpenAPI),
		newRoute(get, "/eider/v1/openapi.json", open, "this description in OpenAPI 3.1 format", nil, nil, nil, 200, s.getOpenAPI),

		newRoute(get, "/api/v1/servers", read, "list servers; there is only localhost", nil, nil, []serverInfo{}, 200, s.getServers).allowRules(),
		newRoute(get, serverPath, read, "show the server", nil, nil, serverInfo{}, 200, s.getServer).allowRules(),
		newRoute(get, serverPath+"/config", read, "list the settings of this node", nil, nil, []configSetting{}, 200, s.getConfig),
		newRoute(get, serverPath+"/statistics", read, "list statistics of this node", []parameter{{"statistic", "only the statistic with this name"}, {"includerings", "accepted without effect"}}, nil, []statistic{}, 200, s.getStatistics),
		newRoute(put, serverPath+"/cache/flush", admin, "accepted without effect; the server does not use a cache", []parameter{{"domain", "domain name"}}, nil, flushResult{}, 200, s.putFlush),
		newRoute(get, serverPath+"/search-data", read, "search records and zones", []parameter{{"q", "search text with the wildcards * and ?"}, {"max", "maximum number of results, 100 by default"}, {"object_type", "all, zone, record or comment"}}, nil, []searchResult{}, 200, s.getSearch).allowRules(),

		newRoute(get, zonesPath, read, "list all zones without their RRsets", []parameter{{"zone", "only the zone with this name"}, {"dnssec", "accepted without effect"}}, nil, []zoneInfo{}, 200, s.getZones).allowRules(),
		newRoute(post, zonesPath, admin, "create a zone", append([]parameter{includeRRsets}, writeQuery...), zoneBody{}, zoneFull{}, 201, s.postZone).allowVariants(),
		newRoute(get, zonePath, read, "show a zone with its RRsets", []parameter{includeRRsets, {"rrset_name", "only RRsets with this owner name"}, {"rrset_type", "only RRsets with this type"}, {"include_disabled", "false: omit disabled records"}}, nil, zoneFull{}, 200, s.getZone).allowRules().allowVariants(),
		newRoute(patch, zonePath, admin, "change RRsets in one transaction", writeQuery, patchBody{}, nil, 204, s.patchZone).allowRules().allowVariants(),
		newRoute(put, zonePath, admin, "change settings of a zone, or replace all of its RRsets", writeQuery, zoneBody{}, nil, 204, s.putZone).allowVariants(),
		newRoute(del, zonePath, admin, "delete a zone", writeQuery, nil, nil, 204, s.deleteZone).allowVariants(),
		newRoute(put, zonePath+"/notify", admin, "notify the secondaries of a zone", nil, nil, result{}, 200, s.putNotify).allowRules().allowVariants(),
		newRoute(put, zonePath+"/axfr-retrieve", admin, "transfer a secondary zone from its primaries now", nil, nil, result{}, 200, s.putRetrieve).allowVariants(),
		newRoute(put, zonePath+"/rectify", admin, "accepted without effect, since zones are always rectified", nil, nil, result{}, 200, s.putRectify).allowVariants(),
		newRoute(get, zonePath+"/export", read, "export a zone file, or with Accept: application/json an object with the member zone", nil, nil, nil, 200, s.getExport).allowRules().allowVariants(),
		newRoute(get, zonePath+"/metadata", read, "list the metadata of a zone: transfer permissions, servers to notify, and custom kinds (X-)", nil, nil, []metadata{}, 200, s.getAllMetadata).allowVariants(),
		newRoute(post, zonePath+"/metadata", admin, "add values to a kind of metadata", writeQuery, metadataBody{}, metadata{}, 201, s.postMetadata),
		newRoute(get, zonePath+"/metadata/{kind}", read, "show one kind of metadata", nil, nil, metadata{}, 200, s.getMetadata).allowVariants(),
		newRoute(put, zonePath+"/metadata/{kind}", admin, "replace the values of a kind of metadata", writeQuery, metadataBody{}, metadata{}, 200, s.putMetadata),
		newRoute(del, zonePath+"/metadata/{kind}", admin, "remove a kind of metadata", writeQuery, nil, nil, 204, s.deleteMetadata),

		newRoute(get, serverPath+"/views", read, "list the names of all views", nil, nil, viewNames{}, 200, s.getViewNames),
		newRoute(get, serverPath+"/views/{view}", read, "list the zones that a view contains", nil, nil, viewZones{}, 200, s.getViewZones),
		newRoute(post, serverPath+"/views/{view}", admin, "add a zone to a view; creates the view if necessary", writeQuery, viewZone{}, nil, 204, s.postViewZone),
		newRoute(del, serverPath+"/views/{view}/{zone}", admin, "remove a zone from a view, whose clients then get the default records", writeQuery, nil, nil, 204, s.deleteViewZone).allowVariants(),
		newRoute(get, serverPath+"/networks", read, "list client networks with their views", nil, nil, networkList{}, 200, s.getNetworks),
		newRoute(get, serverPath+"/networks/{ip}/{prefixlen}", read, "show the view of a client network", nil, nil, networkResponse{}, 200, s.getNetwork),
		newRoute(put, serverPath+"/networks/{ip}/{prefixlen}", admin, "assign a client network to a view; an empty name removes it", nil, networkBody{}, nil, 204, s.putNetwork),

		newRoute(get, serverPath+"/tsigkeys", admin, "list TSIG keys without their secrets", nil, nil, []tsigKey{}, 200, s.getKeys),
		newRoute(post, serverPath+"/tsigkeys", admin, "add a TSIG key", nil, tsigKeyBody{}, tsigKey{}, 201, s.postKey),
		newRoute(get, serverPath+"/tsigkeys/{id}", admin, "show a TSIG key with its secret", nil, nil, tsigKey{}, 200, s.getKey),
		newRoute(put, serverPath+"/tsigkeys/{id}", admin, "change the secret or algorithm of a TSIG key", nil, tsigKeyBody{}, tsigKey{}, 200, s.putKey),
		newRoute(del, serverPath+"/tsigkeys/{id}", admin, "remove an unused TSIG key", nil, nil, nil, 204, s.deleteKey),
		newRoute(get, zonePath+"/cryptokeys", read, "list the DNSSEC keys of a zone", nil, nil, []cryptoKey{}, 200, s.getCryptoKeys).allowVariants(),
		newRoute(post, zonePath+"/cryptokeys", admin, "enable DNSSEC for a zone", writeQuery, cryptoKeyBody{}, cryptoKey{}, 201, s.postCryptoKey),
		newRoute(get, zonePath+"/cryptokeys/{id}", read, "show a DNSSEC key of a zone", nil, nil, cryptoKey{}, 200, s.getCryptoKey).allowVariants(),
		newRoute(put, zonePath+"/cryptokeys/{id}", admin, "accept unchanged data; the cluster controls key rollovers", nil, cryptoKeyBody{}, nil, 204, s.putCryptoKey),
		newRoute(del, zonePath+"/cryptokeys/{id}", admin, "disable DNSSEC for a zone; signatures stay until no resolver expects them", writeQuery, nil, nil, 204, s.deleteCryptoKey),
	})
}
