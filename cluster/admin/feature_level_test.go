package admin

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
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
				st.ClusterLevel = consensus.MinLevel
			}
			return st
		}
	})

	level, err := c.FeatureLevel(t.Context())

	require.NoError(t, err)
	assert.EqualValues(t, consensus.MinLevel, level)
}

func TestFeatureLevelWaitsForAnUpgradedNodeToReachMinLevel(t *testing.T) {
	var requests atomic.Int32
	_, c := newListeningServer(t, newFakeCluster(), func(o *Options) {
		o.Local = func() monitor.NodeStatus {
			st := monitor.NodeStatus{ID: "0", Level: consensus.FeatureLevel, ClusterLevel: consensus.MinLevel - 1}
			if requests.Add(1) > 2 {
				st.ClusterLevel = consensus.MinLevel
			}
			return st
		}
	})

	level, err := c.FeatureLevel(t.Context())

	require.NoError(t, err)
	assert.EqualValues(t, consensus.MinLevel, level)
}

func TestFeatureLevelRefusesAnUnfinishedUpgradeToThePreviousRelease(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster(), func(o *Options) {
		o.Local = func() monitor.NodeStatus {
			return monitor.NodeStatus{ID: "0", Level: consensus.MinLevel, ClusterLevel: consensus.MinLevel - 1}
		}
	})

	_, err := c.FeatureLevel(t.Context())

	assert.ErrorContains(t, err, "eider cluster upgrade finish")
}
