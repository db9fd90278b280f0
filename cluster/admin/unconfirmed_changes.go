package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

// Trials returns the trials, sorted by expiration. A trial is a change that is reverted unless it
// is confirmed in time.
func Trials(view operator.Reader, caller operator.Caller) []client.Trial {
	out := []client.Trial{}
	for _, t := range history.OpenTrials(view) {
		trial := client.Trial{ID: t.ID, By: t.By, Mine: isAuthor(&t, caller), Until: time.Unix(0, t.Until).UTC(), Index: t.Index}
		for _, z := range t.Zones {
			trial.Zones = append(trial.Zones, z.Zone)
		}
		out = append(out, trial)
	}
	return out
}

// isAuthor reports whether the caller made the change.
func isAuthor(t *history.OpenTrial, caller operator.Caller) bool {
	return cmp.Or(t.Author, record.ParseAttribution(t.By).Author) == record.Author(caller.Who)
}

// ErrNoTrial is wrapped by errors about changes that are not waiting for confirmation.
var ErrNoTrial = errors.New("this change is not waiting for confirmation; `eider changes` shows whether it was confirmed or reverted")

func (s *Server) findTrial(id string) (history.OpenTrial, error) {
	view, err := s.Now()
	if err != nil {
		return history.OpenTrial{}, err
	}
	defer view.Close()
	for _, t := range history.OpenTrials(view) {
		if t.ID == id {
			return t, nil
		}
	}
	return history.OpenTrial{}, fmt.Errorf("%.20q: %w", id, ErrNoTrial)
}

// ConfirmTrial confirms a change.
func (s *Server) ConfirmTrial(ctx context.Context, caller operator.Caller, id string) (record.Result, error) {
	t, err := s.findTrial(id)
	if err != nil {
		return record.Result{}, err
	}
	pre, op := t.EndOp()
	return s.Do(ctx, caller, record.Change{Pre: []record.Precondition{pre}, Ops: []record.Op{op}})
}

// UndoTrial reverts an unconfirmed change now.
func (s *Server) UndoTrial(ctx context.Context, caller operator.Caller, id string) (record.Result, error) {
	t, err := s.findTrial(id)
	if err != nil {
		return record.Result{}, err
	}
	return s.undo(ctx, caller, &t)
}

// RevertExpiredTrials reverts expired unconfirmed changes. The leader calls it periodically. The
// error names the changes that could not be reverted; the next call tries again.
func (s *Server) RevertExpiredTrials(ctx context.Context, now time.Time) (undone []string, err error) {
	view := s.Here()
	if view == nil {
		return nil, nil
	}
	expired := slices.DeleteFunc(history.OpenTrials(view), func(t history.OpenTrial) bool { return t.Until > now.UnixNano() })
	view.Close()
	slices.SortFunc(expired, func(a, b history.OpenTrial) int { return cmp.Compare(b.Index, a.Index) }) // newest first, since they may depend on older ones
	var failures []error
	for i := range expired {
		t := &expired[i]
		res, err := s.undo(ctx, operator.Caller{Who: history.AutomaticUndo}, t)
		if errors.Is(err, history.ErrZoneDeleted) {
			s.undoExistingZones(ctx, t)
			continue
		}
		if err == nil && res.Status == record.Refused && res.Cause != record.CauseSetting { // otherwise, another caller was faster
			err = errors.New(res.Reason)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("change %s by %s could not be reverted yet: %w", t.ID, t.By, err))
			continue
		}
		undone = append(undone, t.ID)
	}
	return undone, errors.Join(failures...)
}

// undoExistingZones restores the content of the zones of a change that still exist. The rest of the
// change can be reverted only after its deleted zone is restored.
func (s *Server) undoExistingZones(ctx context.Context, t *history.OpenTrial) {
	for _, zone := range t.Zones {
		build := func(view operator.Reader) (record.Change, []string, error) { return history.UndoContent(view, t, zone) }
		_, _, _ = s.applyUndo(ctx, operator.Caller{Who: history.AutomaticUndo}, t.Owner, record.MaxOps, build)
	}
}

// maxUndoAttempts limits the retries after concurrent changes.
const maxUndoAttempts = 20

// maxCombinedUndoOps is the maximum number of ops for reverting several zones in one change. For a
// larger change, a busy host may take too long to determine that it needs too many signatures.
const maxCombinedUndoOps = 1000

// undo reverts an unconfirmed change: in one change, or zone by zone if that would exceed the
// limits on signatures or size.
func (s *Server) undo(ctx context.Context, caller operator.Caller, t *history.OpenTrial) (record.Result, error) {
	undoAll := func(view operator.Reader) (record.Change, []string, error) {
		return history.Undo(view, t, zoneconfig.SettingKey)
	}
	maxOps := record.MaxOps
	if len(t.Zones) > 1 {
		maxOps = maxCombinedUndoOps
	}
	res, notUndone, err := s.applyUndo(ctx, caller, t.Owner, maxOps, undoAll)
	if err == nil && res.Cause == record.CauseSignatures {
		var allNotUndone []string
		for _, zone := range t.Zones {
			res, notUndone, err = s.applyUndo(ctx, caller, t.Owner, record.MaxOps, func(view operator.Reader) (record.Change, []string, error) { return history.UndoContent(view, t, zone) })
			if err != nil || res.Status == record.Refused {
				return res, err
			}
			allNotUndone = append(allNotUndone, notUndone...)
		}
		t = t.WithoutContent()
		res, notUndone, err = s.applyUndo(ctx, caller, t.Owner, record.MaxOps, undoAll)
		notUndone = append(allNotUndone, notUndone...)
	}
	if len(notUndone) > 0 && err == nil && res.Status != record.Refused {
		res.Reason = "not reverted, since it was changed again: " + strings.Join(notUndone, ", ")
	}
	return res, err
}

// applyUndo proposes the change returned by build, unless it is empty. If it has more than maxOps
// ops, it is refused. After conflicts with other changes, it is built again. The undo is made as
// the owner of the unconfirmed change, who gets the removed records back.
func (s *Server) applyUndo(ctx context.Context, caller operator.Caller, owner record.OwnerID, maxOps int, build func(operator.Reader) (record.Change, []string, error)) (res record.Result, notUndone []string, err error) {
	for range maxUndoAttempts {
		view, err := s.Now()
		if err != nil {
			return res, nil, err
		}
		change, notUndone, err := build(view)
		view.Close()
		if err != nil || len(change.Ops) == 0 {
			return res, nil, err
		}
		change.SetWriter(record.Writer{ID: owner})
		if caller.Token == "" && caller.Role != tokens.Rules { // the previous content may violate guards
			change.Ops = append(change.Ops, record.Overrule())
		}
		tooLarge := change.Fits()
		if tooLarge == nil && len(change.Ops) > maxOps {
			tooLarge = errors.New("the change is too large")
		}
		if tooLarge != nil {
			return record.Result{Status: record.Refused, Cause: record.CauseSignatures, Reason: tooLarge.Error()}, nil, nil
		}
		res, err = s.doOrLoad(ctx, caller, change)
		if err != nil || res.Status != record.Refused || !isConflict(res.Cause) {
			return res, notUndone, err
		}
	}
	return res, nil, err
}

// isConflict reports whether a change was refused because the zone has changed.
func isConflict(c record.Cause) bool {
	return c == record.CauseSerial || c == record.CauseNXRRset || c == record.CauseYXRRset || c == record.CauseExists || c == record.CauseNoZone
}
