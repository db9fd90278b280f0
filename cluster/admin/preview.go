package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// PreviewChange returns the result that Do would return for a change, and the differences it would
// cause. It evaluates the change on the view with the code of the state machine. It needs no
// leader. Errors are the same as those of Do.
func (s *Server) PreviewChange(view operator.Reader, caller operator.Caller, c record.Change) (record.Result, []history.ChangeEntry, error) {
	v := operator.Complete(view)
	operator.SetAuthor(operator.WithCaller(s.ctx, caller), &c)
	s.retainSigningSettings(c)
	c, err := s.authorizeChange(caller, c)
	if err != nil {
		return record.Result{}, nil, err
	}
	if res, refused := s.previewCheck(&c); refused {
		return res, nil, nil
	}
	if err := adaptToLevel(view, &c); err != nil {
		return record.Result{}, nil, err
	}
	now := s.clock().UnixNano()
	preview, err := v.PreviewChange(c, now)
	if err != nil {
		return record.Result{}, nil, previewError(err)
	}
	if preview.Result.Status == record.OK {
		sequence, err := v.Preview(now)
		if err != nil {
			return record.Result{}, nil, previewError(err)
		}
		res, refused, err := s.previewSigning(sequence, c)
		if refused && res.Cause == record.CauseSignatures && canApplyAsLoad(&c, preview.Result) {
			refused = false // DoWhole can apply it
		}
		if err != nil || refused {
			return res, nil, err
		}
	}
	return preview.Result, history.PreviewEntries(view, preview.Zones), nil
}

// authorizeChange is operator.Authorize for one change.
func (s *Server) authorizeChange(caller operator.Caller, c record.Change) (record.Change, error) {
	changes, err := operator.Authorize(operator.WithCaller(s.ctx, caller), []record.Change{c})
	return changes[0], err
}

// Preview is a Proposer that evaluates changes on a view without applying them.
type Preview struct {
	*store.Preview
	// Deprecated: Use the field Preview.
	Rehearsal *store.Preview

	server *Server
	view   operator.Reader
	ctx    context.Context // contains the caller
}

// Preview starts a preview of several changes. It must be used by one goroutine, while the view is
// open.
func (s *Server) Preview(view operator.Reader, caller operator.Caller) (*Preview, error) {
	preview, err := operator.Complete(view).Preview(s.clock().UnixNano())
	if err != nil {
		return nil, previewError(err)
	}
	return &Preview{preview, preview, s, view, operator.WithCaller(s.ctx, caller)}, nil
}

// Propose evaluates changes in order, including checks of the signer.
func (p *Preview) Propose(ctx context.Context, changes []record.Change) (out []record.Result, err error) {
	changes = slices.Clone(changes) // the caller may propose its changes again
	for i := range changes {
		operator.SetAuthor(p.ctx, &changes[i])
		if changes[i], err = p.server.authorizeChange(operator.CallerOf(p.ctx), changes[i]); err != nil {
			return out, err
		}
		if res, refused := p.server.previewCheck(&changes[i]); refused {
			out = append(out, res)
			continue
		}
		if err := adaptToLevel(p.view, &changes[i]); err != nil {
			return out, err
		}
		res, refused, err := p.server.previewSigning(p.Preview, changes[i])
		if err != nil {
			return out, err
		}
		if refused {
			out = append(out, res)
			continue
		}
		results, err := p.Preview.Propose(ctx, changes[i:i+1])
		if out = append(out, results...); err != nil {
			return out, err
		}
	}
	return out, nil
}

// previewCheck reports whether Options.CheckChange refuses a change, and the result.
func (s *Server) previewCheck(c *record.Change) (res record.Result, refused bool) {
	if s.checkChange == nil {
		return res, false
	}
	if err := s.checkChange(c); err != nil {
		return record.Result{Status: record.Refused, Cause: record.CauseRule, Reason: err.Error()}, true
	}
	return res, false
}

// previewSigning reports whether the signer would refuse a change after the preceding ones, and the
// result. Loads are signed in steps and not checked.
func (s *Server) previewSigning(preview *store.Preview, c record.Change) (res record.Result, refused bool, err error) {
	if s.signer == nil || isLoadStep(&c) {
		return res, false, nil
	}
	entry, err := preview.PreviewEntry(c)
	if err != nil {
		return res, false, err
	}
	refusal := s.signer.Foresee(entry)
	if refusal == nil {
		return res, false, nil
	}
	return record.Result{Status: record.Refused, Cause: refusal.Cause, Reason: refusal.Reason}, true, nil
}

// isLoadStep reports whether a change is part of a load.
func isLoadStep(c *record.Change) bool {
	for i := range c.Ops {
		if k := c.Ops[i].Kind; k >= record.OpLoadBegin && k <= record.OpLoadAbort {
			return true
		}
	}
	return false
}

// Differences returns the differences that all changes so far would cause.
func (p *Preview) Differences() []history.ChangeEntry {
	return history.PreviewEntries(p.view, p.Preview.Different())
}

func previewError(err error) error {
	if errors.Is(err, store.ErrNotLoaded) {
		return fmt.Errorf("%w: this node is still starting", operator.ErrNoLeader)
	}
	return err
}

// adaptToLevel adapts a change to the feature level of the cluster, as proposing it does. It returns
// an error if the change requires a higher one.
func adaptToLevel(v operator.Reader, c *record.Change) error {
	level := operator.FeatureLevel(v)
	adapted, required := c.AtLevel(level)
	if required <= max(level, 1) {
		*c = adapted
		return nil
	}
	if err := cluster.UndeleteLevelError(adapted); err != nil {
		return err
	}
	return cluster.FeatureLevelError(required, v.Setting, nil)
}

// Different returns the differences caused by an applied change, as far as the journals of its
// zones contain them.
func (s *Server) Different(res record.Result) []history.ChangeEntry {
	out := []history.ChangeEntry{}
	view := s.reader()
	if view == nil {
		return out
	}
	defer view.Close()
	if res.Status == record.OK {
		out = append(out, history.AppliedEntries(view, res)...)
	}
	return out
}
