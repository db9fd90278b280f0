package nodes_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// zeroPages overwrites pages of a file with zeros, as a failing disk might.
func zeroPages(t *testing.T, path string, pages ...int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	defer f.Close()
	for _, p := range pages {
		_, err := f.WriteAt(make([]byte, os.Getpagesize()), p*int64(os.Getpagesize()))
		require.NoError(t, err)
	}
}

// A damaged log does not crash a node. In a cluster of three, the node moves the log to quarantine
// and is admitted again.
func TestDamagedLog(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	node := c.Nodes[(LeaderIndex(t, c)+1)%3]
	for _, line := range []string{"ADD: one.zone.test A 192.0.2.1", "ADD: two.zone.test A 192.0.2.2"} {
		WantLine(t, node, line, "OK")
	}
	_, err := node.Stop()
	require.NoError(t, err)
	zeroPages(t, filepath.Join(node.DataDir, "raft.db"), 2, 3, 4, 5, 6, 7)
	require.NoError(t, node.Start())
	WaitData(t, node, "two.zone.test.", dns.TypeA, "192.0.2.2")
	waitWritable(t, node, "ADD: three.zone.test A 192.0.2.3")
	assert.True(t, Logs(node, "file moved to quarantine"), "the quarantine is not logged:\n%s", Tail(node.Log(), 2000))
	quarantined, err := filepath.Glob(filepath.Join(node.DataDir, "quarantine", "raft.db-*"))
	require.NoError(t, err, "quarantined files")
	assert.Len(t, quarantined, 1, "quarantined files")
}

// corruptSilently overwrites bytes of a file and keeps its modification time, like bit rot. A start
// after a clean stop does not verify such a file in advance.
func corruptSilently(t *testing.T, path string, offset int64, data []byte) {
	t.Helper()
	info, err := os.Stat(path)
	require.NoError(t, err)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	_, err = f.WriteAt(data, offset)
	require.NoError(t, errors.Join(err, f.Close()))
	require.NoError(t, os.Chtimes(path, info.ModTime(), info.ModTime()))
}

func TestSilentCorruptionWhileStopped(t *testing.T) {
	t.Parallel()
	segment := filepath.Join("raft.wal", "0000000000000001.seg")
	tests := []struct {
		rule, file string
		nodes      int
		data       []byte
	}{
		{rule: "a segment of a node of three", file: segment, nodes: 3, data: []byte{0xff}},
		{rule: "the file with terms and votes", file: "raft.db", nodes: 3, data: make([]byte, 16<<10)},
		{rule: "one of its meta pages", file: "raft.db", nodes: 3, data: []byte{0xff}},
		{rule: "a segment of the only node", file: segment, nodes: 1, data: []byte{0xff}},
		{rule: "the store of the only node", file: "store.db", nodes: 1},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := StartCluster(t, tt.nodes, map[string]any{"log_store": "wal"})
			node := c.Nodes[0]
			WantLine(t, node, "ADD: one.zone.test A 192.0.2.1", "OK")
			_, err := node.Stop()
			require.NoError(t, err)

			offset := int64(20)
			if tt.data == nil { // within a record
				b, err := os.ReadFile(filepath.Join(node.DataDir, tt.file))
				require.NoError(t, err)
				offset = int64(bytes.LastIndex(b, []byte{192, 0, 2, 1}))
				tt.data = []byte{193}
			}

			corruptSilently(t, filepath.Join(node.DataDir, tt.file), offset, tt.data)
			err = node.Start()
			if tt.nodes > 1 {
				require.NoError(t, err)
				waitWritable(t, node, "ADD: two.zone.test A 192.0.2.2")

				WaitData(t, node, "one.zone.test.", dns.TypeA, "192.0.2.1")
				return
			}

			testenv.Until(t, "the node exits", func() bool { return !node.Running() })
			log := node.Log()
			assert.Contains(t, log, "this is the only node of its cluster", "unexpected log")
			assert.Contains(t, log, "eider restore")
			assert.NotContains(t, log, "goroutine ")
		})
	}
}

// A single node serves all changes before a corrupt log entry. It refuses new changes, because no
// other node can supply the entry.
func TestCorruptEntryOnSingleNode(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"log_store": "wal"})
	node := c.Nodes[0]
	written := func() int64 {
		b, err := os.ReadFile(filepath.Join(node.DataDir, "raft.wal", "0000000000000001.seg"))
		require.NoError(t, err)
		return int64(len(bytes.TrimRight(b, "\x00")))
	}
	WantLine(t, node, "ADD: first.zone.test A 192.0.2.1", "OK")
	offset := written()
	WantLine(t, node, "ADD: second.zone.test A 192.0.2.2", "OK")
	end := written()
	WantLine(t, node, "ADD: third.zone.test A 192.0.2.3", "OK")
	node.Kill()
	corruptSilently(t, filepath.Join(node.DataDir, "raft.wal", "0000000000000001.seg"), (offset+end)/2, []byte{0xff, 0, 0xff})
	require.NoError(t, node.Start())
	WaitData(t, node, "first.zone.test.", dns.TypeA, "192.0.2.1")
	response, err := node.Line("ADD: fourth.zone.test A 192.0.2.4")
	require.NoError(t, err, "response to a change")
	assert.Contains(t, response, "eider restore", "response to a change")
}

