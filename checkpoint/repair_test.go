package checkpoint

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/view"
)

// flipBit changes the address of a.zone.test in the tree, in the index of names, or in both.
func (f *testFSM) flipBit(t *testing.T, inTree, inIndex bool) {
	t.Helper()
	state := view.StateOf(f.store.View())
	key := record.MustName("a.zone.test.").Key()
	zone, _ := state.Names.Zone(key)
	entry, _ := state.Names.Find(zone.ID, key)
	indexed, _ := entry.Get(record.TypeA)
	stored := storetest.SetInTree(f.store.View(), zone.ID, key, record.TypeA)

	if inTree {
		stored[len(stored)-1] ^= 2
	}
	if inIndex {
		indexed[len(indexed)-1] ^= 2
	}
}

func checksum(t *testing.T, state record.FrozenState) (sum uint64, isDamaged bool) {
	t.Helper()
	sum, isDamaged, err := state.Checksum(t.Context())
	require.NoError(t, err)
	return sum, isDamaged
}

// additions returns entries that each add a name.
func additions(t *testing.T, first, last uint64) (logs []*raft.Log) {
	for i := first; i <= last; i++ {
		logs = append(logs, command(t, i, Level, storetest.Add(t, fmt.Sprintf("h%d.zone.test. 60 A 192.0.2.1", i))))
	}
	return logs
}

func TestNodeFindsDamageInItsOwnMemory(t *testing.T) {
	tests := []struct {
		where           string
		inTree, inIndex bool
		isRewritten     bool
	}{
		{where: "nowhere", inTree: false},
		{where: "nowhere, and a new file", inTree: false, isRewritten: true},
		{where: "tree", inTree: true},
		{where: "index", inTree: false, inIndex: true},
		{where: "both", inTree: true, inIndex: true},
		{where: "both, and a new file", inTree: true, inIndex: true, isRewritten: true},
	}

	for _, tt := range tests {
		t.Run(tt.where, func(t *testing.T) {
			f := newTestFSM(t, Options{})
			f.fill(t)
			require.NoError(t, f.Checkpoint())
			f.flipBit(t, tt.inTree, tt.inIndex)
			if tt.isRewritten {
				require.True(t, f.rewrite(errors.New("test")), "the rewrite failed")
			}

			sum, isDamaged := checksum(t, f.store.Freeze())
			assert.Equal(t, tt.inTree || tt.inIndex, isDamaged)

			_, snapshot, err := f.Snapshots().Open(ownID)
			if isDamaged {
				assert.Error(t, err, "damaged data is offered as a snapshot")
				return
			}
			require.NoError(t, err)
			assert.NoError(t, snapshot.Close())
			assert.Equal(t, f.store.Durable().Sum, sum)
		})
	}
}

func TestDamageThatReachedTheFileOutlastsARestart(t *testing.T) {
	f := newTestFSM(t, Options{})
	f.fill(t)
	require.NoError(t, f.Checkpoint())
	f.flipBit(t, true, true)
	f.ApplyBatch([]*raft.Log{command(t, 4, Level, storetest.Add(t, "a.zone.test. 60 A 192.0.2.9"))})

	_, isDamaged := checksum(t, f.store.Freeze())
	assert.True(t, isDamaged, "a later change of the RRset hides the damage")

	require.NoError(t, f.Close())
	require.NoError(t, f.verifyFile())
	content, err := os.ReadFile(f.store.Path)
	require.NoError(t, errors.Join(err, os.WriteFile(f.store.Path+".copy", content, 0o600)))

	// The node restarts.
	reopened := storetest.Reopen(t, f.store.Path+".copy")
	restarted, err := New(reopened, Options{Dir: f.dir})
	require.NoError(t, err)
	defer restarted.Close()

	_, isDamaged = checksum(t, reopened.Freeze())
	isInDoubt, mark := restarted.DataInDoubt()
	assert.True(t, isDamaged)
	assert.True(t, isInDoubt)
	require.NotEmpty(t, mark)

	// Only a repair ends the doubt.
	source := newTestFSM(t, Options{})
	source.fill(t)
	source.ApplyBatch([]*raft.Log{command(t, 4, Level, storetest.Add(t, "a.zone.test. 60 A 192.0.2.9"))})
	state := source.store.Freeze()
	sum, _ := checksum(t, state)
	exported, err := state.Export()
	require.NoError(t, err)
	defer exported.Close()

	require.NoError(t, restarted.Repair(t.Context(), exported, sum, raft.NewInmemStore(), func(string) error { return nil }))
	isInDoubt, _ = restarted.DataInDoubt()
	assert.False(t, isInDoubt)
	assert.NoFileExists(t, mark)
}

