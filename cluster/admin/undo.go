package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// AgreedTime returns the time on which the nodes agree.
func (b *backend) AgreedTime() time.Time { return b.clock() }

// Restorer returns the builder of undos and rollbacks for a view.
func (pv *previewer) Restorer(view store.Reader) *history.Restorer {
	return &history.Restorer{View: view, Now: pv.clock(), SettingName: zoneconfig.SettingKey, Check: pv.checkRestoring}
}

// checkRestoring returns an error if the signer refuses to delete a zone, or the write path refuses a
// pool. Other changes are not checked, since that would sign or validate each step of an undo.
func (pv *previewer) checkRestoring(state *store.Preview, c record.Change) error {
	var deletesZone, hasSource bool
	for i := range c.Ops {
		deletesZone = deletesZone || c.Ops[i].Kind == record.OpZoneDelete
		for range c.Ops[i].AddressSources() {
			hasSource = true
		}
	}

	if deletesZone {
		if res, _, err := pv.previewSigning(state, c); err != nil || res.Cause == record.CauseRule {
			return cmp.Or(err, errors.New(res.Reason))
		}
	}

	if !hasSource || pv.dryRun == nil {
		return nil
	}
	results, err := pv.dryRun(pv.ctx, func() *store.View { return store.ViewOfPreview(state) }, noCommit{}, []record.Change{c})
	if err == nil && results[0].Cause == record.CauseRule {
		return errors.New(results[0].Reason)
	}
	return nil // other errors concern the request, and its commit reports them
}

// noCommit is a Proposer that applies nothing.
type noCommit struct{}

func (noCommit) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	return slices.Repeat([]record.Result{{Status: record.Unchanged}}, len(changes)), nil
}

// planner builds an undo or a rollback, including its options.
type planner func(view store.Reader) (history.Plan, error)

// undoBasis names the kinds of preconditions after whose failure an undo is built again. Settings are
// not among them: if the setting of an unconfirmed change differs, another caller has confirmed or
// undone that change.
const undoBasis = record.BasisRecords | record.BasisZoneAbsent | record.BasisZonePresent

// applyPlan proposes the change of a plan, unless it is empty. After a lost race, it builds the plan
// again. A change with more than maxOps ops is refused as too large (record.Result.TooLarge).
func (o *undoOps) applyPlan(ctx context.Context, caller operator.Caller, maxOps int, build planner) (record.Result, history.Plan, error) {
	var plan history.Plan
	res, err := record.Retry(undoBasis, func() (res record.Result, err error) {
		res, plan, err = o.attemptPlan(ctx, caller, maxOps, build)
		return res, err
	})
	return res, plan, err
}

// attemptPlan builds a plan from a view with all acknowledged changes, and proposes its change once.
func (o *undoOps) attemptPlan(ctx context.Context, caller operator.Caller, maxOps int, build planner) (record.Result, history.Plan, error) {
	view, err := o.confirmedView(ctx)
	if err != nil {
		return record.Result{}, history.Plan{}, err
	}
	defer view.Close()

	plan, err := build(view)
	if err != nil || !plan.HasEffect() {
		return record.Result{Status: record.Unchanged, Index: view.Index()}, plan, err
	}

	tooLarge := plan.Change.Fits()
	if tooLarge == nil && len(plan.Change.Ops) > maxOps {
		tooLarge = errors.New("the change is too large")
	}
	if tooLarge != nil {
		// CauseSignatures is the cause that record.Result.TooLarge recognizes.
		return record.Result{Status: record.Refused, Cause: record.CauseSignatures, Reason: tooLarge.Error()}, plan, nil
	}

	res, err := o.changes.doOrLoad(ctx, caller, plan.Change)
	return res, plan, err
}

// confirmedView returns a view with all acknowledged changes, which the caller must close.
func (b *backend) confirmedView(ctx context.Context) (store.Reader, error) {
	view, confirmed, err := b.View(ctx)
	if err == nil && !confirmed {
		view.Close()
		return nil, operator.ErrNoLeader
	}
	return view, err
}

// PlanUndo returns the undo of a change. The options are not added to its change.
func (o *undoOps) PlanUndo(ctx context.Context, view store.Reader, c *history.Change, options operator.ChangeOptions,
) (history.Plan, error) {
	if _, pending := c.Unconfirmed(view); pending && options.Confirm != 0 {
		return history.Plan{}, fmt.Errorf("cannot undo change %d with confirmation: it is waiting for confirmation itself", c.Number)
	}

	plan, err := o.previews.Restorer(view).UndoChange(c)
	if err != nil || !plan.HasEffect() {
		return plan, err
	}
	if err := requireConsent(ctx, history.HarmsOfUndo(view, c)); err != nil {
		return history.Plan{}, err
	}
	return plan, nil
}

