package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// older builds a binary that supports only feature level 1.
var older = []edit{
	replaceLine("cluster/internal/consensus/cluster.go", "level", "const FeatureLevel = record.Level1"),
	replaceLine("checkpoint/checkpoint.go", "level", "const Level = record.Level1"),
}

// Nodes are upgraded one by one, and downgraded before the feature level is raised, under a load of
// changes and queries. Every response is correct and no acknowledged change is lost. New features
// are refused until the last node is upgraded. A node that is downgraded after that stops applying
// entries, reports it, and keeps answering queries.
func TestLongRollingUpgrade(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	current := buildBinary(t)
	old, err := buildEdited(t.TempDir(), older)
	require.NoError(t, err)
	if other := os.Getenv("EIDER_OLD"); other != "" { // binary of an earlier release
		old = other
	}

	c, err := eidertest.New(old, t.TempDir(), 3, map[string]any{"timeouts": map[string]any{"propose": "10s"}})
	require.NoError(t, err)
	t.Cleanup(c.StopAll)
	u := &upgrade{T: t, c: c}
	for _, n := range c.Nodes {
		u.must(n.Start())
	}

	u.run("cluster", "wait", "--all", "-c", c.Config)
	u.run("zone", "create", "-c", c.Config, "up.test")
	u.run("zone", "create", "-c", c.Config, "gone.test")
	u.run("zone", "delete", "-c", c.Config, "gone.test")
	u.line(c.Nodes[0], "ADD: fixed.up.test A 192.0.2.1")
	u.waitFixedRecord()
	stop := u.load()
	t.Cleanup(stop)

	c.Bin = current // also used for CLI commands
	token := ""
	restarts := []struct {
		node int
		bin  string
	}{
		{node: 0, bin: current},
		{node: 1, bin: current},
		{node: 1, bin: old},
		{node: 0, bin: old},
		{node: 2, bin: current},
		{node: 1, bin: current},
	}

	for _, step := range restarts {
		u.restartWith(step.node, step.bin)
		if step.bin != current {
			continue
		}

		out, err := c.Run("zone", "undelete", patiently, "--socket", c.Nodes[step.node].Socket, "gone.test")
		require.Error(t, err, "undelete while a node runs the older release")
		assert.Contains(t, out, "cannot be undeleted")

		if token == "" {
			out, err := c.Run("token", "add", patiently, "robot", "--role", "admin", "--socket", c.Nodes[step.node].Socket)
			u.must(err)
			token = strings.TrimSpace(out[strings.Index(out, "eider_"):])
			token, _, _ = strings.Cut(token, "\n")
		}

		status, text := u.comment(c.Nodes[step.node], token)
		assert.Equal(t, http.StatusServiceUnavailable, status, "a comment while a node runs the older release")
		assert.Contains(t, text, "an older release is running on node ")
	}

	out := ""
	err = eidertest.Until("status names the node with the older release", func() bool {
		out, err = c.Run("cluster", "status", "-c", c.Config, "-n", "2") // an older node may not report this
		return err == nil && strings.Contains(out, "node 0 runs an older release")
	})
	assert.NoError(t, err)

	u.restartWith(0, current)
	u.must(eidertest.Until("a guard is refused until the upgrade is finished", func() bool { // the cluster must first notice the upgrade
		out, err = c.Run("zone", "set", "-c", c.Config, "up.test", "guard=@ NS")
		return err == nil || strings.Contains(out, "eider cluster upgrade finish")
	}))
	assert.Contains(t, out, "eider cluster upgrade finish")

	u.run("cluster", "upgrade", "finish", "-c", c.Config)

	// Zones deleted before the upgrade are not retained.
	out, err = c.Run("zone", "undelete", patiently, "-c", c.Config, "gone.test")
	require.Error(t, err)
	assert.Contains(t, out, "cannot restore zone gone.test.: no deleted version")

	u.run("zone", "create", "-c", c.Config, "gone.test")
	u.run("zone", "delete", "-c", c.Config, "gone.test")
	u.run("zone", "undelete", "-c", c.Config, "gone.test")
	status, _ := u.comment(c.Nodes[0], token)
	assert.Equal(t, http.StatusNoContent, status, "a comment after the upgrade")

	stop()
	u.checkConverged(c.Nodes...)

	u.checkLateDowngrade(c.Nodes[2], old)
	u.restartWith(2, current)
	u.checkConverged(c.Nodes...)
	u.checkOldNodeCannotJoin("9", old)
	u.checkConverged(c.Nodes[:3]...)
}

