package raftlog

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/record"
)

// Raft panics if an entry after the checkpoint is missing.
func TestGapIsFound(t *testing.T) {
	st := openTestLog(t, config.LogBolt, 0, 0)
	fill(t, st, 1, 10)
	fill(t, st, 15, 20)
	for after, want := range map[uint64]uint64{0: 11, 9: 11, 12: 13, 14: 0, 20: 0} {
		got, err := st.Gap(after)
		require.NoError(t, err, "after %d", after)
		assert.Equal(t, want, got, "after %d", after)
	}
}

// The leader must not send a damaged entry, since the state machines of all other nodes would stop.
func TestDamagedEntryIsNotSent(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		st := openTestLog(t, kind, 0, 0)
		fill(t, st, 1, 3)
		data, err := (&record.Entry{Level: 1}).AppendBinary(nil)
		require.NoError(t, err)
		data[len(data)-1] ^= 1
		damaged := &raft.Log{Index: 4, Term: 1, Data: data}
		require.NoError(t, st.StoreLog(damaged))
		at, err := st.Gap(0)
		assert.ErrorIs(t, err, record.ErrEncoding, "the damage was not detected: %d", at)
		assert.ErrorIs(t, CheckSendable(damaged), record.ErrEncoding, "the entry is sendable")
	})
}

// Damaged entries are deleted if the checkpoint includes them. Nodes that need them receive a
// snapshot instead.
func TestDropDamaged(t *testing.T) {
	st := openTestLog(t, config.LogBolt, 0, 0)
	fill(t, st, 1, 10)
	require.NoError(t, st.bolt.StoreLog(&raft.Log{Index: 4, Term: 1, Type: raft.LogCommand, Data: []byte("rotten")}))
	require.NoError(t, st.DropDamaged(3))
	first, err := st.FirstIndex()
	assert.EqualValues(t, 1, first)
	assert.NoError(t, err)
	require.NoError(t, st.DropDamaged(6))
	first, err = st.FirstIndex()
	assert.EqualValues(t, 5, first)
	assert.NoError(t, err)
	at, err := st.Gap(4)
	assert.Zero(t, at, "remaining entries")
	assert.NoError(t, err, "remaining entries")
}

// The term of an entry is only protected by the terms of its neighbors.
func TestDamagedTermIsFound(t *testing.T) {
	t.Parallel()
	for _, term := range []uint64{1, 9} {
		st := openTestLog(t, config.LogBolt, 0, 0)
		require.NoError(t, st.SetUint64([]byte(KeyCurrentTerm), 4))
		for i, at := range []uint64{3, 3, term, 3} {
			require.NoError(t, st.bolt.StoreLog(&raft.Log{Index: uint64(i + 1), Term: at, Type: raft.LogNoop, AppendedAt: time.Unix(1, 0)}))
		}
		at, err := st.Gap(0)
		assert.Error(t, err, "accepted term %d between entries with term 3: %d", term, at)
	}
}

// The limit of the log's size also applies after a restart.
func TestSizeAfterRestart(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, kind string) {
		dir := t.TempDir()
		st := openTestLogIn(t, dir, kind, 0, 0)
		fill(t, st, 1, 100)
		want := st.size.Load()
		require.NotZero(t, want)
		require.NoError(t, st.Close())

		for _, durable := range []uint64{0, 40, 100} {
			st = openTestLogIn(t, dir, kind, 0, 0)
			require.NoError(t, st.DropDamaged(durable))
			at, err := st.Gap(durable)
			require.NoError(t, err)
			require.Zero(t, at)

			const maxPadding = 8 * 100 // in segments
			got := st.size.Load()
			assert.GreaterOrEqual(t, got, want, "checkpoint at %d", durable)
			assert.LessOrEqual(t, got, want+maxPadding, "checkpoint at %d", durable)

			require.NoError(t, st.Close())
		}
	})
}
