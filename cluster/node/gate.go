package node

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/hazard"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Many commands can publish a private zone or cut off a secondary, and in any order. The gate therefore
// knows no command: it judges what a change does to the state. It applies a *probe*, the part of the
// change that concerns access, to a private copy of the state, and lets package hazard compare who gets
// each zone before and after. A harm without the consent of the request refuses the change.
//
// The state machine knows nothing of this, and the state may move on before the commit. So the verdict
// becomes a *fence*: preconditions on the state that the gate has read. For example:
//  1. Node A judges a first rule for the queries of corp.example, which has no secondary.
//  2. Node B commits notify=192.0.2.53 for that zone.
//  3. The rule arrives with the precondition that notify is not set, and is refused.
//  4. A has now applied both entries. It judges the rule again, and refuses it for exposure.
//
// The same happens if A merely lags behind. gate_verdict.go builds probes and fences.

// gate refuses the changes that do harm without consent. Its methods are safe for concurrent use.
type gate struct {
	store   *store.Store
	clock   *leases.Clock
	audit   *audit.Log
	catchUp func(context.Context)     // waits until this node has applied all committed changes
	isNode  func(netip.AddrPort) bool // see hazard.Side
}

// errAccessContended ends a change whose fence has failed in each attempt.
var errAccessContended = fmt.Errorf("%w: access rules or zone settings are changed too frequently", operator.ErrNoLeader)

// apply is destination.applyUnlessRefused for the changes that also pass the gate.
func (g *gate) apply(ctx context.Context, to destination, changes []record.Change, refused refusals) ([]record.Result, error) {
	if !slices.ContainsFunc(changes, mayConcernAccess) {
		return to.applyUnlessRefused(ctx, changes, refused)
	}
	return g.applyWithin(ctx, to, changes, refused, record.MaxAttempts)
}

// applyWithin judges and applies changes, and repeats that for those whose fences have failed, up to a
// total number of attempts. Such a change is applied after the others.
func (g *gate) applyWithin(ctx context.Context, to destination, changes []record.Change, refused refusals, attempts int,
) ([]record.Result, error) {
	verdicts, err := g.judgeCurrentState(ctx, to, changes, refused)
	if err != nil {
		return nil, err
	}

	fenced := slices.Clone(changes)
	for i, v := range verdicts {
		if len(v.refused) > 0 {
			refused[i] = record.Result{Status: record.Refused, Cause: record.CauseGuard, Reason: operator.RefusalOf(v.refused)}
			operator.HarmsOf(ctx).AddRefused(v.refused...)
		}
		v.addTo(&fenced[i])
	}

	results, err := to.applyUnlessRefused(ctx, fenced, refused)

	var outdated []int
	var again []record.Change
	for i, res := range results {
		if res.Status == record.OK {
			g.reportAccepted(ctx, to, verdicts[i].accepted, res.Index)
		} else if g.isOutdated(&verdicts[i], changes[i].ID, res) {
			retry := changes[i]
			retry.ID = operator.NextRequestID(retry.ID)
			again = append(again, retry)
			outdated = append(outdated, i)
		}
	}
	if len(outdated) == 0 {
		return results, err
	}
	if err != nil || attempts == 1 {
		return results[:outdated[0]], cmp.Or(err, errAccessContended)
	}

	retried, err := g.applyWithin(ctx, to, again, refusals{}, attempts-1)
	results = slices.Clone(results) // the state machine may keep them for retries
	for n, i := range outdated {
		if n == len(retried) {
			return results[:i], err
		}
		results[i] = retried[n]
	}
	return results, err
}

