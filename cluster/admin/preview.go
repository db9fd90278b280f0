package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/admin/timeline"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A *preview* evaluates changes on a private copy of the state, for dry runs. It takes the steps of
// a real change: the checks of the node's write path ([DryRun]), those of the signer, and the state
// machine. Only Raft is replaced, by a [previewApplier].

// PreviewChange returns the result that Do would return for a change, and the differences it would
// cause. It evaluates the change on the view with the code of the state machine. It needs no
// leader. Errors are the same as those of Do.
func (pv *previewer) PreviewChange(
	view store.Reader, caller operator.Caller, c record.Change,
) (record.Result, []history.ChangeEntry, error) {
	p, err := pv.Preview(view, caller)
	if err != nil {
		return record.Result{}, nil, err
	}
	res, err := p.Do(pv.ctx, c)
	if err != nil || res.Status == record.Refused {
		return res, nil, err
	}
	return res, p.Differences(), nil
}

// DryRun passes changes through the steps that precede and follow a commit, without effects outside
// of a preview. state returns the current state of the preview, and apply replaces the commit.
type DryRun func(ctx context.Context, state func() *store.View, apply operator.Proposer, changes []record.Change) ([]record.Result, error)

// Preview is a Proposer that evaluates changes on a view without applying them.
type Preview struct {
	*store.Preview

	previewer *previewer
	view      store.Reader

	*previewProgress // a pointer, since Preview is released as a comparable type
}

// previewProgress contains the caller of a Preview and the results of its changes so far.
type previewProgress struct {
	caller  operator.Caller
	state   *store.View // nil: not built yet
	request dryrun.Request
	notes   []string
}

// Preview starts a preview of several changes. It must be used by one goroutine, while the view is
// open.
func (pv *previewer) Preview(view store.Reader, caller operator.Caller) (*Preview, error) {
	preview, err := view.Preview(pv.clock().UnixNano())
	if errors.Is(err, store.ErrNotLoaded) {
		return nil, fmt.Errorf("%w: this node is still starting", operator.ErrNoLeader)
	}
	if err != nil {
		return nil, err
	}
	return &Preview{Preview: preview, previewer: pv, view: view, previewProgress: &previewProgress{caller: caller}}, nil
}

// Propose evaluates changes in order, as the Proposer of Server.As would apply them.
func (p *Preview) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	changes = slices.Clone(changes) // the caller may propose its changes again
	for i := range changes {
		operator.SetAuthor(operator.WithCaller(ctx, p.caller), &changes[i])
	}
	return p.ProposeAuthored(ctx, changes)
}

// ProposeAuthored is Propose for changes that have their author, as Options.Proposer gets them.
func (p *Preview) ProposeAuthored(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	return p.write(ctx, changes, previewApplier{Preview: p})
}

// Do evaluates a change as Server.Do would apply it, or DoWhole if it needs too many signatures.
func (p *Preview) Do(ctx context.Context, c record.Change) (record.Result, error) {
	operator.SetAuthor(operator.WithCaller(ctx, p.caller), &c)
	p.previewer.retainSigningSettings(c)
	results, err := p.write(ctx, []record.Change{c}, previewApplier{Preview: p, isRequest: true})
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}

// write passes changes through the write path, and keeps the notes of their results.
func (p *Preview) write(ctx context.Context, changes []record.Change, apply previewApplier) (results []record.Result, err error) {
	caller := p.caller
	caller.EditsRecords = caller.EditsRecords || operator.CallerOf(ctx).EditsRecords // the console of a sandbox sets it
	ctx = operator.WithCaller(ctx, caller)
	if p.previewer.dryRun != nil {
		results, err = p.previewer.dryRun(ctx, p.View, apply, changes)
	} else if changes, err = operator.Authorize(ctx, changes); err == nil {
		results, err = apply.Propose(ctx, changes)
	}
	for i := range results {
		isExpected := results[i].HasSerialWarning() && keepsSOA(&changes[i])
		if results[i].Status != record.Refused && results[i].Reason != "" && !isExpected {
			p.notes = append(p.notes, results[i].Reason)
		}
	}
	return results, operator.DryRunError(err)
}

// View returns the state after the changes so far. It need not be closed.
func (p *Preview) View() *store.View {
	if p.state == nil {
		p.state = store.ViewOfPreview(p.Preview)
	}
	return p.state
}

// DryRun returns the input of Report.
func (p *Preview) DryRun() dryrun.DryRun {
	run, _ := p.describe(context.Background()) // only the context makes it fail
	return run
}

// describe is DryRun for any number of zones: it stops when ctx ends.
func (p *Preview) describe(ctx context.Context) (dryrun.DryRun, error) {
	run := dryrun.DryRun{
		Before: p.view, After: p.View(), Request: p.request, Entries: []history.ChangeEntry{},
		Notes: slices.Clip(p.notes), Violations: p.Violations(),
	}
	for diff := range p.ZoneDiffs() {
		if err := ctx.Err(); err != nil {
			return dryrun.DryRun{}, operator.DryRunError(err)
		}
		run.Diffs = append(run.Diffs, diff)
		run.Entries = append(run.Entries, history.PreviewEntries(p.view, []store.ZoneDiff{diff})...)
	}

	run.AutomaticPTRs = p.automaticPTRs()
	run.Events = timeline.Previewed(p.View(), p.view.Index(), p.caller.Role)
	return run, nil
}

