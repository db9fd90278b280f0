package api

import (
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/powerdns"
	"github.com/eider-dns/eider/cluster/api/signin"
	"github.com/eider-dns/eider/cluster/checks"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tail"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/countries"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/zonefile"
)

// eiderZonePath is the path of a zone in the Eider API.
const eiderZonePath = endpoint.EiderPath + "/zones/{zone}"

// allRoutes returns all routes. openapi.json is generated from them.
func (s *Server) allRoutes() []*endpoint.Route {
	const get, open = http.MethodGet, route.Open
	return slices.Concat(s.eiderRoutes(), signin.Routes(), accessRoutes(), powerdns.Routes(), []*endpoint.Route{
		endpoint.NewRoute(get, "/api/docs", open, "this description in OpenAPI 3.1 format", nil, nil, nil, 200, s.getOpenAPI),
		endpoint.NewRoute(get, "/eider/v1/openapi.json", open, "this description in OpenAPI 3.1 format", nil, nil, nil, 200, s.getOpenAPI),
	})
}

// eiderRoutes returns the routes of the Eider API.
func (s *Server) eiderRoutes() []*endpoint.Route {
	const get, post, patch = http.MethodGet, http.MethodPost, http.MethodPatch
	const read, all = tokens.Read, tokens.Admin
	textQuery := endpoint.Parameter{"q", "only entries that contain this text, in any case; with the wildcards * and ?, the whole text must match"}
	rrsetQuery := append([]endpoint.Parameter{textQuery, {"type", "only these record types, for example A,AAAA"}, {"name", "only this owner name"}}, pageQuery...)
	return []*endpoint.Route{
		endpoint.NewRoute(post, endpoint.EiderPath+"/changes", all, "change records and zones in one transaction", endpoint.WriteQuery, changesBody{}, endpoint.ChangeResult{}, 200, postChanges).AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/zones", read, "list zones in canonical order, in pages", append([]endpoint.Parameter{textQuery}, pageQuery...), nil, zonesPage{}, 200, getEiderZones).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath, read, "show a summary of a zone", nil, nil, admin.ZoneLine{}, 200, endpoint.OnZone(getEiderZone)).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath+"/rrsets", read, "list the RRsets of a zone in canonical order, in pages", rrsetQuery, nil, rrsetsPage{}, 200, getRRsets).AllowRules(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/rrsets", read, "list the RRsets of all zones, zone by zone in canonical order, in pages", rrsetQuery, nil, foundPage{}, 200, getAllRRsets).AllowRules(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/types", read, "list record types with the fields of their data", nil, nil, []zonefile.Written{}, 200, func(c *endpoint.Call) error { return c.WriteJSON(http.StatusOK, zonefile.AllWritten()) }).AllowRules(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/changes", read, "list the last changes of all zones, newest first", changesQuery, nil, changesPage{}, 200, getChanges).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath+"/history", read, "list the last changes of a zone, newest first", changesQuery, nil, changesPage{}, 200, getHistory).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath+"/diff", read, "compare two serials of a zone", []endpoint.Parameter{{"from", "earlier serial"}, {"to", "later serial, by default the current one"}}, nil, history.ChangeEntry{}, 200, getDiff).AllowRules(),
		endpoint.NewRoute(post, eiderZonePath+"/rollback", all, "restore the records that a zone had at a serial, with a new serial", append([]endpoint.Parameter{{"serial", "serial to roll back to"}}, endpoint.WriteQuery...), nil, endpoint.ChangeResult{}, 200, postRollback).AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/trials", read, "list changes that are undone unless they are confirmed, earliest deadline first", nil, nil, []client.Trial{}, 200, endpoint.OnView(getTrials)).AllowRules(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/trials/{id}/confirm", all, "confirm a pending change", nil, nil, endpoint.ChangeResult{}, 200, postConfirm).WithAdmin().AllowRules(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/trials/{id}/undo", all, "undo a pending change now", nil, nil, endpoint.ChangeResult{}, 200, postUndo).WithAdmin().AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/deleted", read, "list deleted zones that can be restored", nil, nil, []history.DeletedZone{}, 200, endpoint.OnView(getDeleted)),
		endpoint.NewRoute(post, eiderZonePath+"/undelete", all, "restore a deleted zone", append([]endpoint.Parameter{{"serial", "serial at its deletion, by default the most recent one"}}, endpoint.WriteQuery...), nil, endpoint.ChangeResult{}, 200, postUndelete),
		endpoint.NewRoute(get, eiderZonePath+"/settings", read, "list the settings of a zone with descriptions", nil, nil, zoneSettings{}, 200, endpoint.OnZone(getSettings)),
		endpoint.NewRoute(patch, eiderZonePath+"/settings", all, "change settings of a zone; an empty value removes a setting", endpoint.WriteQuery, map[string]string{}, endpoint.ChangeResult{}, 200, patchSettings),
		endpoint.NewRoute(post, eiderZonePath+"/import", all, "import a zone file from the body; only differences are applied", importParameters, route.Body{Type: "text/dns", Max: maxImportSize}, importResult{}, 200, s.postImport),

		endpoint.NewRoute(get, endpoint.EiderPath+"/export", read, "download the zone files of all zones as a ZIP archive", []endpoint.Parameter{textQuery}, nil, route.Body{Type: "application/zip"}, 200, getExports),
		endpoint.NewRoute(post, endpoint.EiderPath+"/export", read, "download the zone files of the given zones as a ZIP archive", nil, exportBody{}, route.Body{Type: "application/zip"}, 200, postExports),
		endpoint.NewRoute(get, eiderZonePath+"/queries", read, "count the queries of a zone on this node, starting now", []endpoint.Parameter{{"for", "duration, for example 2s; at most 10s"}}, nil, tail.QueryCounts{}, 200, getQueryCount).WithAdmin(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/explain", read, "explain which response a client gets for a name", []endpoint.Parameter{{"name", "query name"}, {"from", "address of the client"}, {"type", "query type, by default all types of the name"}}, nil, diagnose.Explained{}, 200, getExplained),
		endpoint.NewRoute(get, endpoint.EiderPath+"/views", read, "list views, which give some clients other responses", nil, nil, []zoneconfig.CountedView{}, 200, endpoint.OnView(getViews)),
		endpoint.NewRoute(get, endpoint.EiderPath+"/views/{name}", read, "show a view and its records", nil, nil, zoneconfig.ViewRecords{}, 200, endpoint.OnView(getView)),
		actionRoute(post, endpoint.EiderPath+"/views", "create or replace a view", 200, saveView),
		actionRoute(http.MethodDelete, endpoint.EiderPath+"/views/{name}", "remove a view that has no records", 204, removeView),
		endpoint.NewRoute(get, endpoint.EiderPath+"/countries", read, "show the GeoIP database, which maps addresses to countries", nil, nil, countries.Summary{}, 200, endpoint.OnView(getGeoIP)),
		endpoint.NewRoute(http.MethodPut, endpoint.EiderPath+"/countries", all, "replace the GeoIP database by the body, in MaxMind DB format (.mmdb)", nil, route.Body{Type: "application/octet-stream", Max: maxGeoIPFile}, countries.Summary{}, 200, s.putGeoIP),
		endpoint.NewRoute(http.MethodDelete, endpoint.EiderPath+"/countries", all, "remove the GeoIP database; views then match no countries", nil, nil, nil, 204, deleteGeoIP),
		endpoint.NewRoute(get, endpoint.EiderPath+"/templates", read, "list templates for new zones", nil, nil, []zoneconfig.Template{}, 200, endpoint.OnView(getTemplates)),
		actionRoute(post, endpoint.EiderPath+"/templates", "create or replace a template", 200, saveTemplate),
		actionRoute(http.MethodDelete, endpoint.EiderPath+"/templates/{name}", "remove a template; zones created from it stay", 204, removeTemplate),

		endpoint.NewRoute(get, endpoint.EiderPath+"/dnssec", read, "list signed zones that require action", nil, nil, admin.SigningNeeds{}, 200, getSigningNeeds).WithAdmin(),
		endpoint.NewRoute(get, eiderZonePath+"/dnssec", read, "show the DNSSEC status of a zone, the next step of key rollovers, and the DS for the parent zone", nil, nil, admin.SignedZone{}, 200, getSigning).WithAdmin(),
		endpoint.NewRoute(get, eiderZonePath+"/dnssec/check", read, "verify all signatures and denials of existence that this node serves for a zone", nil, nil, signer.Report{}, 200, getSigningCheck).WithAdmin(),
		endpoint.NewRoute(post, eiderZonePath+"/dnssec/roll", all, "start a key rollover", nil, client.KeyRoll{}, admin.SignedZone{}, 200, postRollKeys).WithAdmin(),
		endpoint.NewRoute(post, eiderZonePath+"/dnssec/ds-seen", all, "confirm which DS records the parent zone has", nil, client.DSSeen{}, admin.SignedZone{}, 200, postDSSeen).WithAdmin(),

		endpoint.NewRoute(get, eiderZonePath+"/where", read, "show the serial of a zone on each node and secondary; queries all secondaries", nil, nil, admin.ZoneWhere{}, 200, endpoint.OnZone(getZoneSerials)).WithAdmin(),
		endpoint.NewRoute(get, eiderZonePath+"/arrived", read, "wait until all secondaries of a zone have a serial, and list those that do not", []endpoint.Parameter{{"serial", "minimum serial, by default the current one"}, endpoint.WithinQuery}, nil, endpoint.SecondaryStatus{}, 200, getSecondaryStatus).WithAdmin(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/behind", read, "list zones with lagging secondaries, one row for each secondary, in pages", pageQuery, nil, laggingPage{}, 200, getLaggingSecondaries).WithAdmin(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/checks", read, "list the addresses of pools with their state and the last result of each node", nil, nil, []checks.Address{}, 200, getChecks).WithAdmin(),
		endpoint.NewRoute(http.MethodPut, endpoint.EiderPath+"/checks/{address}", all, "override the state of an address, for maintenance or external monitoring", nil, stateOverride{}, endpoint.ChangeResult{}, 200, putCheck).WithAdmin(),
		endpoint.NewRoute(http.MethodDelete, endpoint.EiderPath+"/checks/{address}", all, "remove the override of an address", nil, nil, endpoint.ChangeResult{}, 200, deleteCheck).WithAdmin(),
		endpoint.NewRoute(get, eiderZonePath+"/pools", read, "list names with a pool, their current responses and the state of each address", nil, nil, []poolInfo{}, 200, endpoint.OnZone(getPools)).WithAdmin(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/members", read, "list cluster members and nodes that want to join", nil, nil, memberList{}, 200, getMembers),
		endpoint.NewRoute(post, endpoint.EiderPath+"/members/{act}", all, client.MemberActs, client.MemberQuery, nil, client.Done{}, 200, postMembers),
		endpoint.NewRoute(get, endpoint.EiderPath+"/watch", read, "stream server-sent events: change (as in /changes), nodes every second (as in /cluster), and gap after missing changes", []endpoint.Parameter{{"after", "start after this log index, like Last-Event-ID"}}, nil, nil, 200, s.getWatch).AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/cluster", read, "show the status of all nodes, as seen by this one", nil, nil, clusterBody{}, 200, getCluster).AllowRules(),
	}
}
