package admin

import (
	"sync/atomic"
	"testing"

	"github.com/eider-dns/eider/cluster/monitor"
)

// Before the leader of a new cluster has set the feature level, FeatureLevel waits instead of
// returning the lowest level.
func TestFeatureLevelWaitsForNewCluster(t *testing.T) {
	var requests atomic.Int32
	_, c := newListeningServer(t, newFakeCluster(), func(o *Options) {
		o.Local = func() monitor.NodeStatus {
			st := monitor.NodeStatus{ID: "0"}
			if requests.Add(1) > 2 {
				st.ClusterLevel = 5
			}
			return st
		}
	})
	if level, err := c.FeatureLevel(t.Context()); level != 5 || err != nil {
		t.Errorf("level %d, %v", level, err)
	}
}
