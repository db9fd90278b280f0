package secondary

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A former primary zone expires if its primaries never respond. After a response, it has the
// content of the primary.
func TestFormerPrimaryZoneExpires(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	change := func(ops ...record.Op) {
		t.Helper()
		b.mu.Lock()
		defer b.mu.Unlock()
		b.store.Must(ops...)
	}
	primaries := func(data ...[]byte) record.Op {
		return record.Op{Kind: record.OpZoneSetting, Owner: zoneName, Type: record.ZoneSecondary, Data: data}
	}
	dead := startPrimary(t, nil)
	silent, err := EncodePrimaries([]Primary{dead.addr()})
	must(t, err)
	dead.l.Close()
	change(record.Op{Kind: record.OpSetting, Type: record.SettingLevel, Data: [][]byte{{0, 6}}})
	change(primaries())
	change(storetest.Add(t, "here.z.test. 60 A 192.0.2.9")...)
	change(primaries(silent))
	b.waitFor("the zone has an expiration time",
		func() bool { s, _ := b.secondary.Status(zoneName); return s.Former && s.Expires > time.Now().Unix() })
	if b.expiredZones.Load() != 0 {
		t.Error("expired immediately")
	}
	b.clockOffset.Store(70) // its SOA says 60
	b.waitFor("the zone has expired", func() bool { return b.expiredZones.Load() == 1 })

	good, err := EncodePrimaries([]Primary{b.primary.addr()})
	must(t, err)
	change(primaries(good))
	b.waitForSerial(1) // a lower serial is now accepted
	b.waitFor("the zone is served", func() bool { return b.expiredZones.Load() == 0 })
}
