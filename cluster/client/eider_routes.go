package client

import (
	"net/http"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/store/record"
)

// This file declares the routes below EiderPath that commands use. cluster/api adds their handlers,
// and declares the routes that only browsers and other programs use.

// Routes for records and their owners.
var (
	// Commands send only small transactions, which need no load and are therefore one change.
	RouteTransaction = action[Transaction, ChangeReport](post, "/changes", "change records and zones in one transaction",
		parameters.Change...).oneChange("")
	RouteRRsets = read[SearchPage]("/rrsets", "list the RRsets of all zones, zone by zone in canonical order, in pages",
		parameters.RRsets...)
	RouteExplain = read[diagnose.Explained]("/explain", "explain which response a client gets for a name",
		parameter{"name", "query name"}, parameter{"from", "address of the client"},
		parameter{"type", "query type, by default all types of the name"})
	RouteOwners      = read[[]OwnerCount]("/owners", "count the records of each owner, zone by zone", parameter{"zone", "only this zone"})
	RouteChangeOwner = action[OwnerChange, OwnerChangeResult](post, "/owners", "give existing records another owner, or none",
		parameter{"force", "1: also change records that have an owner (users only, not tokens)"},
	).oneChange("`eider owner list` shows whether records remain")

	// The response is a stream, which needs Client.Request.
	RouteSyncState = &route.Route{
		Method: http.MethodGet, Path: EiderPath + "/sync-state", Role: readRole, Status: http.StatusOK,
		Summary: "stream zones in wire format with the owners of their records, for `eider zone sync`",
		Query: query{
			{"zone", "name of a zone; repeatable"},
			{"target", "target of a PTR record, which is listed if it is or was the name of a DHCP host; repeatable"},
		},
		Out: route.Body{Of: StateLine{}, Lines: true},
	}
)

// Routes for views, the GeoIP database and templates.
var (
	RouteViews      = read[[]zoneconfig.CountedClientView]("/views", "list views, which give some clients other responses")
	RouteView       = read[zoneconfig.ClientViewRecords]("/views/{name}", "show a view and its records")
	RouteSetView    = action[record.ClientView, record.ClientView](post, "/views", "create or replace a view").oneChange("")
	RouteRemoveView = removal("/views/{name}", "remove a view that has no records").oneChange("")

	RouteGeoIP    = read[geoip.Summary]("/countries", "show the GeoIP database, which maps addresses to countries")
	RouteSetGeoIP = upload[geoip.Summary]("/countries",
		"replace the GeoIP database by the body, in MaxMind DB format (.mmdb)", maxGeoIPFile)
	RouteRemoveGeoIP = removal("/countries", "remove the GeoIP database; views then match no countries")

	RouteTemplates   = read[[]zoneconfig.Template]("/templates", "list templates for new zones")
	RouteSetTemplate = action[zoneconfig.Template, zoneconfig.Template](post, "/templates", "create or replace a template").oneChange("")

	RouteRemoveTemplate = removal("/templates/{name}", "remove a template; zones created from it stay").oneChange("")
)

// maxGeoIPFile is the maximum size of a GeoIP database in bytes. Databases with cities take half of it.
const maxGeoIPFile = 160 << 20

// RouteBackupSaved completes Client.UnconfirmedBackup.
var RouteBackupSaved = action[NoBody, NoBody](post, "/backup-saved", "report that a backup of this node was saved, for its status")

// RouteDelegation verifies the delegation of a zone.
var RouteDelegation = read[nodestatus.DelegationReport]("/zones/{zone}/delegation",
	"compare a zone with its NS, glue and DS records in the parent zone; queries the name servers of that zone")

