// Package powerdns implements the PowerDNS API v1, so that PowerDNS clients work with any node.
//
// It translates between the model of PowerDNS and the records and settings of the store. Changes
// are submitted by package endpoint.
package powerdns

import (
	"net/http"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/operator/route"
)

const (
	serverPath = "/api/v1/servers/{server}"
	zonesPath  = serverPath + "/zones"
	zonePath   = zonesPath + "/{zone}"
)

// server contains the state of the routes that have any.
type server struct {
	started    time.Time
	searchSlot *fairshare.Pool // one search at a time
}

// Routes returns the routes of the PowerDNS API for one server.
func Routes() []*endpoint.Route {
	s := &server{started: time.Now(), searchSlot: fairshare.NewPool(1, maxWaitingSearches)}
	const get, post, put, patch, del = http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete
	const open, read, admin = route.NoAuth, callers.Read, callers.Admin
	includeRRsets := endpoint.Parameter{"rrsets", "true or false: include the RRsets"}
	return []*endpoint.Route{
		endpoint.NewRoute(get, "/api", open, "list versions of the PowerDNS API", nil, nil, []apiVersion{}, 200, getVersions),
		endpoint.NewRoute(get, "/api/v1", open, "show version 1 of the PowerDNS API", nil, nil, apiVersion{}, 200, getVersion),

		endpoint.NewRoute(get, "/api/v1/servers", read, "list servers; there is only localhost", nil, nil,
			[]serverInfo{}, 200, getServers).AllowRules(),
		endpoint.NewRoute(get, serverPath, read, "show the server", nil, nil, serverInfo{}, 200, getServer).AllowRules(),
		endpoint.NewRoute(get, serverPath+"/config", read, "list the settings of this node", nil, nil, []configSetting{}, 200, getConfig),
		endpoint.NewRoute(get, serverPath+"/statistics", read, "list statistics of this node",
			[]endpoint.Parameter{{"statistic", "only the statistic with this name"}, {"includerings", "accepted without effect"}},
			nil, []statistic{}, 200, s.getStatistics),
		endpoint.NewRoute(put, serverPath+"/cache/flush", admin, "accepted without effect; the server does not use a cache",
			[]endpoint.Parameter{{"domain", "domain name"}}, nil, flushResult{}, 200, putFlush).SkipLeaderCheck(),
		endpoint.NewRoute(get, serverPath+"/search-data", read, "search records and zones", []endpoint.Parameter{
			{"q", "search text with the wildcards * and ?"},
			{"max", "maximum number of results, 100 by default"},
			{"object_type", "all, zone, record or comment"},
		}, nil, []searchResult{}, 200, s.getSearch).AllowRules(),

		endpoint.NewRoute(get, zonesPath, read, "list all zones without their RRsets",
			[]endpoint.Parameter{{"zone", "only the zone with this name"}, {"dnssec", "accepted without effect"}},
			nil, []zoneInfo{}, 200, endpoint.OnView(getZones)).AllowRules(),
		endpoint.NewRoute(post, zonesPath, admin, "create a zone",
			append([]endpoint.Parameter{includeRRsets}, endpoint.ChangeParameters...), zoneBody{}, zoneFull{}, 201,
			postZone).AllowVariants(checkVariant),
		endpoint.NewRoute(get, zonePath, read, "show a zone with its RRsets", []endpoint.Parameter{
			includeRRsets,
			{"rrset_name", "only RRsets with this owner name"},
			{"rrset_type", "only RRsets with this type"},
			{"include_disabled", "false: omit disabled records"},
		}, nil, zoneFull{}, 200, endpoint.OnZone(getZone)).AllowRules().AllowVariants(checkVariant),
		endpoint.NewRoute(patch, zonePath, admin, "change RRsets in one transaction", endpoint.ChangeParameters,
			patchBody{}, nil, 204, patchZone).AllowRules().AllowVariants(checkVariant),
		endpoint.NewRoute(put, zonePath, admin, "change settings of a zone, or replace all of its RRsets",
			endpoint.ChangeParameters, zoneBody{}, nil, 204, putZone).AllowVariants(checkVariant),
		endpoint.NewRoute(del, zonePath, admin, "delete a zone", endpoint.ChangeParameters, nil, nil, 204,
			deleteZone).AllowVariants(checkVariant),
		endpoint.NewRoute(put, zonePath+"/notify", admin, "notify the secondaries of a zone", nil, nil, result{},
			200, putNotify).AllowRules().AllowVariants(checkVariant),
		endpoint.NewRoute(put, zonePath+"/axfr-retrieve", admin, "transfer a secondary zone from its primaries now",
			nil, nil, result{}, 200, putRetrieve).AllowVariants(checkVariant),
		endpoint.NewRoute(put, zonePath+"/rectify", admin, "accepted without effect, since zones are always rectified",
			nil, nil, result{}, 200, putRectify).AllowVariants(checkVariant).SkipLeaderCheck(),
		endpoint.NewRoute(get, zonePath+"/export", read,
			"export a zone file, or with Accept: application/json an object with the member zone",
			nil, nil, route.Body{Type: "text/plain", JSON: zoneExport{}},
			200, endpoint.OnZone(getExport)).AllowRules().AllowVariants(checkVariant),
		endpoint.NewRoute(get, zonePath+"/metadata", read,
			"list the metadata of a zone: transfer permissions, servers to notify, and custom kinds (X-)",
			nil, nil, []metadata{}, 200, endpoint.OnZone(getAllMetadata)).AllowVariants(checkVariant),
		endpoint.NewRoute(post, zonePath+"/metadata", admin, "add values to a kind of metadata",
			endpoint.ChangeParameters, metadataBody{}, metadata{}, 201, postMetadata),
		endpoint.NewRoute(get, zonePath+"/metadata/{kind}", read, "show one kind of metadata", nil, nil,
			metadata{}, 200, endpoint.OnZone(getMetadata)).AllowVariants(checkVariant),
		endpoint.NewRoute(put, zonePath+"/metadata/{kind}", admin, "replace the values of a kind of metadata",
			endpoint.ChangeParameters, metadataBody{}, metadata{}, 200, putMetadata),
		endpoint.NewRoute(del, zonePath+"/metadata/{kind}", admin, "remove a kind of metadata",
			endpoint.ChangeParameters, nil, nil, 204, deleteMetadata),

		endpoint.NewRoute(get, serverPath+"/views", read, "list the names of all views", nil, nil, viewNames{},
			200, endpoint.OnView(getViewNames)),
		endpoint.NewRoute(get, serverPath+"/views/{view}", read, "list the zones that a view contains", nil, nil,
			viewZones{}, 200, endpoint.OnView(getViewZones)),
		endpoint.NewRoute(post, serverPath+"/views/{view}", admin, "add a zone to a view; creates the view if necessary",
			endpoint.ChangeParameters, viewZone{}, nil, 204, postViewZone),
		endpoint.NewRoute(del, serverPath+"/views/{view}/{zone}", admin,
			"remove a zone from a view, whose clients then get the default records",
			endpoint.ChangeParameters, nil, nil, 204, deleteViewZone).AllowVariants(checkVariant),
		endpoint.NewRoute(get, serverPath+"/networks", read, "list client networks with their views", nil, nil,
			networkList{}, 200, endpoint.OnView(getNetworks)),
		endpoint.NewRoute(get, serverPath+"/networks/{ip}/{prefixlen}", read, "show the view of a client network",
			nil, nil, networkResponse{}, 200, getNetwork),
		endpoint.NewRoute(put, serverPath+"/networks/{ip}/{prefixlen}", admin,
			"assign a client network to a view; an empty name removes it", []endpoint.Parameter{parameters.Consent},
			networkBody{}, nil, 204, putNetwork).Once(nil),

		endpoint.NewRoute(get, serverPath+"/tsigkeys", admin, "list TSIG keys without their secrets",
			nil, nil, []tsigKey{}, 200, getKeys).SkipLeaderCheck(),
		endpoint.NewRoute(post, serverPath+"/tsigkeys", admin, "add a TSIG key", nil, tsigKeyBody{}, tsigKey{},
			201, postKey).Once(endpoint.AlreadyApplied("read the key to get its secret")),
		endpoint.NewRoute(get, serverPath+"/tsigkeys/{id}", admin, "show a TSIG key with its secret", nil, nil, tsigKey{}, 200, getKey),
		endpoint.NewRoute(put, serverPath+"/tsigkeys/{id}", admin, "change the secret or algorithm of a TSIG key",
			nil, tsigKeyBody{}, tsigKey{}, 200, putKey).Once(nil),
		endpoint.NewRoute(del, serverPath+"/tsigkeys/{id}", admin, "remove an unused TSIG key", nil, nil, nil, 204, deleteKey).Once(nil),
		endpoint.NewRoute(get, zonePath+"/cryptokeys", read, "list the DNSSEC keys of a zone", nil, nil,
			[]cryptoKey{}, 200, endpoint.OnZone(getCryptoKeys)).AllowRules().AllowVariants(checkVariant),
		endpoint.NewRoute(post, zonePath+"/cryptokeys", admin, "enable DNSSEC for a zone",
			endpoint.ChangeParameters, cryptoKeyBody{}, cryptoKey{}, 201, postCryptoKey),
		endpoint.NewRoute(get, zonePath+"/cryptokeys/{id}", read, "show a DNSSEC key of a zone", nil, nil,
			cryptoKey{}, 200, endpoint.OnZone(getCryptoKey)).AllowVariants(checkVariant),
		endpoint.NewRoute(put, zonePath+"/cryptokeys/{id}", admin,
			"accept unchanged data; the cluster controls key rollovers", nil, cryptoKeyBody{}, nil, 204, putCryptoKey),
		endpoint.NewRoute(del, zonePath+"/cryptokeys/{id}", admin,
			"disable DNSSEC for a zone if the key is its only KSK or CSK; signatures stay until no resolver expects them",
			endpoint.ChangeParameters, nil, nil, 204, deleteCryptoKey),
	}
}
