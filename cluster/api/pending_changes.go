package api

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/store/record"
)

func (s *Server) getTrials(c *call) error {
	view, err := c.openView()
	if err != nil {
		return err
	}
	defer view.Close()
	return c.writeJSON(http.StatusOK, c.visibleTrials(view))
}

// visibleTrials returns the pending changes that the caller may see: with the role rules, only
// their own.
func (c *call) visibleTrials(view admin.Reader) []admin.Trial {
	all := admin.Trials(view, c.caller)
	if c.isRestricted() {
		all = slices.DeleteFunc(all, func(t admin.Trial) bool { return !t.Mine })
	}
	return all
}

func (s *Server) postConfirm(c *call) error { return c.finishTrial(c.s.admin.ConfirmTrial) }

func (s *Server) postUndo(c *call) error { return c.finishTrial(c.s.admin.UndoTrial) }

// finishTrial confirms or undoes the pending change in the path.
func (c *call) finishTrial(finish func(context.Context, admin.Caller, string) (record.Result, error)) error {
	if c.isRestricted() {
		view, err := c.openView()
		if err != nil {
			return err
		}
		visible := c.visibleTrials(view)
		view.Close()
		if !slices.ContainsFunc(visible, func(t admin.Trial) bool { return t.ID == c.r.PathValue("id") }) {
			return httpErrorf(http.StatusNotFound, "Not Found: %.20q: %v", c.r.PathValue("id"), admin.ErrNoTrial)
		}
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), largeChangeTimeout)
	defer cancel()
	res, err := finish(ctx, c.caller, c.r.PathValue("id"))
	switch {
	case errors.Is(err, admin.ErrNoTrial):
		return httpErrorf(http.StatusNotFound, "Not Found: %v", err)
	case err != nil:
		return changeError(err)
	}
	if err := refusalError(res); err != nil {
		return err
	}
	return c.writeJSON(http.StatusOK, c.newChangeResult(res, c.s.backend.Different(res)))
}
