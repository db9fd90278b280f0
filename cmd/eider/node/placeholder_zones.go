package node

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// noteEmptyPrimaries adds a note to the result of each change that makes a zone primary before its
// first transfer, or edits or undeletes such a zone. It is not refused, since a load may follow.
func noteEmptyPrimaries(state func() *store.View, changes []record.Change, results []record.Result) []record.Result {
	for i := range results {
		if results[i].Status != record.OK {
			continue
		}
		for _, apex := range possiblyEmptyZones(&changes[i], &results[i]) {
			if note := emptyZoneProblem(state(), apex); note != "" {
				results = slices.Clone(results) // other goroutines may use the results
				results[i].Reason = strings.TrimPrefix(results[i].Reason+"; "+note, "; ")
			}
		}
	}
	return results
}

// possiblyEmptyZones returns the zones that a change makes primary or undeletes, or else the zone
// that it edits. Among several edited zones, one may be hidden from the caller.
func possiblyEmptyZones(c *record.Change, res *record.Result) (zones []record.Name) {
	edits := false
	for i := range c.Ops {
		op := &c.Ops[i]
		edits = edits || op.Kind.ChangesRecords()
		makesPrimary := op.Kind == record.OpZoneSetting && op.Type == record.ZoneSecondary && len(op.Data) == 0
		if makesPrimary || op.Kind == record.OpZoneUndelete {
			zones = append(zones, op.Owner)
		}
	}
	if len(zones) == 0 && edits && len(res.Zones) == 1 {
		return []record.Name{res.Zones[0].Zone}
	}
	return zones
}

// emptyZoneProblem is diagnose.EmptyZoneProblem for an apex. It closes the view.
func emptyZoneProblem(view *store.View, apex record.Name) string {
	defer view.Close()
	if view.HasOwnSOA(apex) {
		return ""
	}
	zone, ok := view.FindZone(apex)
	if !ok {
		return ""
	}
	return diagnose.EmptyZoneProblem(view, zone)
}
