package nodes_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// `eider check` finds the problems that a start would find, reports their consequences and changes
// nothing.
func TestCheckDataDir(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	node := c.Nodes[(LeaderIndex(t, c)+1)%3]
	for _, line := range []string{"ADD: one.zone.test A 192.0.2.1", "ADD: two.zone.test A 192.0.2.2"} {
		WantLine(t, node, line, "OK")
	}

	t.Run("the directory of a running node is refused", func(t *testing.T) {
		out, err := c.Run("check", node.DataDir)
		require.Error(t, err, out)
		assert.Contains(t, out, "a node is running on it")
	})

	t.Run("a crash is no damage", func(t *testing.T) {
		node.Kill()
		out, err := c.Run("check", node.DataDir)
		require.NoError(t, err, out)
		assert.Contains(t, out, "the next start verifies all files first")
		assert.NotContains(t, out, "BAD")
	})

	require.NoError(t, node.Start())
	WaitData(t, node, "two.zone.test.", dns.TypeA, "192.0.2.2")
	WantLine(t, c.Nodes[LeaderIndex(t, c)], "ADD: three.zone.test A 192.0.2.3", "OK")
	RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config) // a node answers queries before it has read all its files
	_, err := node.Stop()
	require.NoError(t, err)
	before := fileDigests(t, node.DataDir)

	t.Run("a clean stop and the contents are reported", func(t *testing.T) {
		out, err := c.Run("check", node.DataDir)
		require.NoError(t, err, out)
		assert.Contains(t, out, "1 zone,")
		assert.Contains(t, out, "stopped cleanly")
		assert.Contains(t, out, "node "+node.ID+" of cluster")
	})

	other := c.Nodes[(LeaderIndex(t, c)+1)%3]
	if other == node {
		other = c.Nodes[(LeaderIndex(t, c)+2)%3]
	}
	_, err = other.Stop()
	require.NoError(t, err)

	tests := []struct {
		rule, file string
		damage     func(path string) error
		want       string
	}{
		{rule: "a flipped bit in the store", file: "store.db", damage: flipBit, want: "damaged"},
		{
			rule:   "a truncated store",
			file:   "store.db",
			damage: func(p string) error { return os.Truncate(p, 8192) },
			want:   "the next start moves it to quarantine; the node refuses queries",
		},
		{
			rule:   "a truncated log",
			file:   "raft.db",
			damage: func(p string) error { return os.Truncate(p, 8192) },
			want:   "as a non-voter until it has caught up",
		},
		{rule: "no log", file: "raft.db", damage: os.Remove, want: "its terms and votes are lost"},
		{
			rule:   "the log of another node",
			file:   "raft.db",
			damage: func(p string) error { return copyFile(filepath.Join(other.DataDir, "raft.db"), p) },
			want:   "it does not match this directory's identity.json",
		},
		{rule: "a missing store is harmless if the log is complete", file: "store.db", damage: os.Remove, want: ""},
		{rule: "no identity", file: "identity.json", damage: os.Remove, want: "the owner of the other files is unknown"},
		{rule: "a flipped bit in the identity", file: "identity.json", damage: flipBit, want: "BAD"},
		{rule: "a flipped bit in the commit hint", file: "commit-hint", damage: flipBit, want: "wrong checksum"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			path := filepath.Join(node.DataDir, tt.file)
			good, err := os.ReadFile(path)
			require.NoError(t, err)
			require.NoError(t, tt.damage(path))
			damaged := fileDigests(t, node.DataDir)

			out, err := c.Run("check", node.DataDir)
			assert.Equal(t, tt.want != "", err != nil, "check returned %v:\n%s", err, out)
			assert.Contains(t, out, tt.want)
			assert.NotContains(t, out, "goroutine ")
			assert.Equal(t, damaged, fileDigests(t, node.DataDir), "the check changed the data directory")

			require.NoError(t, os.WriteFile(path, good, 0o600))
		})
	}
	require.Equal(t, before, fileDigests(t, node.DataDir), "the data directory was not restored")

	require.NoError(t, node.Start())
	require.NoError(t, other.Start())
	LeaderIndex(t, c)
}

// flipBit flips a bit in a file. Database files may have free pages, so it damages every copy of a
// name in them.
func flipBit(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if filepath.Ext(path) == ".db" {
		b = bytes.ReplaceAll(b, []byte("\x04zone\x04test"), []byte("\x04zond\x04test"))
	} else {
		b[len(b)/2] ^= 4
	}
	return os.WriteFile(path, b, 0o600)
}

func copyFile(from, to string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, b, 0o600)
}

// fileDigests returns the names and digests of the files in a directory.
func fileDigests(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	list, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, e := range list {
		if e.Type().IsRegular() {
			b, err := os.ReadFile(filepath.Join(dir, e.Name()))
			require.NoError(t, err)
			fmt.Fprintf(&all, "%s %x\n", e.Name(), sha256.Sum256(b))
		}
	}
	return all.String()
}
