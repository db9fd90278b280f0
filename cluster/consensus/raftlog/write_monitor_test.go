package raftlog

import (
	"io/fs"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
)

func TestFailedAppendIsReported(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		st := openTestLog(t, kind, 0, 0)
		st.Close()
		require.Error(t, st.StoreLog(&raft.Log{Index: 1}), "appended to a closed log")
		select {
		case <-st.Failed:
		default:
			assert.Fail(t, "the error was not reported")
		}
		assert.True(t, st.Degraded(), "not degraded")
	})
}

// A disk may also stall in a write of the commit hint. Since applying entries waits for it, nothing
// more is committed.
func TestStalledHintWrite(t *testing.T) {
	st := openTestLog(t, config.LogBolt, 0, 0)
	h, err := OpenHint(t.TempDir(), newID())
	require.NoError(t, err)
	defer h.Close()

	st.Hint = h
	_, _, hangs := st.Hanging()
	assert.False(t, hangs, "without a write")

	h.writeStart.Store(time.Now().Add(-time.Minute).UnixNano())
	file, _, _ := st.Hanging()
	assert.Equal(t, HintFile, file)
	assert.True(t, st.Stalled())
	assert.True(t, st.Degraded())

	require.NoError(t, h.Write(1))
	assert.False(t, st.Stalled(), "after the write")
}

// The cache must preserve errors about a full disk, since they trigger the removal of quarantined
// files.
func TestFullDiskIsReported(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		st := openTestLog(t, kind, 0, 0)
		st.LogStore = newCachedLog(fullDiskLog{st.entries})
		assert.ErrorIs(t, st.StoreLog(&raft.Log{Index: 1, Term: 1}), syscall.ENOSPC, "append")
		assert.ErrorIs(t, <-st.Failed, syscall.ENOSPC, "reported error")
	})
}

type fullDiskLog struct{ raft.LogStore }

func (fullDiskLog) StoreLogs([]*raft.Log) error {
	return &fs.PathError{Op: "write", Path: File, Err: syscall.ENOSPC}
}

// observedLog calls a function before each write and deletion.
type observedLog struct {
	raft.LogStore
	onStore  func()
	onDelete func(low, high uint64)
}

func (ol *observedLog) StoreLogs(l []*raft.Log) error {
	ol.onStore()
	return ol.LogStore.StoreLogs(l)
}

func (ol *observedLog) DeleteRange(low, high uint64) error {
	ol.onDelete(low, high)
	return ol.LogStore.DeleteRange(low, high)
}

// Appends wait while a prefix is deleted, so it is deleted in batches. Hanging returns the file
// whose write is stalled.
func TestDeletionInBatchesAndStalledFile(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, kind string) {
		st := openTestLog(t, kind, 0, 1<<60)
		fill(t, st, 1, 3*deleteBatch)
		maxBatch := uint64(0)
		stalled := ""
		st.LogStore = &observedLog{st.LogStore, func() {
			start := st.writeStart.Swap(time.Now().Add(-time.Minute).UnixNano())
			stalled, _, _ = st.Hanging()
			st.writeStart.Store(start)
		}, func(low, high uint64) { maxBatch = max(maxBatch, high-low+1) }}
		require.NoError(t, st.DeleteRange(1, 3*deleteBatch-10))
		assert.EqualValues(t, deleteBatch, maxBatch)
		fill(t, st, 3*deleteBatch+1, 3*deleteBatch+1)
		want := map[string]string{config.LogBolt: File, config.LogWAL: SegmentsDir}[kind]
		assert.Equal(t, want, stalled, "during a stalled append")
		require.NoError(t, st.SetUint64([]byte(KeyCurrentTerm), 2))
		assert.Equal(t, File, st.Target())
	})
}
