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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

// Successors are sorted by the length of their log. Nodes that may already have another leader are
// excluded.
func TestSuccessors(t *testing.T) {
	now := time.Now()
	c := &Transport{lastExchange: map[raft.ServerID]exchange{}, Notifier: &CommitNotifier{followers: map[raft.ServerID]*follower{}}}
	var servers []raft.Server

	members := []struct {
		id       raft.ServerID
		suffrage raft.ServerSuffrage
		match    uint64
		ago      time.Duration
	}{
		{id: "self", suffrage: raft.Voter, match: 9, ago: 0},
		{id: "behind", suffrage: raft.Voter, match: 5, ago: 0},
		{id: "silent", suffrage: raft.Voter, match: 9, ago: time.Hour},
		{id: "most", suffrage: raft.Voter, match: 8, ago: 0},
		{id: "reader", suffrage: raft.Nonvoter, match: 9, ago: 0},
	}

	for _, s := range members {
		servers = append(servers, raft.Server{ID: s.id, Suffrage: s.suffrage})
		c.lastExchange[s.id] = exchange{answered: now.Add(-s.ago)}
		c.Notifier.followers[s.id] = &follower{match: s.match}
	}
	servers = append(servers, raft.Server{ID: "never", Suffrage: raft.Voter})

	got := c.Successors(servers, "self", time.Minute)

	require.Len(t, got, 2)
	assert.EqualValues(t, "most", got[0].ID)
	assert.EqualValues(t, "behind", got[1].ID)
}

// offlineTransport returns a transport that only localTransport reaches, for tests in virtual time.
func offlineTransport(t *testing.T, o Options) *Transport {
	c := raft.DefaultConfig()
	c.LocalID = "a"
	c.Logger = hclog.NewNullLogger()
	trans := NewTransport(t.Context(), peerconn.NewStream(peerconn.New(peerconn.Options{Advertise: "a"})), c, o)
	t.Cleanup(func() { trans.Close() })
	return trans
}

func TestElectionLeavesNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stacks := func() int { // goroutines inherit the label
			synctest.Wait()
			var profile bytes.Buffer
			require.NoError(t, pprof.Lookup("goroutine").WriteTo(&profile, 1))
			return strings.Count(profile.String(), `"test":"election"`)
		}
		pprof.Do(t.Context(), pprof.Labels("test", "election"), func(context.Context) {
			trans := offlineTransport(t, Options{})
			before := stacks()
			go func() {
				rpc := <-trans.Consumer()
				rpc.Respond(new(raft.TimeoutNowResponse), nil)
			}()
			require.NoError(t, trans.StartElection())
			after := stacks()
			assert.Equal(t, before, after, "%d different stacks after an election, %d before", after, before)
		})
	})
}
