package consensus

import (
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// writeShortLog leaves the disk of one of three voters, with five entries. It returns their encoded configuration.
func writeShortLog(t *testing.T, dir, kind string) []byte {
	t.Helper()
	c := config.Default()
	c.Nodes = nil
	var conf raft.Configuration
	for _, id := range []string{"0", "1", "2"} {
		n := config.Node{ID: id, RaftLoc: "127.0.0.1:" + id, Voter: true, LogStore: kind}
		c.Nodes = append(c.Nodes, n)
		conf.Servers = append(conf.Servers, newServer(id, n.RaftLoc, true))
	}

	s, err := datadir.OpenIdentity(dir, dir, "0", c)
	require.NoError(t, err)
	st := openLog(t, dir, kind)
	id := datadir.NewToken()
	require.NoError(t, st.SetID(id))
	require.NoError(t, s.Change(func(i *datadir.Identity) {
		i.LogID = id
		i.Admitted = true
	}))

	require.NoError(t, st.SetUint64([]byte(raftlog.KeyCurrentTerm), 1))
	for i := uint64(1); i <= 5; i++ {
		require.NoError(t, st.StoreLog(&raft.Log{Index: i, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(conf)}))
	}
	require.NoError(t, st.Close())

	return raft.EncodeConfiguration(conf)
}

// A node may be killed after installing a snapshot, but before removing its log, which ends
// earlier. If the other nodes are lost as well, the cluster must be recoverable from this disk.
func TestRecoverWithLogBehindCheckpoint(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{config.LogBolt, config.LogWAL} {
		t.Run(kind, func(t *testing.T) {
			dir := t.TempDir()
			checkpoint := datadir.Checkpoint{Index: 100, Term: 2, Configuration: writeShortLog(t, dir, kind)}

			require.NoError(t, RecoverDisk(dir, dir, checkpoint, slog.New(slog.DiscardHandler)))

			st := openLog(t, dir, kind)
			defer st.Close()
			first, last, err := raftlog.Span(st)
			require.NoError(t, err)
			assert.EqualValues(t, 101, first)
			assert.EqualValues(t, 102, last)
		})
	}
}
