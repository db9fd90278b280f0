package deployment_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

// packagesEnv passes the directory of the packages to the test process in the namespaces.
const packagesEnv = "EIDER_TEST_PACKAGES"

// The commands of the manual install the package on three hosts and form a cluster on port 53.
// During their upgrade, every query is answered and no acknowledged change is lost. Removing the
// package keeps the data.
func TestManualInstall(t *testing.T) {
	t.Parallel()
	RequireTools(t, "dpkg", "dig", "setpriv", "nsenter")
	dist := os.Getenv(packagesEnv)
	if dist == "" {
		dist = makePackages(t)
	}
	if !RunInNamespaces(t, packagesEnv+"="+dist) {
		return
	}

	blocks := slices.Concat(ManualBlocks(t, "install:"), ManualBlocks(t, "upgrade packages:"), ManualBlocks(t, "offline CA:"))
	require.Len(t, blocks, 5)

	for i := range blocks {
		blocks[i] = strings.ReplaceAll(blocks[i], "amd64", runtime.GOARCH)
	}
	install := blocks[0]
	remove := blocks[1]
	upgrade := blocks[2] // installs the same package again
	files := blocks[3]
	change := blocks[4]

	hostsScript, err := filepath.Abs("testdata/machines.sh")
	require.NoError(t, err)
	c := &eidertest.Cluster{Bin: Binary, Dir: dist}
	run := func(script, stdin string) string {
		t.Helper()
		cmd := exec.Command("bash", "-c", script)
		cmd.Dir = dist
		cmd.Stdin = strings.NewReader(stdin)
		cmd.Env = append(os.Environ(), "PATH="+timelimit.Dir(Binary)+":"+os.Getenv("PATH"),
			"EIDER_CONTEXTS_FILE="+filepath.Join(dist, "contexts.json"))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "the script failed:\n%s", out)

		return "\n" + string(out)
	}
	const sameShell = "set -euo pipefail; . ./env; cd prod; set -x; . /dev/stdin"
	// A shell that has only the package, eider and the context.
	newShell := "mkdir -p elsewhere; cp *.deb elsewhere; cd elsewhere; env -i EIDER_CONTEXTS_FILE=$EIDER_CONTEXTS_FILE " +
		"PATH=" + timelimit.Dir(Binary) + ":/run/tools:/usr/sbin:/usr/bin:/sbin:/bin sh -x /dev/stdin"

	run("bash "+hostsScript, strings.Join([]string{
		install, strings.TrimSpace(files) + " > said",
		`sed -n '/^next:$/,/^$/s/^  //p' said > next; . ./next`,
		change, "cp ../*.deb .", "export -p > ../env",
	}, "\n"))
	hosts := []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}
	for _, host := range hosts {
		data := filepath.Join("/run/machines", host, "root/var/lib/eider")
		c.Nodes = append(c.Nodes, &eidertest.Node{ID: host, Query: host + ":53", DataDir: data, Socket: filepath.Join(data, "admin.sock")})
	}
	RunEider(t, c, "zone", "create", "zone.test", SocketOption(c.Nodes[0]))

	load := StartWorkloadAt(t, WorkloadRates{Changes: 20}, c.Nodes...)
	load.WaitAckedBy(c.Nodes...)
	stopQueries := startResolverLoad(t, c.Nodes)
	minRunning := trackMinRunning(hosts)

	// An upgrade that cannot succeed stops at the first node.
	tests := []struct{ rule, breakScript, wantOutput, starts, repairScript string }{
		{
			rule: "the new release rejects the configuration: the old one keeps running",
			breakScript: `for host in ` + strings.Join(hosts, " ") +
				`; do ssh $host "sed -i 's/\"cluster\"/\"auto_zoen\": true, &/' /etc/eider/cluster-config.json"; done`,
			wantOutput: "the node was not restarted",
			starts:     "1 1 1",
			repairScript: `for host in ` + strings.Join(hosts, " ") +
				`; do ! ssh $host systemctl reload eider; ssh $host "sed -i 's/\"auto_zoen\": true, //' /etc/eider/cluster-config.json"; ` +
				`ssh $host systemctl reload eider; done`,
		},
		{
			rule:         "a node cannot start: the others are not touched",
			breakScript:  "ssh 192.0.2.1 mv /etc/eider/tls/node-ns1.key /root/",
			wantOutput:   "Job for eider.service failed",
			starts:       "1 1 1",
			repairScript: "ssh 192.0.2.1 'mv /root/node-ns1.key /etc/eider/tls/ && systemctl start eider'",
		},
		{
			rule:         "a node is already down: nothing is installed",
			breakScript:  "ssh 192.0.2.2 systemctl disable --now eider",
			wantOutput:   "node ns2 does not answer",
			starts:       "2 1 1",
			repairScript: "ssh 192.0.2.2 systemctl enable --now eider",
		},
	}

	for _, tt := range tests {
		run(sameShell, tt.breakScript)
		out := run(newShell, strings.ReplaceAll(upgrade, "2m", "20s")+"echo status: $?; "+
			"echo starts: $(for host in "+strings.Join(hosts, " ")+"; do ssh $host grep -c msg=answering /var/log/eider.log; done)")
		assert.LessOrEqual(t, strings.Count(out, "+ ssh 192.0.2."), 1+len(hosts), "%s:\n%s", tt.rule, out)
		assert.Contains(t, out, tt.wantOutput, tt.rule)
		assert.Contains(t, out, "\nstatus: 1\n", tt.rule)
		assert.Contains(t, out, "\nstarts: "+tt.starts+"\n", tt.rule)

		out = run(sameShell, tt.repairScript)
		if strings.Contains(tt.repairScript, "reload") { // it tells an invalid configuration from a valid one
			assert.GreaterOrEqual(t, strings.Count(out, "auto_zoen"), len(hosts), out)
			reloads := strings.Count(out, "\nOK /etc/eider/cluster-config.json: 0 changes applied")
			assert.Equal(t, 3, reloads, out)
		}
	}

	// After the repairs, the upgrade succeeds without a loss.
	run(newShell, upgrade)
	assert.GreaterOrEqual(t, minRunning(), 2, "fewest running nodes")

	load.WaitAckedBy(c.Nodes...)
	stopQueries()
	load.StopAndVerify(c.Nodes...)
	run(sameShell, tour(t, packagedNode))

	run(sameShell, strings.Replace(install, strings.Join(hosts, " "), "192.0.2.4", 1)+inviteFourth)

	out := run(sameShell, strings.Join([]string{
		"echo joined $(dig @192.0.2.4 +short new.example.org A)",
		"for host in " + strings.Join(hosts, " ") +
			"; do echo after $host $(dig @$host +short new.example.org A) $(dig @$host +short www.example.org A), starts: " +
			"$(ssh $host grep -c msg=answering /var/log/eider.log); done",
		`echo "unit: $(ssh 192.0.2.1 'command -v systemd-analyze >/dev/null || exit 0; ` +
			`systemd-analyze verify /usr/lib/systemd/system/eider.service' 2>&1)"`,
		"ssh 192.0.2.3 '" + strings.TrimSpace(remove) + "\nls /etc/eider/secret.key /var/lib/eider/store.db && id eider'",
		"eider record add more.example.org 300 A 192.0.2.78",
	}, "\n"))

	WaitData(t, c.Nodes[1], "more.example.org.", dns.TypeA, "192.0.2.78")
	for _, want := range []string{
		"joined 192.0.2.77", "after 192.0.2.1 192.0.2.77 192.0.2.10, starts: 4", "after 192.0.2.2 192.0.2.77 192.0.2.10, starts: 3",
		"after 192.0.2.3 192.0.2.77 192.0.2.10, starts: 2", "unit: ", "/var/lib/eider/store.db",
	} {
		assert.Contains(t, out, "\n"+want+"\n")
	}
}

