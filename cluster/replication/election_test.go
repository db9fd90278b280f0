package replication

import (
	"bytes"
	"context"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/port"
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

// offlineTransport returns a transport that only localTransport reaches, for tests in virtual time.
func offlineTransport(t *testing.T, o Options) *Transport {
	c := raft.DefaultConfig()
	c.LocalID, c.Logger = "a", hclog.NewNullLogger()
	trans := NewTransport(t.Context(), port.NewStream(port.New(port.Options{Advertise: "a"})), c, o)
	t.Cleanup(func() { trans.Close() })
	return trans
}

func TestElectionLeavesNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stacks := func() int { // goroutines inherit the label
			synctest.Wait()
			var profile bytes.Buffer
			must(t, pprof.Lookup("goroutine").WriteTo(&profile, 1))
			return strings.Count(profile.String(), `"test":"election"`)
		}
		pprof.Do(t.Context(), pprof.Labels("test", "election"), func(context.Context) {
			trans := offlineTransport(t, Options{})
			before := stacks()
			go func() {
				rpc := <-trans.Consumer()
				rpc.Respond(new(raft.TimeoutNowResponse), nil)
			}()
			must(t, trans.StartElection())
			if after := stacks(); after != before {
				t.Errorf("%d different stacks after an election, %d before", after, before)
			}
		})
	})
}
