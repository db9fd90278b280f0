package batch

import (
	"context"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// blockedFSM is a state machine whose Apply blocks until the channel is closed.
type blockedFSM chan struct{}

func (s blockedFSM) Apply(*raft.Log) any { <-s; return nil }
func (s blockedFSM) Snapshot() (raft.FSMSnapshot, error) {
	return nil, errors.New("snapshots are not supported")
}
func (s blockedFSM) Restore(io.ReadCloser) error { return nil }

// Await does not leave a goroutine behind if Raft never completes the future.
func TestAwaitLeavesNoGoroutine(t *testing.T) {
	conf := raft.DefaultConfig()
	conf.LocalID = "0"
	conf.LogOutput = io.Discard
	address, transport := raft.NewInmemTransport("")
	log := raft.NewInmemStore()
	fsm := make(blockedFSM)
	servers := raft.Configuration{Servers: []raft.Server{{ID: "0", Address: address}}}
	if err := raft.BootstrapCluster(conf, log, log, raft.NewInmemSnapshotStore(), transport, servers); err != nil {
		t.Fatal(err)
	}
	r, err := raft.NewRaft(conf, fsm, log, log, raft.NewInmemSnapshotStore(), transport)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		close(fsm)
		if err := r.Shutdown().Error(); err != nil {
			t.Error(err)
		}
	}()
	for leads := range r.LeaderCh() {
		if leads {
			break
		}
	}
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		if err := Await(ctx, r.Apply([]byte("x"), 0)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want context.DeadlineExceeded", err)
		}
		cancel()
	}
	b := make([]byte, 1<<20)
	if stacks := string(b[:runtime.Stack(b, true)]); strings.Contains(stacks, "batch.Await") {
		t.Errorf("a goroutine is still waiting:\n%s", stacks)
	}
}
