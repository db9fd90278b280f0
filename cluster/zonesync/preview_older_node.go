package zonesync

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// recorder is a Proposer that collects changes and reports success.
type recorder struct{ changes []record.Change }

func (r *recorder) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	for _, c := range changes {
		c.Ops = slices.Clone(c.Ops) // a loader reuses them
		r.changes = append(r.changes, c)
	}
	return slices.Repeat([]record.Result{{Status: record.OK}}, len(changes)), nil
}

// previewOnOlderNode is preview for a node without sandboxes. The changes of a zone must be in one
// request, so a zone that exceeds its size is not previewed.
func (s *Syncer) previewOnOlderNode(ctx context.Context, updates []*update, ignoreGuards bool) error {
	var batch []record.Change
	var origins []*update
	var refusals []string
	var guarded []*update
	flush := func() error {
		var results []record.Result
		err := s.retry(ctx, func() (err error) {
			ctx, cancel := context.WithTimeout(ctx, draft.DefaultTimeout)
			defer cancel()
			results, err = s.Node.PreviewChanges(ctx, batch)
			return err
		})
		var reported *update
		for i, res := range results {
			u := origins[i]
			handledByApply := res.LostRace(syncBasis) || res.Cause == record.CauseSigning || res.TooLarge()
			if u == reported || res.Status != record.Refused || handledByApply {
				continue
			}
			reported = u
			switch isGuard := res.Cause == record.CauseGuard; {
			case isGuard && ignoreGuards:
			case isGuard && s.Options.Force && !batch[i].Marked(record.OpOverrule):
				guarded = append(guarded, u)
			default:
				refusals = append(refusals, fmt.Sprintf("%s (%s): %s", u.plan.Apex, u.plan.File, res.Reason))
			}
		}
		batch, origins = nil, nil
		return err
	}
	run := func(updates []*update, options operator.ChangeOptions) error {
		var size client.BatchSize
		for _, u := range updates {
			var r recorder
			dryRun := *u
			propose(ctx, draft.Sender{Proposer: &r}, []*update{&dryRun})
			if dryRun.err != nil {
				return fmt.Errorf("zone %s: %w", u.plan.Apex, dryRun.err)
			}
			for i := range r.changes {
				options.AddTo(&r.changes[i])
			}
			if !new(client.BatchSize).Add(r.changes) {
				continue
			}
			if !size.Add(r.changes) {
				if err := flush(); err != nil {
					return err
				}
				size = client.BatchSize{}
				size.Add(r.changes)
			}
			batch, origins = append(batch, r.changes...), append(origins, slices.Repeat([]*update{u}, len(r.changes))...)
		}
		return flush()
	}
	err := run(updates, operator.ChangeOptions{})
	if err == nil {
		err = run(guarded, operator.ChangeOptions{Force: true, ForceOnly: s.Options.ForceOnly}) // tokens may not override guards
	}
	return cmp.Or(err, refusalError(refusals))
}
