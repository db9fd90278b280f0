package datadir

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

func TestAnotherDirectoryIsOnlyUsedWithoutFilesOfANode(t *testing.T) {
	for name, isRefused := range map[string]bool{
		IdentityFile: true, StoreFile: true, raftlog.File: true, raftlog.SegmentsDir: true, "lost+found": false,
	} {
		for _, key := range []string{"data_dir", "raft_dir"} {
			t.Run(key+" with "+name, func(t *testing.T) {
				dirs := map[string]string{"data_dir": t.TempDir(), "raft_dir": t.TempDir()}
				c := testConfig(3)
				c.Nodes[0].RaftDir = dirs["raft_dir"]
				found, err := Inspect(dirs["data_dir"], "0", c, false, nil, StoreFacts{})
				require.NoError(t, err)
				dir := dirs[key]
				require.NoError(t, os.Rename(dir, dir+"-hidden"))
				require.NoError(t, os.Mkdir(dir, 0o700))
				for _, file := range []string{name, StoreFile} { // the second does not change the decision
					require.NoError(t, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
					err := found.CheckDirectories()
					require.Equal(t, isRefused, err != nil, "after %s", file)
				}
				require.NoError(t, os.Rename(dir, dir+"-unmounted"))
				require.NoError(t, os.Rename(dir+"-hidden", dir))
				require.NoError(t, found.CheckDirectories())
			})
		}
	}
}

func TestChangeNeverOverwritesAForeignIdentity(t *testing.T) {
	c := testConfig(3)
	log := slog.New(slog.DiscardHandler)
	dir := stoppedNode(t, "0", c)
	s, err := OpenIdentity(dir, dir, "0", c)
	require.NoError(t, err)
	s.Protect(newPathGuard(dir), log)
	require.NoError(t, os.Rename(filepath.Join(stoppedNode(t, "1", c), IdentityFile), s.Path))
	require.NoError(t, s.Change(func(i *Identity) { i.Epoch++ }))
	moved := s.Repair(log)
	require.Len(t, moved, 1)
	require.Equal(t, LeftBehindDir, filepath.Base(filepath.Dir(moved[0].To)))
	id, err := ReadIdentity(moved[0].To)
	assert.Equal(t, "1", id.ID, "kept %+v, %v", id, err)
}

func TestNewPeersReachANodeWhoseDirectoryIsHidden(t *testing.T) {
	c := testConfig(3)
	dir := stoppedNode(t, "0", c)
	s, err := OpenIdentity(dir, dir, "0", c)
	require.NoError(t, err)
	s.Protect(newPathGuard(dir), slog.New(slog.DiscardHandler))
	require.NoError(t, os.Rename(dir, dir+"-hidden"))
	require.NoError(t, os.Rename(stoppedNode(t, "1", c), dir))
	require.NoError(t, s.VerifyPeer("new", NewToken()))
	id, err := ReadIdentity(s.Path)
	assert.Equal(t, "1", id.ID, "the other directory has %+v, %v", id, err)
}

func TestInspectLeavesIntactFilesBehind(t *testing.T) {
	for _, tt := range []struct {
		file      string
		isForeign bool // otherwise damaged
	}{{IdentityFile, true}, {IdentityFile, false}, {raftlog.File, true}, {raftlog.File, false}} {
		c := testConfig(3)
		dir := stoppedNode(t, "0", c)
		require.NoError(t, os.Truncate(filepath.Join(dir, tt.file), 20))
		if tt.isForeign {
			require.NoError(t, os.Rename(filepath.Join(stoppedNode(t, "1", c), tt.file), filepath.Join(dir, tt.file)))
		}
		found, err := Inspect(dir, "0", c, false, nil, StoreFacts{})
		require.NoError(t, err)
		moved := movedUntilAdmission(t, found)
		assert.NotEmpty(t, moved, "%+v: no file was moved", tt)
		for _, a := range moved {
			isKept := filepath.Base(filepath.Dir(a.To)) == LeftBehindDir
			assert.Equal(t, tt.isForeign || a.File != tt.file, isKept, "%+v: moved to %s", tt, a.To)
		}
	}
}
