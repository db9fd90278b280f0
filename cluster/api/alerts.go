package api

import (
	"context"
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/alerts/webhook"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

func noAlertsError() error { return endpoint.NotFoundf("this node does not support alerts") }

func getAlertTargets(c *endpoint.Call, view store.Reader) error {
	if c.Alerts == nil {
		return noAlertsError()
	}
	return c.WriteJSON(http.StatusOK, c.Alerts.Targets(view))
}

// alertChange returns the action that calls a method of the AlertManager.
func alertChange[In any](
	change func(endpoint.AlertManager, context.Context, In) (record.Result, error),
) func(context.Context, *endpoint.Call, In) (client.Changed, error) {
	return func(ctx context.Context, c *endpoint.Call, in In) (client.Changed, error) {
		if c.Alerts == nil {
			return client.Changed{}, noAlertsError()
		}

		res, err := change(c.Alerts, ctx, in)
		return client.Changed{Index: res.Index}, err
	}
}

// postAlertTest proposes nothing, and waits for the targets longer than a change may take.
func postAlertTest(c *endpoint.Call) error {
	if c.Alerts == nil {
		return noAlertsError()
	}

	var which webhook.AlertSelection
	if c.R.ContentLength != 0 {
		if err := c.ReadJSON(&which); err != nil {
			return err
		}
	}

	results, err := c.Alerts.Test(c.R.Context(), which)
	if err != nil {
		return endpoint.KeyError(err)
	}

	c.ExtendWriteDeadline()
	return c.WriteJSON(http.StatusOK, results)
}
