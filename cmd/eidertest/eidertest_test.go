package eidertest_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

var eider string // the binary under test, built once

// testsPerCPU is the number of parallel tests per CPU. Most run a cluster of three nodes.
const testsPerCPU = 4

// logStoreEnv is the environment variable that sets the default log_store of all clusters.
const logStoreEnv = "EIDER_LOG_STORE"

// namespaceBinaryEnv passes the path of the binary under test to a test that runInNamespaces
// re-executes.
const namespaceBinaryEnv = "EIDER_TEST_INSIDE"

// Tests mostly wait for timeouts, elections and refreshes, so they call t.Parallel and more of them
// run at once than there are CPUs. Slow tests and measurements run only on request (eidertest.Long,
// eidertest.Measurement).
func TestMain(m *testing.M) {
	eidertest.Alone()
	_ = flag.Set("test.parallel", strconv.Itoa(testsPerCPU*runtime.GOMAXPROCS(0))) // -parallel overrides this
	os.Exit(func() int {
		eider = os.Getenv(namespaceBinaryEnv)
		if eider != "" {
			return m.Run()
		}
		dir, err := os.MkdirTemp("", "eider-bin")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(dir)
		var flags []string
		if raceEnabled {
			flags = []string{"-race"}
		}
		if eider, err = eidertest.Build(dir, flags...); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		code := m.Run()
		if missing := untestedOperations(); code == 0 && len(missing) > 0 {
			fmt.Fprintf(os.Stderr, "operations of the HTTP API that no test uses: %s\n", strings.Join(missing, ", "))
			code = 1
		}
		return code
	}())
}

// zone is the zone file that most tests load. It has one name of each kind that they query.
const zone = `$ORIGIN zone.test.
$TTL 300
@      SOA ns1 hostmaster 10 3600 900 1209600 60
       NS  ns1
ns1    A   192.0.2.1
www    A   192.0.2.80
gone   A   192.0.2.99
*.wild TXT "any"
`

// startCluster starts n nodes with args; node 0 imports the zone file. It returns once all nodes
// are voters. The last node may be promoted late, and until then the cluster cannot tolerate a
// failure. At the end of the test, all running nodes must have the same content.
func startCluster(t *testing.T, n int, extra map[string]any, args ...string) *eidertest.Cluster {
	t.Helper()
	c := newCluster(t, n, extra)
	must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
	for i, node := range c.Nodes {
		if i == 0 {
			must(t, node.Start(append([]string{"-z", zoneFile(c)}, args...)...))
		} else {
			must(t, node.Start(args...))
		}
	}
	for _, node := range c.Nodes {
		waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	if n > 1 {
		var ids []string
		for _, node := range c.Nodes {
			ids = append(ids, node.ID)
		}
		for _, node := range c.Nodes {
			waitVoters(t, node, strings.Join(ids, " "))
		}
	}
	must(t, c.SignZones())
	return c
}

func zoneFile(c *eidertest.Cluster) string { return filepath.Join(c.Dir, "zone.test.zone") }

// newCluster configures n nodes without starting them.
func newCluster(t *testing.T, n int, extra map[string]any) *eidertest.Cluster {
	t.Helper()
	if kind := os.Getenv(logStoreEnv); kind != "" && extra["log_store"] == nil {
		extra = maps.Clone(extra)
		if extra == nil {
			extra = map[string]any{}
		}
		extra["log_store"] = kind
	}
	c, err := eidertest.New(eider, t.TempDir(), n, extra)
	must(t, err)
	t.Cleanup(func() {
		if !t.Failed() {
			requireSameStores(t, c)
		}
		c.StopAll()
		if t.Failed() {
			for _, node := range c.Nodes {
				t.Logf("log of node %s (end):\n%s", node.ID, tail(node.Log(), 4000))
			}
		}
		for _, node := range c.Nodes {
			if crash := node.Crash(); crash != "" {
				t.Errorf("node %s: a race or a panic:\n%.8000s", node.ID, crash)
			}
		}
	})
	return c
}

// skipIfShort skips a test under -short. Call it in tests that are slow or run other programs and
// cover no additional code in the node.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped with -short")
	}
}

// skipIfSigned skips a test that cannot pass when every zone is signed (eidertest.Signed).
func skipIfSigned(t *testing.T, why string) {
	t.Helper()
	if eidertest.Signed() {
		t.Skipf("skipped because every zone is signed: %s", why)
	}
}

// logs reports whether a node logs a text. It waits, because a line may be written after the
// response to the request that caused it.
func logs(n *eidertest.Node, text string) bool {
	return eidertest.Until(text, func() bool { return strings.Contains(n.Log(), text) }) == nil
}

func tail(s string, n int) string { return s[max(0, len(s)-n):] }

type digest struct {
	Index  uint64 `json:"index"`
	Digest string `json:"digest"`
}

