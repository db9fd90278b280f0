package replication

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestRepetitionsWaitForAReason(t *testing.T) {
	const eventAt, timeout = 100 * time.Millisecond, time.Second // the latter is the library's default
	appendEntry := func(transport *Transport) { transport.Notifier.signalAppended(2) }
	fail := func(transport *Transport) { transport.recordExchange("b", time.Now(), io.EOF) }
	for _, tt := range []struct {
		rule                             string
		isNonVoter, isDeposed, isSkipped bool
		before, event                    func(*Transport)
		confirmedCommit, commit          uint64
		wait                             time.Duration
	}{
		{rule: "the period of a voter ends", confirmedCommit: 1, commit: 1, wait: quietTimeouts * timeout},
		{rule: "that of a non-voter ends", isNonVoter: true, confirmedCommit: 1, commit: 1, wait: timeout / 2},
		{rule: "no response of a voter is made up", event: appendEntry, confirmedCommit: 1, commit: 1, wait: eventAt},
		{rule: "superseded", isNonVoter: true, event: appendEntry, confirmedCommit: 1, commit: 1, wait: eventAt, isSkipped: true},
		{rule: "an entry is being written", before: appendEntry, confirmedCommit: 1, commit: 1},
		{rule: "a connection breaks", event: fail, confirmedCommit: 1, commit: 1, wait: eventAt},
		{rule: "a connection broke recently", before: fail, confirmedCommit: 1, commit: 1},
		{rule: "rejected", event: func(transport *Transport) {
			transport.Notifier.recordRejected("b", 1)
		}, confirmedCommit: 1, commit: 1, wait: eventAt},
		{rule: "a former leader is silent", isDeposed: true, event: fail, confirmedCommit: 1, commit: 1, wait: eventAt, isSkipped: true},
		{rule: "a new commit index", commit: 1},
		{rule: "the last entry is not committed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			leader := offlineTransport(t, Options{
				RoundTrips:    new(RoundTrips),
				IsNonVoter:    func(raft.ServerID) bool { return tt.isNonVoter },
				IsReplicating: func(raft.ServerID, uint64) bool { return !tt.isDeposed },
			})
			start := time.Now()
			leader.Notifier.follower("b", "b", 1).lastConfirmed = confirmation{1, tt.confirmedCommit, start}
			if tt.before != nil {
				tt.before(leader)
			}
			if tt.event != nil {
				time.AfterFunc(eventAt, func() { tt.event(leader) })
			}
			empty := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1, LeaderCommitIndex: tt.commit}
			if isSkipped := leader.Notifier.skipRepetition("b", "b", empty); isSkipped != tt.isSkipped || time.Since(start) != tt.wait {
				t.Errorf("%s: skipped: %t, after %v", tt.rule, isSkipped, time.Since(start))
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
	first := send(&raft.AppendEntriesRequest{Term: 1})
	if !first || !send(&raft.AppendEntriesRequest{Term: 1}) {
		t.Fatal("a heartbeat was rejected")
	}
	if took := time.Since(start); took < timeout/2 {
		t.Errorf("two heartbeats within %v", took)
	}
}
