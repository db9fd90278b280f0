package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

// haltingLedger is a Ledger that rejects all entries after stop is set, as if it did not support
// their feature level.
type haltingLedger struct {
	*clustertest.Ledger
	stop  *atomic.Bool
	after <-chan struct{} // if set, ApplyBatch waits until it is closed
}

func (l haltingLedger) ApplyBatch(logs []*raft.Log) []any {
	if !l.stop.Load() {
		return l.Ledger.ApplyBatch(logs)
	}
	if l.after != nil {
		<-l.after
	}
	answers := make([]any, len(logs))
	for i := range answers {
		answers[i] = errors.New("feature level 99")
	}

	return answers
}

func startHaltingCluster(t *testing.T, stop *[3]atomic.Bool, after <-chan struct{}) *clustertest.Cluster {
	return startCluster(t, clustertest.Options{Factory: func(dir string) (clustertest.Machine, error) {
		m, err := clustertest.NewLedger(dir)
		if err == nil {
			at := int(filepath.Base(dir)[0] - '0')
			m.StateMachine = haltingLedger{Ledger: m.StateMachine.(*clustertest.Ledger), stop: &stop[at], after: after}
		}
		return m, err
	}})
}

// A node with a halted state machine could commit changes without a result, and confirm reads of
// entries that it has not applied. It therefore gives up leadership and does not regain it.
func TestNodeWithHaltedStateMachineDoesNotLead(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var stop [3]atomic.Bool
		c := startHaltingCluster(t, &stop, nil)
		halted := c.WaitLeader()
		running := (halted + 1) % 3
		propose(t, c.Node(running), 5)

		stop[halted].Store(true)
		propose(t, c.Node(running), 5) // the client retries the same changes with the next leader, which makes them once
		waitUntil(c, "the halted node is not the leader", func() bool { return !c.Node(halted).IsLeader() })

		ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
		defer cancel()
		index, err := c.Node(running).ReadIndex(ctx)
		require.NoError(t, err)
		assert.GreaterOrEqual(t, c.Node(running).Applied(), index, "read on a running node")

		// If it was not the leader, it receives the entry later.
		waitNode(c, halted, "reports the reason", func(s consensus.Status) bool { return s.Reason != "" })
		assert.Error(t, c.Node(running).TransferLeadership(ctx, c.Config.Nodes[halted].ID), "leadership was transferred to the halted node")

		propose(t, c.Node(running), 5)
		assert.False(t, c.Node(halted).IsLeader(), "the halted node is the leader again")

		c.Kill(halted)
		stop[halted].Store(false)
		c.Restart(halted)

		c.Until("the restarted node has applied all changes", func() error {
			if n := c.Machine(halted).StateMachine.(haltingLedger).Count(); n < 15 {
				return fmt.Errorf("%d changes", n)
			}
			return nil
		})
	})
}

// If the state machine of a new leader halts while a read waits for it, the leader may
// lack changes that the previous one acknowledged.
func TestHaltedLeaderConfirmsNoRead(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		var stop [3]atomic.Bool
		after := make(chan struct{})
		release := sync.OnceFunc(func() { close(after) })
		c := startHaltingCluster(t, &stop, after)
		t.Cleanup(release) // a node does not shut down while its state machine is blocked

		old := c.WaitLeader()
		next := (old + 1) % 3
		stop[next].Store(true)
		ctx, cancel := context.WithTimeout(context.Background(), clustertest.Patience)
		defer cancel()

		answered := make(chan error, 1)
		go func() {
			_, err := c.Node(old).Propose(ctx, []record.Change{newChange()})
			answered <- err
		}()

		c.Until("a change is acknowledged that the next leader has not applied", func() error {
			select {
			case err := <-answered:
				require.NoError(t, err)
				return nil
			default:
			}

			if c.Node(next).IsLeader() { // elected too early, it returns no results
				return errors.Join(errors.New("it is already the leader"), c.Node(next).TransferLeadership(ctx, c.Config.Nodes[old].ID))
			}
			return errors.New("not yet")
		})

		acknowledged := c.Node(old).Applied()
		c.Lead(next)
		waitNode(c, next, "has appended the first entry of its term", func(s consensus.Status) bool { return s.LastTerm == s.Term })

		read := make(chan error, 1)
		go func() {
			index, err := c.Node(old).ReadIndex(ctx)
			if err == nil && index < acknowledged {
				err = fmt.Errorf("confirmed index %d, but %d was acknowledged before", index, acknowledged)
			}
			read <- err
		}()

		short, cancelShort := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancelShort()
		index, err := c.Node(old).ReadIndex(short)
		if err == nil {
			assert.GreaterOrEqual(t, index, acknowledged)
		}

		release()
		assert.NoError(t, <-read)

		c.Kill(next)
		stop[next].Store(false)
		c.Restart(next)
	})
}
