package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// This file confirms and undoes changes that were made with --confirm. Such a change takes effect at once,
// but is *unconfirmed*: the state machine stores its deadline and its zones in a setting. A confirmation
// only removes that setting. An undo reads the change from the history, and removes the setting in the
// same change that restores the records, so that it happens only once.
//
// A *planner* computes the *plan* of an undo from the current state: the change to propose, and the
// *omissions*: records, settings and zones that it does not restore, for example because others have changed
// them since. Unless only leases have ended, the change then stays listed as *partly undone*, until a user
// confirms that.
//
// For example, a change with --confirm 5m edits the zones A and B, and is not confirmed:
//  1. After five minutes, the leader plans the undo of both zones as one change (UndoOverdueChanges).
//  2. If that is too large, it undoes A, then B, and removes the setting in a third change (undo).
//  3. If B has been deleted in the meantime, it undoes only A, and the setting stays while B can still be
//     restored (stepsBeforeUndelete). B would otherwise return with the unconfirmed records.
//
// The setting is always removed last. The history shows which zones are done, so any later leader can
// continue an interrupted undo.

// UnconfirmedChanges returns the unconfirmed changes, sorted by expiration. Each is reverted unless it
// is confirmed in time.
func UnconfirmedChanges(view store.Reader, caller operator.Caller) []client.UnconfirmedChange {
	out := []client.UnconfirmedChange{}
	for _, c := range history.UnconfirmedChanges(view) {
		unconfirmed := client.UnconfirmedChange{
			ID: c.ID, By: c.By, Mine: isAuthor(&c, caller), Until: time.Unix(0, c.Until).UTC(), Index: c.Index,
		}
		for _, z := range c.Zones {
			unconfirmed.Zones = append(unconfirmed.Zones, z.Zone)
		}
		out = append(out, unconfirmed)
	}
	return out
}

// isAuthor reports whether the caller made the change.
func isAuthor(c *history.UnconfirmedChange, caller operator.Caller) bool {
	return cmp.Or(c.Author, record.ParseAttribution(c.By).Author) == record.Author(caller.Who)
}

// ErrNotUnconfirmed is wrapped by errors about changes that are not waiting for confirmation.
var ErrNotUnconfirmed = errors.New(
	"this change is not waiting for confirmation; `eider changes` shows whether it was confirmed or reverted")

// findUnconfirmed returns the change with this ID in one of the lists.
func (b *backend) findUnconfirmed(id string, lists ...func(store.Reader) []history.UnconfirmedChange) (history.UnconfirmedChange, error) {
	view, err := b.LocalView()
	if err != nil {
		return history.UnconfirmedChange{}, err
	}
	defer view.Close()
	for _, list := range lists {
		for _, c := range list(view) {
			if c.ID == id {
				return c, nil
			}
		}
	}
	return history.UnconfirmedChange{}, fmt.Errorf("%.20q: %w", id, ErrNotUnconfirmed)
}

// ConfirmChange confirms a change, or what remains of one that was partly undone.
func (o *undoOps) ConfirmChange(ctx context.Context, caller operator.Caller, id string) (record.Result, error) {
	c, err := o.findUnconfirmed(id, history.UnconfirmedChanges, history.PartlyUndoneChanges)
	if err != nil {
		return record.Result{}, err
	}
	pre, op := c.EndOp()
	return o.Do(ctx, caller, record.Change{Pre: []record.Precondition{pre}, Ops: []record.Op{op}})
}

// UndoUnconfirmed reverts an unconfirmed change now.
func (o *undoOps) UndoUnconfirmed(ctx context.Context, caller operator.Caller, id string) (record.Result, error) {
	res, omissions, err := o.UndoUnconfirmedWithOmissions(ctx, caller, id)
	return omissions.Annotate(res), err
}

// UndoUnconfirmedWithOmissions is UndoUnconfirmed, but returns the omissions separately instead of in a note.
func (o *undoOps) UndoUnconfirmedWithOmissions(
	ctx context.Context, caller operator.Caller, id string,
) (record.Result, history.Omissions, error) {
	c, err := o.findUnconfirmed(id, history.UnconfirmedChanges)
	if err != nil {
		return record.Result{}, history.Omissions{}, err
	}
	return o.undo(ctx, caller, &c)
}

// UndoUnconfirmed returns the expected result of Server.UndoUnconfirmedWithOmissions.
func (p *Preview) UndoUnconfirmed(ctx context.Context, id string) (record.Result, history.Omissions, error) {
	c, err := p.previewer.findUnconfirmed(id, history.UnconfirmedChanges)
	if err != nil {
		return record.Result{}, history.Omissions{}, err
	}
	plan, err := p.previewer.unconfirmedPlanner(p.caller, &c, nil)(p.view)
	if err != nil {
		return record.Result{}, history.Omissions{}, err
	}
	if !plan.Change.TooLarge(0) {
		res, err := p.Do(ctx, plan.Change)
		if err != nil || !res.TooLarge() {
			return res, plan.Omissions, err
		}
	}
	return record.Result{Status: record.OK, Reason: "the change is too large for a preview, and is undone zone by zone"},
		plan.Omissions, nil
}

