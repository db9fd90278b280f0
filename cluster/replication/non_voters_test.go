package replication

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestOnlyNonVotersAreSparedRepeatedMessages(t *testing.T) {
	for _, tt := range []struct {
		rule       string
		isNonVoter bool
		timeout    time.Duration
		commit     uint64
		wantSent   bool
	}{
		{"a voter gets every message", false, time.Hour, 0, true},
		{"a non-voter gets no repetition", true, time.Hour, 0, false},
		{"it gets a new commit index", true, time.Hour, 1, true},
		{"it gets a repetition before its timeout", true, time.Nanosecond, 0, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f, leader, send := startFakeFollower(t)
			leader.config.HeartbeatTimeout = tt.timeout
			leader.IsNonVoter = func(raft.ServerID) bool { return tt.isNonVoter }
			send(appendRequest(1, 1, 0))
			send(appendRequest(2, 1, 0))
			repeated := appendRequest(2, 1, 0)
			repeated.LeaderCommitIndex = tt.commit
			accepted := send(repeated)
			f.mu.Lock()
			defer f.mu.Unlock()
			if sent := f.count == 3; !accepted || sent != tt.wantSent {
				t.Errorf("accepted: %v; the follower received %d messages", accepted, f.count)
			}
		})
	}
}

func TestHeartbeatsToNonVotersAreDelayed(t *testing.T) {
	const timeout = 150 * time.Millisecond
	_, leader, send := startFakeFollower(t)
	leader.config.HeartbeatTimeout = timeout
	leader.IsNonVoter = func(raft.ServerID) bool { return true }
	leader.IsReplicating = func(raft.ServerID, uint64) bool { return true }
	start := time.Now()
	if !send(&raft.AppendEntriesRequest{Term: 1}) || !send(&raft.AppendEntriesRequest{Term: 1}) {
		t.Fatal("a heartbeat was rejected")
	}
	if took := time.Since(start); took < timeout/2 {
		t.Errorf("two heartbeats within %v", took)
	}
}
