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
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

func getUnconfirmed(c *endpoint.Call, view store.Reader) error {
	return c.WriteJSON(http.StatusOK, visibleUnconfirmed(c, view))
}

// visibleUnconfirmed returns the unconfirmed changes that the
// caller may see: with the role rules, only their own.
func visibleUnconfirmed(c *endpoint.Call, view store.Reader) []client.UnconfirmedChange {
	all := admin.UnconfirmedChanges(view, c.Caller)
	if c.IsRestricted() {
		all = slices.DeleteFunc(all, func(change client.UnconfirmedChange) bool { return !change.Mine })
	}
	for i := range all {
		all[i].By = endpoint.VisibilityOf(view).Text(all[i].By)
	}
	return all
}

func postConfirm(c *endpoint.Call) error { return endUnconfirmed(c, false) }

func postUndo(c *endpoint.Call) error { return endUnconfirmed(c, true) }

// callerForUnconfirmed returns the caller as which to confirm or undo the pending change in the path.
func callerForUnconfirmed(c *endpoint.Call, isUndo bool) (operator.Caller, error) {
	view, err := c.OpenView() // also makes a node that lags catch up
	if err != nil {
		return c.Caller, err
	}
	defer view.Close()
	if !c.IsRestricted() {
		return c.Caller, nil
	}
	id := c.R.PathValue("id")
	if !slices.ContainsFunc(visibleUnconfirmed(c, view), func(change client.UnconfirmedChange) bool { return change.ID == id }) {
		return c.Caller, endpoint.NotFoundf("%.20q: %v", id, admin.ErrNotUnconfirmed)
	}
	return c.CallerForUnconfirmed(endpoint.Unrestricted(view), id, isUndo)
}

// endUnconfirmed confirms or undoes the pending change in the path.
func endUnconfirmed(c *endpoint.Call, isUndo bool) error {
	caller, err := callerForUnconfirmed(c, isUndo)
	if err != nil {
		return err
	}
	if caller.Reason, err = c.Reason(record.Change{}); err != nil {
		return err
	}
	if endpoint.IsPreview(c.R) { // only the route of the undo has the parameter
		return previewUnconfirmedUndo(c, caller)
	}
	ctx, cancel := context.WithTimeout(c.R.Context(), endpoint.LargeChangeTimeout)
	defer cancel()
	var res record.Result
	if isUndo {
		res, c.Omissions, err = c.Admin.UndoUnconfirmedWithOmissions(ctx, caller, c.R.PathValue("id"))
	} else {
		res, err = c.Admin.ConfirmChange(ctx, caller, c.R.PathValue("id"))
	}
	if err := unconfirmedError(res, c.VisibleUndoError(err)); err != nil {
		return err
	}
	return c.WriteResult(res)
}

// previewUnconfirmedUndo responds with the expected result of undoing the pending change in the path.
func previewUnconfirmedUndo(c *endpoint.Call, caller operator.Caller) error {
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()
	c.Caller = caller
	out, err := c.DryRun(view, nil, func(p *admin.Preview, _ operator.ChangeOptions) (res record.Result, err error) {
		res, c.Omissions, err = p.UndoUnconfirmed(c.R.Context(), c.R.PathValue("id"))
		return res, unconfirmedError(record.Result{}, c.VisibleUndoError(err))
	})
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, out)
}

// unconfirmedError returns the HTTP error for the outcome of ending a pending change, or nil.
func unconfirmedError(res record.Result, err error) error {
	switch {
	case errors.Is(err, admin.ErrNotUnconfirmed):
		return endpoint.NotFoundf("%v", err)
	case err != nil:
		return endpoint.ChangeError(err)
	}
	return endpoint.RefusalError(res)
}
