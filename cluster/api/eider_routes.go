package api

import (
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/internal/zoneimport"
	"github.com/eider-dns/eider/cluster/api/powerdns"
	"github.com/eider-dns/eider/cluster/api/signin"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/tail"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/zonefile"
)

// eiderZonePath is the path of a zone in the Eider API.
const eiderZonePath = endpoint.EiderPath + "/zones/{zone}"

// allRoutes returns all routes. openapi.json is generated from them.
func (s *Server) allRoutes() []*endpoint.Route {
	const get, open = http.MethodGet, route.NoAuth
	return slices.Concat(s.eiderRoutes(), signin.Routes(), s.accessRoutes(), inspectionRoutes(), powerdns.Routes(), []*endpoint.Route{
		endpoint.NewRoute(get, "/api/docs", open, "this description in OpenAPI 3.1 format",
			nil, nil, route.Body{}, 200, s.getOpenAPI),
		endpoint.NewRoute(get, "/eider/v1/openapi.json", open, "this description in OpenAPI 3.1 format",
			nil, nil, route.Body{}, 200, s.getOpenAPI),
	})
}

// eiderRoutes returns the routes of the Eider API.
func (s *Server) eiderRoutes() []*endpoint.Route {
	const get, post, patch = http.MethodGet, http.MethodPost, http.MethodPatch
	const readRole, adminRole = callers.Read, callers.Admin
	transaction := endpoint.Handle(client.RouteTransaction.Route, postChanges)
	transaction.In = changesBody{} // other clients also send preconditions and a reason
	return []*endpoint.Route{
		endpoint.NewRoute(post, endpoint.EiderPath+"/parse", readRole, "convert records as a user types them to their canonical form",
			nil, parseBody{}, parseResult{}, 200, postParse).AllowRules(),
		transaction.AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/zones", readRole, "list zones in canonical order, in pages",
			slices.Concat([]endpoint.Parameter{parameters.Search, statesParameter}, parameters.ZoneFilter, parameters.Page), nil,
			zonesPage{}, 200, s.getEiderZones).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath, readRole, "show a summary of a zone",
			[]endpoint.Parameter{statesParameter}, nil, admin.ZoneLine{},
			200, endpoint.OnZone(s.getEiderZone)).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath+"/rrsets", readRole, "list the RRsets of a zone in canonical order, in pages",
			parameters.RRsets, nil, rrsetsPage{}, 200, getRRsets).AllowRules(),

		endpoint.Handle(client.RouteRRsets.Route, getAllRRsets).AllowRules(),
		endpoint.Handle(client.RouteReplacements.Route, getReplacements).AllowRules(),

		endpoint.Handle(client.RouteOwners.Route, endpoint.OnView(getOwners)).AllowRules(),
		endpoint.NewRoute(get, eiderZonePath+"/owners", readRole, "count the records of each owner in a zone", nil,
			nil, []client.OwnerCount{}, 200, endpoint.OnZone(getZoneOwners)).AllowRules(),
		endpoint.Handle(client.RouteChangeOwner.Route, postOwners).WithHeader(endpoint.IdempotencyKey),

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
			endpoint.ChangeParameters, nil, endpoint.ChangeResult{}, 200, postUndoChange).AllowRules(),
		endpoint.Handle(client.RouteUndoable.Route, getUndoable).AllowRules(),
		endpoint.Handle(client.RouteUndoChanges.Route, postUndoChanges).AllowRules(),
		endpoint.NewRoute(get, endpoint.EiderPath+"/trials", readRole,
			"list changes that are undone unless they are confirmed, earliest deadline first",
			nil, nil, []client.UnconfirmedChange{}, 200, endpoint.OnView(getUnconfirmed)).AllowRules(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/trials/{id}/confirm", adminRole, "keep an unconfirmed change",
			nil, nil, endpoint.ChangeResult{}, 200, postConfirm).AllowRules(),
		endpoint.NewRoute(post, endpoint.EiderPath+"/trials/{id}/undo", adminRole, "undo an unconfirmed change now",
			[]endpoint.Parameter{endpoint.DryRunParameter}, nil, endpoint.ChangeResult{}, 200, postUndo).AllowRules().WithConsent(),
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
			zoneimport.Parameters, route.Body{Type: "text/dns", Max: zoneimport.MaxSize}, zoneimport.Result{}, 200, s.importer.Post),
		endpoint.Handle(client.RouteSyncState, getSyncState).AllowRepeated("zone", "target"),

		endpoint.NewRoute(get, endpoint.EiderPath+"/export", readRole, "download the zone files of all zones as a ZIP archive",
			[]endpoint.Parameter{parameters.Search}, nil, route.Body{Type: "application/zip"}, 200, getExports),
		endpoint.NewRoute(post, endpoint.EiderPath+"/export", readRole, "download the zone files of the given zones as a ZIP archive",
			nil, exportBody{}, route.Body{Type: "application/zip"}, 200, postExports),
		endpoint.NewRoute(get, eiderZonePath+"/queries", readRole,
			"count the queries of a zone on this node, starting now; names only for the role admin",
			[]endpoint.Parameter{{"for", "duration, for example 2s; at most 10s"}}, nil, tail.QueryCounts{}, 200,
			getQueryCount),

		endpoint.Handle(client.RouteExplain.Route, getExplanation),
		endpoint.Handle(client.RouteViews.Route, endpoint.OnView(getClientViews)),
		endpoint.Handle(client.RouteView.Route, endpoint.OnView(getClientView)),
		handleAction(*client.RouteSetView.Route, saveClientView).WithSandbox().WithConsent(), // it also accepts an item of the list
		declaredAction(client.RouteRemoveView, removeClientView).WithSandbox().WithConsent(),
		endpoint.Handle(client.RouteGeoIP.Route, endpoint.OnView(getGeoIP)),
		s.setGeoIPRoute(),
		endpoint.Handle(client.RouteRemoveGeoIP.Route, deleteGeoIP),
		endpoint.Handle(client.RouteTemplates.Route, endpoint.OnView(getTemplates)),
		declaredAction(client.RouteEnableHTTPS, enableHTTPS).WithSandbox(),
		declaredAction(client.RouteDisableHTTPS, disableHTTPS).WithSandbox(),
		handleAction(*client.RouteSetTemplate.Route, saveTemplate), // it also accepts a condition
		declaredAction(client.RouteRemoveTemplate, removeTemplate),
		endpoint.Handle(client.RouteConfig.Route, endpoint.OnView(getConfig)),
		declaredAction(client.RouteChangeConfig, changeConfig).WithSandbox(),

		endpoint.Handle(client.RouteAlertTargets.Route, endpoint.OnView(getAlertTargets)),
		declaredAction(client.RouteAddAlertTarget, alertChange(endpoint.AlertManager.Add)),
		declaredAction(client.RouteRemoveAlertTarget, alertChange(endpoint.AlertManager.Remove)),
		declaredAction(client.RouteResumeAlertTargets, alertChange(endpoint.AlertManager.Resume)),
		endpoint.Handle(client.RouteTestAlertTargets.Route, postAlertTest),

		endpoint.NewRoute(get, endpoint.EiderPath+"/dnssec", readRole, "list signed zones that require action",
			nil, nil, admin.SigningActions{}, 200, getSigningActions),
		endpoint.NewRoute(get, eiderZonePath+"/dnssec", readRole,
			"show the DNSSEC status of a zone, the next step of key rollovers, and the DS for the parent zone",
			nil, nil, admin.SignedZone{}, 200, getSigning),
		endpoint.NewRoute(get, eiderZonePath+"/dnssec/check", readRole,
			"verify all signatures and denials of existence that this node serves for a zone",
			nil, nil, signer.Report{}, 200, getSigningCheck),
		endpoint.NewRoute(post, eiderZonePath+"/dnssec/roll", adminRole, "start a key rollover", nil,
			client.KeyRoll{}, admin.SignedZone{}, 200, postRollKeys).Once(replaySigning),
		endpoint.NewRoute(post, eiderZonePath+"/dnssec/ds-seen", adminRole, "confirm which DS records the parent zone has",
			nil, client.DSSeen{}, admin.SignedZone{}, 200, postDSSeen).Once(replaySigning),

		endpoint.Handle(client.RoutePropagation.Route, endpoint.OnZone(getZoneSerials)),
		endpoint.Handle(client.RouteAwaitSecondaries.Route, getSecondaryStatus),
		endpoint.Handle(client.RouteAwaitZones.Route, getSecondaryStatusOfZones).AllowRepeated("zone"),
		endpoint.Handle(client.RouteLagging.Route, getLaggingSecondaries),

		endpoint.Handle(client.RouteBackupSaved.Route, func(c *endpoint.Call) error {
			c.Admin.RecordSavedBackup()
			return c.NoContent()
		}),

		endpoint.Handle(client.RouteChecks.Route, getChecks),
		endpoint.Handle(client.RouteSetOverride.Route, putCheck).WithSandbox().Once(replayResult),
		endpoint.Handle(client.RouteRemoveOverride.Route, deleteCheck).WithSandbox().Once(replayResult),
		endpoint.NewRoute(get, eiderZonePath+"/pools", readRole,
			"list names with a pool, their current responses and the state of each address",
			[]endpoint.Parameter{{"brief", "1: leave the names and weights of members empty; they list all pools with that address"}},
			nil, []poolInfo{}, 200, endpoint.OnZone(getPools)),

		endpoint.NewRoute(get, endpoint.EiderPath+"/members", readRole,
			"list cluster members and nodes that want to join", nil, nil, memberList{}, 200, getMembers),
		endpoint.Handle(client.RouteChangeMembers.Route, postMembers),
		endpoint.NewRoute(get, endpoint.EiderPath+"/watch", readRole,
			"stream server-sent events: change (as in /changes), nodes every second (as in /cluster), and gap after missing changes",
			[]endpoint.Parameter{{"after", "start after this log index, like Last-Event-ID"}}, nil, route.Body{Type: "text/event-stream"},
			200, s.getWatch).AllowRules().WithHeader(endpoint.Parameter{"Last-Event-ID", "ID of the last event that was received"}),
		endpoint.NewRoute(get, endpoint.EiderPath+"/cluster", readRole,
			"show the status of all nodes, as seen by this one", nil, nil, clusterBody{}, 200, getCluster).AllowRules(),
	}
}