// judgeCurrentState returns a verdict for each change. No fence can correct the verdict on a change that is
// not proposed, or whose probe has failed. Before such a verdict counts, this node must have caught up.
func (g *gate) judgeCurrentState(ctx context.Context, to destination, changes []record.Change, refused refusals) ([]verdict, error) {
	verdicts, err := g.judge(ctx, to, changes, refused)
	needsCurrentState := func(v verdict) bool { return len(v.refused) > 0 || v.hasFailed }
	if err != nil || to.isDryRun || !slices.ContainsFunc(verdicts, needsCurrentState) {
		return verdicts, err
	}

	g.catchUp(ctx)
	return g.judge(ctx, to, changes, refused)
}

// judge returns a verdict for each change, on the state that the destination has now.
func (g *gate) judge(ctx context.Context, to destination, changes []record.Change, refused refusals) ([]verdict, error) {
	view := to.view()
	defer view.Close()

	state := privateState{view: view, rules: to.rules.At(view), now: g.clock.Time(), isNode: g.isNode}
	verdicts := make([]verdict, len(changes))
	for i := range changes {
		if _, isRefused := refused[i]; isRefused || !mayConcernAccess(changes[i]) {
			continue
		}

		v, err := state.judge(ctx, &changes[i])
		if err != nil {
			return nil, err
		}

		// A dry run has no races, and a caller who accepts both hazards has no use for a fence.
		acceptsAll := operator.Accepts(ctx, operator.Exposure) && operator.Accepts(ctx, operator.Secondary)
		if to.isDryRun || acceptsAll {
			v.fence = nil
		}
		v.index = view.Index()
		verdicts[i] = v
	}
	return verdicts, nil
}

// isOutdated reports whether a change with this ID has failed at its fence.
func (g *gate) isOutdated(v *verdict, id record.RequestID, res record.Result) bool {
	const anyBasis = record.BasisRecords | record.BasisSettings | record.BasisZoneAbsent | record.BasisZonePresent
	if len(v.fence) == 0 || !res.LostRace(anyBasis) {
		return false
	}

	view := g.store.View() // it has the refusal, and thus its cause
	defer view.Close()

	isStoredResult := res.Index != 0 && res.Index <= v.index
	if !isStoredResult {
		return !v.holdsIn(view)
	}

	// A repeated request must follow the IDs of its first attempt, or it would be applied twice. The preview
	// of an empty change yields the stored result of its ID, if there is one.
	next, err := view.PreviewChange(record.Change{ID: operator.NextRequestID(id)}, 0)
	return err == nil && next.Result.Index != 0 && next.Result.Index <= view.Index()
}

// reportAccepted reports the harms of a change that was applied at a log index.
func (g *gate) reportAccepted(ctx context.Context, to destination, harms []operator.Harm, index uint64) {
	operator.HarmsOf(ctx).AddAccepted(harms...)
	for _, harm := range harms {
		topic := operator.Topic{Code: string(harm.Hazard)}
		if len(harm.Zones) == 1 {
			topic.Zone = harm.Zones[0].String()
		}
		if operator.Accepts(ctx, harm.Hazard) { // otherwise `connect` or `sync` has accepted it, and tells the user
			topic.Warn(ctx, harm.Warning())
		}

		if !to.isDryRun {
			g.audit.LogAction(ctx, fmt.Sprintf("accepted %s: %v", harm.Hazard, harm), index, nil)
		}
	}
}

// mayConcernAccess reports whether the gate must look at a change. This loop is all that a change
// of records costs. A change with [record.Change.Independent] set is exempt: it only changes
// records, or imports zones that get no settings.
func mayConcernAccess(c record.Change) bool {
	for i := range c.Ops {
		if op := &c.Ops[i]; writesAccess(op) || setsAccessOfZone(op) || hazard.ArrivingZone(op) != "" {
			return !c.Independent
		}
	}
	return false
}

func writesAccess(op *record.Op) bool {
	return op.Kind == record.OpSetting && hazard.IsSetting(op.Type)
}

func setsAccessOfZone(op *record.Op) bool {
	return op.Kind == record.OpZoneSetting && hazard.IsZoneSetting(op.Type)
}
