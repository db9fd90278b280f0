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

// A handler reads the state, and builds a change whose preconditions require that state. If another
// write comes first, the change is refused: it has *lost a race*. The client need not notice that,
// so this file tries again, in two nested loops:
//
//   - [Call.Retry] runs the handler's code again, which builds a new change from the new state.
//   - [Call.propose] sends the same ops again, if only a precondition of the node itself has
//     failed, or if the request may override the guard that has refused them.
//
// The cluster stores the result of each change under its ID, also a refusal. So each attempt needs
// a new ID. A client may also *repeat* its request with the same Idempotency-Key (idempotency.go).
// For example:
//
//  1. The first attempt has the ID A, and loses a race. The second has the ID B, and is applied.
//  2. The response is lost, and the client repeats the request on another node.
//  3. That node proposes A, and gets the stored refusal. It proposes B, and gets the stored
//     success.
//
// That node may run another release. Which ID follows a refusal must therefore never change, or the
// request would be applied twice. Retry derives it from [Call.Attempt], and propose from the
// previous ID.

// handlerBasis is the part of the state from which handlers build changes. It excludes whether a
// zone exists. The client requires that, and gets the status 404 or 409 instead of another attempt.
const handlerBasis = record.BasisRecords | record.BasisSettings

// maxHandlerAttempts is the number of times that a handler builds its change. All nodes must agree
// on it, since a repeated request looks for the result of each attempt.
const maxHandlerAttempts = 17

// Retry is [record.Retry] for a handler: it calls submit, which builds a change from the current
// state and submits it, again after each lost race. If the client has sent a precondition of its
// own (isConditional), there is only one attempt, since a refusal does not say which precondition
// has failed.
func (c *Call) Retry(isConditional bool, submit func() error) error {
	for ; ; c.Attempt++ {
		var e *Error
		switch err := submit(); {
		case isConditional:
			return err
		case c.ShouldRetry(err):
		case errors.As(err, &e) && e.cause == record.CauseSetting && c.R.Header.Get(idempotencyHeader) == "":
			// This error invites the client to repeat the request. With an Idempotency-Key that
			// would be useless, since the repetition would only find the stored refusals.
			return ChangeError(record.ErrContended)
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

// These limits apply to [Call.propose].
const (
	// maxRuleAttempts is the number of attempts while the change of a restricted caller is refused
	// because a setting has changed. That setting may be the access rules, for which another
	// attempt helps, or one that the handler has read. So the refusal then goes to [Call.Retry].
	// The value thus decides which ID follows, and must not change.
	maxRuleAttempts = 4
	// maxWholeZoneAttempts is the number of times that one request may sign and replace a whole
	// zone ([admin.Server.DoWhole]), which can take minutes.
	maxWholeZoneAttempts = 5
	// maxRaces limits the lost races of all repetitions of a request together, since each repetition
	// finds those of the earlier ones stored.
	maxRaces = 100
)

// propose checks the permissions of the caller, and passes a change to apply, which is
// [Call.commit] or a preview. If the options override owners or guards, it adds that override only
// after these have refused the change.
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
		// An undo requires its names to be unchanged. That precondition fails with the same cause
		// as the serial of a load, but would fail again. If no load was attempted, it counts as the
		// cause.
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

// commit applies a change. If that needs more signatures than one change can have, it loads the
// whole resulting zone instead.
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
