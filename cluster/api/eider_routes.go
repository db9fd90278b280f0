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
	const get, open = http.MethodGet, route.NoAuth
	return slices.Concat(s.eiderRoutes(), signin.Routes(), accessRoutes(), inspectionRoutes(), powerdns.Routes(), []*endpoint.Route{
		endpoint.NewRoute(get, "/api/docs", open, "this description in OpenAPI 3.1 format", nil, nil, nil, 200, s.getOpenAPI),
		endpoint.NewRoute(get, "/eider/v1/openapi.json", open, "this description in OpenAPI 3.1 format", nil, nil, nil, 200, s.getOpenAPI),
	})
}

// eiderRoutes returns the routes of the Eider API.
func (s *Server) eiderRoutes() []*endpoint.Route {
	const get, post, patch = http.MethodGet, http.MethodPost, http.MethodPatch
	const readRole, adminRole = tokens.Read, tokens.Admin
	textQuery := endpoint.Parameter{
		"q", "only entries that contain this text, in any case; with the wildcards * and ?, the whole text must match",
	}
	rrsetQuery := append([]endpoint.Parameter{
		textQuery,
		{"type", "only these record types, for example A,AAAA"},
		{"name", "only this owner name"},
		{"owned_by", "only RRsets with a record of this owner"},
	}, pageParameters...)
	rrsetQuery = append(rrsetQuery, endpoint.Parameter{"details", "1: add versions, disabled records and forms with Unicode"})
	return []*endpoint.Route{
		endpoint.NewRoute(post, endpoint.EiderPath+"/parse", readRole, "convert records as a user types them to their canonical form",
			nil, parseBody{}, parseResult{}, 200, postParse).AllowRules(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/changes", adminRole, "change records and zones in one transaction",
			endpoint.ChangeParameters, changesBody{}, endpoint.ChangeResult{}, 200, postChanges).AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/zones", readRole, "list zones in canonical order, in pages",
			append([]endpoint.Parameter{textQuery}, pageParameters...), nil, zonesPage{}, 200, getEiderZones).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath, readRole, "show a summary of a zone", nil, nil, admin.ZoneLine{},
			200, endpoint.OnZone(getEiderZone)).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath+"/rrsets", readRole, "list the RRsets of a zone in canonical order, in pages",
			rrsetQuery, nil, rrsetsPage{}, 200, getRRsets).AllowRules(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/rrsets", readRole,
			"list the RRsets of all zones, zone by zone in canonical order, in pages",
			rrsetQuery, nil, client.SearchPage{}, 200, getAllRRsets).AllowRules(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/owners", readRole, "count the records of each owner, zone by zone",
			[]endpoint.Parameter{{"zone", "only this zone"}}, nil, []client.OwnerCount{}, 200, endpoint.OnView(getOwners)).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath+"/owners", readRole, "count the records of each owner in a zone", nil,
			nil, []client.OwnerCount{}, 200, endpoint.OnZone(getZoneOwners)).AllowRules(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/owners", adminRole, "give existing records another owner, or none",
			[]endpoint.Parameter{{endpoint.ForceParam, "1: also change records that have an owner (users only, not tokens)"}},
			client.OwnerChange{}, client.OwnerChangeResult{}, 200, postOwners),

		endpoint.NewRoute(get, endpoint.EiderPath+"/types", readRole, "list record types with the fields of their data",
			nil, nil, []zonefile.Written{}, 200, func(c *endpoint.Call) error {
				return c.WriteJSON(http.StatusOK, zonefile.AllWritten())
			}).AllowRules(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/changes", readRole, "list the last changes of all zones, newest first",
			append([]endpoint.Parameter{{"zone", "only changes of this zone"}}, changesParameters...), nil,
			changesPage{}, 200, getChanges).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath+"/history", readRole, "list the last changes of a zone, newest first",
			changesParameters, nil, changesPage{}, 200, getHistory).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath+"/diff", readRole, "compare two serials of a zone",
			[]endpoint.Parameter{{"from", "earlier serial"}, {"to", "later serial, by default the current one"}},
			nil, history.ChangeEntry{}, 200, getDiff).AllowRules(),
		endpoint.NewRoute(post, eiderZonePath+"/rollback", adminRole, "restore the records that a zone had at a serial, with a new serial",
			append([]endpoint.Parameter{{"serial", "serial to roll back to"}}, endpoint.ChangeParameters...), nil,
			endpoint.ChangeResult{}, 200, postRollback).AllowRules(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/changes/{change}/undo", adminRole,
			"reverse a change of the history, and keep later changes",
			endpoint.ChangeParameters, nil, endpoint.ChangeResult{}, 200, postUndoChange).WithAdmin().AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/trials", readRole,
			"list changes that are undone unless they are confirmed, earliest deadline first",
			nil, nil, []client.Trial{}, 200, endpoint.OnView(getTrials)).AllowRules(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/trials/{id}/confirm", adminRole, "confirm a pending change",
			nil, nil, endpoint.ChangeResult{}, 200, postConfirm).WithAdmin().AllowRules(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/trials/{id}/undo", adminRole, "undo a pending change now",
			[]endpoint.Parameter{endpoint.DryRunParameter}, nil, endpoint.ChangeResult{}, 200, postUndo).WithAdmin().AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/deleted", readRole, "list deleted zones that can be restored",
			nil, nil, []history.DeletedZone{}, 200, endpoint.OnView(getDeleted)),
		endpoint.NewRoute(post, eiderZonePath+"/undelete", adminRole, "restore a deleted zone",
			append([]endpoint.Parameter{{"serial", "serial at its deletion, by default the most recent one"}},
				endpoint.ChangeParameters...),
			nil, endpoint.ChangeResult{}, 200, postUndelete),
		endpoint.NewRoute(get, eiderZonePath+"/settings", readRole, "list the settings of a zone with descriptions",
			nil, nil, zoneSettings{}, 200, endpoint.OnZone(getSettings)),
		endpoint.NewRoute(patch, eiderZonePath+"/settings", adminRole, "change settings of a zone; an empty value removes a setting",
			endpoint.ChangeParameters, map[string]string{}, endpoint.ChangeResult{}, 200, patchSettings),
		endpoint.NewRoute(post, eiderZonePath+"/import", adminRole, "import a zone file from the body; only differences are applied",
			importParameters, route.Body{Type: "text/dns", Max: maxImportSize}, importResult{}, 200, s.postImport),
		syncStateRoute(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/export", readRole, "download the zone files of all zones as a ZIP archive",
			[]endpoint.Parameter{textQuery}, nil, route.Body{Type: "application/zip"}, 200, getExports),
		endpoint.NewRoute(post, endpoint.EiderPath+"/export", readRole, "download the zone files of the given zones as a ZIP archive",
			nil, exportBody{}, route.Body{Type: "application/zip"}, 200, postExports),
		endpoint.NewRoute(get, eiderZonePath+"/queries", readRole,
			"count the queries of a zone on this node, starting now; names only for the role admin",
			[]endpoint.Parameter{{"for", "duration, for example 2s; at most 10s"}}, nil, tail.QueryCounts{}, 200,
			getQueryCount).WithAdmin(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/explain", readRole,
			"explain which response a client gets for a name", []endpoint.Parameter{
				{"name", "query name"},
				{"from", "address of the client"},
				{"type", "query type, by default all types of the name"},
			},
			nil, diagnose.Explained{}, 200, getExplanation),
		endpoint.NewRoute(get, endpoint.EiderPath+"/views", readRole, "list views, which give some clients other responses",
			nil, nil, []zoneconfig.CountedView{}, 200, endpoint.OnView(getViews)),
		endpoint.NewRoute(get, endpoint.EiderPath+"/views/{name}", readRole, "show a view and its records", nil,
			nil, zoneconfig.ViewRecords{}, 200, endpoint.OnView(getView)),
		actionRoute(post, endpoint.EiderPath+"/views", "create or replace a view", 200, saveView),
		actionRoute(http.MethodDelete, endpoint.EiderPath+"/views/{name}", "remove a view that has no records", 204, removeView),
		endpoint.NewRoute(get, endpoint.EiderPath+"/countries", readRole, "show the GeoIP database, which maps addresses to countries",
			nil, nil, countries.Summary{}, 200, endpoint.OnView(getGeoIP)),
		endpoint.NewRoute(http.MethodPut, endpoint.EiderPath+"/countries", adminRole,
			"replace the GeoIP database by the body, in MaxMind DB format (.mmdb)", nil,
			route.Body{Type: "application/octet-stream", Max: maxGeoIPFile}, countries.Summary{}, 200, s.putGeoIP),
		endpoint.NewRoute(http.MethodDelete, endpoint.EiderPath+"/countries", adminRole,
			"remove the GeoIP database; views then match no countries", nil, nil, nil, 204, deleteGeoIP),
		endpoint.NewRoute(get, endpoint.EiderPath+"/templates", readRole, "list templates for new zones", nil, nil,
			[]zoneconfig.Template{}, 200, endpoint.OnView(getTemplates)),
		actionRoute(post, endpoint.EiderPath+"/templates", "create or replace a template", 200, saveTemplate),
		actionRoute(http.MethodDelete, endpoint.EiderPath+"/templates/{name}",
			"remove a template; zones created from it stay", 204, removeTemplate),

		endpoint.NewRoute(get, endpoint.EiderPath+"/dnssec", readRole, "list signed zones that require action",
			nil, nil, admin.SigningActions{}, 200, getSigningActions).WithAdmin(),
		endpoint.NewRoute(get, eiderZonePath+"/dnssec", readRole,
			"show the DNSSEC status of a zone, the next step of key rollovers, and the DS for the parent zone",
			nil, nil, admin.SignedZone{}, 200, getSigning).WithAdmin(),
		endpoint.NewRoute(get, eiderZonePath+"/dnssec/check", readRole,
			"verify all signatures and denials of existence that this node serves for a zone",
			nil, nil, signer.Report{}, 200, getSigningCheck).WithAdmin(),
		endpoint.NewRoute(post, eiderZonePath+"/dnssec/roll", adminRole, "start a key rollover", nil,
			client.KeyRoll{}, admin.SignedZone{}, 200, postRollKeys).WithAdmin(),
		endpoint.NewRoute(post, eiderZonePath+"/dnssec/ds-seen", adminRole, "confirm which DS records the parent zone has",
			nil, client.DSSeen{}, admin.SignedZone{}, 200, postDSSeen).WithAdmin(),

		endpoint.NewRoute(get, eiderZonePath+"/where", readRole,
			"show the serial of a zone on each node and secondary; queries all secondaries",
			nil, nil, admin.ZonePropagation{}, 200, endpoint.OnZone(getZoneSerials)).WithAdmin(),
		endpoint.NewRoute(get, eiderZonePath+"/arrived", readRole,
			"wait until all secondaries of a zone have a serial, and list those that do not",
			[]endpoint.Parameter{{"serial", "minimum serial, by default the current one"}, endpoint.WithinParameter},
			nil, endpoint.SecondaryStatus{}, 200, getSecondaryStatus).WithAdmin(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/behind", readRole,
			"list zones with lagging secondaries, one row for each secondary, in pages",
			pageParameters, nil, client.LaggingPage{}, 200, getLaggingSecondaries).WithAdmin(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/checks", readRole,
			"list the addresses of pools with their state and the last result of each node",
			nil, nil, []checks.Address{}, 200, getChecks).WithAdmin(),
		endpoint.NewRoute(http.MethodPut, endpoint.EiderPath+"/checks/{address}", adminRole,
			"override the state of an address, for maintenance or external monitoring",
			nil, client.StateOverride{}, endpoint.ChangeResult{}, 200, putCheck).WithAdmin(),
		endpoint.NewRoute(http.MethodDelete, endpoint.EiderPath+"/checks/{address}", adminRole,
			"remove the override of an address", nil, nil, endpoint.ChangeResult{}, 200, deleteCheck).WithAdmin(),
		endpoint.NewRoute(get, eiderZonePath+"/pools", readRole,
			"list names with a pool, their current responses and the state of each address",
			nil, nil, []poolInfo{}, 200, endpoint.OnZone(getPools)).WithAdmin(),

		endpoint.NewRoute(get, endpoint.EiderPath+"/members", readRole,
			"list cluster members and nodes that want to join", nil, nil, memberList{}, 200, getMembers),
		endpoint.NewRoute(post, endpoint.EiderPath+"/members/{act}", adminRole, client.MemberOpsSummary,
			client.MemberParameters, nil, client.MemberResult{}, 200, postMembers),
		endpoint.NewRoute(get, endpoint.EiderPath+"/watch", readRole,
			"stream server-sent events: change (as in /changes), nodes every second (as in /cluster), and gap after missing changes",
			[]endpoint.Parameter{{"after", "start after this log index, like Last-Event-ID"}}, nil, nil, 200, s.getWatch).AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/cluster", readRole,
			"show the status of all nodes, as seen by this one", nil, nil, clusterBody{}, 200, getCluster).AllowRules(),
	}
}
