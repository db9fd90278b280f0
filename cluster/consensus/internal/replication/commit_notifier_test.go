package replication

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// The state machine does not see barriers, so OnCommit does not report them. Followers learn of
// their commit from the next message, but never beyond its last entry.
func TestPipelineAnnouncesCommitsOfBarriers(t *testing.T) {
	f := &follower{
		term: 2, match: 50, sent: 50, pipeline: &appendPipeline{connected: true}, resp: raft.AppendEntriesResponse{Success: true},
	}
	n := &CommitNotifier{index: 8, term: 2, followers: map[raft.ServerID]*follower{"1": f}}
	n.trans = &Transport{lastExchange: map[raft.ServerID]exchange{"1": {heard: time.Now().Add(time.Hour)}}, Notifier: n}
	n.trans.RoundTrips = new(RoundTrips)
	sent := raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 49, Entries: []*raft.Log{{Index: 50}}, LeaderCommitIndex: 49}
	if !n.answerFromPipeline("1", "", &sent, new(raft.AppendEntriesResponse)) {
		t.Fatal("the message of the library was not answered from the pipeline")
	}
	for _, tt := range []struct{ previous, want uint64 }{{50, 49}, {20, 21}} {
		m := raft.AppendEntriesRequest{Term: 2, PrevLogEntry: tt.previous, Entries: []*raft.Log{{Index: tt.previous + 1}}}
		n.setCommitIndex(f, &m)
		if m.LeaderCommitIndex != tt.want {
			t.Errorf("after entry %d: commit index %d, want %d", tt.previous, m.LeaderCommitIndex, tt.want)
		}
	}
}
