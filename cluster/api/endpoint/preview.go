package endpoint

import (
	"errors"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// ChangeResult is the result of a change, or with dry_run the expected result.
type ChangeResult = client.ChangeReport

// NewChangeResult returns the part of a result that the caller may see: a change can also affect
// other zones, such as the parent zone.
func (c *Call) NewChangeResult(res record.Result, diff []history.ChangeEntry) ChangeResult {
	remark := record.WithoutCommands(res.Reason)
	var view store.Reader
	if c.IsRestricted() {
		view, _ = c.Admin.LocalView() // a node that has authenticated the caller has data
	}
	omissions := c.visibleOmissions(view)
	res = omissions.Annotate(res)
	out := ChangeResult{
		Status:      res.Status.String(),
		Index:       res.Index,
		Change:      res.Change,
		Zones:       []client.ZoneSerial{},
		Diff:        diff,
		Note:        res.Reason,
		Remark:      remark,
		Conflict:    res.HasConflict(),
		Serving:     c.servingNodes,
		Behind:      c.laggingNodes,
		Secondaries: c.secondaries,
	}
	out.Omissions = omissions
	if view != nil {
		defer view.Close()
		restricted := c.Restrict(view)
		out.Diff = visibleEntries(restricted, diff)
		res.Zones = slices.DeleteFunc(slices.Clone(res.Zones), func(z record.ZoneSerial) bool { return !IsZoneVisible(restricted, z.Zone) })
	}
	for _, z := range res.Zones {
		out.Zones = append(out.Zones, client.ZoneSerial{Zone: z.Zone.String(), Serial: z.Serial})
	}
	return out
}

// WriteResult responds with the result of a change and its differences.
func (c *Call) WriteResult(res record.Result) error {
	out := c.NewChangeResult(res, c.appliedEntries(res))
	out.Warnings = c.Warnings()
	return c.WriteJSON(http.StatusOK, out)
}

// appliedEntries returns the differences of the caller's change, also if it has no serial.
func (c *Call) appliedEntries(res record.Result) []history.ChangeEntry {
	entries := c.Admin.ChangesOf(res)
	if res.Status != record.OK || len(res.Zones) > 0 {
		return entries
	}
	view, err := c.Admin.LocalView()
	if err != nil {
		return entries
	}
	defer view.Close()
	return append(entries, history.AppliedAttributeEntries(view, res.Index, c.Caller.Who)...)
}

// IsPreview reports whether the request must not change anything.
func IsPreview(r *http.Request) bool { return IsSet(r, parameters.DryRunName) }

// IsSet reports whether a parameter is present and not 0, false, no or off.
func IsSet(r *http.Request, name string) bool { return parameters.IsSet(r.URL.Query(), name) }

// errResponseSent is returned by handlers that have sent a response already.
var errResponseSent = errors.New("answered")

// PreviewResult returns the result of a dry run on the view.
func (c *Call) PreviewResult(view store.Reader, res record.Result, diff []history.ChangeEntry) ChangeResult {
	c.setPreviewETag(diff)
	out := c.NewChangeResult(res, diff)
	out.DryRun = true
	out.Index = view.Index()
	return out
}

// setPreviewETag sets the ETag for If-Match of the actual change, if that affects one zone.
func (c *Call) setPreviewETag(diff []history.ChangeEntry) {
	if len(diff) == 1 && !diff[0].Start {
		c.W.Header().Set("ETag", ETag(diff[0].From))
	}
}
