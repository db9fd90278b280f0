package replication

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestOnlyLaterMessagesToVotersConfirmATerm(t *testing.T) {
	const term = 5
	start := time.Now()
	members := []raft.Server{{ID: "self"}, {ID: "a"}, {ID: "b"}, {ID: "non-voter", Suffrage: raft.Nonvoter}}
	for _, tt := range []struct {
		name                 string
		servers              []raft.Server
		from                 raft.ServerID
		sentAfter            time.Duration
		sentTerm, answerTerm uint64
		want                 bool
	}{
		{"a voter", members, "a", 1, term, term, true},
		{"an earlier message", members, "a", -1, term, term, false},
		{"a voter in a later term", members, "a", 1, term, term + 1, false},
		{"a message of an earlier term", members, "a", 1, term - 1, term - 1, false},
		{"a non-voter", members, "non-voter", 1, term, term, false},
		{"a leader that removes itself", members[1:], "a", 1, term, term, false},
		{"the only voter", members[:1], "a", -1, term, term, true},
	} {
		trans := &Transport{config: &raft.Config{LocalID: "self"}}
		trans.confirmations.record(tt.from, tt.sentTerm, start.Add(tt.sentAfter), &raft.AppendEntriesResponse{Term: tt.answerTerm})
		if got := trans.IsTermConfirmed(raft.Configuration{Servers: tt.servers}, term, start); got != tt.want {
			t.Errorf("%s: IsTermConfirmed = %v, want %v", tt.name, got, tt.want)
		}
	}
}
