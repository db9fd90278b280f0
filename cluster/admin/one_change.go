package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// errNoChange ends an edit that has nothing to propose.
var errNoChange = errors.New("no change")

// InOneChange runs steps on a sandbox of s, and commits all their changes as one, on behalf of the caller
// of ctx. The steps may only create zones, and change settings. They run again after a lost race.
func InOneChange(ctx context.Context, s *Server, steps func(context.Context, *Server) error) (record.Result, error) {
	if s.IsSandbox() {
		return record.Result{Status: record.OK}, steps(ctx, s)
	}
	caller := operator.CallerOf(ctx)
	res, err := record.Edit(ctx, "access", s.As(caller).Propose, nil, func() (record.Change, error) {
		view, _, err := s.View(ctx)
		if err != nil {
			return record.Change{}, err
		}
		defer view.Close()
		sandbox, err := s.newSandbox(view, caller)
		if err != nil {
			return record.Change{}, err
		}
		var changes []record.Change
		sandbox.applied = func(c record.Change) { changes = append(changes, c) }

		// Only the final state counts: the commit passes the gate, and reports the warnings.
		stepCtx := operator.WithConsent(operator.WithoutRequest(ctx), operator.Exposure, operator.Secondary)
		if err := steps(operator.WithHarms(operator.WithoutWarnings(stepCtx)), sandbox.server); err != nil {
			return record.Change{}, err
		}
		return joinSettingChanges(changes)
	})
	if errors.Is(err, errNoChange) {
		return record.Result{Status: record.Unchanged, Index: s.appliedIndex()}, nil
	}
	return res, err
}

// joinSettingChanges returns a change with the effect of successive ones. It omits the preconditions on
// zones and values that an earlier change has written, and the writes that a later one replaces.
func joinSettingChanges(changes []record.Change) (joined record.Change, err error) {
	for _, c := range changes {
		joined.Level = max(joined.Level, c.Level)

		for _, pre := range c.Pre {
			if !affectsPrecondition(joined.Ops, &pre) {
				joined.Pre = append(joined.Pre, pre)
			}
		}

		for _, op := range c.Ops {
			if op.Kind != record.OpSetting && op.Kind != record.OpZoneSetting && op.Kind != record.OpZoneCreate {
				return joined, fmt.Errorf("cannot join an operation of kind %v", op.Kind)
			}

			if i := indexOfWrite(joined.Ops, op.Name, op.Type); i >= 0 {
				joined.Ops = slices.Delete(joined.Ops, i, i+1)
			}
			joined.Ops = append(joined.Ops, op)
		}
	}

	if len(joined.Ops) == 0 {
		return joined, errNoChange
	}
	return joined, nil
}

// affectsPrecondition reports whether ops create the zone of a precondition, or write its setting.
func affectsPrecondition(ops []record.Op, pre *record.Precondition) bool {
	createsZone := slices.ContainsFunc(ops, func(op record.Op) bool {
		return op.Kind == record.OpZoneCreate && op.Name.Equal(pre.Name)
	})
	if createsZone {
		return true
	}

	isOnSetting := pre.Kind == record.PreSettingIs || pre.Kind == record.PreZoneSettingIs
	return isOnSetting && indexOfWrite(ops, pre.Name, pre.Type) >= 0
}

// indexOfWrite returns the index of the op that writes a setting, or -1.
func indexOfWrite(ops []record.Op, zone record.Name, setting record.Setting) int {
	return slices.IndexFunc(ops, func(op record.Op) bool { return op.Name == zone && op.Type == setting })
}
