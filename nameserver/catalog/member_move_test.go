package catalog

import (
	"context"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// The next step of a move waits until consumers have processed the last one.
func TestMoveWaitsForConsumers(t *testing.T) {
	soa := record.SOA{Refresh: 3600, Retry: 600, Expire: 86400}
	for _, tt := range []struct {
		rule               string
		have, lack, hidden int
		want               time.Duration
	}{
		{"all secondaries have the catalog", 2, 0, 0, consumerProcessTime},
		{"a secondary is unreachable: wait until its catalog has expired", 1, 1, 0, 86400*time.Second + consumerProcessTime},
		{
			"a secondary does not report its serial: wait until it has refreshed the catalog", 1, 0, 1,
			4200*time.Second + consumerProcessTime,
		},
		{"no known secondary: wait for a refresh", 0, 0, 0, 4200*time.Second + consumerProcessTime},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f := &Follower{options: Options{Secondaries: func(context.Context, record.Name, uint32) (int, int, int) {
				return tt.have, tt.lack, tt.hidden
			}}}
			start := time.Unix(1e9, 0)
			m := &zoneMove{soa: soa, began: start}
			for _, at := range []time.Duration{0, tt.want - time.Second} {
				if f.consumersReady(t.Context(), m, start.Add(at)) {
					t.Errorf("not waited for longer than %v", at)
				}
			}
			if !f.consumersReady(t.Context(), m, start.Add(tt.want)) {
				t.Errorf("still waiting after %v", tt.want)
			}
		})
	}
}
