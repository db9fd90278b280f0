package consensus

import (
	"context"
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// If the process is killed while the state machine applies entries, the commit hint already
// includes them.
func TestHintIsWrittenBeforeApplying(t *testing.T) {
	h, err := raftlog.OpenHint(t.TempDir(), datadir.NewToken())
	require.NoError(t, err)
	defer h.Close()

	sm := &hintObserver{hint: h}
	f := &fsm{sm: sm, hint: h, log: slog.New(slog.DiscardHandler)}

	f.ApplyBatch([]*raft.Log{{Index: 7, Type: raft.LogCommand}, {Index: 8, Type: raft.LogCommand}})

	assert.EqualValues(t, 8, sm.seen, "while entry 8 was applied")
}

// hintObserver is a state machine that reads the commit hint while it applies entries.
type hintObserver struct {
	StateMachine
	hint *raftlog.Hint
	seen uint64
}

func (o *hintObserver) ApplyBatch(logs []*raft.Log) []any {
	o.seen = o.hint.Read()
	return make([]any, len(logs))
}

func (o *hintObserver) Applied() uint64 { return 8 }

func TestCanceledIndexWaiterIsRemoved(t *testing.T) {
	var w indexWaiters
	canceled, cancel := context.WithCancel(context.Background())
	cancel()

	assert.ErrorIs(t, w.wait(canceled, 1, nil), context.Canceled)
	assert.Empty(t, w.list, "a canceled waiter is still in the list")
}

func TestIndexWaitersWakeAtTheirIndex(t *testing.T) {
	var w indexWaiters
	done := make(chan uint64, 3)
	for _, index := range []uint64{5, 3, 4} {
		go func() {
			if w.wait(context.Background(), index, nil) == nil {
				done <- index
			}
		}()
	}

	for index := uint64(3); index <= 5; index++ {
		w.publish(index)
		assert.LessOrEqual(t, <-done, index)
	}
}

func TestWaitForAppliedIndexIgnoresCancellation(t *testing.T) {
	var w indexWaiters
	w.publish(5)
	canceled, cancel := context.WithCancel(context.Background())
	cancel()

	assert.NoError(t, w.wait(canceled, 5, nil))
}
