package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// doOrLoad is like Do, but loads the resulting zone (DoWhole) if the change needs too many
// signatures.
func (s *changeOps) doOrLoad(ctx context.Context, caller operator.Caller, c record.Change) (record.Result, error) {
	res, err := s.Do(ctx, caller, c)
	if err != nil || !res.TooLarge() {
		return res, err
	}
	return s.DoWhole(ctx, caller, c, res)
}

// DoWhole applies a change of one zone that was refused with the result res, since it needs more
// signatures than one change can have. It loads the complete resulting content, which may take
// until ctx is done. If the change cannot be applied this way, it returns res. If the zone changes
// in the meantime, the change is refused, and this result is final for its ID (LostRace). Errors
// are the same as those of Do.
func (s *changeOps) DoWhole(ctx context.Context, caller operator.Caller, c record.Change, res record.Result) (record.Result, error) {
	result, err := s.applyAsLoad(ctx, caller, c, res)
	if errors.Is(err, context.DeadlineExceeded) {
		err = &operator.OutcomeError{
			Text: "signing the changed zone exceeded the timeout; nothing was done: try again with a longer one, for example --timeout 10m",
			Kind: operator.ErrNoLeader,
		}
	}
	return result, err
}

// LostRace reports whether a change was refused because the zone changed while DoWhole was loading
// it, now or in an earlier attempt. In this case of record.Result.LostRace, the change need not be
// built again: it may be proposed as it is, with another ID.
func LostRace(c *record.Change, res record.Result) bool {
	if res.Cause != record.CauseSerial || !changesOnlyContent(c) {
		return false
	}

	// A change that refers to a serial depends on the version of the zone: its caller requires that
	// serial, or it returns to one that may no longer exist.
	requiresSerial := slices.ContainsFunc(c.Pre, func(p record.Precondition) bool { return p.Kind == record.PreSerialIs })
	returnsToSerial := slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Kind == record.OpZoneReturn })
	return !requiresSerial && !returnsToSerial
}

// changesOnlyContent reports whether a change affects only the content of zones.
func changesOnlyContent(c *record.Change) bool {
	for i := range c.Ops {
		kind := c.Ops[i].Kind
		isAnnotation := kind == record.OpNote || kind == record.OpAttributes
		isContent := kind.ChangesRecords() || kind == record.OpZoneReturn || isAnnotation
		if !isContent && !kind.Marker() && !history.EndsTrial(&c.Ops[i]) {
			return false
		}
	}
	return true
}

// canApplyAsLoad reports whether a change can be applied by loading the resulting content, based on
// its preview. A load can give records an owner, but cannot start leases or be limited to an owner.
func canApplyAsLoad(c *record.Change, previewed record.Result) bool {
	writer, _ := c.Writer()
	setsOnlyOwner := writer == record.Writer{ID: writer.ID}
	changesOneZone := previewed.Status == record.OK && len(previewed.Zones) == 1
	return setsOnlyOwner && changesOnlyContent(c) && changesOneZone
}

// applyAsLoad previews a change, and loads the resulting content into its zone. If that is not
// possible (canApplyAsLoad), it returns res, the result of the ordinary attempt.
func (s *changeOps) applyAsLoad(ctx context.Context, caller operator.Caller, c record.Change, res record.Result) (record.Result, error) {
	viewCtx, cancel := context.WithTimeout(ctx, s.changeTimeout())
	view, err := s.confirmedView(viewCtx) // this node may lag behind the one for which the change was created
	cancel()
	if err != nil {
		return res, err
	}
	defer view.Close()

	authorized, err := operator.Authorize(operator.WithCaller(s.ctx, caller), []record.Change{c})
	if err != nil {
		return res, err
	}
	c = authorized[0]

	preview, err := s.previews.Preview(view, caller)
	if err != nil {
		return res, err
	}
	previewed, err := preview.Preview.Propose(ctx, []record.Change{{By: c.By, Pre: c.Pre, Ops: c.Ops, Level: c.Level}})
	if err != nil || previewed[0].Status == record.Refused {
		return previewed[0], err
	}
	if !canApplyAsLoad(&c, previewed[0]) {
		return res, nil
	}

	apex := previewed[0].Zones[0].Zone
	zone, _ := record.ZoneAt(view, apex)
	content := draft.New(apex, draft.Bounds{})
	generated := draft.GeneratedIn(view, apex)
	sets := generated.Without(apex, preview.RRsets(apex))
	if operator.FeatureLevel(view) >= record.KeepGeneratedLevel {
		sets = generated.WithoutAutomaticPTRs(sets)
	}

	for set := range sets {
		for _, data := range set.Data {
			if err := content.Add(set.Owner, set.Type, set.TTL, data); err != nil {
				return res, fmt.Errorf("content after the change: %w", err)
			}
		}
	}

	pre := append(c.Pre[:len(c.Pre):len(c.Pre)], record.Precondition{Kind: record.PreSerialIs, Owner: apex, Serial: zone.Serial})
	load := draft.Load{Flags: record.OpLenient, By: c.By, Pre: pre, ID: c.ID, Steps: true, More: annotationOps(view, apex, c.Ops)}
	return load.Run(ctx, &attributingProposer{s.As(caller), &c}, content)
}

// attributingProposer gives the steps of a load the attribution of the change that the load replaces.
type attributingProposer struct {
	operator.Proposer
	change *record.Change
}

func (p *attributingProposer) Propose(ctx context.Context, steps []record.Change) ([]record.Result, error) {
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].Reason = p.change.Reason
		steps[i].Undoes = p.change.Undoes
		steps[i].Partly = p.change.Partly
		steps[i].Details = p.change.Details
	}
	return p.Proposer.Propose(ctx, steps)
}

// annotationOps returns the ops to apply after a load, which does not change comments and disabled
// records. For each affected name, these are all ops in order, since they leave the loaded data
// unchanged when applied again. Markers, restored attributes and the end of an unconfirmed change
// are always included.
func annotationOps(view operator.Reader, apex record.Name, ops []record.Op) (out []record.Op) {
	annotated := make(map[record.Name]bool)
	for _, op := range ops {
		if op.Kind == record.OpNote || op.HasFlag(record.OpNoted) {
			if comments := view.NoteOf(apex, op.Owner, op.Type); op.Kind == record.OpNote || !comments.Empty() {
				annotated[op.Owner.Lower()] = true
			}
		}
	}
	for _, op := range ops {
		always := op.Kind.Marker() || op.Kind == record.OpAttributes || history.EndsTrial(&op)
		if always || (annotated[op.Owner.Lower()] && op.Kind != record.OpZoneReturn) {
			out = append(out, op)
		}
	}
	return out
}
