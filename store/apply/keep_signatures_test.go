package apply_test

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestAddingRemovedRecordsAgainKeepsTheSerialOfASignedZone(t *testing.T) {
	for _, tt := range []struct {
		level   uint16
		steps   string
		changes bool
	}{
		{7, "clear h A; add h 60 A 192.0.2.1", false},
		{7, "clear h; add h 60 A 192.0.2.1", false},
		{7, "replace h 60 A 192.0.2.2; replace h 60 A 192.0.2.1", false},
		{7, "clear h A; add h 90 A 192.0.2.1", true},
		{7, "clear h A; add h 60 A 192.0.2.2", true},
		{0, "clear h A; add h 60 A 192.0.2.1", true},
	} {
		s := storetest.NewAt(t, tt.level)
		s.LoadText(exampleZone)
		s.Must(zoneSet(ownedApex, record.ZoneDNSSEC, "{}"))
		s.Must(ownerOps(t, "add h 60 A 192.0.2.1")...)
		before := serialOfOwned(s)
		res := s.Apply(record.Change{Ops: ownerOps(t, tt.steps)})[0]
		if changed := serialOfOwned(s) != before; changed != tt.changes || res.Status == record.Refused {
			t.Errorf("level %d, %s: %v %s, serial changed: %v", tt.level, tt.steps, res.Status, res.Reason, changed)
		}
		v := s.View()
		z, _ := v.FindZone(name(ownedApex))
		if v.Get(z.ID, name("h."+ownedApex).Key(), record.TypeA).SigCount() == 0 {
			t.Errorf("level %d, %s: the RRset has no signature", tt.level, tt.steps)
		}
		v.Close()
	}
}
