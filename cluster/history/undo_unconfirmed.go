package history

import (
	"cmp"
	"errors"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A "trial" is a change that is undone unless a user confirms it in time. While it waits, a setting of
// the cluster holds its effects on each zone (record.Trial). Deleting that setting ends the wait.
//
// UndoTrial normally reverses the effects and deletes the setting in one change. If that change is too
// large, the caller first restores the records zone by zone (UndoTrialContent), and then undoes the
// rest (WithoutContent). The plan of each step requires that the setting is unchanged, so that it is
// refused if a user has confirmed the change in the meantime.

// OpenTrial is an unconfirmed change, which is undone unless it is confirmed in time, and the
// setting in which it is stored.
type OpenTrial struct {
	record.Trial
	setting record.Setting
	value   []byte

	contentDone bool // see WithoutContent
}

// OpenTrials returns all unconfirmed changes, sorted by the time when they are undone.
func OpenTrials(view View) []OpenTrial {
	return unconfirmedIn(view, record.SettingTrials, record.MaxTrials)
}

// PartlyUndoneTrials returns the changes that were not confirmed, and of which some effects remain.
// They are listed until a user confirms these (EndOp).
func PartlyUndoneTrials(view View) []OpenTrial {
	return unconfirmedIn(view, record.SettingPartlyUndone, record.MaxPartlyUndone)
}

func unconfirmedIn(view View, first, count record.Setting) (list []OpenTrial) {
	for n := first; n < first+count; n++ {
		if value := complete(view).Setting(n); value != nil {
			if t, err := record.DecodeTrial(value); err == nil {
				list = append(list, OpenTrial{Trial: t, setting: n, value: slices.Clone(value)})
			}
		}
	}
	slices.SortFunc(list, func(a, b OpenTrial) int { return cmp.Or(cmp.Compare(a.Until, b.Until), cmp.Compare(a.ID, b.ID)) })
	return list
}

// affects reports whether the change affected a zone.
func (t *OpenTrial) affects(zone string) bool {
	return slices.ContainsFunc(t.Zones, func(z record.TrialZone) bool { return z.Zone == zone })
}

// EndOp returns the operation that ends the unconfirmed change, and the precondition that it is
// still open.
func (t *OpenTrial) EndOp() (record.Precondition, record.Op) {
	return record.SettingIs(t.setting, t.value),
		record.DeleteSettingOp(t.setting)
}

// ErrLaterTrial is wrapped by the error of an undo if a later unconfirmed change has modified the same
// data. Undoing that one afterwards would restore unconfirmed data.
var ErrLaterTrial = errors.New("which is unconfirmed as well and must be confirmed or undone first")

// ErrZoneDeleted is wrapped by the error of an undo if the zone was deleted after the change.
// Undeleting the zone would restore the unconfirmed change, so the change stays unconfirmed as long
// as the zone can be undeleted.
var ErrZoneDeleted = errors.New("the change is undone once the zone is undeleted")

// UndoTrial returns the plan that undoes an unconfirmed change and ends the wait. RRsets and
// settings in which a later change conflicts with it stay as they are. If a zone was deleted, the
// plan only restores the records of the others; once that is done, the error is ErrZoneDeleted.
func (r *Restorer) UndoTrial(t *OpenTrial) (Plan, error) {
	plan, err := r.undoUnconfirmedIn(t, t.Zones)
	if errors.Is(err, ErrZoneDeleted) {
		if others := r.undoBeforeUndelete(t); others.HasEffect() {
			return others, nil
		}
	}
	if err != nil {
		return Plan{}, err
	}

	_, end := t.EndOp()
	plan.Change.Ops = append(plan.Change.Ops, end)
	if len(plan.NotUndone) > 0 && hasAttributeLevel(r.View) {
		r.reportPartlyUndone(&plan, t)
	}
	r.finish(&plan)
	return plan, nil
}

// undoBeforeUndelete combines the steps of UndoTrialContent that are possible while a zone is deleted.
func (r *Restorer) undoBeforeUndelete(t *OpenTrial) Plan {
	var zones []record.TrialZone
	var deleted []omission
	for _, zone := range t.Zones {
		zone.Settings = nil
		switch _, err := r.undoUnconfirmedIn(t, []record.TrialZone{zone}); {
		case errors.Is(err, ErrZoneDeleted):
			reason := zone.Zone + " was deleted, so the rest of the change remains pending"
			deleted = append(deleted, omission{Zone: zone.Zone, Subject: "the zone " + zone.Zone, refusal: reason})
		case err == nil && hasOwnStep(&zone):
			zones = append(zones, zone)
		}
	}
	plan, err := r.undoUnconfirmedIn(t, zones)
	if err != nil {
		return Plan{}
	}
	r.finish(&plan)
	plan.add(deleted...) // not for the history, since these zones are undone later
	return plan
}

// UndoTrialContent returns the part of UndoTrial that restores the records of a single zone, for
// changes that are too large to be undone at once. The unconfirmed change remains open, and a later
// UndoTrial skips the zone.
func (r *Restorer) UndoTrialContent(t *OpenTrial, zone record.TrialZone) (Plan, error) {
	if !hasOwnStep(&zone) {
		return Plan{}, nil
	}
	zone.Settings = nil
	plan, err := r.undoUnconfirmedIn(t, []record.TrialZone{zone})
	r.finish(&plan)
	return plan, err
}

// hasOwnStep reports whether UndoTrialContent restores the records of a zone.
func hasOwnStep(zone *record.TrialZone) bool {
	return !zone.Made && !zone.Deleted && zone.From != zone.To
}

// WithoutContent returns the part of t that remains to be undone after UndoTrialContent for each
// zone.
func (t *OpenTrial) WithoutContent() *OpenTrial {
	rest := *t
	rest.contentDone = true
	return &rest
}

// undoUnconfirmedIn returns the plan that reverts the effect of an unconfirmed change on the given
// zones, provided that it is still open.
func (r *Restorer) undoUnconfirmedIn(t *OpenTrial, zones []record.TrialZone) (Plan, error) {
	later := slices.DeleteFunc(OpenTrials(r.View), func(o OpenTrial) bool { return o.Index <= t.Index })
	plan, err := planWithNameServers(func(nameServers nameSet) (Plan, error) {
		plan := Plan{Omissions: Omissions{owner: t.Owner}}
		for i := range zones {
			if err := r.undoUnconfirmedZone(&plan, t, &zones[i], later, nameServers); err != nil {
				return Plan{}, err
			}
		}
		return plan, nil
	})
	if err != nil {
		return Plan{}, err
	}
	open, _ := t.EndOp()
	plan.Change.Pre = append(plan.Change.Pre, open)
	r.attribute(&plan, t.ID, t.By)
	return plan, nil
}

func (r *Restorer) undoUnconfirmedZone(plan *Plan, t *OpenTrial, effects *record.TrialZone, later []OpenTrial, nameServers nameSet) error {
	apex, err := record.ParseName(effects.Zone)
	if err != nil {
		return err
	}
	u := zoneUndo{Restorer: r, plan: plan, effects: effects, owner: t.Owner, limited: t.Limited, unconfirmed: true, laterUnconfirmed: later}
	u.nameServers = nameServers
	u.isPart = func(d *store.Diff) bool { return d.Index == t.Index && d.Attribution.Trial == t.ID }
	step, hasStep := undoSince(r.View, apex, t.ID, t.Index)
	u.contentDone = hasStep || (t.contentDone && hasOwnStep(effects))
	if step.Partly {
		plan.add(omission{Zone: effects.Zone, Subject: "some records of " + effects.Zone})
	}

	ops := len(plan.Change.Ops)
	left := len(plan.NotUndone)
	if err := u.run(); err != nil {
		return err
	}

	_, exists := record.ZoneAt(r.View, apex)
	leavesNoTrace := len(plan.NotUndone) > left || (len(effects.Settings) == 0 && !u.contentDone)
	isUnchanged := len(plan.Change.Ops) == ops
	needsEntry := exists && isUnchanged && leavesNoTrace
	touch := record.TouchOp(apex) // records the outcome in the history
	if needsEntry && r.refusal(touch) == "" {
		plan.Change.Ops = append(plan.Change.Ops, touch)
	}
	return nil
}

// maxRemains is the maximum length of record.Trial.Remains in bytes. Escaping may make it six times
// as long in the setting.
const maxRemains = 300

// reportPartlyUndone adds the operation that lists an unconfirmed change in PartlyUndoneTrials. If
// the list is full, it replaces the oldest entry.
func (r *Restorer) reportPartlyUndone(plan *Plan, t *OpenTrial) {
	slot := record.SettingPartlyUndone
	for record.IsPartlyUndoneSetting(slot) && complete(r.View).Setting(slot) != nil {
		slot++
	}
	unchanged := record.SettingIs(slot, nil)
	if listed := PartlyUndoneTrials(r.View); !record.IsPartlyUndoneSetting(slot) && len(listed) > 0 {
		unchanged, _ = listed[0].EndOp()
	}

	entry := record.Trial{ID: t.ID, By: t.By, Author: t.Author, Index: t.Index, Until: t.Until}
	entry.Remains = record.Shorten(plan.listNotUndone(), maxRemains)
	plan.Change.Pre = append(plan.Change.Pre, unchanged)
	plan.Change.Ops = append(plan.Change.Ops, record.SetSettingOp(unchanged.Type, entry.Encode()))
}
