package replication

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// Followers receive entries before the leader has written them to its own disk, without waiting for
// responses in between. Later messages of the Raft library are answered with the followers' earlier
// responses.
func TestEntriesAreSentWhileTheLeaderWrites(t *testing.T) {
	const term = 7
	data, err := (&record.Entry{Level: 1}).AppendBinary(nil)
	require.NoError(t, err)
	entry := func(index uint64) *raft.Log {
		return &raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: data}
	}
	log := raft.NewInmemStore()
	require.NoError(t, log.StoreLogs([]*raft.Log{entry(5), entry(6)}))
	accepted := raft.AppendEntriesResponse{Success: true}
	refused := raft.AppendEntriesResponse{LastLog: 3}

	tests := []struct {
		rule    string
		last    uint64      // last index of the leader's log
		make    []*raft.Log // entries to append, one per write
		resp    raft.AppendEntriesResponse
		old     bool        // the leader's write takes longer than responses remain valid
		entries []*raft.Log // entries of the library's message after entry 5, when the writes are complete
		sent    []int       // number of entries in each message sent
		counted int         // number of entries that the library may count
	}{
		{rule: "once", last: 5, make: []*raft.Log{entry(6)}, resp: accepted, entries: []*raft.Log{entry(6)}, sent: []int{1}, counted: 1},
		{
			rule:    "several entries in sequence",
			last:    5,
			make:    []*raft.Log{entry(6), entry(7), entry(8)},
			resp:    accepted,
			entries: []*raft.Log{entry(6), entry(7), entry(8)},
			sent:    []int{1, 1, 1},
			counted: 3,
		},
		{
			rule:    "the library only counts replicated entries",
			last:    5,
			make:    []*raft.Log{entry(6)},
			resp:    accepted,
			entries: []*raft.Log{entry(6), entry(7)},
			sent:    []int{1},
			counted: 1,
		},
		{
			rule:    "after a rejection, the library sends the entries",
			last:    5,
			make:    []*raft.Log{entry(6)},
			resp:    refused,
			entries: []*raft.Log{entry(6)},
			sent:    []int{1, 1},
			counted: 1,
		},
		{
			rule:    "missing entries are sent first",
			last:    6,
			make:    []*raft.Log{entry(7)},
			resp:    accepted,
			entries: []*raft.Log{entry(6), entry(7)},
			sent:    []int{1, 1},
			counted: 2,
		},
		{
			rule:    "a follower sends nothing",
			last:    5,
			make:    []*raft.Log{{Index: 6, Term: term + 1}},
			resp:    accepted,
			entries: []*raft.Log{entry(6)},
			sent:    []int{1},
			counted: 1,
		},
		{
			rule:    "configuration changes are not sent early",
			last:    5,
			make:    []*raft.Log{{Index: 6, Term: term, Type: raft.LogConfiguration}},
			resp:    accepted,
			entries: []*raft.Log{entry(6)},
			sent:    []int{1},
			counted: 1,
		},
		{
			rule:    "an old response is not a sign of life",
			last:    5,
			make:    []*raft.Log{entry(6)},
			resp:    accepted,
			old:     true,
			entries: []*raft.Log{entry(6)},
			sent:    []int{1, 1},
			counted: 1,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			leader := testTransport(t, "a")
			peer := testTransport(t, "b")
			ctx, cancel := context.WithCancel(t.Context())
			var wg sync.WaitGroup
			defer wg.Wait()
			defer cancel()

			leader.ctx = ctx
			leader.Spawn = wg.Go
			leader.Entries = log
			notifier := leader.Notifier

			answer := func(resp raft.AppendEntriesResponse) (entries int) {
				t.Helper()
				select {
				case rpc := <-peer.Consumer():
					rpc.Respond(&resp, nil)
					return len(rpc.Command.(*raft.AppendEntriesRequest).Entries)
				case <-time.After(patience):
					require.FailNow(t, "received no message")
					return 0
				}
			}

			send := func(prev uint64, entries []*raft.Log) chan *raft.AppendEntriesRequest {
				done := make(chan *raft.AppendEntriesRequest, 1)
				wg.Go(func() {
					args := &raft.AppendEntriesRequest{Term: term, PrevLogEntry: prev, PrevLogTerm: term, Entries: entries}
					var resp raft.AppendEntriesResponse
					assert.NoError(t, leader.AppendEntries("b", peer.LocalAddr(), args, &resp))
					assert.True(t, resp.Success, "response to the library")
					done <- args
				})

				return done
			}

			until := func(failure string, condition func(f *follower) bool) {
				t.Helper()
				for start := time.Now(); ; time.Sleep(time.Millisecond) {
					notifier.mu.Lock()
					ok := condition(notifier.followers["b"])
					notifier.mu.Unlock()
					if ok {
						return
					}
					require.LessOrEqual(t, time.Since(start), patience, "timed out: %s", failure)
				}
			}

			appended := send(4, []*raft.Log{entry(5)})
			answer(accepted)
			<-appended
			until("no connected pipeline", func(f *follower) bool { return f.pipeline != nil && f.pipeline.connected })

			last := tt.last
			for _, e := range tt.make {
				notifier.AppendParallel(raftlog.End{Index: last, Term: term}, []*raft.Log{e})
				last++
			}

			var sent []int
			notifier.mu.Lock()
			early := notifier.followers["b"].sent > 5
			notifier.mu.Unlock()
			if early {
				for range int(last) - 5 {
					sent = append(sent, answer(tt.resp))
				}
				until("the responses were not recorded", func(f *follower) bool { return f == nil || f.match == last })
			}

			leader.mu.Lock()
			contact := leader.lastExchange["b"]
			contact.heard = time.Now().Add(patience)
			if tt.old { // independent of the duration of the test
				contact.heard = time.Now().Add(-2 * maxAnswerAge)
			}
			leader.lastExchange["b"] = contact
			leader.mu.Unlock()

			counted := send(5, slices.Clone(tt.entries))
			if len(sent) < len(tt.sent) {
				sent = append(sent, answer(accepted))
			}

			got := <-counted
			assert.Len(t, got.Entries, tt.counted)

			select {
			case rpc := <-peer.Consumer():
				assert.Fail(t, "unexpected message", rpc.Command)
			default:
			}
			assert.Equal(t, tt.sent, sent)
		})
	}
}