// trackMinRunning keeps counting the hosts whose service is running. The returned function stops it
// and returns the lowest count.
func trackMinRunning(hosts []string) func() int {
	stop := make(chan struct{})
	result := make(chan int)
	go func() {
		minRunning := len(hosts)
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		for {
			up := 0
			for _, host := range hosts {
				if pid, err := os.ReadFile(filepath.Join("/run/machines", host, "root/run/eider.pid")); err == nil {
					if _, err := os.Stat(filepath.Join("/proc", strings.TrimSpace(string(pid)), "exe")); err == nil {
						up++
					}
				}
			}
			minRunning = min(minRunning, up)
			select {
			case <-tick.C:
			case <-stop:
				result <- minRunning
				return
			}
		}
	}()
	return func() int { close(stop); return <-result }
}

// startResolverLoad sends 50 queries per second to the nodes in turn and, like a resolver, tries
// the next node on failure. The returned function stops it and fails the test if any query was
// lost.
func startResolverLoad(t *testing.T, nodes []*eidertest.Node) func() {
	stop := make(chan struct{})
	var wg sync.WaitGroup
	var mu sync.Mutex
	var queries, retried, lost int
	query := func(first int) {
		m := new(dns.Msg).SetQuestion("www.example.org.", dns.TypeA)
		client := dns.Client{Timeout: 2 * time.Second}
		tries := 0
		for range 2 * len(nodes) {
			r, _, err := client.Exchange(m, nodes[(first+tries)%len(nodes)].Query)
			if err == nil && r.Rcode == dns.RcodeSuccess && len(r.Answer) == 1 {
				break
			}
			tries++
		}

		mu.Lock()
		defer mu.Unlock()
		queries++
		if tries > 0 {
			retried++
		}
		if tries == 2*len(nodes) {
			lost++
		}
	}

	wg.Go(func() {
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for i := 0; ; i++ {
			select {
			case <-tick.C:
				wg.Go(func() { query(i) })
			case <-stop:
				return
			}
		}
	})

	return func() {
		t.Helper()
		close(stop)
		wg.Wait()
		t.Logf("%d queries, %d of them retried", queries, retried)
		assert.NotZero(t, queries)
		assert.Zero(t, lost, "queries that no node answered")
	}
}
