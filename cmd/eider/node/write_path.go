package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/cluster/leases"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/reverse"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/nameserver/validation"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// destination is the state to which changes are applied: the cluster, or a preview.
type destination struct {
	view       func() *store.View // opens a view, which the caller closes
	proposer   operator.Proposer  // a raftProposer, or the preview of a dry run; checks owners, guards and limits
	validator  *validation.Validator
	signatures *soaSignatureCheck
	isDryRun   bool
}

// validateAndApply applies changes, except those that would make a zone bogus that another server
// signs. The validator may pass them on in several parts.
func (d destination) validateAndApply(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	return d.validator.Propose(ctx, changes, d.proposer.Propose)
}

// raftProposer is the last step of the write path, which hands changes to Raft.
type raftProposer struct{ node *cluster.Node }

// Propose commits changes, provided that the credential of the caller is still valid then.
func (p raftProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	return operator.ProposeAsCaller(ctx, operator.WithRequestIDs(p.node), changes)
}

// writePath checks, completes and audits changes. It keeps no state between them, so calls may be concurrent.
type writePath struct {
	settings   *Settings
	raft       *deferredRaft
	audit      *audit.Log
	store      *store.Store
	clock      *leases.Clock
	validator  *validation.Validator
	adviser    *adviser
	pools      *poolGuard
	signatures *soaSignatureCheck
}

// write is the path of all changes from an interface to Raft, and of their dry runs.
func (w *writePath) write(ctx context.Context, to destination, changes []record.Change) ([]record.Result, error) {
	addWarnings := w.watchWarnings(ctx, to, changes)

	completed, results, err := w.completeAndApply(ctx, to, changes)

	// These steps also follow an error: the audit log records failed attempts, and the first changes
	// may have been applied.
	results = withAllZones(to.view, completed, results)
	results = addWarnings(operator.CorrectedReasons(results))
	if to.isDryRun {
		return results, err
	}

	w.audit.LogChanges(ctx, completed, results, err)
	w.notifyNewSecondaries(ctx, completed, results)
	return results, err
}

// completeAndApply adds the author and the leases to changes, and applies those that pass the checks.
func (w *writePath) completeAndApply(
	ctx context.Context, to destination, changes []record.Change,
) (completed []record.Change, results []record.Result, err error) {
	completed, err = operator.Authorize(ctx, operator.WithDefaultAuthor(ctx, changes))
	if err != nil {
		return completed, nil, err
	}

	completed, err = w.startLeases(ctx, completed)
	if err != nil {
		return completed, nil, err
	}

	results, err = to.applyUnlessRefused(ctx, completed, w.findRefusals(to, completed))
	return completed, results, err
}

// findRefusals runs the checks that need the configuration or the feature level.
func (w *writePath) findRefusals(to destination, changes []record.Change) refusals {
	checkPool := w.pools.poolCheck(to.view)
	rules := w.adviser.rulesOf(to)
	check := func(c *record.Change) error {
		if err := checkChangedPools(checkPool, c); err != nil {
			return err
		}
		if err := w.checkUndoLevel(to.view, c); err != nil {
			return err
		}
		if err := checkViewUpdates(to.view, rules, c); err != nil {
			return err
		}
		return cmp.Or(reverse.CheckChange(to.view, c), zoneconfig.CheckLevel(to.view, c), checkSkippedZones(to.view, c))
	}

	return refusalsOf(check, changes)
}

// watchWarnings is called before changes are applied. The function that it returns reports what they have caused.
func (w *writePath) watchWarnings(ctx context.Context, to destination, changes []record.Change) func([]record.Result) []record.Result {
	watch := diagnose.WatchChanges(ctx, to.view(), changes) // closes the view
	advise := w.adviser.watchWarnings(ctx, to, changes)
	return func(results []record.Result) []record.Result {
		view := to.view()
		defer view.Close()
		results = w.pools.noteRestoredZones(view, changes, watch.Report(ctx, view, results, to.signatures.logUnsigned))
		advise(results)
		return results
	}
}

// commit writes changes to the cluster, which must have started.
func (w *writePath) commit(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	to := destination{
		view:       w.store.View,
		proposer:   raftProposer{w.raft.get()},
		validator:  w.validator,
		signatures: w.signatures,
	}
	return w.write(ctx, to, changes)
}

// dryRun implements admin.DryRun.
func (w *writePath) dryRun(ctx context.Context, state func() *store.View, preview operator.Proposer, changes []record.Change,
) ([]record.Result, error) {
	to := destination{
		view:       state,
		proposer:   preview,
		validator:  w.validator.DryRun(ctx, state),
		signatures: &soaSignatureCheck{log: slog.New(slog.DiscardHandler)},
		isDryRun:   true,
	}
	return w.write(ctx, to, changes)
}

// applyUnlessRefused applies the changes that are not refused. Results are in the order of changes.
func (d destination) applyUnlessRefused(ctx context.Context, changes []record.Change, refused refusals) ([]record.Result, error) {
	if len(refused) == 0 {
		return d.validateAndApply(ctx, changes)
	}

	allowed := refused.remove(changes)
	if len(allowed) == 0 {
		return refused.merge(nil, len(changes)), nil
	}

	results, err := d.validateAndApply(ctx, allowed)
	return refused.merge(results, len(changes)), err
}

// refusals are the results of the changes that this node refuses itself, by the index of the change.
type refusals map[int]record.Result

