package replication

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestOnlyRepetitionsToNonVotersWait(t *testing.T) {
	for _, tt := range []struct {
		rule                    string
		isNonVoter              bool
		timeout                 time.Duration
		confirmedCommit, commit uint64
		wantSent                bool
	}{
		{"a voter gets every message", false, time.Hour, 1, 1, true},
		{"a repetition waits until an entry is appended", true, time.Hour, 1, 1, false},
		{"or until the period ends", true, time.Millisecond, 1, 1, true},
		{"a new commit index does not wait", true, time.Hour, 0, 1, true},
		{"nor does a message before the last entry is committed", true, time.Hour, 0, 0, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f, leader, send := startFakeFollower(t)
			leader.config.HeartbeatTimeout = tt.timeout
			leader.IsNonVoter = func(raft.ServerID) bool { return tt.isNonVoter }
			send(appendRequest(1, 1, 0))
			empty := appendRequest(2, 1, 0)
			empty.LeaderCommitIndex = tt.confirmedCommit
			send(empty)
			empty.LeaderCommitIndex = tt.commit
			if !tt.wantSent {
				defer appendContinually(leader.Notifier)()
			}
			accepted := send(empty)
			f.mu.Lock()
			defer f.mu.Unlock()
			if sent := f.count == 3; !accepted || sent != tt.wantSent {
				t.Errorf("accepted: %v; the follower received %d messages", accepted, f.count)
			}
		})
	}
}

// appendContinually signals that entry 1 is appended, until stop is called.
func appendContinually(n *CommitNotifier) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for {
			select {
			case <-time.After(time.Millisecond):
				n.signalAppended(1)
			case <-stopped:
				return
			}
		}
	}()
	return func() { close(stopped) }
}

func TestHeartbeatsToNonVotersAreDelayed(t *testing.T) {
	const timeout = 150 * time.Millisecond
	_, leader, send := startFakeFollower(t)
	leader.config.HeartbeatTimeout = timeout
	leader.IsNonVoter = func(raft.ServerID) bool { return true }
	leader.IsReplicating = func(raft.ServerID, uint64) bool { return true }
	start := time.Now()
	first := send(&raft.AppendEntriesRequest{Term: 1})
	if !first || !send(&raft.AppendEntriesRequest{Term: 1}) {
		t.Fatal("a heartbeat was rejected")
	}
	if took := time.Since(start); took < timeout/2 {
		t.Errorf("two heartbeats within %v", took)
	}
}
