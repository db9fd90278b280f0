package secondary

import (
	"testing"
	"time"
)

func TestZonesAreRefreshedAfterStep(t *testing.T) {
	b := newTestPuller(t, nil)
	b.waitForSerial(1)
	b.frozenClock.Store(time.Now().UnixNano()) // no refresh becomes due
	b.agreedOffset.Store(40 * 86400)
	b.waitFor("the zone expires after the new time", func() bool {
		b.puller.Replan()
		s, _ := b.puller.Status(zoneName)
		return s.Expires > b.puller.options.AgreedTime().Unix()
	})
}