// buildOpenAPI generates the OpenAPI document from the routes.
func (s *Server) buildOpenAPI() []byte {
	routes := make([]*route.Route, len(s.routes))
	for i, r := range s.routes {
		routes[i] = &r.Route
	}
	return route.OpenAPI(route.DocumentInfo{
		Text: "The PowerDNS API v1 and the Eider API, on every node of a cluster.", Version: s.Version, Failure: endpoint.ErrorBody{},
		Headers: func(r *route.Route) (request, response []route.Parameter) {
			return s.routes[slices.Index(routes, r)].Headers()
		},
		Security: route.Object{
			"key":    route.Object{"type": "apiKey", "in": "header", "name": "X-API-Key"},
			"bearer": route.Object{"type": "http", "scheme": "bearer"},
			"cookie": route.Object{"type": "apiKey", "in": "cookie", "name": signin.SecureCookie},
		},
	}, routes)
}

func (s *Server) getOpenAPI(c *endpoint.Call) error {
	c.W.Header().Set("Content-Type", "application/json")
	_, _ = c.W.Write(s.openAPI()) // ignore clients that have disconnected
	return nil
}

// OpenAPI returns the OpenAPI document of all routes, without the version of a node.
func OpenAPI() []byte { return New(Options{}).openAPI() }
