package api

import (
	"net/http"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/checks"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/countries"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/zonefile"
)

// Path prefixes of the Eider API and of its zones.
const (
	eiderPath     = "/eider/v1"
	eiderZonePath = eiderPath + "/zones/{zone}"
)

// eiderRoutes returns the routes of the Eider API.
func (s *Server) eiderRoutes() []*apiRoute {
	const get, post, patch = http.MethodGet, http.MethodPost, http.MethodPatch
	const read, all = tokens.Read, tokens.Admin
	textQuery := parameter{"q", "only entries that contain this text, in any case; with the wildcards * and ?, the whole text must match"}
	rrsetQuery := append([]parameter{textQuery, {"type", "only these record types, for example A,AAAA"}, {"name", "only this owner name"}}, pageQuery...)
	return []*apiRoute{
		newRoute(post, eiderPath+"/changes", all, "change records and zones in one transaction", writeQuery, changesBody{}, changeResult{}, 200, s.postChanges).allowRules(),
		newRoute(get, eiderPath+"/zones", read, "list zones in canonical order, in pages", append([]parameter{textQuery}, pageQuery...), nil, zonesPage{}, 200, s.getEiderZones).allowRules(),
		newRoute(get, eiderZonePath, read, "show a summary of a zone", nil, nil, admin.ZoneLine{}, 200, s.getEiderZone).allowRules(),
		newRoute(get, eiderZonePath+"/rrsets", read, "list the RRsets of a zone in canonical order, in pages", rrsetQuery, nil, rrsetsPage{}, 200, s.getRRsets).allowRules(),

		newRoute(get, eiderPath+"/rrsets", read, "list the RRsets of all zones, zone by zone in canonical order, in pages", rrsetQuery, nil, foundPage{}, 200, s.getAllRRsets).allowRules(),

		newRoute(get, eiderPath+"/types", read, "list record types with the fields of their data", nil, nil, []zonefile.Written{}, 200, func(c *call) error { return c.writeJSON(http.StatusOK, zonefile.AllWritten()) }).allowRules(),

		newRoute(get, eiderPath+"/changes", read, "list the last changes of all zones, newest first", changesQuery, nil, changesPage{}, 200, s.getChanges).allowRules(),
		newRoute(get, eiderZonePath+"/history", read, "list the last changes of a zone, newest first", changesQuery, nil, changesPage{}, 200, s.getHistory).allowRules(),
		newRoute(get, eiderZonePath+"/diff", read, "compare two serials of a zone", []parameter{{"from", "earlier serial"}, {"to", "later serial, by default the current one"}}, nil, history.ChangeEntry{}, 200, s.getDiff).allowRules(),
		newRoute(post, eiderZonePath+"/rollback", all, "restore the records that a zone had at a serial, with a new serial", append([]parameter{{"serial", "serial to roll back to"}}, writeQuery...), nil, changeResult{}, 200, s.postRollback).allowRules(),
		newRoute(get, eiderPath+"/trials", read, "list changes that are undone unless they are confirmed, earliest deadline first", nil, nil, []admin.Trial{}, 200, s.getTrials).allowRules(),
		newRoute(post, eiderPath+"/trials/{id}/confirm", all, "confirm a pending change", nil, nil, changeResult{}, 200, s.postConfirm).withAdmin().allowRules(),
		newRoute(post, eiderPath+"/trials/{id}/undo", all, "undo a pending change now", nil, nil, changeResult{}, 200, s.postUndo).withAdmin().allowRules(),
		newRoute(get, eiderPath+"/deleted", read, "list deleted zones that can be restored", nil, nil, []history.DeletedZone{}, 200, s.getDeleted),
		newRoute(post, eiderZonePath+"/undelete", all, "restore a deleted zone", append([]parameter{{"serial", "serial at its deletion, by default the most recent one"}}, writeQuery...), nil, changeResult{}, 200, s.postUndelete),
		newRoute(get, eiderZonePath+"/settings", read, "list the settings of a zone with descriptions", nil, nil, zoneSettings{}, 200, s.getSettings),
		newRoute(patch, eiderZonePath+"/settings", all, "change settings of a zone; an empty value removes a setting", writeQuery, map[string]string{}, changeResult{}, 200, s.patchSettings),
		newRoute(post, eiderZonePath+"/import", all, "import a zone file from the body; only differences are applied", importParameters, route.Body{Type: "text/dns", Max: maxImportSize}, importResult{}, 200, s.postImport),

		newRoute(get, eiderPath+"/export", read, "download the zone files of all zones as a ZIP archive", []parameter{textQuery}, nil, route.Body{Type: "application/zip"}, 200, s.getExports),
		newRoute(post, eiderPath+"/export", read, "download the zone files of the given zones as a ZIP archive", nil, exportBody{}, route.Body{Type: "application/zip"}, 200, s.postExports),
		newRoute(get, eiderZonePath+"/queries", read, "count the queries of a zone on this node, starting now", []parameter{{"for", "duration, for example 2s; at most 10s"}}, nil, admin.QueryCounts{}, 200, s.getQueryCount).withAdmin(),

		newRoute(get, eiderPath+"/explain", read, "explain which response a client gets for a name", []parameter{{"name", "query name"}, {"from", "address of the client"}, {"type", "query type, by default all types of the name"}}, nil, admin.Explained{}, 200, s.getExplained),
		newRoute(get, eiderPath+"/views", read, "list views, which give some clients other responses", nil, nil, []admin.CountedView{}, 200, s.getViews),
		newRoute(get, eiderPath+"/views/{name}", read, "show a view and its records", nil, nil, admin.ViewRecords{}, 200, s.getView),
		actionRoute(post, eiderPath+"/views", "create or replace a view", 200, saveView),
		actionRoute(http.MethodDelete, eiderPath+"/views/{name}", "remove a view that has no records", 204, removeView),
		newRoute(get, eiderPath+"/countries", read, "show the GeoIP database, which maps addresses to countries", nil, nil, countries.Summary{}, 200, s.getGeoIP),
		newRoute(http.MethodPut, eiderPath+"/countries", all, "replace the GeoIP database by the body, in MaxMind DB format (.mmdb)", nil, route.Body{Type: "application/octet-stream", Max: maxGeoIPFile}, countries.Summary{}, 200, s.putGeoIP),
		newRoute(http.MethodDelete, eiderPath+"/countries", all, "remove the GeoIP database; views then match no countries", nil, nil, nil, 204, s.deleteGeoIP),
		newRoute(get, eiderPath+"/templates", read, "list templates for new zones", nil, nil, []admin.Template{}, 200, s.getTemplates),
		actionRoute(post, eiderPath+"/templates", "create or replace a template", 200, saveTemplate),
		actionRoute(http.MethodDelete, eiderPath+"/templates/{name}", "remove a template; zones created from it stay", 204, removeTemplate),

		newRoute(get, eiderPath+"/dnssec", read, "list signed zones that require action", nil, nil, admin.SigningNeeds{}, 200, s.getSigningNeeds).withAdmin(),
		newRoute(get, eiderZonePath+"/dnssec", read, "show the DNSSEC status of a zone, the next step of key rollovers, and the DS for the parent zone", nil, nil, admin.SignedZone{}, 200, s.getSigning).withAdmin(),
		newRoute(get, eiderZonePath+"/dnssec/check", read, "verify all signatures and denials of existence that this node serves for a zone", nil, nil, signer.Report{}, 200, s.getSigningCheck).withAdmin(),
		newRoute(post, eiderZonePath+"/dnssec/roll", all, "start a key rollover", nil, admin.KeyRoll{}, admin.SignedZone{}, 200, s.postRollKeys).withAdmin(),
		newRoute(post, eiderZonePath+"/dnssec/ds-seen", all, "confirm which DS records the parent zone has", nil, admin.DSSeen{}, admin.SignedZone{}, 200, s.postDSSeen).withAdmin(),

		newRoute(get, eiderZonePath+"/where", read, "show the serial of a zone on each node and secondary; queries all secondaries", nil, nil, admin.ZoneWhere{}, 200, s.getZoneSerials).withAdmin(),
		newRoute(get, eiderZonePath+"/arrived", read, "wait until all secondaries of a zone have a serial, and list those that do not", []parameter{{"serial", "minimum serial, by default the current one"}, withinQuery}, nil, secondaryStatus{}, 200, s.getSecondaryStatus).withAdmin(),
		newRoute(get, eiderPath+"/behind", read, "list zones with lagging secondaries, one row for each secondary, in pages", pageQuery, nil, laggingPage{}, 200, s.getLaggingSecondaries).withAdmin(),

		newRoute(get, eiderPath+"/checks", read, "list the addresses of pools with their state and the last result of each node", nil, nil, []checks.Address{}, 200, s.getChecks).withAdmin(),
		newRoute(http.MethodPut, eiderPath+"/checks/{address}", all, "override the state of an address, for maintenance or external monitoring", nil, stateOverride{}, changeResult{}, 200, s.putCheck).withAdmin(),
		newRoute(http.MethodDelete, eiderPath+"/checks/{address}", all, "remove the override of an address", nil, nil, changeResult{}, 200, s.deleteCheck).withAdmin(),
		newRoute(get, eiderZonePath+"/pools", read, "list names with a pool, their current responses and the state of each address", nil, nil, []poolInfo{}, 200, s.getPools).withAdmin(),

		newRoute(get, eiderPath+"/members", read, "list cluster members and nodes that want to join", nil, nil, memberList{}, 200, s.getMembers),
		newRoute(post, eiderPath+"/members/{act}", all, admin.MemberActs, admin.MemberQuery, nil, admin.Done{}, 200, s.postMembers),
		newRoute(get, eiderPath+"/watch", read, "stream server-sent events: change (as in /changes), nodes every second (as in /cluster), and gap after missing changes", []parameter{{"after", "start after this log index, like Last-Event-ID"}}, nil, nil, 200, s.getWatch).allowRules(),
		newRoute(get, eiderPath+"/cluster", read, "show the status of all nodes, as seen by this one", nil, nil, clusterBody{}, 200, s.getCluster).allowRules(),
	}
}
