package slots

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// RestoreStep is the step of `eider restore` that restores a list. A backup contains all lists.
type RestoreStep uint8

// The steps. The first two need a List.Key, and keep the entries that are not in the backup.
const (
	// BeforeZones is for entries to which zones refer. They are restored in one change, whose failure
	// ends the restore. A restore of single zones adds the missing ones.
	BeforeZones RestoreStep = iota + 1
	// AfterZones is for entries on which nothing depends. Each has its own change. A restore of
	// single zones omits them.
	AfterZones
	// WithZones is for keys and access rules, whose changes alternate with those of their zones.
	WithZones
	// NotRestored is for credentials, which must stay revoked, and for temporary entries.
	NotRestored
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
	if l.Merge != nil {
		entries, plan.Warnings = l.Merge(l.Sorted(current), entries, onlyMissing)
	} else if onlyMissing {
		entries = slices.DeleteFunc(entries, func(entry T) bool { return l.Has(current, l.Key(entry)) })
	}
	e := l.Edit(current)
	for i, entry := range entries {
		l.Put(e, entry)
		if l.Restore == BeforeZones && i < len(entries)-1 {
			continue
		}
		switch c, err := e.Change(); {
		case err == nil:
			plan.Changes = append(plan.Changes, c)
		case l.Restore == BeforeZones:
			plan.Errors = append(plan.Errors, err)
		default:
			plan.Errors = append(plan.Errors, fmt.Errorf("%s %s: %w", l.Name, l.Key(entry), err))
		}
	}
	return plan
}
