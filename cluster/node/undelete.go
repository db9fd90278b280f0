package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// An *undelete* restores a deleted zone. The access rules of its name can have changed in the
// meantime: they may now be those of a later zone of that name, or no longer restrict its queries.
// The gate cannot see either, since it compares only the states directly before and after a change.
// So this file compares the rules with those at the deletion. If the zone was private, it first
// *closes* its name: it adds a rule for queries that admits no client.

func isUndelete(op record.Op) bool { return op.Kind == record.OpZoneUndelete }

// prepareUndeletes refuses the undeletes that lack consent, and closes the names of the zones that were
// private. A name stays closed if its undelete then fails, which does no harm.
func (w *writePath) prepareUndeletes(ctx context.Context, to destination, changes []record.Change, refused refusals) error {
	for i := range changes {
		if _, isRefused := refused[i]; isRefused || !slices.ContainsFunc(changes[i].Ops, isUndelete) {
			continue
		}
		if !to.isDryRun {
			w.gate.catchUp(ctx)
		}

		for _, op := range changes[i].Ops {
			if !isUndelete(op) {
				continue
			}

			harms, err := w.prepareUndelete(ctx, to, &changes[i], &op)
			if err != nil {
				return err
			}
			if len(harms) > 0 {
				refused[i] = record.Result{Status: record.Refused, Cause: record.CauseGuard, Reason: operator.RefusalOf(harms)}
				operator.HarmsOf(ctx).AddRefused(harms...)
				break
			}
		}
	}
	return nil
}

// prepareUndelete is prepareUndeletes for one op of a change. It returns the harms that lack consent.
func (w *writePath) prepareUndelete(ctx context.Context, to destination, c *record.Change, op *record.Op) ([]operator.Harm, error) {
	var refused []operator.Harm
	res, err := record.Retry(record.BasisSettings, func() (record.Result, error) {
		view := to.view()
		closing, harms, err := judgeUndelete(view, c, op)
		view.Close()

		refused = slices.DeleteFunc(harms, func(harm operator.Harm) bool { return operator.AcceptsHarm(ctx, harm) })
		if err != nil || len(refused) > 0 || len(closing.Ops) == 0 {
			return record.Result{}, err
		}

		// This write gets its own list of warnings, which is dropped. The rule precedes its zone,
		// so the node would advise to remove it.
		results, err := w.write(operator.WithWarnings(ctx), to, []record.Change{closing})
		if err != nil {
			return record.Result{}, err
		}
		return results[0], nil
	})

	if res.Status == record.Refused {
		return nil, fmt.Errorf("cannot restrict the queries of %v again: %s", op.Name, res.Reason)
	}
	if res.Status == record.OK {
		operator.Topic{Zone: op.Name.String()}.Warn(ctx, fmt.Sprintf(
			"%v was private when it was deleted, and its rules for queries are gone, so it admits no client; to admit some: %s",
			op.Name, suggest.Command("eider acl add --zone=%v --allow query --prefix PREFIX", op.Name)))
	}
	return refused, err
}

// judgeUndelete returns the change that must precede an undelete, which may have no ops, and its harms.
func judgeUndelete(view *store.View, c *record.Change, op *record.Op) (closing record.Change, harms []operator.Harm, err error) {
	version, isRetained := history.UndeletedVersion(view, op)
	_, exists := view.FindZone(op.Name)
	deletesIt := func(other record.Op) bool { return other.Kind == record.OpZoneDelete && other.Name.Equal(op.Name) }
	if !isRetained || (exists && !slices.ContainsFunc(c.Ops, deletesIt)) { // the state machine refuses it
		return closing, nil, nil
	}

	latest := view.DeletedGeneration(op.Name)
	if exists {
		latest = view.ZoneSetting(op.Name, record.ZoneGeneration)
	}

	// An undo returns to a state that its author has seen, and the grants of the later zone end with it.
	isOtherGeneration := !bytes.Equal(version.Setting(record.ZoneGeneration), latest)
	if isOtherGeneration && c.Undoes == "" && history.HasOwnClients(view, op.Name) {
		harms = append(harms, history.ReplacementHarm(op.Name))
	}

	closing, err = access.CloseAgain(view, op.Name, history.OverwrittenRules(view, version.Index))
	if errors.Is(err, access.ErrOpenedByRule) {
		return closing, append(harms, operator.Harm{
			Hazard: operator.Exposure, Zones: []record.Name{op.Name.Lower()},
			Effect: "a rule now lets all clients query the formerly private zone",
			Remedy: "first replace that rule, which `eider acl list` shows",
		}), nil
	}
	return closing, harms, err
}
