package nodes_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A reload applies the reloadable settings and lists those that need a restart. An invalid
// configuration is rejected entirely. The node reports when the file differs from the running
// configuration.
func TestConfigReload(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"rrl": 0}})
	node := c.Nodes[0]
	waitConfigDiffers := func(t *testing.T, want int, status string) {
		t.Helper()
		testenv.Until(t, "the metric and the status report whether the file differs", func() bool {
			n, err := node.Figure("eider_config_differs")
			return err == nil && int(n) == want && strings.Contains(WithoutTarget(Run(t, c, "cluster", "status")), status)
		})
	}

	rcode := func(t *testing.T, address string) string {
		t.Helper()
		return dns.RcodeToString[ExchangeUntilAnswered(t, DialFrom(t, node, address), NewQuery("www.zone.test.", "")).Rcode]
	}

	t.Run("an unchanged file changes nothing", func(t *testing.T) {
		assert.Equal(t, "OK "+c.Config+": 0 changes applied, 0 pending a restart\n", Run(t, c, "config", "reload"))
		waitConfigDiffers(t, 0, "")
	})

	auditDir := filepath.Join(c.Dir, "old")
	backups := filepath.Join(c.Dir, "backups")
	require.NoError(t, os.Mkdir(auditDir, 0o755))
	audit := filepath.Join(auditDir, "audit")

	t.Run("an edit is reported but not applied", func(t *testing.T) {
		EditConfig(t, c, map[string]any{
			"query_acl": map[string]any{"deny": []string{"127.0.0.66"}}, "auto_zone": true, "backup": map[string]any{"dir": backups},
			"limits": map[string]any{"rrl": 0, "udp_size": 1400, "transfers": 3},
		}, map[string]any{"labels": map[string]string{"site": "north"}, "audit_file": audit})

		waitConfigDiffers(t, 1, "configuration file has changes of auto_zone, backup.dir, "+
			"limits.transfers, nodes.0.audit_file, nodes.0.labels, query_acl.deny, which apply after `eider config reload`; "+
			"it has changes of limits.udp_size, which apply after a restart")
		assert.Equal(t, "NOERROR", rcode(t, "127.0.0.66"), "before the reload")
	})

	t.Run("a reload applies all that needs no restart", func(t *testing.T) {
		out := Run(t, c, "config", "reload")
		for _, want := range []string{
			"limits.transfers: 16 -> 3\n", "nodes.0.labels: none -> {\"site\":\"north\"}\n", "query_acl.deny: [] -> [\"127.0.0.66/32\"]\n",
			"limits.udp_size: 1232 -> 1400 (requires a restart)\n", "OK " + c.Config + ": 6 changes applied, 1 pending a restart\n",
		} {
			assert.Contains(t, out, want)
		}
		assert.Equal(t, "REFUSED", rcode(t, "127.0.0.66"), "after the reload")

		WantLine(t, node, "ADD: www.new-zone.test A 192.0.2.1", "OK")
		testenv.Until(t, "a backup and an audit entry are written", func() bool {
			files, _ := filepath.Glob(filepath.Join(backups, "*.backup"))
			text, err := os.ReadFile(audit)
			return err == nil && len(files) > 0 && strings.Contains(string(text), "new-zone")
		})

		waitConfigDiffers(t, 1, "node 0: configuration file has changes of limits.udp_size, which apply after a restart")
	})

	t.Run("the audit file moves out of a deleted directory", func(t *testing.T) {
		require.NoError(t, os.RemoveAll(auditDir))
		EditConfig(t, c, nil, map[string]any{"audit_file": filepath.Join(c.Dir, "audit")})
		Run(t, c, "config", "reload")
		assert.NotContains(t, node.Log(), "failed to reopen the audit file", "moving the audit file logged an error")
	})

	valid, err := os.ReadFile(c.Config)
	require.NoError(t, err)

	t.Run("nothing of an invalid file is applied", func(t *testing.T) {
		tests := map[string]func(){
			`limits.rrl: "many" is not an integer`: func() {
				EditConfig(t, c, map[string]any{"query_acl": map[string]any{}, "limits": map[string]any{"rrl": "many"}}, nil)
			},
			`nodes.0.audit_file: `: func() {
				EditConfig(t, c, map[string]any{"query_acl": map[string]any{}},
					map[string]any{"audit_file": filepath.Join(c.Dir, "none", "audit")})
			},
			`unknown node "0"`: func() {
				const otherNode = `{"nodes": {"9": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}}`
				require.NoError(t, os.WriteFile(c.Config, []byte(otherNode), 0o644))
			},
		}

		for name, breakConfig := range tests {
			breakConfig()
			out, err := c.Run("config", "reload", SocketOption(node))
			require.Error(t, err, "%s: %s", name, out)
			assert.Contains(t, out, name)
			assert.Equal(t, "REFUSED", rcode(t, "127.0.0.66"), "invalid configuration (%s) was partly applied", name)
			require.NoError(t, os.WriteFile(c.Config, valid, 0o644))
		}
	})

	t.Run("an error after SIGHUP is logged", func(t *testing.T) {
		require.NoError(t, os.WriteFile(c.Config, []byte("{"), 0o644))
		node.Signal(syscall.SIGHUP)
		testenv.Until(t, "the reload error is logged", func() bool {
			return strings.Contains(node.Log(), "failed to reload the configuration, the old one stays in use")
		})

		testenv.Until(t, "the metric reports the difference", func() bool {
			n, err := node.Figure("eider_config_differs")
			return err == nil && n == 1
		})
	})

	require.NoError(t, os.WriteFile(c.Config, valid, 0o644))
}

// Every query is answered while the node reloads a changing configuration 50 times.
func TestRacedQueriesDuringReloads(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"rrl": 0}})
	node := c.Nodes[0]
	var sent, lost atomic.Int64
	var clients sync.WaitGroup
	stop := make(chan struct{})

	for range 4 {
		conn := DialFrom(t, node, "127.0.0.1")
		clients.Go(func() {
			pause := time.NewTicker(time.Millisecond) // leave CPU time for other tests
			defer pause.Stop()
			for {
				select {
				case <-stop:
					return
				case <-pause.C:
				}

				sent.Add(1)
				if r := ExchangeOnce(t, conn, NewQuery("www.zone.test.", ""), eidertest.Patience); r == nil || len(r.Answer) != 1 {
					lost.Add(1)
				}
			}
		})
	}

	operator := client.New(node.Socket)
	defer operator.Close()
	for i := range 50 {
		EditConfig(t, c, map[string]any{
			"query_acl":  map[string]any{"deny": []string{"192.0.2.1", "198.51.100.0/24"}[i%2:]},
			"proxy_from": []string{"192.0.2.5", "192.0.2.6"}[i%2:],
			"limits":     map[string]any{"rrl": i % 2 * 100_000, "tcp_connections": 100 + i},
		}, map[string]any{"labels": map[string]string{"turn": string(rune('a' + i%26))}})

		result, err := operator.Reload(t.Context())
		if !assert.NoError(t, err, "reload %d", i) {
			continue // the clients must stop before the test ends
		}
		assert.GreaterOrEqual(t, len(result.Changed), 4, "reload %d: %+v", i, result)
		assert.Empty(t, result.Waits, "reload %d", i)
	}

	close(stop)
	clients.Wait()
	assert.Zero(t, lost.Load(), "unanswered queries, of %d", sent.Load())
	assert.GreaterOrEqual(t, sent.Load(), int64(50))
}
