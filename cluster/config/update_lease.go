package config

import (
	"fmt"
	"time"
)

// The default limits for leases are those that RFC 9664 section 8 recommends.
const (
	defaultLeaseMin    = 30 * time.Second
	defaultLeaseMax    = 24 * time.Hour
	defaultKeyLeaseMax = 7 * 24 * time.Hour
	maxLease           = 365 * 24 * time.Hour
)

// leaseValue binds a limit for leases. The default is omitted, so that older releases can read the
// output.
func leaseValue(to *time.Duration, byDefault time.Duration) value {
	return durationIn(to, time.Second, maxLease,
		fmt.Sprintf(`not a duration from 1s to %s; for example "1h"`, maxLease)).omitIf(*to == byDefault)
}

func (l *Limits) checkLeases(d *decoder, path string) {
	if shortest := min(l.UpdateLeaseMax, l.UpdateKeyLeaseMax); l.UpdateLeaseMin > shortest {
		d.problem("%s.update_lease_min: %v exceeds the maximum of %v; lower it, or raise update_lease_max and update_key_lease_max",
			path, l.UpdateLeaseMin, shortest)
	}
}
