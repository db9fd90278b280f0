package dbfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/util/disk/disktest"
)

// testFile is a map that a test writes and checkpoints. Its keys belong to no content.
type testFile struct {
	*File
	btree.Tree
	index uint64
}

func openTestFile(t *testing.T, o Options) *testFile {
	t.Helper()
	o.Check = func(_, _ []byte) error { return nil }
	o.InUse = func(*btree.Node) map[uint32]bool { return nil }
	f, err := Open(filepath.Join(t.TempDir(), "store.db"), o)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, f.Close()) })

	m, _, err := f.Load(t.Context(), func(_, _ []byte) {})
	require.NoError(t, err)
	return &testFile{File: f, Tree: m}
}

// state returns the current map at the next index.
func (f *testFile) state() State {
	f.index++
	return State{Root: f.Freeze(), Entries: f.Entries, At: Meta{Index: f.index}}
}

func (f *testFile) checkpoint() error {
	_, err := f.Checkpoint(f.state())
	return err
}

func (f *testFile) checkContent(t *testing.T, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	_, _, err := f.read(t.Context(), f.db.Load(), func(key, val []byte) { got[string(key)] = string(val) })
	require.NoError(t, err)
	assert.Equal(t, want, got)
}

// A commit whose last sync fails may reach the file anyway. The next checkpoint must detect this, since
// it only knows the earlier state: a key that the failed commit added, and that was deleted later,
// would remain forever.
func TestCheckpointDetectsFailedCommitThatReachedDisk(t *testing.T) {
	f := openTestFile(t, Options{})
	require.NoError(t, f.checkpoint())

	// A commit reaches the file, and is then forgotten as if it had failed.
	checkpointed := f.checkpointed
	sum := f.sum
	durable := f.durable.Load()
	f.Put([]byte("S1"), []byte("gone soon"))
	require.NoError(t, f.checkpoint())
	f.checkpointed = checkpointed
	f.sum = sum
	f.durable.Store(durable)

	f.Delete([]byte("S1"))
	f.Put([]byte("S2"), []byte("stays"))
	require.ErrorIs(t, f.checkpoint(), ErrDamaged, "next fold")

	require.NoError(t, f.Rewrite(f.state(), func(string) {}))
	assert.NoError(t, f.checkpoint(), "fold after the rewrite")
	f.checkContent(t, map[string]string{"S2": "stays"})
}

// The content of a replacement file, rewritten or received from another node, is only durable once
// the rename is.
func TestReplacementIsDurableAfterDirectorySync(t *testing.T) {
	sent := openTestFile(t, Options{})
	sent.index = 100
	sent.Put([]byte("S"), []byte("sent"))
	require.NoError(t, sent.checkpoint())

	tests := []struct {
		rule      string
		replace   func(t *testing.T, f *testFile) error
		wantIndex uint64
	}{
		{rule: "rewritten", replace: func(_ *testing.T, f *testFile) error { return f.Rewrite(f.state(), func(string) {}) }, wantIndex: 2},
		{
			rule: "sent",
			replace: func(t *testing.T, f *testFile) error {
				copied, err := sent.Snapshot()
				require.NoError(t, err)
				defer copied.Close()

				received := f.path + "-received"
				require.NoError(t, os.Link(copied.Name(), received))
				if _, _, err := f.Replace(received, func(_, _ []byte) {}); err != nil {
					return err
				}
				return f.SyncName()
			},
			wantIndex: 101,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for n := 1; ; n++ { // until the sync of the directory fails
				d := new(disktest.Disk)
				f := openTestFile(t, Options{Disk: d})
				require.NoError(t, f.checkpoint())

				d.Arm(n, false)
				err := tt.replace(t, f)
				require.NotEmpty(t, d.Disarm(), "none of %d calls left a file without a durable name", n-1)
				if f.unsyncedRename == nil {
					continue
				}

				require.Error(t, err)
				assert.EqualValues(t, 1, f.Durable().Index, "before the directory is synced")

				require.NoError(t, f.SyncName())
				assert.Equal(t, tt.wantIndex, f.Durable().Index)
				return
			}
		})
	}
}
