package admin

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// A change of a signed zone carries the signatures that it needs, and their number is limited. A
// change that needs more is refused as too large. This file then reaches the same result with a
// *load*, which replaces the whole content of the zone and is signed in steps: it previews the
// change, and loads the content that the preview shows.

// doOrLoad is like Do, but loads the resulting zone (DoWhole) if the change needs too many
// signatures.
func (o *changeOps) doOrLoad(ctx context.Context, caller operator.Caller, c record.Change) (record.Result, error) {
	res, err := o.Do(ctx, caller, c)
	if err != nil || !res.TooLarge() {
		return res, err
	}
	return o.DoWhole(ctx, caller, c, res)
}

// DoWhole applies a change of one zone that was refused with the result res, since it needs more
// signatures than one change can have. It loads the complete resulting content, which may take
// until ctx is done. If the change cannot be applied this way, it returns res. If the zone changes
// in the meantime, the change is refused, and this result is final for its ID (LostRace). Errors
// are the same as those of Do.
func (o *changeOps) DoWhole(ctx context.Context, caller operator.Caller, c record.Change, res record.Result) (record.Result, error) {
	result, err := o.applyAsLoad(ctx, caller, c, res)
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
		isAnnotation := kind == record.OpAnnotate || kind == record.OpAttributes
		isContent := kind.ChangesRecords() || kind == record.OpZoneReturn || isAnnotation
		if !isContent && !kind.Marker() && !history.EndsUnconfirmed(&c.Ops[i]) {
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
func (o *changeOps) applyAsLoad(ctx context.Context, caller operator.Caller, c record.Change, res record.Result) (record.Result, error) {
	viewCtx, cancel := context.WithTimeout(ctx, o.changeTimeout())
	view, err := o.confirmedView(viewCtx) // this node may lag behind the one for which the change was created
	cancel()
	if err != nil {
		return res, err
	}
	defer view.Close()

	authorized, err := operator.Authorize(operator.WithCaller(o.ctx, caller), []record.Change{c})
	if err != nil {
		return res, err
	}
	c = authorized[0]

	preview, err := o.previews.Preview(view, caller)
	if err != nil {
		return res, err
	}
	previewed, err := preview.Preview.Propose(ctx, []record.Change{{By: c.By, Pre: c.Pre, Ops: c.Ops, Level: c.Level}})
	if err != nil {
		return res, err
	}
	if previewed[0].Status == record.Refused {
		return previewed[0], nil
	}
	if !canApplyAsLoad(&c, previewed[0]) {
		return res, nil
	}

	d, err := draft.OfChange(&c, previewed[0].Zones[0].Zone, view, preview.View())
	if err != nil {
		return res, err
	}
	res, _, err = d.Commit(ctx, o.As(caller))
	return withWarning(res, previewed[0].Reason), err
}

// withWarning adds the warning about the ops of a change to the result of the load that replaced them.
func withWarning(res record.Result, warning string) record.Result {
	if res.Status == record.OK && !strings.Contains(res.Reason, warning) {
		res.Reason = strings.TrimSuffix(warning+"; "+res.Reason, "; ")
	}
	return res
}
