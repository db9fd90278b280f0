package raftlog

import (
	"bytes"
	"context"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/record"
)

func TestTermAndVoteWritesDuringShutdown(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		st := openTestLog(t, kind, 0, 0)
		st.Close()
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		st.ctx = ctx
		assert.NoError(t, st.SetUint64([]byte(KeyCurrentTerm), 5), "Raft panics on this error for a term")
		assert.Error(t, st.Set([]byte("LastVoteCand"), []byte("x")), "reported a vote as stored that is not on disk")
	})
}

// If a term could not be stored, no entries of that term are appended. The next start would not
// know for whom the node voted.
func TestNoEntriesWithoutStoredTerm(t *testing.T) {
	st := openTestLogIn(t, t.TempDir(), config.LogWAL, 0, 0)
	require.NoError(t, st.SetUint64([]byte(KeyCurrentTerm), 1))
	fill(t, st, 1, 10)
	require.NoError(t, st.bolt.Close()) // further writes fail
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	st.ctx = ctx
	require.NoError(t, st.SetUint64([]byte(KeyCurrentTerm), 9)) // Raft would panic on an error
	data, err := (&record.Entry{Level: 1}).AppendBinary(nil)
	require.NoError(t, err)
	assert.ErrorIs(t, st.StoreLogs([]*raft.Log{{Index: 11, Term: 9, Data: data}}), errTermNotStored)
}

// A flipped bit in the term or vote could lead to a second vote. Values of older releases without a
// checksum are accepted.
func TestTermAndVoteChecksums(t *testing.T) {
	t.Parallel()
	st := openTestLog(t, config.LogBolt, 0, 0)
	require.NoError(t, st.SetUint64([]byte(KeyCurrentTerm), 7))
	require.NoError(t, st.Set([]byte("LastVoteCand"), []byte("127.0.0.1:1")))

	t.Run("the values are read back", func(t *testing.T) {
		term, err := st.GetUint64([]byte(KeyCurrentTerm))
		assert.NoError(t, err)
		assert.EqualValues(t, 7, term)

		vote, err := st.Get([]byte("LastVoteCand"))
		assert.NoError(t, err)
		assert.Equal(t, "127.0.0.1:1", string(vote))
	})

	t.Run("an older release can read the term", func(t *testing.T) {
		term, err := st.bolt.store.GetUint64([]byte(KeyCurrentTerm))
		assert.NoError(t, err)
		assert.EqualValues(t, 7, term)
	})

	t.Run("each damaged byte is detected", func(t *testing.T) {
		raw, err := st.bolt.Get([]byte(KeyCurrentTerm))
		require.NoError(t, err)

		for i := range len(raw) {
			bad := bytes.Clone(raw)
			bad[i] ^= 4
			require.NoError(t, st.bolt.Set([]byte(KeyCurrentTerm), bad))
			_, err := st.GetUint64([]byte(KeyCurrentTerm))
			assert.Error(t, err, "byte %d damaged", i)
		}
	})

	t.Run("the term of an older release is accepted", func(t *testing.T) {
		require.NoError(t, st.bolt.store.SetUint64([]byte(KeyCurrentTerm), 6))

		term, err := st.GetUint64([]byte(KeyCurrentTerm))

		assert.NoError(t, err)
		assert.EqualValues(t, 6, term)
	})
}
