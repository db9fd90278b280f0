package secondary

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/store/util/testenv"
)

func TestZonesAreRefreshedAfterStep(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	ts.frozenClock.Store(time.Now().UnixNano()) // no refresh becomes due
	ts.agreedOffset.Store(40 * 86400)
	testenv.Until(ts.t, "the zone expires after the new time", func() bool {
		ts.secondary.Replan()
		s, _ := ts.secondary.Status(zoneName)
		return s.Expires > ts.secondary.options.AgreedTime().Unix()
	})
}
