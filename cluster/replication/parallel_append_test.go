package replication

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// Followers receive entries before the leader has written them to its own disk, without waiting for
// responses in between. Later messages of the Raft library are answered with the followers' earlier
// responses.
func TestEntriesAreSentWhileTheLeaderWrites(t *testing.T) {
	const term = 7
	data, err := (&record.Entry{Level: 1}).AppendBinary(nil)
	must(t, err)
	entry := func(index uint64) *raft.Log {
		return &raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: data}
	}
	log := raft.NewInmemStore()
	must(t, log.StoreLogs([]*raft.Log{entry(5), entry(6)}))
	accepted := raft.AppendEntriesResponse{Success: true}
	refused := raft.AppendEntriesResponse{LastLog: 3}
	for _, tt := range []struct {
		rule    string
		last    uint64      // last index of the leader's log
		make    []*raft.Log // entries to append, one per write
		resp    raft.AppendEntriesResponse
		old     bool        // the leader's write takes longer than responses remain valid
		entries []*raft.Log // entries of the library's message after entry 5, when the writes are complete
		sent    []int       // number of entries in each message sent
		counted int         // number of entries that the library may count
	}{
		{"once", 5, []*raft.Log{entry(6)}, accepted, false, []*raft.Log{entry(6)}, []int{1}, 1},
		{
			"several entries in sequence", 5,
			[]*raft.Log{entry(6), entry(7), entry(8)},
			accepted, false,
			[]*raft.Log{entry(6), entry(7), entry(8)},
			[]int{1, 1, 1},
			3,
		},
		{
			"the library only counts replicated entries", 5,
			[]*raft.Log{entry(6)},
			accepted, false,
			[]*raft.Log{entry(6), entry(7)},
			[]int{1},
			1,
		},
		{
			"after a rejection, the library sends the entries", 5,
			[]*raft.Log{entry(6)},
			refused, false,
			[]*raft.Log{entry(6)},
			[]int{1, 1},
			1,
		},
		{"missing entries are sent first", 6, []*raft.Log{entry(7)}, accepted, false, []*raft.Log{entry(6), entry(7)}, []int{1, 1}, 2},
		{"a follower sends nothing", 5, []*raft.Log{{Index: 6, Term: term + 1}}, accepted, false, []*raft.Log{entry(6)}, []int{1}, 1},
		{
			"configuration changes are not sent early", 5,
			[]*raft.Log{{Index: 6, Term: term, Type: raft.LogConfiguration}},
			accepted, false,
			[]*raft.Log{entry(6)},
			[]int{1},
			1,
		},
		{"an old response is not a sign of life", 5, []*raft.Log{entry(6)}, accepted, true, []*raft.Log{entry(6)}, []int{1, 1}, 1},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := testTransport(t, "a")
			b := testTransport(t, "b")
			ctx, cancel := context.WithCancel(t.Context())
			var wg sync.WaitGroup
			defer wg.Wait()
			defer cancel()
			a.ctx = ctx
			a.Spawn = wg.Go
			a.Entries = log
			n := a.Notifier
			answer := func(resp raft.AppendEntriesResponse) (entries int) {
				t.Helper()
				select {
				case rpc := <-b.Consumer():
					rpc.Respond(&resp, nil)
					return len(rpc.Command.(*raft.AppendEntriesRequest).Entries)
				case <-time.After(patience):
					t.Fatal("received no message")
					return 0
				}
			}
			send := func(prev uint64, entries []*raft.Log) chan *raft.AppendEntriesRequest {
				done := make(chan *raft.AppendEntriesRequest, 1)
				wg.Go(func() {
					args := &raft.AppendEntriesRequest{Term: term, PrevLogEntry: prev, PrevLogTerm: term, Entries: entries}
					var resp raft.AppendEntriesResponse
					if err := a.AppendEntries("b", b.LocalAddr(), args, &resp); err != nil || !resp.Success {
						t.Errorf("response to the library: %+v, %v", resp, err)
					}
					done <- args
				})
				return done
			}
			until := func(failure string, condition func(f *follower) bool) {
				t.Helper()
				for start := time.Now(); ; time.Sleep(time.Millisecond) {
					n.mu.Lock()
					ok := condition(n.followers["b"])
					n.mu.Unlock()
					if ok {
						return
					}
					if time.Since(start) > patience {
						t.Fatalf("timed out: %s", failure)
					}
				}
			}
			appended := send(4, []*raft.Log{entry(5)})
			answer(accepted)
			<-appended
			until("no connected pipeline", func(f *follower) bool { return f.pipeline != nil && f.pipeline.connected })

			last := tt.last
			for _, e := range tt.make {
				n.AppendParallel(raftlog.End{Index: last, Term: term}, []*raft.Log{e})
				last++
			}
			var sent []int
			n.mu.Lock()
			early := n.followers["b"].sent > 5
			n.mu.Unlock()
			if early {
				for range int(last) - 5 {
					sent = append(sent, answer(tt.resp))
				}
				until("the responses were not recorded", func(f *follower) bool { return f == nil || f.match == last })
			}
			a.mu.Lock()
			contact := a.lastExchange["b"]
			contact.heard = time.Now().Add(patience)
			if tt.old { // independent of the duration of the test
				contact.heard = time.Now().Add(-2 * maxAnswerAge)
			}
			a.lastExchange["b"] = contact
			a.mu.Unlock()
			counted := send(5, slices.Clone(tt.entries))
			if len(sent) < len(tt.sent) {
				sent = append(sent, answer(accepted))
			}
			if got := <-counted; len(got.Entries) != tt.counted {
				t.Errorf("the library counts %d entries, want %d", len(got.Entries), tt.counted)
			}
			select {
			case rpc := <-b.Consumer():
				t.Errorf("unexpected message: %+v", rpc.Command)
			default:
			}
			if !slices.Equal(sent, tt.sent) {
				t.Errorf("sent messages with %v entries, want %v", sent, tt.sent)
			}
		})
	}
}
