package node

import (
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// The state machine lists at most record.MaxResultZones zones in a result, since results are stored
// and sent between nodes. Responses, warnings and the wait for secondaries need all of them, so the
// write path adds the others.

// withAllZones returns the results of changes with complete lists of zones. state has the changes.
func withAllZones(state func() *store.View, changes []record.Change, results []record.Result) []record.Result {
	mayBeCut := func(res record.Result) bool { return len(res.Zones) == record.MaxResultZones }
	if !slices.ContainsFunc(results, mayBeCut) {
		return results
	}

	view := state()
	defer view.Close()

	results = slices.Clone(results) // the state machine may keep them for retries
	for i := range results {
		// The sender of independent ops limits their zones, or takes them from the ops.
		if mayBeCut(results[i]) && !changes[i].Independent {
			results[i].Zones = allZones(view, &changes[i], &results[i])
		}
	}
	return results
}

// allZones returns the zones of a result, followed by the other zones of its change.
func allZones(view *store.View, change *record.Change, res *record.Result) []record.ZoneSerial {
	var zones []record.ZoneSerial
	isListed := map[string]bool{}
	add := func(apex record.Name, serial uint32) {
		if key := string(apex.Key()); !isListed[key] {
			isListed[key] = true
			zones = append(zones, record.ZoneSerial{Zone: apex, Serial: serial})
		}
	}
	for _, z := range res.Zones {
		add(z.Zone, z.Serial)
	}

	parts, isComplete := view.ChangeParts(res.Change)
	for _, part := range parts {
		if !part.AttributesOnly() {
			add(part.Zone, part.To)
		}
	}
	if isComplete {
		return zones
	}

	// The journals lack a change without an effect, and may have dropped a large one at once. The
	// current serial of a zone includes the change.
	for _, op := range change.Ops {
		if zone, ok := zoneOfOp(view, &op); ok {
			add(zone.Apex, zone.Serial)
		}
	}
	return zones
}

func zoneOfOp(view *store.View, op *record.Op) (record.Zone, bool) {
	switch {
	case op.Zone != "":
		return view.FindZone(op.Zone)
	case op.Name != "":
		return record.ZoneFor(view, op.Name, op.Type)
	}
	return record.Zone{}, false
}
