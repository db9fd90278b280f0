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

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// A reload applies the reloadable settings and lists those that need a restart. An invalid
// configuration is rejected entirely. The node reports when the file differs from the running
// configuration.
func TestConfigReload(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"rrl": 0}})
	node := c.Nodes[0]
	waitConfigDiffers := func(want int, status string) {
		t.Helper()
		Must(t, eidertest.Until("the metric and the status report whether the file differs", func() bool {
			n, err := node.Figure("eider_config_differs")
			return err == nil && int(n) == want && strings.Contains(WithoutTarget(Run(t, c, "cluster", "status")), status)
		}))
	}
	rcode := func(address string) string {
		t.Helper()
		return dns.RcodeToString[ExchangeUntilAnswered(t, DialFrom(t, node, address), NewQuery("www.zone.test.", "")).Rcode]
	}
	if out := Run(t, c, "config", "reload"); out != "OK "+c.Config+": 0 changes applied, 0 pending a restart\n" {
		t.Errorf("reload without changes:\n%s", out)
	}
	waitConfigDiffers(0, "")

	auditDir := filepath.Join(c.Dir, "old")
	backups := filepath.Join(c.Dir, "backups")
	Must(t, os.Mkdir(auditDir, 0o755))
	audit := filepath.Join(auditDir, "audit")
	EditConfig(t, c, map[string]any{
		"query_acl": map[string]any{"deny": []string{"127.0.0.66"}}, "auto_zone": true, "backup": map[string]any{"dir": backups},
		"limits": map[string]any{"rrl": 0, "udp_size": 1400, "transfers": 3},
	}, map[string]any{"labels": map[string]string{"site": "north"}, "audit_file": audit})
	waitConfigDiffers(1, "configuration file has changes of auto_zone, backup.dir, backup.every, backup.keep, "+
		"limits.transfers, nodes.0.audit_file, nodes.0.labels, query_acl.deny, which apply after `eider config reload`; "+
		"it has changes of limits.udp_size, which apply after a restart")
	if got := rcode("127.0.0.66"); got != "NOERROR" {
		t.Errorf("before the reload, the client to be denied gets %s", got)
	}
	out := Run(t, c, "config", "reload")
	for _, want := range []string{
		"limits.transfers: 16 -> 3\n", "nodes.0.labels: none -> {\"site\":\"north\"}\n", "query_acl.deny: [] -> [\"127.0.0.66/32\"]\n",
		"limits.udp_size: 1232 -> 1400 (requires a restart)\n", "OK " + c.Config + ": 8 changes applied, 1 pending a restart\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("no line %q in\n%s", want, out)
		}
	}
	if got := rcode("127.0.0.66"); got != "REFUSED" {
		t.Errorf("after the reload, a denied client gets %s", got)
	}
	WantLine(t, node, "ADD: www.new-zone.test A 192.0.2.1", "OK")
	Must(t, eidertest.Until("a backup and an audit entry are written", func() bool {
		files, _ := filepath.Glob(filepath.Join(backups, "*.backup"))
		text, err := os.ReadFile(audit)
		return err == nil && len(files) > 0 && strings.Contains(string(text), "new-zone")
	}))
	waitConfigDiffers(1, "node 0: configuration file has changes of limits.udp_size, which apply after a restart")

	Must(t, os.RemoveAll(auditDir)) // the audit file moves and its old directory is deleted
	EditConfig(t, c, nil, map[string]any{"audit_file": filepath.Join(c.Dir, "audit")})
	Run(t, c, "config", "reload")
	if log := node.Log(); strings.Contains(log, "failed to reopen the audit file") {
		t.Errorf("moving the audit file logged an error:\n%s", Tail(log, 1000))
	}

	valid, err := os.ReadFile(c.Config)
	Must(t, err)
	for name, breakConfig := range map[string]func(){
		`limits.rrl: "many" is not an integer`: func() {
			EditConfig(t, c, map[string]any{"query_acl": map[string]any{}, "limits": map[string]any{"rrl": "many"}}, nil)
		},
		`nodes.0.audit_file: `: func() {
			EditConfig(t, c, map[string]any{"query_acl": map[string]any{}},
				map[string]any{"audit_file": filepath.Join(c.Dir, "none", "audit")})
		},
		`unknown node "0"`: func() {
			Must(t,
				os.WriteFile(c.Config, []byte(`{"nodes": {"9": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}}}`), 0o644))
		},
	} {
		breakConfig()
		out, err := c.Run("config", "reload", SocketOption(node))
		if err == nil || !strings.Contains(out, name) {
			t.Errorf("invalid configuration: %v: want %s in\n%s", err, name, out)
		}
		if got := rcode("127.0.0.66"); got != "REFUSED" {
			t.Errorf("invalid configuration (%s) was partly applied", name)
		}
		Must(t, os.WriteFile(c.Config, valid, 0o644))
	}
	Must(t, os.WriteFile(c.Config, []byte("{"), 0o644))
	node.Signal(syscall.SIGHUP)
	Must(t, eidertest.Until("the reload error is logged", func() bool {
		return strings.Contains(node.Log(), "failed to reload the configuration, the old one stays in use")
	}))
	Must(t, eidertest.Until("the metric reports the difference", func() bool {
		n, err := node.Figure("eider_config_differs")
		return err == nil && n == 1
	}))
	Must(t, os.WriteFile(c.Config, valid, 0o644))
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
		if result, err := operator.Reload(t.Context()); err != nil || len(result.Changed) < 4 || len(result.Waits) > 0 {
			t.Errorf("reload %d: %v, %+v", i, err, result)
		}
	}
	close(stop)
	clients.Wait()
	if lost.Load() > 0 || sent.Load() < 50 {
		t.Errorf("%d of %d queries were not answered", lost.Load(), sent.Load())
	}
}
