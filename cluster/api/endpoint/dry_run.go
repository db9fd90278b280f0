package endpoint

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Attempt makes the changes of a request on a preview, with the given options.
type Attempt func(p *admin.Preview, options operator.ChangeOptions) (record.Result, error)

// DryRun returns the expected result of a request on a view, or the error that the request would
// get. pre contains the preconditions of its change.
func (c *Call) DryRun(view store.Reader, pre []record.Precondition, attempt Attempt) (ChangeResult, error) {
	options, err := c.ChangeOptions()
	if err != nil {
		return ChangeResult{}, err
	}
	res, out, err := c.attemptOn(view, options, attempt)
	if err != nil {
		return out, err
	}
	err = c.refusal(view, pre, res)
	var e *Error
	if errors.As(err, &e) && e.code == codeOverrideRequired && !c.hidesOverrides(view) {
		e.overrides = out.Overrides
		if forced, ok := c.forcedAttempt(view, options, attempt); ok {
			e.preview = &forced
			e.overrides = appendOverrides(e.overrides, forced.Overrides...) // a hazard hides the owners and guards
		}
	}
	if err == nil {
		c.setPreviewETag(out.Diff)
	}
	return out, err
}

// forcedAttempt is attemptOn with all overrides, and with consent to the harms that were refused so far.
// ok is false if the attempt still fails.
func (c *Call) forcedAttempt(view store.Reader, options operator.ChangeOptions, attempt Attempt) (out ChangeResult, ok bool) {
	original := c.R
	defer func() { c.R = original }()
	ctx := original.Context()
	c.R = original.WithContext(operator.WithConsent(ctx, operator.HarmsOf(ctx).RefusedHazards()...))

	options.Force = true
	options.ForceOnly = 0
	res, out, err := c.attemptOn(view, options, attempt)
	return out, err == nil && res.Status != record.Refused
}

// attemptOn runs an attempt on a new preview, and describes its outcome.
func (c *Call) attemptOn(view store.Reader, options operator.ChangeOptions, attempt Attempt) (record.Result, ChangeResult, error) {
	p, err := c.Admin.Preview(Unrestricted(view), c.Caller)
	if err != nil {
		return record.Result{}, ChangeResult{}, ChangeError(err)
	}
	res, err := attempt(p, options)
	if err != nil {
		return res, ChangeResult{}, err
	}

	run := p.DryRun()
	out := c.NewChangeResult(res, run.Entries)
	run.Before = view
	run.After = restrictLike(view, run.After)
	run.Entries = out.Diff
	if res.Status != record.Refused {
		run.Notes = append(run.Notes, out.Note)
	}

	out.DryRun = true
	out.Index = view.Index()
	out.Report = run.Report()
	out.Warnings = appendNewWarnings(out.Warnings, c.Warnings())
	out.Overrides = append(withoutCommands(out.Overrides), overridesOf(operator.HarmsOf(c.R.Context()).Accepted())...)
	return res, out, nil
}

// appendNewWarnings appends the findings of a change that its report lacks. The finding about a whole zone
// starts with the name, which the report has in a field.
func appendNewWarnings(reported, findings []dryrun.Warning) []dryrun.Warning {
	all := reported
	for _, finding := range findings {
		isSame := func(w dryrun.Warning) bool { return w.Zone != "" && strings.HasSuffix(finding.Text, w.Text) }
		if !slices.ContainsFunc(reported, isSame) {
			all = append(all, finding)
		}
	}
	return all
}

// restrictLike returns another view with the restrictions of a view.
func restrictLike(view, other store.Reader) store.Reader {
	v, restricted := view.(*restrictedView)
	if !restricted {
		return other
	}
	out := *v
	out.all = other
	return &out
}

func withoutCommands(list []dryrun.Override) []dryrun.Override {
	for i := range list {
		list[i].Text = record.WithoutCommands(list[i].Text)
	}
	return list
}

// attemptChange returns the Attempt for one change.
func (c *Call) attemptChange(change record.Change) Attempt {
	return func(p *admin.Preview, options operator.ChangeOptions) (record.Result, error) {
		return c.propose(change, options, func(change record.Change) (record.Result, error) { return p.Do(c.R.Context(), change) })
	}
}

// preview responds with the expected result of a change and returns errResponseSent.
func (c *Call) preview(change record.Change) error {
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()
	out, err := c.DryRun(view, change.Pre, c.attemptChange(change))
	if err != nil {
		return err
	}
	if err := c.WriteJSON(http.StatusOK, out); err != nil {
		return err
	}
	return errResponseSent
}

// ListOverrides adds all owners and guards in the way of a request to the error about the first one.
func (c *Call) ListOverrides(err error, attempt Attempt, options operator.ChangeOptions) {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.code != codeOverrideRequired {
		return
	}
	view, err := c.OpenView()
	if err != nil {
		return
	}
	defer view.Close()
	if _, out, err := c.attemptOn(view, options, attempt); err == nil && !c.hidesOverrides(view) {
		e.overrides = out.Overrides
	}
}
