package secondary

import (
	"testing"
	"time"
)

func TestZonesAreRefreshedAfterStep(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	b.frozenClock.Store(time.Now().UnixNano()) // no refresh becomes due
	b.agreedOffset.Store(40 * 86400)
	b.waitFor("the zone expires after the new time", func() bool {
		b.secondary.Replan()
		s, _ := b.secondary.Status(zoneName)
		return s.Expires > b.secondary.options.AgreedTime().Unix()
	})
}
