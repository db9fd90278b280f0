package replication

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The shortest of the latest round trips is used, since the others include delays.
func TestShortestRoundTrip(t *testing.T) {
	var rt RoundTrips
	assert.Zero(t, rt.Shortest("a"), "round trip without measurements")
	for _, took := range []time.Duration{900, 210, 200, 1400} {
		rt.add("a", took*time.Millisecond)
	}
	assert.Equal(t, 200*time.Millisecond, rt.Shortest("a"))
	for range roundTripSamples { // the route has changed
		rt.add("a", 300*time.Millisecond)
	}
	got := rt.Shortest("a")
	assert.Equal(t, 300*time.Millisecond, got, "got %v after the change, want 300 ms", got)
}

func TestRoundTripToQuorum(t *testing.T) {
	var rt RoundTrips
	var servers []raft.Server
	for i, id := range []raft.ServerID{"a", "b", "c", "d", "e", "reader"} {
		s := raft.Server{ID: id}
		if id == "reader" {
			s.Suffrage = raft.Nonvoter
		}
		servers = append(servers, s)
		rt.add(id, time.Duration(i)*time.Second)
	}
	for _, tt := range []struct {
		rule    string
		servers []raft.Server
		without raft.ServerID
		want    time.Duration
	}{
		{"alone", servers[:1], "", 0},
		{"two nodes", servers[:2], "", time.Second},
		{"the closer one of two nodes completes the majority", servers[:3], "", time.Second},
		{"the closer one is excluded", servers[:3], "b", 2 * time.Second},
		{"two of four nodes", servers, "", 2 * time.Second},
		{"two of the three remaining nodes", servers, "b", 3 * time.Second},
	} {
		assert.Equal(t, tt.want, rt.ToQuorum(tt.servers, "a", tt.without), tt.rule)
	}
}

// Heartbeats to distant nodes are sent without waiting for the previous response. A response
// completes all waiting calls, and for some time afterwards, no call waits.
func TestHeartbeatsToDistantNodesOverlap(t *testing.T) {
	leader := testTransport(t, "a")
	distant := testTransport(t, "b")
	leader.RoundTrips.add("b", time.Second)
	leader.heartbeatInterval = time.Millisecond

	heartbeat := func() chan error {
		done := make(chan error, 1)
		go func() {
			args := raft.AppendEntriesRequest{Addr: []byte("a"), Term: 7}
			var resp raft.AppendEntriesResponse
			err := leader.AppendEntries("b", distant.LocalAddr(), &args, &resp)
			if err == nil {
				assert.True(t, resp.Success, "heartbeat failed")
			}
			done <- err
		}()

		return done
	}

	next := func() raft.RPC {
		select {
		case rpc := <-distant.Consumer():
			return rpc
		case <-time.After(patience):
			require.FailNow(t, "received no heartbeat")
			return raft.RPC{}
		}
	}

	first := heartbeat()
	firstRPC := next()
	secondRPC := next() // the second heartbeat arrives although the first one was not answered
	select {
	case err := <-first:
		require.FailNow(t, "returned without a response", err)
	default:
	}

	secondRPC.Respond(&raft.AppendEntriesResponse{Term: 7, Success: true}, nil)
	require.NoError(t, <-first)
	require.NoError(t, <-heartbeat()) // completes without waiting, since the distant node responded recently
	firstRPC.Respond(&raft.AppendEntriesResponse{Term: 7, Success: true}, nil)
}
