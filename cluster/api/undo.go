package api

import (
	"net/http"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
)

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
	all := endpoint.Unrestricted(view)
	change, err := history.FindChange(all, number)
	if err != nil && c.IsRestricted() || err == nil && !endpoint.IsChangeVisible(view, change.Parts[0].Zone, change.Attribution.Owner) {
		err = history.UnknownChangeError(number)
	}
	if err != nil {
		return endpoint.NotFoundf("%v", err)
	}
	if t, pending := change.Trial(all); pending && c.IsRestricted() {
		return endpoint.Errorf(http.StatusConflict, "change %d is waiting for confirmation; use POST %s/trials/%s/undo",
			number, endpoint.EiderPath, t.ID)
	}
	change.Limited = endpoint.IsLimited(view, change.Parts[0].Zone)
	if change.Limited && change.Attribution.Author != record.Author(c.Caller.Who) {
		return c.CheckUnlimited(view, change.Parts[0].Zone, "undo a change of "+change.Attribution.Author)
	}
	plan, err := c.Admin.PlanUndo(all, &change, options)
	if err != nil {
		return endpoint.Errorf(http.StatusConflict, "%v", err)
	}
	return submitPlan(c, change.Parts[0].Zone, &plan)
}

func postRollback(c *endpoint.Call) error {
	serial, err := uintParam(c, "serial", 32)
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
	if options.Owner, err = c.Caller.ResolveOwner(options.Owner); err != nil {
		return endpoint.Invalidf("%v", err)
	}
	restorer := &history.Restorer{View: endpoint.Unrestricted(view), Now: c.AgreedTime()}
	plan, err := restorer.Rollback(z, uint32(serial), options.Owner, options.Overrides()&record.OverrideOwners != 0)
	if err != nil {
		return endpoint.Invalidf("%v", err)
	}
	if !plan.HasEffect() { // the response names the zone
		plan.Change.Pre = []record.Precondition{{Kind: record.PreZoneExists, Owner: z.Apex}}
	}
	return submitPlan(c, z.Apex, &plan)
}

// submitPlan submits an undo or a rollback, and responds with the result.
func submitPlan(c *endpoint.Call, apex record.Name, plan *history.Plan) error {
	c.Omissions = plan.Omissions
	return submitAndRespond(c, apex, plan.Change)
}
