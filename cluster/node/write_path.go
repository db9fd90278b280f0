package node

import (
	"context"
	"log/slog"

	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// destination is the state to which changes are applied: the cluster, or a preview.
type destination struct {
	view       func() *store.View // opens a view, which the caller closes
	rules      *access.Cache      // for these views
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
type raftProposer struct{ node *consensus.Node }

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
	pools      *poolPolicy
	gate       *gate
	memory     *loadMemoryCheck
	signatures *soaSignatureCheck

	// The cache of the node must not see the state of a dry run. Each dry run gets a fork of dryRunRules, so
	// that a series of them does not decode all keys and rules for each change.
	rules, dryRunRules *access.Cache
}

// write is the path of all changes from an interface to Raft, and of their dry runs. The numbers of its
// steps are those in docs/project/architecture.md.
func (w *writePath) write(ctx context.Context, to destination, changes []record.Change) ([]record.Result, error) {
	addWarnings := w.watchWarnings(ctx, to, changes)

	completed, results, err := w.completeAndApply(ctx, to, changes)

	// 7. Findings, warnings, the audit log and NOTIFY. They also follow an error: the audit log records
	// failed attempts, and the first changes may have been applied.
	results = withAllZones(to.view, completed, results)
	results = addWarnings(results)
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
	// 1. Authorization.
	completed, err = operator.Authorize(ctx, operator.WithDefaultAuthor(ctx, changes))
	if err != nil {
		return completed, nil, err
	}

	// 2. The start of leases, and the serial of a zone that the cluster takes over.
	completed, err = w.startLeases(ctx, withSerialJumps(to.view, completed))
	if err != nil {
		return completed, nil, err
	}

	// 3. The checks that the state machine cannot make.
	refused := w.findRefusals(to, completed)
	refuseAtDHCPNames(ctx, to, completed, refused)
	w.refuseRemovedHosts(ctx, to, completed, refused)
	w.memory.refuse(ctx, to, completed, refused)

	if err := w.prepareUndeletes(ctx, to, completed, refused); err != nil {
		return completed, nil, err
	}

	// 4. to 6. The gate, DNSSEC validation, and the commit.
	results, err = w.gate.apply(ctx, to, completed, refused)
	return completed, results, err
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
		rules:      w.rules,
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
		rules:      w.dryRunRules.Fork(),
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

// notifyNewSecondaries notifies the secondaries of zones whose notify setting has changed, and of
// catalogs whose hold has ended. They do not have the zone yet, and the zone itself has not changed.
func (w *writePath) notifyNewSecondaries(ctx context.Context, changes []record.Change, results []record.Result) {
	for i := range results {
		for _, op := range changes[i].Ops {
			admitsSecondaries := op.IsZoneSetting(record.ZoneNotify) || op.IsZoneSetting(record.ZoneConfirmed)
			if admitsSecondaries && results[i].Status == record.OK {
				_ = w.raft.notifySecondaries(ctx, op.Name) // after a failure, they are notified of the next change
			}
		}
	}
}
