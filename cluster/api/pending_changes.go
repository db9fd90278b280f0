package api

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func getTrials(c *endpoint.Call, view operator.Reader) error {
	return c.WriteJSON(http.StatusOK, visibleTrials(c, view))
}

// visibleTrials returns the trials (changes that are undone unless they are confirmed) that the
// caller may see: with the role rules, only their own.
func visibleTrials(c *endpoint.Call, view operator.Reader) []client.Trial {
	all := admin.Trials(view, c.Caller)
	if c.IsRestricted() {
		all = slices.DeleteFunc(all, func(t client.Trial) bool { return !t.Mine })
	}
	return all
}

func postConfirm(c *endpoint.Call) error { return finishTrial(c, c.Admin.ConfirmTrial) }

func postUndo(c *endpoint.Call) error { return finishTrial(c, c.Admin.UndoTrial) }

// finishTrial confirms or undoes the pending change in the path.
func finishTrial(c *endpoint.Call, finish func(context.Context, operator.Caller, string) (record.Result, error)) error {
	if c.IsRestricted() {
		view, err := c.OpenView()
		if err != nil {
			return err
		}
		visible := visibleTrials(c, view)
		view.Close()
		if !slices.ContainsFunc(visible, func(t client.Trial) bool { return t.ID == c.R.PathValue("id") }) {
			return endpoint.NotFoundf("%.20q: %v", c.R.PathValue("id"), admin.ErrNoTrial)
		}
	}
	var err error
	if c.Caller.Reason, err = c.Reason(record.Change{}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.R.Context(), endpoint.LargeChangeTimeout)
	defer cancel()
	res, err := finish(ctx, c.Caller, c.R.PathValue("id"))
	switch {
	case errors.Is(err, admin.ErrNoTrial):
		return endpoint.NotFoundf("%v", err)
	case err != nil:
		return endpoint.ChangeError(err)
	}
	if err := endpoint.RefusalError(res); err != nil {
		return err
	}
	return c.WriteResult(res)
}