func TestStateAtAnIndexDoesNotDependOnBatches(t *testing.T) {
	exact := newTestFSM(t, Options{})
	batched := newTestFSM(t, Options{})
	exact.fill(t)
	batched.fill(t)
	exact.ApplyBatch(additions(t, 4, 7))

	from, _, err := exact.RecordStates(t.Context(), 5)
	require.NoError(t, err)
	require.EqualValues(t, 7, from)

	from, _, err = batched.RecordStates(t.Context(), 5)
	require.NoError(t, err)
	require.EqualValues(t, 5, from)

	results := batched.ApplyBatch(additions(t, 4, 12))
	require.Len(t, results, 9, "results of a recorded batch")
	require.NotNil(t, results[8])

	var sums []uint64
	for _, f := range []*testFSM{exact, batched} {
		state, err := f.TakeState(t.Context(), 7)
		require.NoError(t, err)
		sum, isDamaged := checksum(t, state)
		assert.False(t, isDamaged, "a state without a checkpoint counts as damaged")
		sums = append(sums, sum)
	}

	latest, _ := checksum(t, batched.store.Freeze())
	assert.Equal(t, sums[0], sums[1], "the states at index 7")
	assert.NotEqual(t, latest, sums[1])

	_, err = batched.TakeState(t.Context(), 8)
	assert.Error(t, err, "the recording has not ended")
}

func TestRepairEndsAtTheOwnIndexOrChangesNothing(t *testing.T) {
	later := append(additions(t, 4, 99), &raft.Log{Type: raft.LogNoop, Index: 100, Term: 1}, configuration(101, "a", "b"))
	removal := storetest.Add(t, "a.zone.test. 60 A 192.0.2.1") // the damaged node lacks it
	tests := []struct {
		rule, wantErr string
		sumError      uint64
		logFrom       int
		last          []record.Op
		keepFailure   error
	}{
		{rule: "later entries are applied"},
		{rule: "not the data of the majority", sumError: 1, wantErr: "differs from that of the majority"},
		{rule: "the log was trimmed", logFrom: 1, wantErr: "read log entry 4"},
		{rule: "the damage has affected a result", last: removal, wantErr: "other results"},
		{rule: "the old store cannot be saved", keepFailure: errors.New("no space"), wantErr: "no space"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			source := newTestFSM(t, Options{})
			damaged := newTestFSM(t, Options{})
			source.fill(t)
			damaged.fill(t)
			damaged.flipBit(t, true, true)
			state := source.store.Freeze()
			sum, _ := checksum(t, state)
			exported, err := state.Export()
			require.NoError(t, err)
			defer exported.Close()

			entries := later[:len(later):len(later)]
			if tt.last != nil {
				entries = append(entries, command(t, 102, Level, tt.last))
			}

			source.ApplyBatch(entries)
			damaged.ApplyBatch(entries)
			logs := raft.NewInmemStore()
			require.NoError(t, logs.StoreLogs(entries[tt.logFrom:]))

			want := digest(damaged.store.Store)
			kept := ""

			err = damaged.Repair(t.Context(), exported, sum+tt.sumError, logs, func(path string) error {
				kept = path
				return tt.keepFailure
			})

			if tt.wantErr == "" {
				require.NoError(t, err)
				want = digest(source.store.Store)
				assert.Equal(t, damaged.store.Path, kept)
				assert.EqualValues(t, 101, damaged.Durable())
				assert.EqualValues(t, 101, damaged.store.Durable().ConfigIndex)
			} else {
				assert.ErrorContains(t, err, tt.wantErr)
			}

			assert.Equal(t, want, digest(damaged.store.Store))
			assert.Equal(t, source.Applied(), damaged.Applied())
			assert.Empty(t, damaged.receivedFiles(t))
		})
	}
}
