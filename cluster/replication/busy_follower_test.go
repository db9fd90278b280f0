package replication

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

func TestWritingFollowerAnswersHeartbeatsOfItsTerm(t *testing.T) {
	for _, tt := range []struct {
		rule             string
		writingTerm      uint64
		stalled, answers bool
	}{
		{"slow write", 7, false, true},
		{"stalled write", 7, true, false},
		{"former leader", 8, false, false},
		{"term not stored yet", 6, false, false},
		{"blocked without a write", 0, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			follower := offlineTransport(t, Options{Health: &fixedHealth{tt.stalled}, WritingTerm: func() uint64 { return tt.writingTerm }})
			follower.IsFollowing = func(uint64) bool { return true }
			leader := follower.localTransport(follower.config.LeaderLeaseTimeout)
			defer leader.Close()
			var resp raft.AppendEntriesResponse
			err := leader.AppendEntries("a", "a", &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{Addr: []byte("b")}, Term: 7}, &resp)
			if (err == nil) != tt.answers || (tt.answers && (resp.Term != 7 || !resp.Success)) {
				t.Errorf("%s: the heartbeat returned %+v, %v; want success in term 7: %t", tt.rule, resp, err, tt.answers)
			}
		})
	}
}
