package catalog

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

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
				assert.False(t, f.consumersReady(t.Context(), m, start.Add(at)), "not waited for longer than %v", at)
			}
			assert.True(t, f.consumersReady(t.Context(), m, start.Add(tt.want)), "still waiting after %v", tt.want)
		})
	}
}

func TestNewLabelWaitsForSlowerSecondaries(t *testing.T) {
	for _, tt := range []struct {
		name    string
		slower  int // secondaries that still have the zone and the previous catalog
		elapsed time.Duration
		want    record.Move
	}{
		{name: "all have deleted the zone", slower: 0, want: record.MoveRelisted},
		{name: "one is slower", slower: 1, elapsed: maxRelistDelay - time.Second, want: 0},
		{name: "one is too slow", slower: 1, elapsed: maxRelistDelay, want: record.MoveRelisted},
	} {
		t.Run(tt.name, func(t *testing.T) {
			oneRefuses := func(context.Context, record.Name, uint32) (int, int, int) { return 0, tt.slower, 1 }
			follower := &Follower{options: Options{Secondaries: oneRefuses}}
			move := &zoneMove{member: record.Member{Step: record.MoveDropped}, soa: record.SOA{Expire: 86400}, began: time.Now()}

			step := follower.nextStep(t.Context(), record.MustName("m.test."), move, move.began.Add(tt.elapsed))

			assert.Equal(t, tt.want, step)
		})
	}
}
