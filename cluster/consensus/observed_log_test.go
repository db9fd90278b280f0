package consensus_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

// A node that starts alone has verified its log, and Raft reads it again once there is a leader.
func TestEntryThatRotsAfterTheStartIsNotApplied(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{config.LogWAL, config.LogBolt} {
		runInVirtualTime(t, kind, func(t *testing.T) {
			c := startCluster(t, clustertest.Options{LogStore: kind})
			change := newChange()
			if _, err := c.Node(0).Propose(t.Context(), []record.Change{change}); err != nil {
				t.Fatal(err)
			}
			propose(t, c.Node(0), 1)
			c.WaitEqual()
			for i := range 3 {
				c.Kill(i)
			}
			c.Restart(0)
			waitStatus(c, 0, "Raft runs", func(st consensus.Status) bool { return st.Term > 0 })
			files := raftlog.Files(c.Dir(0))
			rot(t, files[len(files)-1], change.ID[:])
			c.Restart(1)
			c.Restart(2)
			waitStatus(c, 0, "the log is replaced", func(st consensus.Status) bool { return len(st.Quarantined) > 0 && st.Voter })
			propose(t, c.Node(0), 1)
		})
	}
}

// rot damages each copy of some bytes in a file. In segments, which are scrambled, it damages the
// second half of the data.
func rot(t *testing.T, path string, data []byte) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	damaged := bytes.ReplaceAll(content, data, make([]byte, len(data)))
	if bytes.Equal(damaged, content) {
		damaged = bytes.TrimRight(damaged, "\x00")
		for i := len(damaged) / 2; i < len(damaged); i++ {
			damaged[i] ^= 1
		}
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(damaged); err != nil {
		t.Fatal(err)
	}
}