// maxEntriesForPTRs is the size of the store, in RRsets and other entries, up to which a preview shows
// automatic PTR records. Finding them requires reading all addresses.
const maxEntriesForPTRs = 200_000

func (p *Preview) automaticPTRs() []record.Op {
	if _, entries, _ := p.State(); p.previewer.automaticPTRs == nil || entries > maxEntriesForPTRs {
		return nil
	}
	unchanged, err := p.previewer.Preview(p.view, p.caller)
	if err != nil {
		return nil
	}
	return p.previewer.automaticPTRs(unchanged.View(), p.View())
}

// Report describes the outcome of the changes so far. Its overrides include those of the changes that
// an owner or a guard has refused.
func (p *Preview) Report() dryrun.Report {
	run := p.DryRun()
	return run.Report()
}

// previewApplier replaces Raft in a preview: it applies changes like the leader, including the checks
// of the signer.
type previewApplier struct {
	*Preview
	isRequest bool // see Preview.Do; the change may have a stored result
}

func (a previewApplier) Propose(ctx context.Context, changes []record.Change) (out []record.Result, err error) {
	for _, c := range changes {
		res, err := a.apply(ctx, c)
		if err != nil {
			return out, err
		}
		out = append(out, res)
	}
	return out, nil
}

func (a previewApplier) apply(ctx context.Context, c record.Change) (record.Result, error) {
	p := a.Preview
	if err := adaptToLevel(p.view, &c); err != nil {
		return record.Result{}, err
	}
	refusal, refused, err := p.previewer.previewSigning(p.Preview, c)
	mayLoad := a.isRequest && refusal.TooLarge()
	if err != nil || (refused && !mayLoad) {
		return refusal, err
	}
	p.state = nil
	res, err := a.evaluate(ctx, c)
	switch {
	case err != nil || res.Status == record.Refused:
	case refused && !canApplyAsLoad(&c, res):
		res = refusal
	default:
		p.request.Add(&c)
	}
	return res, err
}

func (a previewApplier) evaluate(ctx context.Context, c record.Change) (record.Result, error) {
	if a.isRequest { // searching the stored results is too slow for many changes
		return a.ProposeOnce(ctx, c)
	}
	results, err := a.Preview.Preview.Propose(ctx, []record.Change{c})
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}

// previewSigning reports whether the signer would refuse a change after the preceding ones, and the
// result. Loads are signed in steps and not checked.
func (pv *previewer) previewSigning(preview *store.Preview, c record.Change) (res record.Result, refused bool, err error) {
	if pv.signer == nil || isLoadStep(&c) {
		return res, false, nil
	}
	entry, err := preview.PreviewEntry(c)
	if err != nil {
		return res, false, err
	}
	refusal := pv.signer.Preview(entry)
	if refusal == nil {
		return res, false, nil
	}
	return record.Result{Status: record.Refused, Cause: refusal.Cause, Reason: refusal.Reason}, true, nil
}

// isLoadStep reports whether a change is part of a load.
func isLoadStep(c *record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Kind.IsLoad() && op.Kind != record.OpLoadSets })
}

// Differences returns the differences that all changes so far would cause.
func (p *Preview) Differences() []history.ChangeEntry {
	return history.PreviewEntries(p.view, p.Preview.Differences())
}

// adaptToLevel adapts a change to the feature level of the cluster, as proposing it does. It returns
// an error if the change requires a higher one.
func adaptToLevel(v store.Reader, c *record.Change) error {
	level := record.ClusterLevel(v)
	adapted, required := c.AtLevel(level)
	if required <= max(level, 1) {
		*c = adapted
		return nil
	}
	return consensus.FeatureLevelError(required, v.Setting, nil)
}

// ChangesOf returns the differences caused by an applied change, as far as the journals of its
// zones contain them.
func (pv *previewer) ChangesOf(res record.Result) []history.ChangeEntry {
	out := []history.ChangeEntry{}
	view := pv.reader()
	if view == nil {
		return out
	}
	defer view.Close()
	if res.Status == record.OK {
		out = append(out, history.AppliedEntries(view, res)...)
	}
	return out
}

// keepsSOA reports whether a change writes the same SOA record that it requires to exist. Such a
// change only sets its TTL.
func keepsSOA(c *record.Change) bool {
	return slices.ContainsFunc(c.Pre, func(pre record.Precondition) bool {
		return pre.Type == record.TypeSOA && slices.ContainsFunc(c.Ops, func(op record.Op) bool {
			return op.Type == record.TypeSOA && slices.EqualFunc(op.Data, pre.Data, bytes.Equal)
		})
	})
}