// Routes for secondaries, health checks and members.
var (
	RoutePropagation = read[ZonePropagation]("/zones/{zone}/where",
		"show the serial of a zone on each node and secondary; queries all secondaries")
	RouteAwaitSecondaries = read[SecondaryStatus]("/zones/{zone}/arrived",
		"wait until all secondaries of a zone have a serial, and list those that do not",
		parameter{"serial", "minimum serial, by default the current one"}, parameters.Within)
	RouteAwaitZones = read[SecondaryStatus]("/arrived", "wait until the secondaries of several zones have their serials",
		parameter{"zone", "name of a zone; repeatable"},
		parameter{"serials", "minimum serial of each zone, separated by commas; empty: the current one"}, parameters.Within)
	RouteLagging = read[LaggingPage]("/behind", "list zones with lagging secondaries, one row for each secondary, in pages",
		parameters.Page...)

	RouteChecks      = read[[]poolcheck.Address]("/checks", "list the addresses of pools with their state and the last result of each node")
	RouteSetOverride = action[StateOverride, ChangeReport](put, "/checks/{address}",
		"override the state of an address, for maintenance or external monitoring").oneChange("")
	RouteRemoveOverride = action[NoBody, ChangeReport](del, "/checks/{address}", "remove the override of an address").oneChange("")

	RouteChangeMembers = action[NoBody, MemberResult](post, "/members/{act}",
		MemberOpsSummary+"; check-remove is a dry run of remove", MemberParameters...).repeated(memberRule)
)

// Routes for credentials.
var (
	RouteRotateToken = action[accounts.TokenRotation, accounts.NewToken](post, "/tokens/{name}/rotate",
		"give a token a new secret; the old one stays valid for the duration keep, by default a day",
	).oneChange("the new secret is lost; rotate the token again")

	RouteSetRole = action[RoleChange, Changed](post, "/people/{name}/role",
		"change a user's role, also for their current sessions").oneChange("")
	RouteRemoveFactor = action[NoBody, Changed](del, "/people/{name}/factor",
		"remove the second factor of a user who has lost it").oneChange("")

	RouteSessions = read[[]accounts.BrowserSession]("/sessions",
		"list your browser sessions, newest first; administrators get those of all users").withRole(route.AnyRole)
	RouteEndSession = removal("/sessions/{id}", "end a browser session on all nodes").withRole(route.AnyRole).oneChange("")

	RouteRevocations = read[[]tokens.Revocation]("/revocations", "list revoked operator certificates")
	RouteRevoke      = action[CertificateSelection, Changed](post, "/revocations",
		"revoke the certificates of an operator, or one of them").oneChange("")

	RouteImportKeys  = action[KeyList, Changed](post, "/keys/import", "add up to 8 TSIG keys with secrets, all or none").oneChange("")
	RouteImportRules = action[RuleList, Changed](post, "/rules/import",
		"add up to 8 access rules in the form of their list, without defaults; all or none").oneChange("")

	RouteKeytabs      = read[[]KeytabEntry]("/keytabs", "list the Kerberos services and key versions, without keys")
	RouteImportKeytab = action[KeytabFile, ImportedKeytab](post, "/keytabs",
		"import a keytab, which is encoded in base64").oneChange("`eider keytab list` shows the entries")
	RouteRemoveKeytab = action[KeytabSelection, Changed](post, "/keytabs/remove",
		"remove the keys of a Kerberos service, or one key version").oneChange("")

	RouteStolenKeys = read[StolenKeys]("/stolen-keys", "list the keys of a stolen host that are neither replaced nor accepted").
			withRole(adminRole)
	RouteAcceptStolenKeys = action[StolenKeySelection, Changed](post, "/stolen-keys/accept",
		"keep stolen keys, and end the warning about them")
)

// SearchPage is a page of matches in all zones, zone by zone in canonical order.
type SearchPage struct {
	RRsets []ZoneRRset `json:"rrsets"`
	Next   string      `json:"next,omitempty"`
}

// ZoneRRset is an RRset with its zone.
type ZoneRRset struct {
	Zone      string `json:"zone"`
	Secondary bool   `json:"secondary,omitempty"` // the zone can only be changed at its primaries
	operator.RRset
}

// StateOverride sets the state of an address, whatever its health checks find.
type StateOverride struct {
	State string `json:"state"`         // up, down or drained
	For   string `json:"for,omitempty"` // for example 10m; empty: until it is changed
}

// KeyList is the request to add several TSIG keys.
type KeyList struct {
	Keys []Key `json:"keys"`
}

// RuleList is the request to add several access rules.
type RuleList struct {
	Rules []access.Rule `json:"rules"`
}

// RoleChange is the request to change the role of a user.
type RoleChange struct {
	Role   string `json:"role"`             // admin, read or rules
	Expect string `json:"expect,omitempty"` // the role as it was listed; 412 if it differs
}

// CertificateSelection is the request to revoke operator certificates.
type CertificateSelection struct {
	Operator string `json:"operator"`
	Serial   string `json:"serial"` // hexadecimal; empty: all certificates of the operator
}
