package batch

import (
	"context"
	"errors"
	"io"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// blockedFSM is a state machine whose Apply blocks until the channel is closed.
type blockedFSM chan struct{}

func (f blockedFSM) Apply(*raft.Log) any { <-f; return nil }
func (f blockedFSM) Snapshot() (raft.FSMSnapshot, error) {
	return nil, errors.New("snapshots are not supported")
}
func (f blockedFSM) Restore(io.ReadCloser) error { return nil }

// Await does not leave a goroutine behind if Raft never completes the future.
func TestAwaitLeavesNoGoroutine(t *testing.T) {
	conf := raft.DefaultConfig()
	conf.LocalID = "0"
	conf.LogOutput = io.Discard
	address, transport := raft.NewInmemTransport("")
	log := raft.NewInmemStore()
	fsm := make(blockedFSM)
	servers := raft.Configuration{Servers: []raft.Server{{ID: "0", Address: address}}}
	require.NoError(t, raft.BootstrapCluster(conf, log, log, raft.NewInmemSnapshotStore(), transport, servers))

	r, err := raft.NewRaft(conf, fsm, log, log, raft.NewInmemSnapshotStore(), transport)
	require.NoError(t, err)
	defer func() {
		close(fsm)
		assert.NoError(t, r.Shutdown().Error())
	}()

	for leads := range r.LeaderCh() {
		if leads {
			break
		}
	}

	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		assert.ErrorIs(t, Await(ctx, r.Apply([]byte("x"), 0)), context.DeadlineExceeded)
		cancel()
	}

	stacks := make([]byte, 1<<20)
	assert.NotContains(t, string(stacks[:runtime.Stack(stacks, true)]), "batch.Await", "a goroutine is still waiting")
}