// PlanRollback returns the rollback of a zone for a caller. The options are not added to its change.
func PlanRollback(ctx context.Context,
	r *history.Restorer, caller operator.Caller, zone record.Zone, serial uint32, options operator.ChangeOptions,
) (history.Plan, error) {
	owner, err := caller.ResolveOwner(options.Owner)
	if err != nil {
		return history.Plan{}, err
	}
	plan, err := r.Rollback(zone, serial, owner, options.Overrides()&record.OverrideOwners != 0)
	if err != nil {
		return plan, withStatus(http.StatusConflict, err)
	}

	if err := requireConsent(ctx, history.HarmsOfRollback(r.View, zone, serial)); err != nil {
		return history.Plan{}, err
	}
	return plan, nil
}

// requireConsent returns the refusal of the harms that the request does not accept, or nil.
func requireConsent(ctx context.Context, harms []operator.Harm) error {
	refused := slices.DeleteFunc(harms, func(harm operator.Harm) bool { return operator.AcceptsHarm(ctx, harm) })
	if len(refused) == 0 {
		return nil
	}
	operator.HarmsOf(ctx).AddRefused(refused...)
	return withStatus(http.StatusConflict, errors.New(operator.RefusalOf(refused)))
}

// ParseChangeNumber parses the number of a change in the history.
func ParseChangeNumber(text string) (uint64, error) {
	number, err := strconv.ParseUint(text, 10, 63)
	if err != nil || number == 0 {
		return 0, fmt.Errorf("invalid change %q; give the number that `eider changes` shows as change=", phrase.Truncate(text))
	}
	return number, nil
}

// postUndo reverses a change of the history.
func (o *undoOps) postUndo(r *request) (any, error) {
	number, err := ParseChangeNumber(r.query.Get("change"))
	if err != nil {
		return nil, err
	}

	var reversed []history.ChangeEntry
	out, err := o.servePlan(r, o.applyPlan, func(view store.Reader, options operator.ChangeOptions) (history.Plan, error) {
		change, err := history.FindChange(view, number)
		if err != nil {
			return history.Plan{}, withStatus(http.StatusNotFound, err)
		}
		reversed = change.Entries(view)
		plan, err := o.PlanUndo(r.Context(), view, &change, options)
		return plan, withStatus(http.StatusConflict, err)
	})
	if out.Status == record.OK.String() {
		out.Reversed = reversed
	}
	return out, err
}

// postRollback restores the content that a zone had at a serial, with a new serial.
func (o *undoOps) postRollback(r *request) (any, error) {
	serial, err := r.number("serial", 0)
	if r.query.Get("serial") == "" {
		err = errors.New("serial: missing serial to restore")
	}
	if err != nil {
		return nil, err
	}

	var zone record.Zone
	once := o.attemptPlan // another attempt would revert a change that the caller has not seen
	out, err := o.servePlan(r, once, func(view store.Reader, options operator.ChangeOptions) (plan history.Plan, err error) {
		if zone, err = r.zone(view); err != nil {
			return plan, err
		}
		return PlanRollback(r.Context(), o.previews.Restorer(view), r.caller(), zone, serial, options)
	})

	if err == nil && len(out.Zones) == 0 { // the zone keeps its serial
		out.Zones = []client.ZoneInfo{{Zone: zone.Apex.String(), Serial: zone.Serial}}
	}
	return out, err
}

// servePlan applies a plan with the options of the request. apply is applyPlan, or attemptPlan for
// a single attempt.
func (o *undoOps) servePlan(r *request, apply func(context.Context, operator.Caller, int, planner) (record.Result, history.Plan, error),
	plan func(store.Reader, operator.ChangeOptions) (history.Plan, error),
) (client.ChangeResult, error) {
	timeout, timeoutErr := r.timeout(o.changeTimeout())
	options, optionsErr := operator.ParseChangeOptions(r.query)
	if err := cmp.Or(timeoutErr, optionsErr); err != nil {
		return client.ChangeResult{}, err
	}

	build := func(view store.Reader) (history.Plan, error) {
		p, err := plan(view, options)
		options.AddTo(&p.Change)
		return p, err
	}

	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	res, p, err := apply(ctx, r.caller(), record.MaxOps, build)
	return planResponse(res, &p, err)
}

// planResponse returns the response to an undo or a rollback.
func planResponse(res record.Result, plan *history.Plan, err error) (client.ChangeResult, error) {
	out, err := changeResponse(plan.Annotate(res), err)
	out.Omissions = plan.Omissions
	return out, err
}