// UndoOverdueChanges reverts expired unconfirmed changes. The leader calls it periodically. The
// error names the changes that could not be reverted; the next call tries again.
func (o *undoOps) UndoOverdueChanges(ctx context.Context, now time.Time) (undone []string, err error) {
	view, err := o.LocalView()
	if err != nil {
		return nil, nil
	}
	hasTimeLeft := func(t history.UnconfirmedChange) bool { return t.Until > now.UnixNano() }
	expired := slices.DeleteFunc(history.UnconfirmedChanges(view), hasTimeLeft)
	view.Close()

	// Newest first, since they may depend on older ones.
	slices.SortFunc(expired, func(a, b history.UnconfirmedChange) int { return cmp.Compare(b.Index, a.Index) })

	var failures []error
	for i := range expired {
		t := &expired[i]
		caller := operator.Caller{Who: history.AutomaticUndo}
		if steps, waits := o.stepsBeforeUndelete(caller, t); waits {
			for _, step := range steps {
				_, _, _ = o.applyPlan(ctx, caller, record.MaxOps, step) // the next call tries again
			}
			continue
		}

		res, _, err := o.undo(ctx, caller, t)
		if errors.Is(err, history.ErrZoneDeleted) { // since the check above
			continue
		}

		// CauseSetting means that another caller has ended the unconfirmed change first.
		if err == nil && res.Status == record.Refused && res.Cause != record.CauseSetting {
			err = errors.New(res.Reason)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("change %s by %s could not be reverted yet: %w", t.ID, t.By, err))
			continue
		}
		undone = append(undone, t.ID)
	}
	return undone, errors.Join(failures...)
}

// stepsBeforeUndelete reports whether the undo of a change waits for a deleted zone, and returns the
// remaining steps that restore the content of its other zones. It reads only local data: the wait can
// last for weeks, and each confirmed view adds an entry to the log.
func (o *undoOps) stepsBeforeUndelete(caller operator.Caller, c *history.UnconfirmedChange) (steps []planner, waits bool) {
	view, err := o.LocalView()
	if err != nil {
		return nil, false
	}
	defer view.Close()

	isMissing := func(z record.UnconfirmedZone) bool {
		apex, err := record.ParseName(z.Zone)
		if err != nil {
			return false
		}
		_, exists := record.ZoneAt(view, apex)
		return !exists
	}
	if !slices.ContainsFunc(c.Zones, isMissing) { // avoids planning an ordinary undo twice
		return nil, false
	}

	whole, err := o.previews.unconfirmedPlanner(caller, c, nil)(view)
	if !errors.Is(err, history.ErrZoneDeleted) && (err != nil || endsUnconfirmed(&whole)) {
		return nil, false
	}

	for i := range c.Zones {
		step := o.previews.unconfirmedPlanner(caller, c, &c.Zones[i])
		if plan, err := step(view); err == nil && plan.HasEffect() {
			steps = append(steps, step)
		}
	}
	return steps, true
}

// endsUnconfirmed reports whether the undo of a change is final, instead of waiting for a deleted
// zone.
func endsUnconfirmed(plan *history.Plan) bool {
	return slices.ContainsFunc(plan.Change.Ops, func(op record.Op) bool { return history.EndsUnconfirmed(&op) })
}

// maxCombinedUndoOps is the maximum number of ops for reverting several zones in one change. For a
// larger change, a busy host may take too long to determine that it needs too many signatures.
const maxCombinedUndoOps = 1000

// undo reverts an unconfirmed change: in one change, or zone by zone if that would exceed the
// limits on signatures or size.
func (o *undoOps) undo(
	ctx context.Context, caller operator.Caller, c *history.UnconfirmedChange,
) (record.Result, history.Omissions, error) {
	maxOps := record.MaxOps
	if len(c.Zones) > 1 {
		maxOps = maxCombinedUndoOps
	}

	res, plan, err := o.applyPlan(ctx, caller, maxOps, o.previews.unconfirmedPlanner(caller, c, nil))
	if err != nil || !res.TooLarge() {
		return res, plan.Omissions, err
	}

	ctx = operator.WithoutRequest(ctx)
	if !endsUnconfirmed(&plan) {
		steps, _ := o.stepsBeforeUndelete(caller, c)
		for _, step := range steps {
			if res, _, err = o.applyPlan(ctx, caller, record.MaxOps, step); err != nil || res.Status == record.Refused {
				break
			}
		}
		return res, plan.Omissions, err
	}

	var steps history.Plan
	for i := range c.Zones {
		res, plan, err = o.applyPlan(ctx, caller, record.MaxOps, o.previews.unconfirmedPlanner(caller, c, &c.Zones[i]))
		if err != nil || res.Status == record.Refused {
			return res, history.Omissions{}, err
		}
		steps.Include(&plan)
	}

	res, plan, err = o.applyPlan(ctx, caller, record.MaxOps, o.previews.unconfirmedPlanner(caller, c.WithoutContent(), nil))
	steps.Include(&plan)
	return res, steps.Omissions, err
}

// unconfirmedPlanner returns the planner for the undo of an unconfirmed change, or of its records in one
// zone. The undo is made as the owner of that change.
func (pv *previewer) unconfirmedPlanner(caller operator.Caller, c *history.UnconfirmedChange, zone *record.UnconfirmedZone) planner {
	return func(view store.Reader) (plan history.Plan, err error) {
		if zone == nil {
			plan, err = pv.Restorer(view).UndoUnconfirmed(c)
		} else {
			plan, err = pv.Restorer(view).UndoUnconfirmedContent(c, *zone)
		}
		mayOverride := caller.Token == "" && caller.Role != callers.Rules // the previous content may violate guards
		operator.ChangeOptions{Owner: c.Owner, Force: mayOverride}.AddTo(&plan.Change)
		return plan, err
	}
}
