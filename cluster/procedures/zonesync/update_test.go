package zonesync

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// A TTL that was set after the last check is never overwritten.
func TestChangeOfTTLIsAlwaysConditional(t *testing.T) {
	apex := record.MustName("example.org.")
	address := [][]byte{{192, 0, 2, 1}}
	zone := &zoneState{Exists: true, Serial: 7, names: nameIndex{}}
	zone.names.add(ownedSet{Name: apex, Type: record.TypeA, TTL: 300, Data: address})
	u := update{plan: &ZonePlan{Apex: apex}, zone: zone}

	change, _ := u.changeFor([]RRsetChange{{Name: apex, Type: record.TypeA, OldTTL: 300, TTL: 60, Keep: address}})

	if last := change.Pre[len(change.Pre)-1]; last.Kind != record.PreRRsetAndTTL || last.Serial != 300 {
		t.Errorf("preconditions %+v", change.Pre)
	}
}
