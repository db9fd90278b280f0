package raftlog

import (
	"context"
	"crypto/rand"
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/record"
)

// eachKind runs a test with each storage for entries.
func eachKind(t *testing.T, test func(t *testing.T, kind string)) {
	for _, kind := range []string{config.LogBolt, config.LogWAL} {
		t.Run(kind, func(t *testing.T) { test(t, kind) })
	}
}

func newID() (id [16]byte) {
	rand.Read(id[:])
	return id
}

// stallAfter exceeds the duration of a write on a busy host.
const stallAfter = 10 * time.Second

func openTestLog(t *testing.T, kind string, keep, safe uint64) *Store {
	t.Helper()
	return openTestLogIn(t, t.TempDir(), kind, keep, safe)
}

// openTestLogIn opens the log in a directory. It always keeps the given number of entries, and
// those after safe.
func openTestLogIn(t *testing.T, dir, kind string, keep, safe uint64) *Store {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	st, err := Open(ctx, Options{
		Dir: dir, Kind: kind, KeepEntries: keep, StallAfter: stallAfter,
		Log: slog.New(slog.DiscardHandler), Safe: func() uint64 { return safe },
	})
	require.NoError(t, err)
	t.Cleanup(func() { st.Close() })
	if _, there := st.ID(); !there {
		require.NoError(t, st.SetID(newID()))
	}
	return st
}

func fill(t *testing.T, st *Store, from, to uint64) {
	t.Helper()
	data, err := (&record.Entry{Level: 1}).AppendBinary(nil)
	require.NoError(t, err)
	var list []*raft.Log
	for i := from; i <= to; i++ {
		list = append(list, &raft.Log{Index: i, Term: 1, Data: data})
	}
	require.NoError(t, st.StoreLogs(list))
}

// The last entry of the checkpoint is known by its term and never sent to other nodes.
func TestPlaceholderForLastCheckpointEntry(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		st := openTestLog(t, kind, 0, 0)
		st.options.Snapshot = func() (uint64, uint64) { return 3, 7 }
		fill(t, st, 4, 5)

		var e raft.Log
		require.NoError(t, st.GetLog(3, &e))
		require.EqualValues(t, 3, e.Index)
		require.EqualValues(t, 7, e.Term)

		assert.ErrorIs(t, st.GetLog(2, new(raft.Log)), raft.ErrLogNotFound, "previous entry")
		assert.ErrorIs(t, CheckSendable(&e), raft.ErrLogNotFound)
	})
}

// Early is called before the entries are written, even if the write then fails. A follower may have
// received them, so the outcome of the changes is unknown.
func TestEarlyIsCalledBeforeWriting(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, kind string) {
		st := openTestLog(t, kind, 0, 0)
		fill(t, st, 1, 3)
		calls := 0
		written := false

		st.Early = func(last End, entries []*raft.Log) {
			assert.Equal(t, End{Index: 3, Term: 1}, last)
			assert.Len(t, entries, 1)
			assert.False(t, written)
			calls++
		}

		st.LogStore = &observedLog{LogStore: fullDiskLog{st.entries}, onStore: func() { written = true }}
		require.Error(t, st.StoreLog(&raft.Log{Index: 4, Term: 1}))

		assert.Equal(t, 1, calls)
		assert.True(t, written)
	})
}