// requireSameStores waits until all running nodes have applied the same index and
// compares the digests of their stores.
func requireSameStores(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	var digests []digest
	err := eidertest.Until("all running nodes have applied the same index", func() bool {
		digests = digests[:0]
		for _, node := range c.Nodes {
			if !node.Running() {
				continue
			}
			var d digest
			if node.Get("/v1/digest", &d) != nil {
				return false
			}
			digests = append(digests, d)
		}
		for _, d := range digests {
			if d.Index != digests[0].Index {
				return false
			}
		}
		return true
	})
	if err != nil {
		t.Errorf("%v: %+v", err, digests)
		return
	}
	for _, d := range digests {
		if d != digests[0] {
			t.Errorf("the stores differ: %+v", digests)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// waitData waits until a node answers exactly want for name and type, in any order.
func waitData(t *testing.T, n *eidertest.Node, name string, qtype uint16, want ...string) {
	t.Helper()
	slices.Sort(want)
	var got []string
	err := eidertest.Until("the expected answer", func() bool {
		got = n.Data(name, qtype)
		slices.Sort(got)
		return slices.Equal(got, want)
	})
	if err != nil {
		t.Fatalf("node %s, %s %s: got %q, want %q", n.ID, name, dns.TypeToString[qtype], got, want)
	}
}

// wantLine sends a line to a node's admin socket and requires a response that starts with want.
// Unless want is UNAVAILABLE, it retries during elections, which can happen at any time on a busy
// host.
func wantLine(t *testing.T, n *eidertest.Node, line, want string) string {
	t.Helper()
	got, err := n.Line(line)
	if !strings.HasPrefix(want, "UNAVAILABLE") && strings.HasPrefix(got, "UNAVAILABLE: ") {
		t.Logf("node %s, %q: %s", n.ID, line, got)
		must(t, eidertest.Until("a leader", func() bool {
			got, err = n.Line(line)
			return err != nil || !strings.HasPrefix(got, "UNAVAILABLE: ")
		}))
		if err == nil && (strings.HasPrefix(got, "UNCHANGED") || strings.HasPrefix(got, "NOT-FOUND")) {
			return got // the first attempt was applied
		}
	}
	if err != nil || !strings.HasPrefix(got, want) {
		t.Fatalf("node %s, %q: got %q (%v), want %s...", n.ID, line, got, err, want)
	}
	return got
}

// wantLines sends lines in one batch and retries during elections. Each line must be applied by
// this attempt or an earlier one.
func wantLines(t *testing.T, n *eidertest.Node, lines ...string) {
	t.Helper()
	var got []string
	must(t, eidertest.Until("a leader", func() bool {
		var err error
		got, err = n.Lines(lines...)
		must(t, err)
		return !slices.ContainsFunc(got, func(a string) bool { return strings.HasPrefix(a, "UNAVAILABLE") })
	}))
	for i, a := range got {
		word, _, _ := strings.Cut(a, " ")
		if !slices.Contains([]string{"OK", "QUEUED", "UNCHANGED", "NOT-FOUND"}, strings.TrimSuffix(word, ":")) {
			t.Fatalf("node %s, %q: got %q", n.ID, lines[i], got)
		}
	}
}

// runEider runs an eider command, which must succeed. It retries if an election interrupted the
// command and the change was definitely not applied.
func runEider(t *testing.T, c *eidertest.Cluster, args ...string) string {
	t.Helper()
	out, err := c.Run(args...)
	for try := 1; err != nil && strings.Contains(out, "not done") && try < maxElectionRetries; try++ {
		t.Logf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		out, err = c.Run(args...)
	}
	if err != nil {
		t.Fatalf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// maxElectionRetries is the maximum number of attempts of a command that elections interrupt.
const maxElectionRetries = 5

// status is the response of /v1/status.
type status struct {
	ID           string  `json:"id"`
	Role         string  `json:"role"`
	Leader       string  `json:"leader"`
	Term         uint64  `json:"term"`
	Applied      uint64  `json:"applied"`
	Checkpointed uint64  `json:"checkpointed"`
	Staleness    float64 `json:"staleness_seconds"`
}

// leaderIndex waits until a majority agrees on a running leader and returns its index in c.Nodes.
func leaderIndex(t *testing.T, c *eidertest.Cluster) int {
	t.Helper()
	leader := -1
	must(t, eidertest.Until("one leader", func() bool {
		counts := map[string]int{}
		for _, node := range c.Nodes {
			var s status
			if node.Running() && node.Get("/v1/status", &s) == nil {
				counts[s.Leader]++
			}
		}
		for i, node := range c.Nodes {
			if counts[node.ID] > len(c.Nodes)/2 && node.Running() {
				leader = i
				return true
			}
		}
		return false
	}))
	return leader
}
