package secondary

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/clustertest/testenv"
)

func TestZonesAreRefreshedAfterStep(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	b.frozenClock.Store(time.Now().UnixNano()) // no refresh becomes due
	b.agreedOffset.Store(40 * 86400)
	testenv.Until(b.t, "the zone expires after the new time", func() bool {
		b.secondary.Replan()
		s, _ := b.secondary.Status(zoneName)
		return s.Expires > b.secondary.options.AgreedTime().Unix()
	})
}
