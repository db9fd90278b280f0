package replication

import (
	"context"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// fakeFollower accepts the messages that continue its log.
type fakeFollower struct {
	mu     sync.Mutex
	last   uint64 // index of its last entry
	commit uint64 // highest commit index received
	count  int    // number of messages received
}

// startFakeFollower returns a fakeFollower and a function that sends it a message of the library.
func startFakeFollower(t *testing.T) (f *fakeFollower, leader *Transport, send func(*raft.AppendEntriesRequest) bool) {
	t.Helper()
	f = new(fakeFollower)
	leader = testTransport(t, "a")
	b := testTransport(t, "b")
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	t.Cleanup(func() {
		cancel()
		wg.Wait()
	})

	leader.ctx = ctx
	leader.Spawn = wg.Go
	wg.Go(func() {
		for {
			select {
			case rpc := <-b.Consumer():
				rpc.Respond(f.appendEntries(rpc.Command.(*raft.AppendEntriesRequest)), nil)
			case <-ctx.Done():
				return
			}
		}
	})

	return f, leader, func(args *raft.AppendEntriesRequest) bool {
		var resp raft.AppendEntriesResponse
		require.NoError(t, leader.AppendEntries("b", b.LocalAddr(), args, &resp))
		return resp.Success
	}
}

func (f *fakeFollower) appendEntries(m *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count++
	ok := m.PrevLogEntry <= f.last
	if ok {
		f.last = max(f.last, endIndex(m))
		f.commit = max(f.commit, m.LeaderCommitIndex)
	}
	return &raft.AppendEntriesResponse{Term: m.Term, LastLog: f.last, Success: ok}
}

// appendRequest returns a message of term 1 with the entries first to last, each of size bytes.
func appendRequest(first, last uint64, size int) *raft.AppendEntriesRequest {
	m := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: first - 1, PrevLogTerm: 1}
	for i := first; i <= last; i++ {
		m.Entries = append(m.Entries, &raft.Log{Index: i, Term: 1, Type: raft.LogNoop, Data: make([]byte, size)})
	}
	return m
}

func TestEntriesOfLostDiskAreNotAcknowledged(t *testing.T) {
	f, leader, send := startFakeFollower(t)
	require.True(t, send(appendRequest(1, 1, 0)))
	require.True(t, send(appendRequest(2, 9, 0)))
	require.True(t, leader.Notifier.HasEntries("b", 1, 9))

	f.mu.Lock()
	f.last = 0
	f.mu.Unlock()
	require.False(t, send(appendRequest(10, 10, 0)), "an empty follower accepted entry 10")

	for i := uint64(1); i <= 10; i++ {
		require.False(t, leader.Notifier.HasEntries("b", 1, i), "the leader counts entry %d before it is sent", i)

		accepted := send(appendRequest(i, i, 0))
		f.mu.Lock()
		last := f.last
		f.mu.Unlock()
		require.True(t, accepted)
		require.Equal(t, i, last)
	}
}

func TestCommitIndexEndsWithTheMessage(t *testing.T) {
	for _, tt := range []struct {
		rule         string
		size         int
		commit, want uint64
	}{
		{"a commit within the message", 0, 2, 2},
		{"the library sends a part of the committed entries", 0, 100, 3},
		{"the message is shortened", maxMessageBytes/2 + 1, 3, 1},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			f, _, send := startFakeFollower(t)
			m := appendRequest(1, 3, tt.size)
			m.LeaderCommitIndex = tt.commit
			send(m)
			f.mu.Lock()
			defer f.mu.Unlock()
			assert.Equal(t, tt.want, f.commit)
		})
	}
}
