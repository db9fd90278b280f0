package endpoint

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// maxAttempts is the number of times that a change is rebuilt because other clients changed the
// zone.
const maxAttempts = 16

// ShouldRetry reports whether a change failed because of a concurrent change and should be rebuilt.
func (c *Call) ShouldRetry(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Status == http.StatusPreconditionFailed && c.Attempt < maxAttempts
}

const (
	// maxRuleAttempts is the number of attempts when access rules change at the same time.
	maxRuleAttempts = 4
	// maxWholeZoneAttempts is the number of attempts to sign and replace the whole zone
	// (admin.Server.DoWhole) when it changes at the same time.
	maxWholeZoneAttempts = 5
	// maxRaces limits all attempts that lose a race, including those whose results a repeated request
	// finds stored.
	maxRaces = 100
)

// propose checks the permissions of the caller, and passes a change to commit or to a preview. It
// overrides owners and guards only after they have refused the change. If a concurrent change
// interferes, it tries again under the next request ID.
func (c *Call) propose(original record.Change, options operator.ChangeOptions, apply func(record.Change) (record.Result, error),
) (record.Result, error) {
	override := options.Overrides()
	for ruleAttempts, races := 1, 0; ; {
		change := original
		change.Pre = slices.Clone(original.Pre)
		if err := c.checkPermission(&change); err != nil {
			return record.Result{}, err
		}
		loads := c.wholeZoneAttempts
		res, err := apply(change)
		isOutdatedUndo := c.wholeZoneAttempts == loads &&
			slices.ContainsFunc(change.Pre, func(p record.Precondition) bool { return p.Kind == record.PreNamesUnchanged })
		switch {
		case err != nil:
			return res, ChangeError(err)
		case res.Cause == record.CauseSetting && c.IsRestricted() && ruleAttempts < maxRuleAttempts:
			ruleAttempts++
		case res.Cause == record.CauseGuard && override != 0:
			original.Ops, override = append(slices.Clip(original.Ops), override.Op()), 0
		case !admin.LostRace(&change, res) || isOutdatedUndo:
			return res, nil
		case c.wholeZoneAttempts >= maxWholeZoneAttempts || races == maxRaces:
			return res, Errorf(http.StatusServiceUnavailable, "not done, may be repeated: the zone is changed too frequently")
		default:
			races++
		}
		original.ID = operator.NextRequestID(original.ID)
	}
}

// commit applies a change, by loading the resulting zone if it needs too many signatures.
func (c *Call) commit(change record.Change) (record.Result, error) {
	ctx, cancel := c.changeContext(&change)
	defer cancel()
	res, err := c.Backend.Do(ctx, c.Caller, change)
	if err != nil || res.Cause != record.CauseSignatures {
		return res, err
	}
	c.wholeZoneAttempts++
	ctxWhole, cancelWhole := context.WithTimeout(c.R.Context(), WholeZoneTimeout)
	defer cancelWhole()
	return c.Backend.DoWhole(ctxWhole, c.Caller, change, res)
}
