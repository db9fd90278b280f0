package api_test

import (
	"strings"
	"syscall"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// A paused leader that resumes after an election never serves outdated data at level linearizable.
// Without a quorum, only level local works. The index of a change is valid on every node.
func TestReadConsistencyLevels(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"timeouts": map[string]any{"propose": "20s"}})
	leader := LeaderIndex(t, c)
	old := c.Nodes[leader]
	next := c.Nodes[(leader+1)%3]
	index := changeIndex(t, WantLine(t, old, "ADD: a.zone.test A 192.0.2.1", "OK"))
	for _, node := range c.Nodes {
		out, err := c.Run("record", "list", "--socket", node.Socket, "--index", index, "--show-index", "a.zone.test")
		if err != nil || !strings.Contains(out, "192.0.2.1") || !strings.Contains(out, "; index=") {
			t.Errorf("session at node %s: %v\n%s", node.ID, err, out)
		}
	}
	old.Signal(syscall.SIGSTOP)
	WantLine(t, next, "ADD: a.zone.test A 192.0.2.2", "OK")
	out, err := c.Run("record", "list", "--socket", next.Socket, "--consistency", "linearizable", "a.zone.test")
	if err != nil || !strings.Contains(out, "192.0.2.2") {
		t.Errorf("linearizable on another node: %v\n%s", err, out)
	}
	old.Signal(syscall.SIGCONT)
	out, err = c.Run("record", "list", "--socket", old.Socket, "--consistency", "linearizable", "a.zone.test")
	if err != nil || !strings.Contains(out, "192.0.2.2") {
		t.Errorf("linearizable at the old leader: %v\n%s", err, out)
	}

	next.Kill()
	c.Nodes[(leader+2)%3].Kill()
	out, err = c.Run("record", "list", "--socket", old.Socket, "--consistency", "linearizable", "--wait", "300ms", "a.zone.test")
	if err == nil || !strings.Contains(out, "cannot read at level linearizable") {
		t.Errorf("linearizable without a quorum: %v\n%s", err, out)
	}
	out, err = c.Run("record", "list", "--socket", old.Socket, "--index", "1000000", "--wait", "100ms", "a.zone.test")
	if err == nil || !strings.Contains(out, "cannot read at level session") {
		t.Errorf("an index that does not exist: %v\n%s", err, out)
	}
	out, err = c.Run("record", "list", "--socket", old.Socket, "a.zone.test")
	if err != nil || !strings.Contains(out, "192.0.2.2") {
		t.Errorf("local without a quorum: %v\n%s", err, out)
	}
}

// changeIndex returns the index in a response line.
func changeIndex(t *testing.T, response string) string {
	t.Helper()
	_, rest, ok := strings.Cut(response, "index=")
	if !ok {
		t.Fatalf("%q has no index", response)
	}
	index, _, _ := strings.Cut(rest, " ")
	return index
}