func TestDamagedFilesOnSingleNode(t *testing.T) {
	t.Parallel()
	tests := []struct {
		rule, file string
		damage     func(t *testing.T, path string)
		wantLog    string // empty if the node starts
	}{
		{
			rule:    "a log with zeroed pages",
			file:    "raft.db",
			damage:  func(t *testing.T, path string) { zeroPages(t, path, 2, 3, 4, 5, 6, 7) },
			wantLog: "if you move it away, the node continues from its checkpoint",
		},
		{
			rule:    "a truncated log",
			file:    "raft.db",
			damage:  func(t *testing.T, path string) { require.NoError(t, os.Truncate(path, 8192)) },
			wantLog: "only node of its cluster",
		},
		{
			rule:    "a truncated store",
			file:    "store.db",
			damage:  func(t *testing.T, path string) { require.NoError(t, os.Truncate(path, 8192)) },
			wantLog: "move store.db away",
		},
		{rule: "no store", file: "store.db", damage: func(t *testing.T, path string) { require.NoError(t, os.Remove(path)) }, wantLog: ""},
		{rule: "no log", file: "raft.db", damage: func(t *testing.T, path string) { require.NoError(t, os.Remove(path)) }, wantLog: ""},
		{
			rule:    "an empty log",
			file:    "raft.db",
			damage:  func(t *testing.T, path string) { require.NoError(t, os.Truncate(path, 0)) },
			wantLog: "if you move it away, the node continues from its checkpoint",
		},
		{rule: "no commit hint", file: "commit-hint", damage: func(t *testing.T, path string) {
			require.NoError(t, os.Remove(path))
		}, wantLog: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := StartCluster(t, 1, nil)
			node := c.Nodes[0]
			WantLine(t, node, "ADD: one.zone.test A 192.0.2.1", "OK")
			_, err := node.Stop()
			require.NoError(t, err)

			path := filepath.Join(node.DataDir, tt.file)
			tt.damage(t, path)
			if tt.wantLog != "" {
				if err := node.Start(); err == nil {
					testenv.Until(t, "the node exits", func() bool { return !node.Running() })
				}
				log := node.Log()
				assert.Contains(t, log, tt.wantLog)
				assert.NotContains(t, log, "goroutine ")
				assert.Equal(t, 1, strings.Count(node.Log(), "with a new data directory and the same secret_file"),
					"want the steps of a restore once:\n%s", Tail(log, 1500))

				require.NoError(t, os.Remove(path))
			}

			require.NoError(t, node.Start())
			LeaderIndex(t, c)
			WantLine(t, node, "ADD: two.zone.test A 192.0.2.2", "OK")
			WaitData(t, node, "one.zone.test.", dns.TypeA, "192.0.2.1")
		})
	}
}

// A node refuses a store that was copied from another cluster. Otherwise it would silently and
// permanently diverge from the other nodes.
func TestForeignStore(t *testing.T) {
	t.Parallel()
	here := StartCluster(t, 1, map[string]any{"cluster": "here"})
	there := StartCluster(t, 1, map[string]any{"cluster": "there"})
	for _, c := range []*eidertest.Cluster{here, there} {
		_, err := c.Nodes[0].Stop()
		require.NoError(t, err)
	}
	own := filepath.Join(here.Nodes[0].DataDir, "store.db")
	b, err := os.ReadFile(own)
	require.NoError(t, err)
	foreign, err := os.ReadFile(filepath.Join(there.Nodes[0].DataDir, "store.db"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(own, foreign, 0o600))
	_ = here.Nodes[0].Start() // the node may already have exited
	testenv.Until(t, "the node exits", func() bool { return !here.Nodes[0].Running() })
	assert.Contains(t, here.Nodes[0].Log(), "belongs to cluster")
	require.NoError(t, os.WriteFile(own, b, 0o600))
	for _, c := range []*eidertest.Cluster{here, there} {
		require.NoError(t, c.Nodes[0].Start())
		LeaderIndex(t, c)
		WantLine(t, c.Nodes[0], "ADD: two.zone.test A 192.0.2.2", "OK")
	}
}
