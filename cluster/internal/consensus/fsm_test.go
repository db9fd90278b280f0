package consensus

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/raftlog"
)

// If the process is killed while the state machine applies entries, the commit hint already
// includes them.
func TestHintIsWrittenBeforeApplying(t *testing.T) {
	h, err := raftlog.OpenHint(t.TempDir(), datadir.NewToken())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	sm := &hintObserver{hint: h}
	m := &fsm{sm: sm, hint: h, log: slog.New(slog.DiscardHandler)}
	m.ApplyBatch([]*raft.Log{{Index: 7, Type: raft.LogCommand}, {Index: 8, Type: raft.LogCommand}})
	if sm.seen != 8 {
		t.Errorf("the hint was %d while entry 8 was applied", sm.seen)
	}
}

// hintObserver is a state machine that reads the commit hint while it applies entries.
type hintObserver struct {
	StateMachine
	hint *raftlog.Hint
	seen uint64
}

func (w *hintObserver) ApplyBatch(logs []*raft.Log) []any {
	w.seen = w.hint.Read()
	return make([]any, len(logs))
}

func (w *hintObserver) Applied() uint64 { return 8 }

func TestIndexWaiters(t *testing.T) {
	var w indexWaiters
	gone, cancel := context.WithCancel(context.Background())
	cancel()
	if err := w.wait(gone, 1, nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	if len(w.list) != 0 {
		t.Error("a canceled waiter is still in the list")
	}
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
		if got := <-done; got > index {
			t.Errorf("waiter for index %d returned at index %d", got, index)
		}
	}
	if err := w.wait(gone, 5, nil); err != nil {
		t.Errorf("index that is already applied: %v", err)
	}
}