// refusalsOf refuses the changes for which check returns an error.
func refusalsOf(check func(*record.Change) error, changes []record.Change) refusals {
	refused := refusals{}
	for i := range changes {
		if err := check(&changes[i]); err != nil {
			refused[i] = record.Result{Status: record.Refused, Cause: record.CauseRule, Reason: err.Error()}
		}
	}
	return refused
}

// remove returns a copy of changes without the refused ones.
func (r refusals) remove(changes []record.Change) []record.Change {
	allowed := make([]record.Change, 0, len(changes))
	for i := range changes {
		if _, isRefused := r[i]; !isRefused {
			allowed = append(allowed, changes[i])
		}
	}
	return allowed
}

// merge inserts the refusals between the results of the other changes. total is the number of all
// changes. The returned results end before the first change that has none.
func (r refusals) merge(results []record.Result, total int) []record.Result {
	merged := make([]record.Result, 0, total)
	for i := range total {
		if refusal, isRefused := r[i]; isRefused {
			merged = append(merged, refusal)
			continue
		}
		if len(results) == 0 {
			break
		}

		merged = append(merged, results[0])
		results = results[1:]
	}
	return merged
}

// notifyNewSecondaries notifies the secondaries of zones whose notify setting has changed, and of
// catalogs whose hold has ended. They do not have the zone yet, and the zone itself has not changed.
func (w *writePath) notifyNewSecondaries(ctx context.Context, changes []record.Change, results []record.Result) {
	for i := range results {
		for _, op := range changes[i].Ops {
			admitsSecondaries := op.IsZoneSetting(record.ZoneNotify) || op.IsZoneSetting(record.ZoneConfirmed)
			if admitsSecondaries && results[i].Status == record.OK {
				_ = w.raft.notifySecondaries(ctx, op.Owner) // they are notified of the next change
			}
		}
	}
}

var errUndoNeedsLevel = errors.New("the cluster could not undo this change, " +
	"since the records that it removes need a higher feature level; " +
	"finish the upgrade with `eider cluster upgrade finish`, or omit --confirm")

// checkUndoLevel returns an error if a change needs confirmation, and removes records that an older
// release has stored but this one may not propose yet (record.IsDisputed).
func (w *writePath) checkUndoLevel(state func() *store.View, c *record.Change) error {
	if c.ConfirmWithin() == 0 {
		return nil
	}

	view := state()
	defer view.Close()
	level := operator.FeatureLevel(view)
	adapted, required := c.AtLevel(level)
	if level >= record.CorrectedLevel || required > level {
		return nil
	}

	previewed, _ := view.PreviewChange(adapted, w.clock.Time().UnixNano()) // without a preview, there is nothing to check
	var undo record.Change
	for _, zone := range previewed.Zones {
		for _, set := range zone.Diff.Removed {
			undo.Ops = append(undo.Ops, record.AddOp("", "", set.Type, 0, set.Data...))
		}
	}

	if _, required := undo.AtLevel(level); required > level {
		return errUndoNeedsLevel
	}
	return nil
}

// checkViewUpdates refuses to start signing a zone that has a rule for updates into a view, since these
// would stop working. A restore, which brings the keys of the zone, is exempt.
func checkViewUpdates(open func() *store.View, rules *access.Cache, c *record.Change) error {
	for i := range c.Ops {
		op := &c.Ops[i]
		if !op.IsZoneSetting(record.ZoneDNSSEC) || op.DeletesSetting() {
			continue
		}

		view := open()
		isSigned := view.ZoneSetting(op.Owner, record.ZoneDNSSEC) != nil
		updates := rules.At(view).RulesNaming(op.Owner, access.Update)
		view.Close()

		policy, _ := signer.DecodePolicy(op.SettingValue()) // an invalid one counts as on
		bringsKeys := func(other record.Op) bool { return other.HasFlag(record.OpSigner) && other.Owner.Equal(op.Owner) }
		at := slices.IndexFunc(updates, func(r access.Rule) bool { return r.UpdatesView() })
		if at < 0 || isSigned || policy.Off || slices.ContainsFunc(c.Ops, bringsKeys) {
			continue
		}

		return fmt.Errorf("cannot sign %s: access rule %d allows updates into view %s, which a signed zone refuses; "+
			"move these names to a separate zone, and run `%s`",
			op.Owner, updates[at].ID, updates[at].View, suggest.Command("eider acl remove %v --zone=%v", updates[at].ID, op.Owner))
	}
	return nil
}

// checkSkippedZones refuses a new SOA record for a zone that a restore has skipped, unless it comes with
// name servers, as in a file. The empty zone would be served, and replace the copies of secondaries.
func checkSkippedZones(open func() *store.View, c *record.Change) error {
	for i := range c.Ops {
		op := &c.Ops[i]
		if op.Type != record.TypeSOA || !op.WritesRecords() {
			continue
		}

		view := open()
		zone, exists := view.FindZone(op.Owner)
		isSkipped := exists && draft.IsSkipped(view, zone)
		view.Close()

		setsServers := func(other record.Op) bool { return other.Type == record.TypeNS && other.Owner.Equal(op.Owner) }
		if isSkipped && !slices.ContainsFunc(c.Ops, setsServers) {
			return fmt.Errorf("cannot change the SOA record of %s: a restore has skipped the zone; first run `%s`",
				op.Owner, suggest.Command("eider restore --zone=%v FILE", op.Owner))
		}
	}
	return nil
}
