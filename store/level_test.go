package store

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// The state keeps the highest feature level of all entries, across checkpoints, restarts and snapshots.
// It never decreases.
func TestLevelStaysWithTheState(t *testing.T) {
	s := open(t)
	encoded := encode(t, record.Change{Ops: []record.Op{record.SetSettingOp(record.SettingLevel, []byte{0, 1})}})

	for i, level := range []uint16{1, 7, 2} {
		s.Apply([]Entry{{Index: uint64(i + 1), Term: 1, Level: level, Changes: [][]byte{encoded}}})
	}
	assert.EqualValues(t, 7, s.Current().Level, "in memory")

	require.NoError(t, s.Checkpoint(LogPosition{}))
	require.NoError(t, s.Close())
	meta, err := Verify(s.path)
	require.NoError(t, err)
	assert.EqualValues(t, 7, meta.Level, "in the file")

	other := open(t)
	require.NoError(t, other.Replace(s.path))
	assert.EqualValues(t, 7, other.Current().Level, "after a snapshot")
}
