package restore

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// A zone that returns gets its records first, and its owners and settings later. If the restore is
// interrupted in between, its repetition must not take the zone for one whose settings are to stay. So
// the change that loads such a zone *marks* it, and the last change of the restore removes the marks.

// zoneMark is the value of record.ZoneRestoring. It has the parts of the classification that the load
// makes unrecognizable. It is 0 for a zone without a mark.
type zoneMark uint8

const (
	markOfAnyZone zoneMark = 1 << iota
	markOfRebuild
	markOfDeletedZone
	markOfPrimaryZone
)

func markOf(view *store.View, apex record.Name) zoneMark {
	if value := view.ZoneSetting(apex, record.ZoneRestoring); len(value) > 0 {
		return zoneMark(value[0])
	}
	return 0
}

// needsMark reports whether a zone is marked while it is restored. The repetition of the command finds
// an existing zone as it was, and refuses the name of a copy.
func (z *savedZone) needsMark() bool { return z.relation != existingZone && !z.isCopy() }

// markOps returns the op that marks a zone, if it needs that.
func (insp *inspection) markOps(zone *savedZone) []record.Op {
	if !zone.needsMark() {
		return nil
	}

	mark := markOfAnyZone
	if insp.isRebuild() {
		mark |= markOfRebuild
	}
	if zone.relation == deletedZone {
		mark |= markOfDeletedZone
	}
	if zone.staysPrimary {
		mark |= markOfPrimaryZone
	}
	return []record.Op{record.SetZoneSettingOp(zone.Apex, record.ZoneRestoring, []byte{byte(mark)})}
}

// finish removes the marks. Its last change also has all that may lock out the client of the restore.
func (cs *clusterSteps) finish(ctx context.Context) error {
	const what = "the end of the restore"
	defer func(before bool) { cs.changedMore = before }(cs.changedMore) // the undo of a load would delete the mark, too

	var unmarks []record.Op
	for _, zone := range cs.zones {
		if zone.needsMark() {
			unmarks = append(unmarks, record.DeleteZoneSettingOp(zone.Apex, record.ZoneRestoring))
		}
	}
	for n := chunkLen(unmarks); n < len(unmarks); n = chunkLen(unmarks) {
		if err := cs.propose(ctx, what, unmarks[:n:n]); err != nil {
			return err
		}
		unmarks = unmarks[n:]
	}

	var failures []error
	err := cs.applyPlan(ctx, what, func(current *store.View) ([]record.Change, error) {
		lockouts := cs.planLockouts(current)
		failures = lockouts.Errors

		last := record.Change{Ops: slices.Clone(unmarks)}
		for _, c := range lockouts.Changes {
			last.Pre = append(last.Pre, c.Pre...)
			last.Ops = append(last.Ops, c.Ops...)
			last.Level = max(last.Level, c.Level)
		}
		if len(last.Ops) == 0 {
			return nil, nil
		}
		return []record.Change{last}, nil
	})

	for _, failure := range failures {
		cs.failures++
		cs.out.Noticef("restore: %v", failure)
	}
	return err
}

// planLockouts returns the changes that revoke certificates, and that replace or remove users and
// tokens. Each concerns another list, so they can be combined.
func (cs *clusterSteps) planLockouts(current *store.View) (all settinglist.RestorePlan) {
	add := func(plan settinglist.RestorePlan) {
		all.Changes = append(all.Changes, plan.Changes...)
		all.Errors = append(all.Errors, plan.Errors...)
	}

	for _, kind := range cs.savedLists(settinglist.AtEnd) {
		add(kind.PlanRestore(current, cs.view, false))
	}
	if cs.replacesHolders() {
		add(settinglist.KindOf(record.SettingUser).PlanReplacement(current, cs.view))
		add(settinglist.KindOf(record.SettingToken).PlanReplacement(current, cs.view))
	}
	return all
}
