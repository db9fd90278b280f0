package consensus_test

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

// limitedMemoryLedger is a Ledger that reports that it remembers the last 10,000 IDs. A log entry
// may contain 8,192 of them.
type limitedMemoryLedger struct {
	*clustertest.Ledger
	apply *atomic.Pointer[func(logs []*raft.Log)]
}

func (l limitedMemoryLedger) Requests() (decided uint64, remembered int) {
	decided, _ = l.Ledger.Requests()
	return decided, 10_000
}

func (l limitedMemoryLedger) ApplyBatch(logs []*raft.Log) []any {
	if apply := l.apply.Load(); apply != nil {
		(*apply)(logs)
	}
	return l.Ledger.ApplyBatch(logs)
}

// If the response to a change is lost, the client retries it with the same ID. After too many other
// changes, the state machine may have forgotten the ID and would make the change again, overwriting
// later changes of other clients. In this case, the change must not be proposed again, and its
// outcome is unknown.
func TestForgottenRequestsAreNotRetried(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name         string
		otherChanges int
		wantRetry    bool
		wantErr      error
	}{
		{name: "a few changes in between", otherChanges: 100, wantRetry: true},
		{name: "many changes in between", otherChanges: 4000, wantErr: consensus.ErrUnknown},
	}

	for _, tt := range tests {
		runInVirtualTime(t, tt.name, func(t *testing.T) {
			var apply atomic.Pointer[func([]*raft.Log)]
			c := startCluster(t, clustertest.Options{Voters: 2, Factory: func(dir string) (clustertest.Machine, error) {
				m, err := clustertest.NewLedger(dir)
				if err == nil {
					m.StateMachine = limitedMemoryLedger{Ledger: m.StateMachine.(*clustertest.Ledger), apply: &apply}
				}
				return m, err
			}})

			const proposer = 2 // a non-voter: it never becomes the leader, and the others do not need it
			propose(t, c.Node(proposer), 5)
			request := newChange()
			isCutOff := make(chan struct{})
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
						close(isCutOff)
					})
				}
			}

			apply.Store(&cut)
			ctx, cancel := context.WithTimeout(t.Context(), clustertest.Patience)
			defer cancel()

			outcome := make(chan error, 1)
			go func() {
				_, err := c.Node(proposer).Propose(ctx, []record.Change{request})
				outcome <- err
			}()

			select {
			case <-isCutOff:
			case err := <-outcome:
				require.FailNow(t, "responded before the change was applied", err)
			}

			for range tt.otherChanges / 100 { // small batches, so that an election between them does not make any of them unknown
				propose(t, c.Node(0), 100)
			}
			lastOther := c.Node(0).Applied()
			c.Heal()

			assert.ErrorIs(t, <-outcome, tt.wantErr)
			assert.NoError(t, ctx.Err(), "the outcome must be reported immediately")

			c.WaitEqual()
			assert.Equal(t, tt.wantRetry, lastRequest.Load() > lastOther, "proposed again")
		})
	}
}
