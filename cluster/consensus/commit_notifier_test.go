package consensus_test

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/clustertest"
)

// A follower learns of a commit immediately, not with the next entry or after the commit timeout.
// On a busy host, single messages may be late, but not all of them.
func TestFollowersLearnOfCommitsImmediately(t *testing.T) {
	inVirtualTime(t, testFollowersLearnOfCommitsImmediately)
}

func testFollowersLearnOfCommitsImmediately(t *testing.T) {
	const changes = 5
	times := defaultTimeouts
	times.Commit = 10 * time.Second
	c := startCluster(t, clustertest.Options{Timeouts: times})
	node := c.Node((c.WaitLeader() + 1) % 3)
	quickest := clustertest.Patience
	for range changes {
		start := time.Now()
		propose(t, node, 1)
		quickest = min(quickest, time.Since(start))
	}
	if quickest >= times.Commit {
		t.Errorf("the fastest of %d changes on a follower took %v", changes, quickest)
	}
	c.WaitEqual()
}
