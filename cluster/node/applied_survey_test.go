package node

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
)

func TestLoopOverZonesWaitsForOneSurveyAtMost(t *testing.T) {
	for rule, tt := range map[string]struct {
		member monitor.NodeStatus // it takes a second to respond or to time out
		want   bool
	}{
		"a silent member":  {monitor.NodeStatus{Role: monitor.RoleUnreachable}, false},
		"a lagging member": {monitor.NodeStatus{Role: "follower", Applied: 6}, false},
		"a slow member":    {monitor.NodeStatus{Role: "follower", Applied: 7}, true},
		"a silent witness": {monitor.NodeStatus{Role: monitor.RoleUnreachable, Witness: true}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var member atomic.Pointer[monitor.NodeStatus]
			member.Store(&tt.member)
			s := newAppliedSurvey(func(context.Context) []monitor.NodeStatus {
				time.Sleep(time.Second)
				return []monitor.NodeStatus{{Role: "leader", Applied: 9}, *member.Load()}
			})
			defer runInBackground(s.run)()

			begin := time.Now()
			for range 100 {
				if got := s.hasApplied(t.Context(), 7); got != tt.want {
					t.Fatalf("%s: hasApplied returns %t, want %t", rule, got, tt.want)
				}
			}
			if took := time.Since(begin); took > time.Second {
				t.Errorf("%s: 100 zones took %v, want a second", rule, took)
			}

			member.Store(&monitor.NodeStatus{Role: "follower", Applied: 9})
			time.Sleep(time.Minute)
			if !s.hasApplied(t.Context(), 9) || s.hasApplied(t.Context(), 10) {
				t.Errorf("%s: once it has caught up, exactly its index must be confirmed", rule)
			}
		})
	}
}
