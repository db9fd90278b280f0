// Package parameters describes and reads the query parameters that several routes of the HTTP API share.
package parameters

import (
	"slices"

	"github.com/eider-dns/eider/cluster/operator/route"
)

// Change contains the parameters of all changes.
var Change = []route.Parameter{
	{
		"wait",
		"all: wait until all reachable nodes serve the change, at most 2 seconds; secondaries: wait until all notified secondaries have it",
	},
	Within,
	DryRun,
	{"confirm", "undo the change unless it is confirmed within this time, for example 10m"},
	{"force", "owner or guard: override only the owners of records, or the guards of zones (users only, not tokens); " +
		"1: override both, and delete a zone although the parent zone may have a DS record for it; " + acceptsHazards},
	{"owner", "owner of the added records, whose records the change may remove: a name, or self for the token or user"},
	{"expires", "remove the added records after this time, for example 24h or 7d"},
}

// DryRun requests a preview.
var DryRun = route.Parameter{DryRunName, "1: test the change and return its result without applying it"}

// Within is the time to wait for secondaries.
var Within = route.Parameter{"within", "time to wait for secondaries, for example 30s; 10s by default, at most 10m"}

// Page selects a page of a list.
var Page = []route.Parameter{
	{"after", "start of the page: the `next` of the previous page"},
	{"limit", "maximum number of rows, 200 by default, at most 10000"},
}

// Search filters a list by a text.
var Search = route.Parameter{
	"q", "only entries that contain this text, in any case; with the wildcards * and ?, the whole text must match",
}

// ZoneFilter selects the zones of a list.
var ZoneFilter = []route.Parameter{
	{"role", "only primary zones, without catalogs, or only secondary zones: primary or secondary"},
	{"signing", "only signed zones, only unsigned ones, or only those that another server signs: signed, unsigned or external"},
	{"account", "only the zones of this account; needs the role read"},
	{"problem", "only zones that have the problem with this code, for example zone_expired; needs a leader, and the role read"},
}

// RRsets contains the parameters of lists of RRsets.
var RRsets = slices.Concat([]route.Parameter{
	Search,
	{"type", "only these record types, for example A,AAAA"},
	{"name", "only this owner name"},
	{"owned_by", "only RRsets with a record of this owner"},
}, Page, []route.Parameter{{"details", "1: add versions, disabled records and forms with Unicode"}})

// ExpectedRule is the precondition for the removal or replacement of an access rule.
var ExpectedRule = route.Parameter{"expect", "the rule as it was listed, in JSON or as in `eider acl list`; 412 if it differs"}

const acceptsHazards = "exposure, secondary, replace or memory: accept that harm, if a refusal names it"

// Consent accepts the hazards of a change that overrides no owners and guards.
var Consent = route.Parameter{"force", acceptsHazards}

// RuleConsent is Consent for the routes at which force=1 also accepts the hazard exposure.
var RuleConsent = route.Parameter{"force", acceptsHazards + "; 1: the same as exposure"}
