package history

import (
	"cmp"
	"errors"
	"slices"

	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A "trial" is a change that is undone unless a user confirms it in time. While it waits, a setting of
// the cluster holds its effects on each zone (record.Unconfirmed). Deleting that setting ends the wait.
//
// UndoUnconfirmed normally reverses the effects and deletes the setting in one change. If that change is too
// large, the caller first restores the records zone by zone (UndoUnconfirmedContent), and then undoes the
// rest (WithoutContent). The plan of each step requires that the setting is unchanged, so that it is
// refused if a user has confirmed the change in the meantime.

// UnconfirmedChange is an unconfirmed change, which is undone unless it is confirmed in time, and the
// setting in which it is stored.
type UnconfirmedChange struct {
	record.Unconfirmed
	setting record.Setting
	value   []byte

	contentDone bool // see WithoutContent
}

// UnconfirmedChanges returns all unconfirmed changes, sorted by the time when they are undone.
func UnconfirmedChanges(view store.Reader) []UnconfirmedChange {
	return unconfirmedIn(view, record.SettingUnconfirmed, record.MaxUnconfirmed)
}

// PartlyUndoneChanges returns the changes that were not confirmed, and of which some effects remain.
// They are listed until a user confirms these (EndOp).
func PartlyUndoneChanges(view store.Reader) []UnconfirmedChange {
	return unconfirmedIn(view, record.SettingPartlyUndone, record.MaxPartlyUndone)
}

func unconfirmedIn(view store.Reader, first, count record.Setting) (list []UnconfirmedChange) {
	for n := first; n < first+count; n++ {
		if value := view.Setting(n); value != nil {
			if u, err := record.DecodeUnconfirmed(value); err == nil {
				list = append(list, UnconfirmedChange{Unconfirmed: u, setting: n, value: slices.Clone(value)})
			}
		}
	}
	slices.SortFunc(list, func(a, b UnconfirmedChange) int {
		return cmp.Or(cmp.Compare(a.Until, b.Until), cmp.Compare(a.ID, b.ID))
	})
	return list
}

// affects reports whether the change affected a zone.
func (c *UnconfirmedChange) affects(zone string) bool {
	return slices.ContainsFunc(c.Zones, func(z record.UnconfirmedZone) bool { return z.Zone == zone })
}

// EndOp returns the operation that ends the unconfirmed change, and the precondition that it is
// still open.
func (c *UnconfirmedChange) EndOp() (record.Precondition, record.Op) {
	return record.SettingIs(c.setting, c.value),
		record.DeleteSettingOp(c.setting)
}

// ErrLaterUnconfirmed is wrapped by the error of an undo if a later unconfirmed change has modified the same
// data. Undoing that one afterwards would restore unconfirmed data.
var ErrLaterUnconfirmed = errors.New("which is unconfirmed as well and must be confirmed or undone first")

// ErrZoneDeleted is wrapped by the error of an undo if the zone was deleted after the change.
// Undeleting the zone would restore the unconfirmed change, so the change stays unconfirmed as long
// as the zone can be undeleted.
var ErrZoneDeleted = errors.New("the change is undone once the zone is undeleted")

// UndoUnconfirmed returns the plan that undoes an unconfirmed change and ends the wait. RRsets and
// settings in which a later change conflicts with it stay as they are. If a zone was deleted, the
// plan only restores the records of the others; once that is done, the error is ErrZoneDeleted.
func (r *Restorer) UndoUnconfirmed(c *UnconfirmedChange) (Plan, error) {
	plan, err := r.undoUnconfirmedIn(c, c.Zones)
	if errors.Is(err, ErrZoneDeleted) {
		if others := r.undoBeforeUndelete(c); others.HasEffect() {
			return others, nil
		}
	}
	if err != nil {
		return Plan{}, err
	}

	_, end := c.EndOp()
	plan.Change.Ops = append(plan.Change.Ops, end)
	if len(plan.NotUndone) > 0 {
		r.reportPartlyUndone(&plan, c)
	}
	r.finish(&plan)
	return plan, nil
}

// undoBeforeUndelete combines the steps of UndoUnconfirmedContent that are possible while a zone is deleted.
func (r *Restorer) undoBeforeUndelete(c *UnconfirmedChange) Plan {
	var zones []record.UnconfirmedZone
	var deleted []omission
	for _, zone := range c.Zones {
		zone.Settings = nil
		switch _, err := r.undoUnconfirmedIn(c, []record.UnconfirmedZone{zone}); {
		case errors.Is(err, ErrZoneDeleted):
			reason := zone.Zone + " was deleted, so the rest of the change remains pending"
			deleted = append(deleted, omission{Zone: zone.Zone, Subject: "the zone " + zone.Zone, refusal: reason})
		case err == nil && hasOwnStep(&zone):
			zones = append(zones, zone)
		}
	}
	plan, err := r.undoUnconfirmedIn(c, zones)
	if err != nil {
		return Plan{}
	}
	r.finish(&plan)
	plan.add(deleted...) // not for the history, since these zones are undone later
	return plan
}

// UndoUnconfirmedContent returns the part of UndoUnconfirmed that restores the records of a single zone, for
// changes that are too large to be undone at once. The unconfirmed change remains open, and a later
// UndoUnconfirmed skips the zone.
func (r *Restorer) UndoUnconfirmedContent(c *UnconfirmedChange, zone record.UnconfirmedZone) (Plan, error) {
	if !hasOwnStep(&zone) {
		return Plan{}, nil
	}
	zone.Settings = nil
	plan, err := r.undoUnconfirmedIn(c, []record.UnconfirmedZone{zone})
	r.finish(&plan)
	return plan, err
}

// hasOwnStep reports whether UndoUnconfirmedContent restores the records of a zone.
func hasOwnStep(zone *record.UnconfirmedZone) bool {
	return !zone.Made && !zone.Deleted && zone.From != zone.To
}

// WithoutContent returns the part of c that remains to be undone after UndoUnconfirmedContent for each
// zone.
func (c *UnconfirmedChange) WithoutContent() *UnconfirmedChange {
	rest := *c
	rest.contentDone = true
	return &rest
}

// undoUnconfirmedIn returns the plan that reverts the effect of an unconfirmed change on the given
// zones, provided that it is still open.
func (r *Restorer) undoUnconfirmedIn(t *UnconfirmedChange, zones []record.UnconfirmedZone) (Plan, error) {
	later := slices.DeleteFunc(UnconfirmedChanges(r.View), func(o UnconfirmedChange) bool { return o.Index <= t.Index })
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

func (r *Restorer) undoUnconfirmedZone(
	plan *Plan, c *UnconfirmedChange, effects *record.UnconfirmedZone, later []UnconfirmedChange, nameServers nameSet,
) error {
	apex, err := record.ParseName(effects.Zone)
	if err != nil {
		return err
	}
	u := zoneUndo{Restorer: r, plan: plan, effects: effects, owner: c.Owner, limited: c.Limited, unconfirmed: true, laterUnconfirmed: later}
	u.nameServers = nameServers
	u.isPart = func(d *store.Diff) bool { return d.Index == c.Index && d.Attribution.UnconfirmedID == c.ID }
	u.index = c.Index
	step, hasStep := undoSince(r.View, apex, c.ID, c.Index)
	u.contentDone = hasStep || (c.contentDone && hasOwnStep(effects))
	if step.Partly {
		plan.add(omission{Zone: effects.Zone, Subject: "some records of " + effects.Zone})
	}

	// The signer of the zone may have delivered a version since. A refused undo would be retried forever.
	zone, exists := record.ZoneAt(r.View, apex)
	needsSigner := exists && validation.RefusesEdits(r.View, zone)
	if needsSigner && !u.contentDone && hasOwnStep(effects) {
		u.contentDone = true
		plan.add(omission{Zone: effects.Zone, Subject: "the records of " + effects.Zone, refusal: "another server signs the zone"})
	}

	ops := len(plan.Change.Ops)
	left := len(plan.NotUndone)
	if err := u.run(); err != nil {
		return err
	}

	leavesNoTrace := len(plan.NotUndone) > left || (len(effects.Settings) == 0 && !u.contentDone)
	isUnchanged := len(plan.Change.Ops) == ops
	needsEntry := exists && isUnchanged && leavesNoTrace
	touch := record.TouchOp(apex) // records the outcome in the history
	if needsEntry && !needsSigner && r.refusal(touch) == "" {
		plan.Change.Ops = append(plan.Change.Ops, touch)
	}
	return nil
}

// maxRemains is the maximum length of record.Unconfirmed.Remains in bytes. Escaping may make it six times
// as long in the setting.
const maxRemains = 300

// reportPartlyUndone adds the operation that lists an unconfirmed change in PartlyUndoneChanges. If
// the list is full, it replaces the oldest entry.
func (r *Restorer) reportPartlyUndone(plan *Plan, c *UnconfirmedChange) {
	slot := record.SettingPartlyUndone
	for record.IsPartlyUndoneSetting(slot) && r.View.Setting(slot) != nil {
		slot++
	}
	unchanged := record.SettingIs(slot, nil)
	if listed := PartlyUndoneChanges(r.View); !record.IsPartlyUndoneSetting(slot) && len(listed) > 0 {
		unchanged, _ = listed[0].EndOp()
	}

	entry := record.Unconfirmed{ID: c.ID, By: c.By, Author: c.Author, Index: c.Index, Until: c.Until}
	entry.Remains = record.Shorten(plan.listNotUndone(), maxRemains)
	plan.Change.Pre = append(plan.Change.Pre, unchanged)
	plan.Change.Ops = append(plan.Change.Ops, record.SetSettingOp(unchanged.Type, entry.Encode()))
}
