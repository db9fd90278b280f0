package consensus_test

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/clustertest"
	"github.com/eider-dns/eider/store/record"
)

// limitedMemoryLedger is a Ledger that reports that it remembers the last 10,000 IDs. A log entry
// may contain 8,192 of them.
type limitedMemoryLedger struct {
	*clustertest.Ledger
	apply *atomic.Pointer[func(logs []*raft.Log)]
}

func (f limitedMemoryLedger) Requests() (decided uint64, remembered int) {
	decided, _ = f.Ledger.Requests()
	return decided, 10_000
}

func (f limitedMemoryLedger) ApplyBatch(logs []*raft.Log) []any {
	if apply := f.apply.Load(); apply != nil {
		(*apply)(logs)
	}
	return f.Ledger.ApplyBatch(logs)
}

// If the response to a change is lost, the client retries it with the same ID. After too many other
// changes, the state machine may have forgotten the ID and would make the change again, overwriting
// later changes of other clients. In this case, the change must not be proposed again, and its
// outcome is unknown.
func TestForgottenRequestsAreNotRetried(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name      string
		lastOther int
		known     bool
	}{{"a few changes in between", 100, true}, {"many changes in between", 4000, false}} {
		runInVirtualTime(t, tt.name, func(t *testing.T) {
			var apply atomic.Pointer[func([]*raft.Log)]
			c := startCluster(t, clustertest.Options{Voters: 2, Factory: func(dir string) (clustertest.Machine, error) {
				m, err := clustertest.NewLedger(dir)
				if err == nil {
					m.StateMachine = limitedMemoryLedger{m.StateMachine.(*clustertest.Ledger), &apply}
				}
				return m, err
			}})
			const proposer = 2 // a non-voter: it never becomes the leader, and the others do not need it
			propose(t, c.Node(proposer), 5)
			request := newChange()
			done := make(chan struct{})
			var once sync.Once            // no node must respond before the links are cut
			var lastRequest atomic.Uint64 // index of the latest entry that contains the change
			cut := func(logs []*raft.Log) {
				for _, l := range logs {
					if !bytes.Contains(l.Data, request.ID[:]) {
						continue
					}
					storeMax(&lastRequest, l.Index)
					once.Do(func() {
						c.Partition([]int{proposer}, []int{0, 1})
						close(done)
					})
				}
			}
			apply.Store(&cut)
			ctx, cancel := context.WithTimeout(t.Context(), clustertest.Patience)
			defer cancel()
			got := make(chan error, 1)
			go func() {
				_, err := c.Node(proposer).Propose(ctx, []record.Change{request})
				got <- err
			}()
			select {
			case <-done:
			case err := <-got:
				t.Fatalf("responded before the change was applied: %v", err)
			}
			for range tt.lastOther / 100 { // small batches, so that an election between them does not make any of them unknown
				propose(t, c.Node(0), 100)
			}
			lastOther := c.Node(0).Applied()
			c.Heal()
			switch err := <-got; {
			case tt.known && err != nil:
				t.Errorf("the remembered result: %v", err)
			case !tt.known && (!errors.Is(err, cluster.ErrUnknown) || ctx.Err() != nil):
				t.Errorf("got %v, want ErrUnknown immediately", err)
			}
			c.WaitEqual()
			if retried := lastRequest.Load() > lastOther; retried != tt.known {
				t.Errorf("proposed again: %t; its last entry is at index %d, the last other change at %d",
					retried, lastRequest.Load(), lastOther)
			}
		})
	}
}