// comment attaches a comment to an RRset, which needs a feature level above 1.
func (u *upgrade) comment(n *eidertest.Node, token string) (status int, text string) {
	u.Helper()
	body := `{"rrsets":[{"changetype":"REPLACE","name":"fixed.up.test.","type":"A","comments":[{"content":"x"}]}]}`
	u.must(eidertest.Until("a response outside an election", func() bool {
		req, err := http.NewRequest(http.MethodPatch, "http://"+n.HTTP+"/api/v1/servers/localhost/zones/up.test", strings.NewReader(body))
		u.must(err)
		req.Header.Set("X-API-Key", token)
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			return false
		}
		defer res.Body.Close()
		b, err := io.ReadAll(res.Body)
		status = res.StatusCode
		text = string(b)
		isEarly := status == http.StatusUnauthorized || status == http.StatusGatewayTimeout || strings.Contains(text, "leader")
		return err == nil && !isEarly
	}))
	return status, text
}

// checkOldNodeCannotJoin checks that a new node with an older binary is rejected with a reason, and
// is admitted with the current binary.
func (u *upgrade) checkOldNodeCannotJoin(id, bin string) {
	u.Helper()
	n, err := u.c.Add(id, nil)
	u.must(err)
	u.run("cluster", "admit", id, "--socket", u.c.Nodes[0].Socket)
	n.Bin = bin
	u.must(n.Start("--join", u.c.Nodes[0].Raft))
	u.must(eidertest.Until("the node logs that its release is too old", func() bool {
		return strings.Contains(n.Log(), fmt.Sprintf(", and the cluster is at %d", cluster.FeatureLevel))
	}))
	if _, err := n.Stop(); err != nil {
		u.Fatal(err)
	}
	n.Bin = u.c.Bin
	u.must(n.Start("--join", u.c.Nodes[0].Raft))
	u.must(eidertest.Until("the upgraded node is admitted", func() bool { return len(n.Data("fixed.up.test.", dns.TypeA)) == 1 }))
}

// upgrade is a cluster under load whose nodes switch binaries.
type upgrade struct {
	*testing.T
	c         *eidertest.Cluster
	next      [3]atomic.Int64 // number of acknowledged changes per writer
	responses atomic.Int64
}

func (u *upgrade) must(err error) {
	u.Helper()
	if err != nil {
		u.Fatal(err)
	}
}

// patiently lets a command outlast elections. Repeating it would fail if the first attempt was applied.
const patiently = "--timeout=2m"

// waitFixedRecord waits until all nodes serve the record that the tests query throughout.
func (u *upgrade) waitFixedRecord() {
	u.Helper()
	for _, n := range u.c.Nodes {
		u.must(eidertest.Until("node "+n.ID+" has the record", func() bool { return len(n.Data("fixed.up.test.", dns.TypeA)) == 1 }))
	}
}

