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

// A repeated request finds its result by going through the stored refusals of its earlier attempts,
// possibly on a node of another release. Which ID follows a refusal must therefore never change, or
// the request would be applied twice: Retry derives it from Call.Attempt, propose from the previous ID.

// handlerBasis is the state from which handlers build changes. That a zone exists or is absent is
// required by the client, which gets 404 or 409.
const handlerBasis = record.BasisRecords | record.BasisSettings

// maxHandlerAttempts is the number of times that a handler builds its change. All nodes must agree
// on it, since a repeated request looks for the result of each attempt.
const maxHandlerAttempts = 17

// Retry is record.Retry for a handler: submit builds a change from the current state and submits it.
// A request with a precondition of the client (isConditional) has one attempt, since a refusal does
// not identify the precondition that failed.
func (c *Call) Retry(isConditional bool, submit func() error) error {
	for ; ; c.Attempt++ {
		var e *Error
		switch err := submit(); {
		case isConditional:
			return err
		case c.ShouldRetry(err):
		case errors.As(err, &e) && e.cause == record.CauseSetting && c.R.Header.Get(idempotencyHeader) == "":
			return ChangeError(record.ErrContended) // with a key, a repetition would only find the stored refusals
		default:
			return err
		}
	}
}

// ShouldRetry reports whether a change lost a race, and the request has attempts left.
func (c *Call) ShouldRetry(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.Status == http.StatusPreconditionFailed && c.Attempt+1 < maxHandlerAttempts
}

// These limits apply to proposing the same ops again.
const (
	// maxRuleAttempts is the number of attempts of a restricted caller while settings change. The
	// setting need not be an access rule, so the refusal then goes to Retry. The value thus decides
	// which ID follows, and must stay.
	maxRuleAttempts = 4
	// maxWholeZoneAttempts is the number of times that one request may sign and replace a whole zone
	// (admin.Server.DoWhole), which can take minutes.
	maxWholeZoneAttempts = 5
	// maxRaces limits the lost races of all repetitions of a request together, since each repetition
	// finds those of the earlier ones stored.
	maxRaces = 100
)

// propose checks the permissions of the caller, and passes a change to commit or to a preview. It
// overrides owners and guards only after they have refused the change.
//
// The node adds preconditions of its own: on the access rules, and on the serial for a load or a
// validation. If they fail, propose tries again with the same ops and preconditions of the handler.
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
		// PreNamesUnchanged fails with the same cause as the serial of a load, but would fail again.
		isOutdatedUndo := c.wholeZoneAttempts == loads &&
			slices.ContainsFunc(change.Pre, func(p record.Precondition) bool { return p.Kind == record.PreNamesUnchanged })
		switch {
		case err != nil:
			return res, ChangeError(err)
		case res.LostRace(record.BasisSettings) && c.IsRestricted() && ruleAttempts < maxRuleAttempts:
			ruleAttempts++
		case res.Cause == record.CauseGuard && override != 0:
			original.Ops = append(slices.Clip(original.Ops), override.Op())
			override = 0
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
	res, err := c.Admin.Do(ctx, c.Caller, change)
	if err != nil || !res.TooLarge() {
		return res, err
	}
	c.wholeZoneAttempts++
	ctxWhole, cancelWhole := context.WithTimeout(c.R.Context(), WholeZoneTimeout)
	defer cancelWhole()
	return c.Admin.DoWhole(ctxWhole, c.Caller, change, res)
}
