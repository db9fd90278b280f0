package api

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

func enableHTTPS(ctx context.Context, c *endpoint.Call, in client.HTTPSRequest) (client.HTTPSResult, error) {
	return changeHTTPS(ctx, c, &in)
}

func disableHTTPS(ctx context.Context, c *endpoint.Call, _ noBody) (client.HTTPSResult, error) {
	return changeHTTPS(ctx, c, nil)
}

func changeHTTPS(ctx context.Context, c *endpoint.Call, in *client.HTTPSRequest) (none client.HTTPSResult, err error) {
	if err := c.Caller.CheckSettingsPermission(); err != nil { // before the plan, which may contact the CA
		return none, err
	}
	if c.PlanHTTPS == nil {
		return none, endpoint.NotFoundf("this node does not support automatic HTTPS")
	}
	var plan endpoint.HTTPSPlan
	err = c.EditVersioned(ctx, "settings", func(view store.Reader) (_ record.Change, err error) {
		plan, err = c.PlanHTTPS(ctx, view, in)
		return plan.Change, err
	})
	if err != nil || len(plan.Cleanup.Ops) == 0 {
		return plan.Result, err
	}
	res, err := c.Admin.Do(operator.WithoutRequest(ctx), c.Caller, plan.Cleanup)
	if res.Status == record.Refused {
		err = errors.New(res.Reason)
	}
	if err != nil {
		plan.Result.Warning = "the addresses of " + plan.Cleanup.Ops[0].Name.String() + " remain: " + err.Error()
	}
	return plan.Result, nil
}

// replayHTTPS responds to a repeated request with the stored revision, for which the command waits.
func replayHTTPS(c *endpoint.Call, _ record.Result) error {
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()
	stored := replicated.Read(view)
	revision, _ := strconv.ParseUint(stored[replicated.HTTPSPrefix+"revision"], 10, 64) // 0 if HTTPS is disabled
	return c.WriteJSON(http.StatusOK, client.HTTPSResult{Revision: revision, Name: stored[replicated.HTTPSPrefix+"name"]})
}
