package poolcheck

import (
	"net/netip"
	"testing"
	"time"
)

// Like the store after zone undelete, testView reports that the pools are the same.
func TestUndeletedZoneIsProbedWithoutFurtherEntries(t *testing.T) {
	tc := newTestCluster(t, map[string]string{"www.example.org.": "9.9.9.1 check=tcp:80"})
	pools := tc.pools
	now := time.Unix(1e9, 0)
	c := &Checker{
		o:     Options{View: func() View { return testView{tc} }, Now: func() time.Time { return now }},
		cache: poolCache{}, flaps: newFlapTracker(), local: newLocalProbes("0", nil, nil, nil),
	}
	tc.pools = map[poolName]string{}
	tc.index = 1
	c.refreshState()
	tc.pools = pools
	tc.index = 2
	c.refreshState()

	now = now.Add(2 * poolReadInterval)
	if state := c.refreshState(); len(state.namesByAddress[netip.MustParseAddr("9.9.9.1")]) != 1 || !c.local.hasTargets() {
		t.Errorf("the pool of the undeleted zone is not probed: %v", state.namesByAddress)
	}
}
