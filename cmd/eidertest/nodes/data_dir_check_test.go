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

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
	if out, err := c.Run("check", node.DataDir); err == nil || !strings.Contains(out, "a node is running on it") {
		t.Errorf("while the node runs: %v\n%s", err, out)
	}
	node.Kill()
	out, err := c.Run("check", node.DataDir)
	if err != nil || !strings.Contains(out, "the next start verifies all files first") || strings.Contains(out, "BAD") {
		t.Errorf("killed: %v\n%s", err, out)
	}
	Must(t, node.Start())
	WaitData(t, node, "two.zone.test.", dns.TypeA, "192.0.2.2")
	WantLine(t, c.Nodes[LeaderIndex(t, c)], "ADD: three.zone.test A 192.0.2.3", "OK")
	RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config) // a node answers queries before it has read all its files
	_, err = node.Stop()
	Must(t, err)
	before := fileDigests(t, node.DataDir)
	out, err = c.Run("check", node.DataDir)
	if err != nil || !strings.Contains(out, "1 zone,") || !strings.Contains(out, "stopped cleanly") ||
		!strings.Contains(out, "node "+node.ID+" of cluster") {
		t.Errorf("stopped: %v\n%s", err, out)
	}
	other := c.Nodes[(LeaderIndex(t, c)+1)%3]
	if other == node {
		other = c.Nodes[(LeaderIndex(t, c)+2)%3]
	}
	_, err = other.Stop()
	Must(t, err)
	for _, tt := range []struct {
		rule, file string
		damage     func(path string) error
		want       string
	}{
		{"a flipped bit in the store", "store.db", flipBit, "damaged"},
		{
			"a truncated store", "store.db", func(p string) error { return os.Truncate(p, 8192) },
			"the next start moves it to quarantine; the node refuses queries",
		},
		{"a truncated log", "raft.db", func(p string) error { return os.Truncate(p, 8192) }, "as a non-voter until it has caught up"},
		{"no log", "raft.db", os.Remove, "its terms and votes are lost"},
		{
			"the log of another node", "raft.db", func(p string) error { return copyFile(filepath.Join(other.DataDir, "raft.db"), p) },
			"it does not match this directory's identity.json",
		},
		{"a missing store is harmless if the log is complete", "store.db", os.Remove, ""},
		{"no identity", "identity.json", os.Remove, "the owner of the other files is unknown"},
		{"a flipped bit in the identity", "identity.json", flipBit, "BAD"},
		{"a flipped bit in the commit hint", "commit-hint", flipBit, "wrong checksum"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			path := filepath.Join(node.DataDir, tt.file)
			good, err := os.ReadFile(path)
			Must(t, err)
			Must(t, tt.damage(path))
			damaged := fileDigests(t, node.DataDir)
			out, err := c.Run("check", node.DataDir)
			if (err != nil) != (tt.want != "") || !strings.Contains(out, tt.want) || strings.Contains(out, "goroutine ") {
				t.Errorf("check returned %v, want the failure %q (empty: none) and no stack trace:\n%s", err, tt.want, out)
			}
			if fileDigests(t, node.DataDir) != damaged {
				t.Error("the check changed the data directory")
			}
			Must(t, os.WriteFile(path, good, 0o600))
		})
	}
	if fileDigests(t, node.DataDir) != before {
		t.Fatal("the data directory was not restored")
	}
	Must(t, node.Start())
	Must(t, other.Start())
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
	Must(t, err)
	for _, e := range list {
		if e.Type().IsRegular() {
			b, err := os.ReadFile(filepath.Join(dir, e.Name()))
			Must(t, err)
			fmt.Fprintf(&all, "%s %x\n", e.Name(), sha256.Sum256(b))
		}
	}
	return all.String()
}