func (u *upgrade) run(args ...string) {
	u.Helper()
	if out, err := u.c.Run(append(args, patiently)...); err != nil {
		u.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func (u *upgrade) line(n *eidertest.Node, line string) {
	u.Helper()
	attempts := 0
	u.must(eidertest.Until(line, func() bool {
		attempts++
		got, err := n.Line(line)
		wasRemoved := attempts > 1 && strings.HasPrefix(got, "NOT-FOUND")
		isApplied := strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED") || wasRemoved
		return err == nil && isApplied
	}))
}

// restartWith shuts node i down gracefully and starts it with bin.
func (u *upgrade) restartWith(i int, bin string) {
	u.Helper()
	n := u.c.Nodes[i]
	if n.Running() {
		if _, err := n.Stop(); err != nil {
			u.Fatal(err)
		}
	}
	n.Bin = bin
	u.must(n.Start())
	err := eidertest.Until("node "+n.ID+" is back", func() bool {
		var st struct {
			Leader string `json:"leader"`
		}
		return n.Get("/v1/status", &st) == nil && st.Leader != "" && len(n.Data("fixed.up.test.", dns.TypeA)) == 1
	})
	if err != nil {
		for _, other := range u.c.Nodes {
			u.Logf("node %s:\n%s", other.ID, tail(other.Log()))
		}
		u.Fatalf("%v, with %s", err, bin)
	}
}

// checkLateDowngrade restarts a node with a binary below the cluster's feature level. The node must
// apply nothing, report the reason and keep answering. A release that predates the format of the
// data directory must report that and exit.
func (u *upgrade) checkLateDowngrade(n *eidertest.Node, bin string) {
	u.Helper()
	if _, err := n.Stop(); err != nil {
		u.Fatal(err)
	}
	n.Bin = bin
	u.must(n.Start())
	u.line(u.c.Nodes[0], "ADD: after.up.test A 192.0.2.2") // includes its author, which level 1 does not support
	exited := false

	u.must(eidertest.Until("the downgraded node reports why it halted", func() bool {
		var st struct {
			Error string `json:"error"`
		}
		exited = !n.Running() && strings.Contains(tail(n.Log()), "the store's file has a format this")
		if exited || n.Get("/v1/status", &st) != nil {
			return exited
		}

		namesState := os.Getenv("EIDER_OLD") != "" || strings.Contains(st.Error, "the state in the data directory uses")
		return namesState && strings.Contains(st.Error, fmt.Sprintf("feature level %d", cluster.FeatureLevel))
	}))

	if exited {
		assert.NotEmpty(u, os.Getenv("EIDER_OLD"), "a binary with the same data format must start")
		return
	}
	assert.Len(u, n.Data("fixed.up.test.", dns.TypeA), 1, "the downgraded node keeps answering")
}

// load runs one writer and one query client per node until stop is called.
func (u *upgrade) load() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for i, n := range u.c.Nodes {
		running.Go(func() {
			for k := 0; ctx.Err() == nil; k++ {
				line := fmt.Sprintf("ADD: w%d-%d.up.test A 192.0.2.9", i, k)
				for sleep(ctx, 5*time.Millisecond) { // retry while the node is down
					got, err := n.Line(line)
					if err == nil && (strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED")) {
						u.next[i].Add(1)
						break
					}
					if err == nil && !strings.HasPrefix(got, "UNAVAILABLE") {
						u.Errorf("%s: %s", line, got)
						return
					}
				}
			}
		})

		running.Go(func() {
			for sleep(ctx, 5*time.Millisecond) {
				r, err := n.Ask("udp", "fixed.up.test.", dns.TypeA)
				if err != nil { // the node is down
					continue
				}
				u.responses.Add(1)
				assert.Equal(u, dns.RcodeSuccess, r.Rcode, "node %s", n.ID)
				assert.Len(u, r.Answer, 1, "node %s", n.ID)
			}
		})
	}

	return sync.OnceFunc(func() {
		cancel()
		running.Wait()
		u.Logf("%d answers, %d+%d+%d changes", u.responses.Load(), u.next[0].Load(), u.next[1].Load(), u.next[2].Load())
	})
}

// checkConverged waits until all nodes have the same digest and checks that every acknowledged
// change exists.
func (u *upgrade) checkConverged(nodes ...*eidertest.Node) {
	u.Helper()
	u.run("cluster", "wait", "--all", "-c", u.c.Config)
	type digest struct {
		Index  uint64
		Digest string
	}

	digests := make([]digest, len(nodes))
	err := eidertest.Until("all nodes have the same digest", func() bool {
		same := true
		for i, n := range nodes {
			same = n.Get("/v1/digest", &digests[i]) == nil && digests[i] == digests[0] && same
		}
		return same
	})
	if err != nil {
		for _, n := range nodes {
			dump, _ := u.c.Run("zone", "dump", "-c", u.c.Config, "-n", n.ID, "up.test")
			history, _ := u.c.Run("zone", "history", "-c", u.c.Config, "-n", n.ID, "up.test")
			u.Logf("node %s: zone %.300s\nhistory %.600s\nlog %s", n.ID, dump, history, tail(n.Log()))
		}
		u.Fatalf("%v: %v", err, digests)
	}

	out, err := u.c.Run("zone", "dump", "-c", u.c.Config, "up.test")
	u.must(err)
	for i := range u.next {
		for k := range u.next[i].Load() {
			name := fmt.Sprintf("w%d-%d", i, k)
			startsLine := func(end string) bool { return strings.Contains(out, "\n"+name+end) }
			require.True(u, slices.ContainsFunc([]string{"\t", " ", ".up.test."}, startsLine), "%s was acknowledged but is missing", name)
		}
	}
}
