package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/record"
)

// Nodes are upgraded one by one, and downgraded before the feature level is raised, under a load of
// changes and queries. Every response is correct and no acknowledged change is lost. The upgrade
// cannot be finished until the last node is upgraded. A node that is downgraded after that is refused, and
// keeps its data intact.
func TestLongRollingUpgrade(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	current := buildBinary(t)
	old, err := eidertest.Released(record.Release(consensus.FeatureLevel - 1))
	if err != nil {
		t.Skipf("release binary unavailable: %v", err)
	}

	c, err := eidertest.New(old, t.TempDir(), 3, map[string]any{
		"secret_file": "secret.key", "timeouts": map[string]any{"propose": "10s"},
	})
	require.NoError(t, err)
	t.Cleanup(c.StopAll)
	u := &upgrade{T: t, c: c}
	if out, err := c.Run("key", "init-secret", "-c", c.Config); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, n := range c.Nodes {
		u.must(n.Start())
	}

	u.run("cluster", "wait", "--all", "-c", c.Config)
	u.run("zone", "create", "-c", c.Config, "up.test")
	u.line(c.Nodes[0], "ADD: fixed.up.test A 192.0.2.1")
	u.waitFixedRecord()
	stop := u.load()
	t.Cleanup(stop)

	c.Bin = current // also used for CLI commands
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

		u.checkFinishIsRefused(c.Nodes[step.node])
	}

	out := ""
	err = eidertest.Until("status names the node with the older release", func() bool {
		out, err = c.Run("cluster", "status", "-c", c.Config, "-n", "2")
		return err == nil && strings.Contains(out, "node 0 runs an older release")
	})
	assert.NoError(t, err)

	u.restartWith(0, current)
	u.must(eidertest.Until("the new features wait for the end of the upgrade", func() bool {
		out, _ = c.Run("cluster", "upgrade", "-c", c.Config)
		return strings.Contains(out, "unavailable until then: ")
	}))
	u.run("cluster", "upgrade", "finish", "-c", c.Config)

	stop()
	u.checkConverged(c.Nodes...)

	u.checkLateDowngrade(c.Nodes[2], old)
	u.restartWith(2, current)
	u.checkConverged(c.Nodes...)
	u.checkOldNodeCannotJoin("9", old)
	u.checkConverged(c.Nodes[:3]...)
}

// checkFinishIsRefused checks that a node does not raise the feature level while another runs an older release.
func (u *upgrade) checkFinishIsRefused(n *eidertest.Node) {
	u.Helper()
	out, err := u.c.Run("cluster", "upgrade", "finish", "--socket", n.Socket)
	require.Error(u, err, "the upgrade was finished too early: %s", out)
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
	u.waitRefused(id)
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

// checkLateDowngrade restarts a node with a binary below the cluster's feature level. That release
// cannot prove the secret, so it must get no further changes.
func (u *upgrade) checkLateDowngrade(n *eidertest.Node, bin string) {
	u.Helper()
	_, err := n.Stop()
	u.must(err)

	n.Bin = bin
	u.must(n.Start())
	u.line(u.c.Nodes[0], "ADD: after.up.test A 192.0.2.2")

	u.waitRefused(n.ID)
	assert.Empty(u, n.Data("after.up.test.", dns.TypeA), "the downgraded node has got a change")
}

// waitRefused waits until node 0 logs that the release of another node cannot prove the secret.
func (u *upgrade) waitRefused(id string) {
	u.Helper()
	u.must(eidertest.Until("node "+id+" is refused", func() bool {
		return strings.Contains(u.c.Nodes[0].Log(), fmt.Sprintf(`node \"%s\": a node without a certificate must prove`, id))
	}))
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
