package settinglist

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// RestoreStep is the step of `eider restore` that restores a list. A backup contains all lists.
type RestoreStep uint8

// The steps. Those that PlanRestore serves need a List.Key, and keep the entries that are not in the
// backup.
const (
	// BeforeZones is for entries to which zones refer. They are restored in one change, whose failure
	// ends the restore. A restore of single zones omits them.
	BeforeZones RestoreStep = iota + 1
	// AfterZones is for entries on which nothing depends. Each has its own change. A restore of
	// single zones omits them.
	AfterZones
	// WithZones is for keys and access rules, whose changes alternate with those of their zones, and for the
	// list of their owners.
	WithZones
	// WithCredentials is like AfterZones, but only on request, since the entries may have been revoked
	// after the backup. They replace no entry of the cluster; PlanReplacement does that.
	WithCredentials
	// NotRestored is for temporary entries.
	NotRestored
	// AtEnd is for entries that may end the access of the client that restores them. They are restored
	// last, in one change. A restore of single zones omits them.
	AtEnd
	// WithSettings is for the settings of the cluster, which are restored first, and only on request.
	WithSettings
)

// RestorePlan restores a list.
type RestorePlan struct {
	Changes  []record.Change // to be proposed in this order; each requires the state before it
	Warnings []string
	Errors   []error // about the entries that have no change
}

// PlanRestore implements Content.
func (l *List[T]) PlanRestore(current, saved Reader, onlyMissing bool) (plan RestorePlan) {
	entries := l.Sorted(saved)
	slotOf := map[string]int{}
	for slot, entry := range l.All(current) {
		slotOf[l.Key(entry)] = slot
	}
	exists := func(entry T) bool { _, ok := slotOf[l.Key(entry)]; return ok }
	if l.Merge != nil {
		entries, plan.Warnings = l.Merge(l.Sorted(current), entries, onlyMissing)
	} else if onlyMissing {
		entries = slices.DeleteFunc(entries, exists)
	}
	e := l.Edit(current)
	isOneChange := l.Restore == BeforeZones || l.Restore == AtEnd
	for i, entry := range entries {
		if slot, ok := slotOf[l.Key(entry)]; ok {
			l.Set(e, slot, entry)
		} else {
			l.Add(e, entry)
		}
		if isOneChange && i < len(entries)-1 {
			continue
		}
		switch c, err := e.Change(); {
		case err == nil:
			plan.Changes = append(plan.Changes, c)
		case isOneChange:
			plan.Errors = append(plan.Errors, err)
		default:
			plan.Errors = append(plan.Errors, fmt.Errorf("%s %s: %w", l.Name, l.Key(entry), err))
		}
	}
	return plan
}

// PlanReplacement implements Content. It has at most one change.
func (l *List[T]) PlanReplacement(current, saved Reader) (plan RestorePlan) {
	wanted := map[string]T{}
	for _, entry := range l.All(saved) {
		wanted[l.Key(entry)] = entry
	}

	e := l.Edit(current)
	for slot, entry := range l.All(current) {
		if replacement, ok := wanted[l.Key(entry)]; ok {
			l.Set(e, slot, replacement)
		} else {
			e.Write(l.Setting(slot), nil)
		}
	}
	e.SkipUnchanged()

	change, err := e.Change()
	if err != nil {
		plan.Errors = []error{fmt.Errorf("%s: %w", l.Plural, err)}
	} else if len(change.Ops) > 0 {
		plan.Changes = []record.Change{change}
	}
	return plan
}

// Entries implements Content.
func (l *List[T]) Entries(view Reader) map[string]string {
	entries := map[string]string{}
	for _, entry := range l.All(view) {
		value, _ := json.Marshal(entry) // another release may have encoded it differently
		if l.Key != nil {
			entries[l.Key(entry)] = string(value)
		}
	}
	return entries
}
