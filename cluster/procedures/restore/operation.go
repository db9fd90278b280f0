package restore

import (
	"context"
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/procedures/restore/statediff"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Drained addresses and `cluster cleanup` concern the present operation of a cluster. A restore
// therefore adds those of the backup, and replaces none.

// restoreOverrides restores drained addresses, and those that were set up or down. The leader then
// updates the names of their pools.
func (cs *clusterSteps) restoreOverrides(ctx context.Context) error {
	saved := statediff.OverridesIn(cs.view, cs.clocks.Now().Latest)
	if len(saved) == 0 {
		return nil
	}
	cs.discardCurrent()
	return cs.applyPlan(ctx, "drained addresses", func(current *store.View) (changes []record.Change, _ error) {
		var ops []record.Op
		for _, subject := range slices.Sorted(maps.Keys(saved)) {
			if _, exists := current.Observation(subject); !exists {
				override := saved[subject]
				ops = append(ops, record.Observe(subject, nil, &override))
			}
		}
		for part := range chunkOps(ops) {
			changes = append(changes, record.Change{Ops: part})
		}
		return changes, nil
	})
}

// restoreCleanup restores the automatic removal of failed nodes. A cluster in which it was turned
// off cannot be distinguished from one in which it was never set.
func (cs *clusterSteps) restoreCleanup(ctx context.Context) error {
	delay := consensus.MembersIn(cs.view.Setting).Cleanup
	if delay == 0 || cs.opts.DryRun { // a sandbox has no members; see finalState
		return nil
	}
	current, err := cs.currentState(ctx)
	if err != nil || consensus.MembersIn(current.Setting).Cleanup != 0 {
		return err
	}
	err = cs.retryWithoutLeader(ctx, func() error {
		_, err := cs.node.ChangeMembers(ctx, consensus.MemberOp{Kind: consensus.MemberCleanup, For: delay})
		return err
	})
	if err != nil {
		cs.failures++
		cs.out.Noticef("restore: %v; to set it later: %s", err, suggest.Command("eider cluster cleanup %v", delay))
	} else if !cs.isTest {
		cs.out.Noticef("restore: turned on the removal of nodes that are unreachable for %v, as in the backup; "+
			"to turn it off: eider cluster cleanup off", delay)
	}
	return nil
}
