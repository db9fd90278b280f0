package consensus

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// After a clean shutdown, damage is only found when the log is opened. The log is then replaced.
func TestLogWithDamagedSegmentListIsReplaced(t *testing.T) {
	dir := t.TempDir()
	c := config.Default()
	c.Nodes = []config.Node{
		{ID: "0", RaftLoc: "127.0.0.1:1000", Voter: true, LogStore: config.LogWAL},
		{ID: "1", RaftLoc: "127.0.0.1:1001", Voter: true},
	}
	n := &Node{resources: resources{
		id: "0", dir: dir, raftDir: dir, config: c, snaps: raft.NewDiscardSnapshotStore(), self: c.Nodes[0],
		log: slog.New(slog.DiscardHandler),
	}}
	n.connectParts()
	var err error
	n.identity, err = datadir.OpenIdentity(dir, dir, "0", c)
	require.NoError(t, err)
	logs := openLog(t, dir, config.LogWAL)
	logID := datadir.NewToken()
	require.NoError(t, logs.SetID(logID))
	require.NoError(t, logs.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}))
	require.NoError(t, logs.Close())

	path := filepath.Join(dir, raftlog.File)
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	for at := bytes.Index(b, logID[:]); at >= 0; at = bytes.Index(b, logID[:]) { // the list starts with the ID
		b[at] ^= 1
	}
	require.NoError(t, os.WriteFile(path, b, 0o600))
	r, err := n.logFiles.replaceDamaged(n.openLog())
	require.NoError(t, err)
	defer r.close()
	assert.Len(t, n.state.quarantined, 2, "quarantined files")
}

// openLog opens the log of a stopped node. kind is the storage of new entries.
func openLog(t *testing.T, dir, kind string) *raftlog.Store {
	t.Helper()
	st, err := raftlog.Open(t.Context(), raftlog.Options{
		Dir: dir, Kind: kind, KeepEntries: DefaultKeepEntries, StallAfter: DefaultStallAfter, Log: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	return st
}
