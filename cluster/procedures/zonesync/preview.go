package zonesync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// Preview returns an error if the cluster would refuse a plan. It ignores guards, which the user may
// override when applying the plan. If the node previews no changes for this client, Preview checks
// only the sources of the changed zones, with zoneload.PreviewLoad.
func (s *Syncer) Preview(ctx context.Context, plan *Plan, sources []zoneload.Source) error {
	return s.previewOrCheck(ctx, plan, sources, true)
}

// DryRun is like Preview, but does not ignore guards. It fails if Apply would.
func (s *Syncer) DryRun(ctx context.Context, plan *Plan, sources []zoneload.Source) error {
	return s.previewOrCheck(ctx, plan, sources, false)
}

func (s *Syncer) previewOrCheck(ctx context.Context, plan *Plan, sources []zoneload.Source, ignoreGuards bool) error {
	updates, err := s.prepare(ctx, plan)
	if err == nil {
		err = s.preview(ctx, updates, ignoreGuards)
	}
	if !client.CannotPreview(err) {
		return err
	}
	changed := map[string]bool{}
	for _, u := range updates {
		changed[u.plan.File] = true
	}
	var errs []error
	for _, src := range sources {
		if changed[src.Path] {
			errs = append(errs, zoneload.PreviewLoad(ctx, src, s.Lenient))
		}
	}
	return errors.Join(errs...)
}

// preview applies copies of the updates in a sandbox, and returns an error if any fails.
func (s *Syncer) preview(ctx context.Context, updates []*update, ignoreGuards bool) error {
	if err := s.checkUndoable(ctx, updates); err != nil {
		return err
	}
	return s.Node.OnOneNode(ctx, func(ctx context.Context, node *client.Client) error {
		onNode := *s
		onNode.Node = node
		return onNode.previewInSandbox(ctx, updates, ignoreGuards)
	})
}

func (s *Syncer) previewInSandbox(ctx context.Context, updates []*update, ignoreGuards bool) error {
	var sandbox *client.Sandbox
	err := s.retry(ctx, func() (err error) {
		sandbox, err = s.Node.OpenSandbox(ctx)
		return err
	})
	if client.CannotPreview(err) {
		return s.previewWithoutSandbox(ctx, updates, ignoreGuards)
	}
	if err != nil {
		return err
	}
	defer sandbox.Close()
	copies := make([]*update, len(updates))
	for i, u := range updates {
		copied := *u
		copies[i] = &copied
	}
	inSandbox := *s
	inSandbox.Node = sandbox.Client
	var refusals []string
	for i, result := range inSandbox.applyUpdates(ctx, copies) {
		u := copies[i]
		switch {
		case result.Status != StatusError, ignoreGuards && u.result.Cause == record.CauseGuard:
			continue
		case operator.OutcomeOf(u.err) != operator.Failed:
			return fmt.Errorf("the node did not respond while it checked zone %s; run the command again", u.plan.Apex)
		case u.err == nil:
			result.Reason = u.result.Reason
		}
		refusals = append(refusals, fmt.Sprintf("%s (%s): %s", u.plan.Apex, u.plan.File, result.Reason))
	}
	if s.Previewed != nil {
		effect, err := sandbox.Effect(ctx)
		if err != nil {
			return err
		}
		s.Previewed(&effect)
	}
	return refusalError(refusals)
}

// refusalError returns an error that lists the refused zones, or nil if there are none.
func refusalError(refusals []string) error {
	if len(refusals) == 0 {
		return nil
	}
	return fmt.Errorf("the cluster refuses %s:%s", phrase.Count(len(refusals), "zone"), formatList(refusals))
}

// recorder is a Proposer that collects changes and reports success.
type recorder struct{ changes []record.Change }

func (r *recorder) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	for _, c := range changes {
		c.Ops = slices.Clone(c.Ops) // a loader reuses them
		r.changes = append(r.changes, c)
	}
	return slices.Repeat([]record.Result{{Status: record.OK}}, len(changes)), nil
}

// previewWithoutSandbox is preview for a caller who may not open a sandbox. The changes of a zone must be
// in one request, so a zone that exceeds its size is not previewed.
func (s *Syncer) previewWithoutSandbox(ctx context.Context, updates []*update, ignoreGuards bool) error {
	var batch []record.Change
	var origins []*update
	var refusals []string
	var guarded []*update

	// flush previews the batch, and adds each refused zone to refusals or guarded.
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
			case isGuard && s.Options.Force && !batch[i].Marked(record.OpOverride):
				guarded = append(guarded, u)
			default:
				refusals = append(refusals, fmt.Sprintf("%s (%s): %s", u.plan.Apex, u.plan.File, res.Reason))
			}
		}

		batch = nil
		origins = nil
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
			batch = append(batch, r.changes...)
			origins = append(origins, slices.Repeat([]*update{u}, len(r.changes))...)
		}
		return flush()
	}

	err := run(updates, operator.ChangeOptions{})
	if err == nil {
		err = run(guarded, operator.ChangeOptions{Force: true, ForceOnly: s.Options.ForceOnly}) // tokens may not override guards
	}
	return cmp.Or(err, refusalError(refusals))
}
