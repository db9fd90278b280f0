package zonesync

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// A TTL that was set after the last check is never overwritten, also in a zone that changes too
// often for a precondition on its serial.
func TestChangeOfTTLIsAlwaysConditional(t *testing.T) {
	apex := record.MustName("example.org.")
	address := [][]byte{{192, 0, 2, 1}}
	zone := &zoneState{ZoneHeader: ZoneHeader{Exists: true, Serial: 7}, names: nameIndex{}}
	zone.names.add(ownedSet{RRset: record.RRset{Owner: apex, Type: record.TypeA, TTL: 300, Data: address}})
	for _, tt := range []struct {
		ignoreSerial bool
		kind         record.PreKind
		value        uint32
	}{{false, record.PreSerialIs, 7}, {true, record.PreRRsetAndTTL, 300}} {
		u := update{plan: &ZonePlan{Apex: apex}, zone: zone, ignoreSerial: tt.ignoreSerial}
		change, _ := u.changeFor([]RRsetChange{{Name: apex, Type: record.TypeA, OldTTL: 300, TTL: 60, Keep: address}})
		if last := change.Pre[len(change.Pre)-1]; last.Kind != tt.kind || last.Serial != tt.value {
			t.Errorf("ignoreSerial %v: preconditions %+v", tt.ignoreSerial, change.Pre)
		}
	}
}
