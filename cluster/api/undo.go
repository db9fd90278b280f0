package api

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// postUndoChange reverses one change of the history. A change has a "part", a journal entry, for each zone
// that it has affected. A "restricted" caller has only what access rules allow, and is "limited" in a zone
// of which it sees only its own records.
func postUndoChange(c *endpoint.Call) error {
	number, err := admin.ParseChangeNumber(c.R.PathValue("change"))
	if err != nil {
		return endpoint.Invalidf("%v", err)
	}

	options, err := c.ChangeOptions()
	if err != nil {
		return err
	}
	if options.Expires != 0 {
		return endpoint.Invalidf("expires: an undo restores the leases that records had; omit the parameter")
	}

	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()

	// To a restricted caller, a change without a visible part looks like one that does not exist.
	all := endpoint.Unrestricted(view)
	change, err := history.FindChange(all, number)
	visible := slices.DeleteFunc(slices.Clone(change.Parts), func(part store.JournalEntry) bool { return !isPartVisible(view, &part) })
	if len(visible) == 0 && c.IsRestricted() {
		err = history.UnknownChangeError(number)
	}
	if err != nil {
		return endpoint.NotFoundf("%v", err)
	}

	if err := authorizeUndo(c, view, &change, visible); err != nil {
		return err
	}

	plan, err := c.Admin.PlanUndo(c.R.Context(), all, &change, options)
	mayNameAnyZone := err != nil && !errors.Is(err, history.ErrConflict)
	if len(visible) < len(change.Parts) && (mayNameAnyZone || changesOtherZones(&plan.Change, visible)) {
		return endpoint.Errorf(http.StatusForbidden, "cannot undo change %d: it also affects data that %s has no access to; %s",
			number, c.Caller.Who, c.AdminContacts())
	}
	if err != nil {
		return endpoint.Errorf(http.StatusConflict, "%v", endpoint.VisibilityOf(view).Error(err))
	}
	return submitPlan(c, visible[0].Zone, &plan)
}

// isPartVisible reports whether a view reveals the effect of a change on one zone.
func isPartVisible(view store.Reader, part *store.JournalEntry) bool {
	return endpoint.IsChangeVisible(view, part.Zone, part.Attribution.Owner) && !endpoint.IsOfFormerZone(view, part.Zone, part.Index)
}

// authorizeUndo returns an error if a restricted caller may not undo a change, of which it sees at least
// one part. It sets change.Limited. The permissions for the records are checked with the undo itself.
func authorizeUndo(c *endpoint.Call, view store.Reader, change *history.Change, visible []store.JournalEntry) error {
	if !c.IsRestricted() {
		return nil
	}

	if t, pending := change.Unconfirmed(endpoint.Unrestricted(view)); pending {
		if !slices.ContainsFunc(visibleUnconfirmed(c, view), func(own client.UnconfirmedChange) bool { return own.ID == t.ID }) {
			return endpoint.Errorf(http.StatusConflict,
				"change %d is waiting for confirmation, so only its author or an administrator can undo it; %s",
				change.Number, c.AdminContacts())
		}
		return endpoint.Errorf(http.StatusConflict, "change %d is waiting for confirmation; use POST %s/trials/%s/undo",
			change.Number, endpoint.EiderPath, t.ID)
	}

	apex := visible[0].Zone
	change.Limited = endpoint.IsLimited(view, apex)
	if change.Limited && change.Attribution.Author != record.Author(c.Caller.Who) {
		return c.CheckUnlimited(view, apex, "undo a change of "+change.Attribution.Author)
	}
	return nil
}

// changesOtherZones reports whether an undo has ops outside of the zones of some parts of its change.
func changesOtherZones(undo *record.Change, parts []store.JournalEntry) bool {
	zones := map[record.Name]bool{}
	for i := range parts {
		zones[parts[i].Zone.Lower()] = true
	}
	return slices.ContainsFunc(undo.Ops, func(op record.Op) bool { return !op.Kind.Marker() && !zones[cmp.Or(op.Zone, op.Name).Lower()] })
}

// postRollback restores the content that a zone had at an earlier serial.
func postRollback(c *endpoint.Call) error {
	serial, err := uintParam(c, "serial", 32) // 32 bits
	if err != nil {
		return err
	}
	options, err := c.ChangeOptions()
	if err != nil {
		return err
	}

	view, z, err := c.OpenZone()
	if err != nil {
		return err
	}
	defer view.Close()
	if err := c.CheckUnlimited(view, z.Apex, "roll back the zone"); err != nil {
		return err
	}

	if c.R.URL.Query().Get("serial") == "" {
		return endpoint.Invalidf("serial: missing serial to roll back to; the current serial is %d", z.Serial)
	}
	if err := endpoint.CheckOwnSerials(view, z.Apex, uint32(serial)); err != nil {
		return err
	}

	restorer := c.Admin.Restorer(endpoint.Unrestricted(view))
	plan, err := admin.PlanRollback(c.R.Context(), restorer, c.Caller, z, uint32(serial), options)
	if err != nil {
		return endpoint.Invalidf("%v", err)
	}

	if !plan.HasEffect() { // the response names the zone
		plan.Change.Pre = []record.Precondition{{Kind: record.PreZoneExists, Name: z.Apex}}
	}
	return submitPlan(c, z.Apex, &plan)
}

// submitPlan submits an undo or a rollback, and responds with the result.
func submitPlan(c *endpoint.Call, apex record.Name, plan *history.Plan) error {
	c.Omissions = plan.Omissions
	return submitAndRespond(c, apex, plan.Change)
}
