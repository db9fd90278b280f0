package replication

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Successors are sorted by the length of their log. Nodes that may already have another leader are
// excluded.
func TestSuccessors(t *testing.T) {
	now := time.Now()
	c := &Transport{lastExchange: map[raft.ServerID]exchange{}, Notifier: &CommitNotifier{followers: map[raft.ServerID]*follower{}}}
	var servers []raft.Server
	for _, s := range []struct {
		id       raft.ServerID
		suffrage raft.ServerSuffrage
		match    uint64
		ago      time.Duration
	}{
		{"self", raft.Voter, 9, 0},
		{"behind", raft.Voter, 5, 0},
		{"silent", raft.Voter, 9, time.Hour},
		{"most", raft.Voter, 8, 0},
		{"reader", raft.Nonvoter, 9, 0},
	} {
		servers = append(servers, raft.Server{ID: s.id, Suffrage: s.suffrage})
		c.lastExchange[s.id] = exchange{answered: now.Add(-s.ago)}
		c.Notifier.followers[s.id] = &follower{match: s.match}
	}
	servers = append(servers, raft.Server{ID: "never", Suffrage: raft.Voter})
	got := c.Successors(servers, "self", time.Minute)
	if len(got) != 2 || got[0].ID != "most" || got[1].ID != "behind" {
		t.Errorf("successors: %v", got)
	}
}
