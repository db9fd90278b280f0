package client

import (
	"context"
	"net/url"

	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
)

// Routes that undo many changes.
var (
	RouteUndoable = read[UndoableChanges]("/undo", "list the changes of a period that can be undone together, newest first",
		parameter{"since", "start of the period, for example 2026-12-20T03:00:00Z"}, parameter{"until", "end of the period"},
		parameter{"zone", "only changes of this zone"}, parameter{"by", "only changes of exactly this author, for example token ci"},
	)

	RouteUndoChanges = action[UndoRequest, UndoReport](post, "/undo",
		"reverse many changes, newest first; a repetition skips those that are undone",
		parameter{"force", "owner or guard: override the owners of records, or the guards of zones (users only, not tokens); 1: both; " +
			"exposure or secondary: accept that harm"},
		parameter{"owner", "owner whose records the undos may change: a name, or self for the token or user"},
	).repeated(fixedRule(harmless))
)

// UndoableChanges lists the changes of a period that users have made, and that are still in effect.
type UndoableChanges struct {
	Index   uint64                `json:"index"`
	Changes []history.ChangeEntry `json:"changes"` // one entry for each zone of a change
	LeftOut history.LeftOut       `json:"left_out"`

	OtherAuthors []string `json:"other_authors,omitempty"` // if the parameter by leaves no change: the other authors of the period
	ShortHistory []string `json:"short_history,omitempty"` // zones whose history may lack changes of the period

	FromChange  uint64   `json:"from_change,omitempty"` // without the parameters by and until: the first change of the period
	Differences []string `json:"differences,omitempty"` // as in the outcome of an undo, if there is no change to undo
}

// UndoRequest selects the changes to undo.
type UndoRequest struct {
	Changes []uint64 `json:"changes"`        // their numbers, in any order
	Zone    string   `json:"zone,omitempty"` // undo only their effects on this zone

	FromChange uint64 `json:"from_change,omitempty"` // from the list; the result is compared with the state before it
}

// UndoReport is the outcome of an UndoRequest.
type UndoReport struct {
	Status    string            `json:"status"` // OK, UNCHANGED
	Index     uint64            `json:"index"`
	Undone    int               `json:"undone"`    // number of changes that are undone completely, now or earlier
	Unchanged int               `json:"unchanged"` // number of changes whose records were already reverted or replaced
	Remaining []RemainingChange `json:"remaining,omitempty"`
	Zones     []ZoneSerial      `json:"zones,omitempty"` // changed by this request, unless it has deleted them

	ShortHistory []string `json:"short_history,omitempty"` // zones whose history may have dropped their part of a change
	Differences  []string `json:"differences,omitempty"`   // zones and RRsets that are not as before from_change

	EndedLeases int              `json:"ended_leases,omitempty"` // number of records that are not restored because their leases have ended
	Warnings    []dryrun.Warning `json:"warnings,omitempty"`     // the first ones
}

// RemainingChange describes changes that are not undone, or only partly.
type RemainingChange struct {
	Changes []uint64 `json:"changes"`
	Partly  bool     `json:"partly,omitempty"`
	Reason  string   `json:"reason"`
}

// RouteReplacements finds the records in which an address or a word can be replaced.
var RouteReplacements = read[ReplacementPage]("/replacements",
	"list the RRsets whose data contains an address or a word, with the steps that replace it, in pages",
	append([]parameter{
		{"old", "an address in any notation, the start of one, a name, or a text, which matches as whole words in any case"},
		{"new", "its replacement"},
		{"zone", "only this zone"},
		{"owner", "include the records of this owner"},
		{"keep_owners", "1: include the records of all owners, with an entry for each owner of an RRset"},
		{"force", "1 or owner: include the records of all owners, which lose them"},
	}, parameters.Page...)...,
)

// ReplacementPage is a page of replacements, zone by zone in canonical order.
type ReplacementPage struct {
	RRsets []Replacement `json:"rrsets"`
	Next   string        `json:"next,omitempty"`

	Disabled int `json:"disabled,omitempty"` // in the last page: the number of disabled records that match, and stay as they are
}

// Replacement is the change of one RRset, or the reason why some of its records stay.
type Replacement struct {
	Zone    string             `json:"zone"`
	Name    string             `json:"name"`
	Type    string             `json:"type"`
	Diff    []history.DiffLine `json:"diff,omitempty"`
	Ops     []Step             `json:"ops,omitempty"`     // for RouteTransaction
	Version string             `json:"version,omitempty"` // that the transaction should expect
	Owner   record.OwnerID     `json:"owner,omitempty"`   // as which the transaction must be made
	Skipped string             `json:"skipped,omitempty"` // in place of the other optional members

	// Records replaces Version if an earlier entry, for another owner, changes the same RRset. These are
	// the records after that change.
	Records []string `json:"records,omitempty"`
	// LostOwners lists the owners from which force takes records.
	LostOwners []record.OwnerID `json:"lost_owners,omitempty"`
	// Warnings describes the PTR records that stay at the old addresses.
	Warnings []string `json:"warnings,omitempty"`
}

// Replace applies replacements in one transaction, if their RRsets have not changed since they were listed.
// params has the parameters of RouteTransaction.
func (c *Client) Replace(ctx context.Context, list []Replacement, params url.Values) (ChangeReport, error) {
	type expectation struct {
		Zone    string   `json:"zone"`
		Name    string   `json:"name"`
		Type    string   `json:"type"`
		Version string   `json:"version,omitempty"`
		Records []string `json:"records,omitempty"`
	}
	var body struct {
		Transaction
		Expect []expectation `json:"expect"`
	}
	for i := range list {
		r := &list[i]
		body.Ops = append(body.Ops, r.Ops...)
		body.Expect = append(body.Expect, expectation{r.Zone, r.Name, r.Type, r.Version, r.Records})
	}
	return Call[ChangeReport](ctx, c, RouteTransaction.Method, RouteTransaction.URL(params), body)
}

// UndoableChanges lists the changes that match the fields Since, Until, Zone and By of a filter. By is
// the whole author.
func (c *Client) UndoableChanges(ctx context.Context, f history.Filter) (UndoableChanges, error) {
	return RouteUndoable.Call(ctx, c, filterQuery(history.Filter{Since: f.Since, Until: f.Until, Zone: f.Zone, By: f.By}), NoBody{})
}
