package nodes_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The nodes of a released version are upgraded one by one and then downgraded, while clients send
// queries and changes. In between, the test uses all features that both versions support. The old
// version must read all data of the new one; every query gets a response, and no change is lost.
func TestDowngrade(t *testing.T) {
	t.Parallel()
	release := LatestRelease()
	version := release.Version
	old := ReleasedBinary(t)
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key", "timeouts": map[string]any{"propose": "20s"}})
	restartWith := func(bin string) {
		for _, node := range c.Nodes {
			if node.Running() {
				_, err := node.Stop()
				require.NoError(t, err)
			}
			node.Bin = bin
			require.NoError(t, node.Start())
			RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config, "-n", node.ID)
		}
	}

	// The release creates the cluster.
	c.Bin = old // also for CLI commands
	RunEider(t, c, "key", "init-secret", "-c", c.Config)
	for _, node := range c.Nodes {
		node.Bin = old
		require.NoError(t, node.Start())
	}

	RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config)
	for _, zone := range []string{"load.test", "signed.test", "deleted.test"} {
		RunEider(t, c, "zone", "create", "-c", c.Config, zone)
	}
	RunEider(t, c, "zone", "set", "-c", c.Config, "signed.test", "dnssec=on")
	WantLine(t, c.Nodes[0], "ADD: fixed.load.test A 192.0.2.1", "OK")
	RunEider(t, c, "cluster", "wait", "--all", "--zone", "load.test", "-c", c.Config)
	load := startClientLoad(t, c)

	c.Bin = Binary
	assert.Contains(t, RunEider(t, c, "cluster", "status", "-c", c.Config), " v"+version+"\n")

	// Upgrade without finishing.
	c.Bin = old
	restartWith(Binary)
	c.Bin = Binary
	if release.Level < record.LatestLevel() { // otherwise there is no upgrade to finish
		testenv.Until(t, "cluster status names the release to downgrade to", func() bool {
			return strings.Contains(RunEider(t, c, "cluster", "status", "-c", c.Config), "each node can go back to release "+version)
		})
	}

	backup := useSharedFeatures(t, c)

	// After the downgrade, the release has every change and can work with it.
	restartWith(old)
	c.Bin = old
	load.stop()
	RunEider(t, c, "backup", "verify", backup)

	for _, node := range c.Nodes {
		for _, name := range load.acknowledged {
			require.Len(t, node.Data(name, dns.TypeA), 1, "node %s lacks %s, which was acknowledged", node.ID, name)
		}
		WaitData(t, node, "after.signed.test.", dns.TypeA, "192.0.2.20")
		WaitData(t, node, "www.loaded.test.", dns.TypeA, "192.0.2.80")
	}

	RunEider(t, c, "dnssec", "check", "-c", c.Config, "signed.test")
	RunEider(t, c, "zone", "history", "-c", c.Config, "loaded.test")
	RunEider(t, c, "zone", "delete", "-c", c.Config, "loaded.test")
	RunEider(t, c, "zone", "undelete", "-c", c.Config, "loaded.test")
}

// useSharedFeatures uses all features that both versions support, and returns the path of a backup.
func useSharedFeatures(t *testing.T, c *eidertest.Cluster) (backup string) {
	t.Helper()
	file := filepath.Join(c.Dir, "loaded.test")
	require.NoError(t, os.WriteFile(file, []byte(strings.ReplaceAll(ZoneText, "zone.test", "loaded.test")), 0o644))
	backup = filepath.Join(c.Dir, "backup")
	for _, args := range [][]string{
		{"zone", "load", file},
		{"record", "set", "www.loaded.test", "A", "192.0.2.81"},
		{"zone", "rollback", "loaded.test", "10"},
		{"zone", "set", "loaded.test", "serial=dateserial", "journal=count:50", "notify=127.0.0.1"},
		{"record", "add", "after.signed.test", "A", "192.0.2.20"},
		{"zone", "delete", "deleted.test"},
		{"zone", "undelete", "deleted.test"},
		{"key", "add", "ddns"},
		{"acl", "add", "--zone", "loaded.test", "--key", "ddns", "--allow", "update"},
		{"token", "add", "robot", "--role", "read"},
		{"user", "add", "ann"},
		{"cluster", "transfer-leader"},
		{"backup", backup},
	} {
		RunEider(t, c, append([]string{args[0], args[1], "-c", c.Config}, args[2:]...)...)
	}
	pools := filepath.Join(c.Dir, "pools.test")
	require.NoError(t, os.WriteFile(pools, []byte(strings.ReplaceAll(ZoneText, "zone.test", "pools.test")+";$ lb POOL 192.0.2.1\n"), 0o644))
	for _, args := range [][]string{
		{"zone", "set", "load.test", "guard=@ NS"},
		{"record", "set", "pool.loaded.test", "POOL", "192.0.2.1"},
		{"record", "add", "alias.loaded.test", "ALIAS", "www.loaded.test"},
		{"acl", "add", "--zone", "loaded.test", "--key", "ddns", "--allow", "update", "--type", "POOL"},
		{"zone", "load", pools},
	} {
		RunEider(t, c, append([]string{args[0], args[1], "-c", c.Config}, args[2:]...)...)
	}
	return backup
}

// clientLoad is a pair of clients that send changes and queries to a cluster.
type clientLoad struct {
	stop         func()
	acknowledged []string // names whose ADD was acknowledged; read it after stop
}

// startClientLoad starts one client that adds names on any node that accepts them, and one that
// sends queries. Like a resolver, the latter tries the next node if one does not answer.
func startClientLoad(t *testing.T, c *eidertest.Cluster) *clientLoad {
	l := &clientLoad{}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	var queries atomic.Int64

	running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			name := fmt.Sprintf("w%d.load.test.", i)
			for node := i; ctx.Err() == nil; node++ { // retry the name until it is acknowledged
				got, err := c.Nodes[node%3].Line("ADD: " + name + " A 192.0.2.9")
				if err == nil && (strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED")) {
					l.acknowledged = append(l.acknowledged, name)
					break
				}
				if err == nil && !assert.Regexp(t, "^UNAVAILABLE", got, "%s: want success or UNAVAILABLE", name) {
					return
				}
			}
		}
	})

	running.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			answered := false
			for try := range 3 {
				r, err := c.Nodes[(i+try)%3].Ask("udp", "fixed.load.test.", dns.TypeA)
				answered = err == nil && r.Rcode == dns.RcodeSuccess && len(r.Answer) == 1
				if answered {
					break
				}
			}
			assert.True(t, answered, "query %d: no node answered", i)

			queries.Add(1)
			select {
			case <-ctx.Done():
			case <-time.After(time.Millisecond):
			}
		}
	})

	l.stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		t.Logf("%d queries, %d changes", queries.Load(), len(l.acknowledged))
	})
	t.Cleanup(l.stop)
	return l
}
