package main

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// changedZones returns the zones whose serials changed, or else those whose settings changed:
// secondaries may now be notified of them.
func changedZones(change *record.Change, changed []zoneSerial) []zoneSerial {
	if len(changed) > 0 {
		return changed
	}
	for _, op := range change.Ops {
		if z := (zoneSerial{Zone: op.Owner.String()}); op.Kind == record.OpZoneSetting && !slices.Contains(changed, z) {
			changed = append(changed, z)
		}
	}
	return changed
}
