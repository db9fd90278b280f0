package node

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// noteEmptyPrimaries adds a note to the result of each change that makes a zone primary before its
// first transfer. It is not refused, since a load may follow.
func noteEmptyPrimaries(state func() *store.View, changes []record.Change, results []record.Result) []record.Result {
	for i := range results {
		for _, op := range changes[i].Ops {
			removesPrimaries := op.Kind == record.OpZoneSetting && op.Type == record.ZoneSecondary && len(op.Data) == 0
			if !removesPrimaries || results[i].Status != record.OK {
				continue
			}
			if note := emptyZoneProblem(state(), op.Owner); note != "" {
				results = slices.Clone(results) // other goroutines may use the results
				results[i].Reason = strings.TrimPrefix(results[i].Reason+"; "+note, "; ")
			}
		}
	}
	return results
}

// emptyZoneProblem is diagnose.EmptyZoneProblem for an apex. It closes the view.
func emptyZoneProblem(view *store.View, apex record.Name) string {
	defer view.Close()
	zone, ok := view.FindZone(apex)
	if !ok {
		return ""
	}
	return diagnose.EmptyZoneProblem(view, zone)
}
