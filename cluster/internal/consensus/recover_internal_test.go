package consensus

import (
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/raftlog"
)

// A node may be killed after installing a snapshot, but before removing its log, which ends
// earlier. If the other nodes are lost as well, the cluster must be recoverable from this disk.
func TestRecoverWithLogBehindCheckpoint(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{config.LogBolt, config.LogWAL} {
		t.Run(kind, func(t *testing.T) {
			dir := t.TempDir()
			c := config.Default()
			c.Nodes = nil
			var conf raft.Configuration
			for _, id := range []string{"0", "1", "2"} {
				n := config.Node{ID: id, RaftLoc: "127.0.0.1:" + id, Voter: true, LogStore: kind}
				c.Nodes = append(c.Nodes, n)
				conf.Servers = append(conf.Servers, newServer(id, n.RaftLoc, true))
			}
			s, err := datadir.OpenIdentity(dir, dir, "0", c)
			must(t, err)
			open := func() *raftlog.Store { return openLog(t, dir, kind) }
			l := open()
			id := datadir.NewToken()
			must(t, l.SetID(id))
			must(t, s.Change(func(i *datadir.Identity) { i.LogID, i.Admitted = id, true }))
			must(t, l.SetUint64([]byte(raftlog.KeyCurrentTerm), 1))
			for i := uint64(1); i <= 5; i++ {
				must(t, l.StoreLog(&raft.Log{Index: i, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(conf)}))
			}
			must(t, l.Close())
			must(t, RecoverDisk(dir, dir, datadir.Checkpoint{Index: 100, Term: 2, Configuration: raft.EncodeConfiguration(conf)},
				slog.New(slog.DiscardHandler)))
			l = open()
			defer l.Close()
			if first, last, err := raftlog.Span(l); err != nil || first != 101 || last != 102 {
				t.Errorf("the log has entries %d to %d, %v", first, last, err)
			}
		})
	}
}
