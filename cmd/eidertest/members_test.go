package eidertest_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// workload sends changes and queries to a varying set of nodes and tracks acknowledged changes.
type workload struct {
	t       *testing.T
	rates   workloadRates
	wg      sync.WaitGroup
	next    atomic.Int64
	mu      sync.Mutex
	acked   []ackedChange
	queries int // sent to nodes that have been removed
	active  map[*eidertest.Node]*nodeWorkload
}

// ackedChange is a change and the node that acknowledged it.
type ackedChange struct {
	change int64
	node   *eidertest.Node
}

// nodeWorkload is the running workload of one node.
type nodeWorkload struct {
	stop  chan struct{}
	probe *eidertest.Probe
}

// workloadRates are per node and second. A query rate of 0 disables the probe.
type workloadRates struct{ queries, changes int }

// lightLoad is enough to overlap every step of a test without overloading a busy host.
var lightLoad = workloadRates{queries: 20, changes: 20}

func startWorkload(t *testing.T, nodes ...*eidertest.Node) *workload {
	return startWorkloadAt(t, lightLoad, nodes...)
}

func startWorkloadAt(t *testing.T, rates workloadRates, nodes ...*eidertest.Node) *workload {
	l := &workload{t: t, rates: rates, active: map[*eidertest.Node]*nodeWorkload{}}
	for _, n := range nodes {
		l.add(n)
	}
	return l
}

// add starts sending changes and queries to a running node.
func (l *workload) add(n *eidertest.Node) {
	l.t.Helper()
	d := &nodeWorkload{stop: make(chan struct{})}
	if l.rates.queries > 0 {
		probe, err := n.Probe(l.rates.queries, "www.zone.test.", dns.TypeA, func(m *dns.Msg) bool {
			return m.Rcode == dns.RcodeSuccess && m.Authoritative && len(m.Answer) == 1
		})
		must(l.t, err)
		d.probe = probe
	}
	l.active[n] = d
	l.wg.Go(func() {
		ticker := time.NewTicker(time.Second / time.Duration(l.rates.changes))
		defer ticker.Stop()
		for {
			select {
			case <-d.stop:
				return
			case <-ticker.C:
			}
			i := l.next.Add(1)
			if got, err := n.Line(fmt.Sprintf("ADD: load%d.zone.test A 192.0.2.7", i)); err == nil && strings.HasPrefix(got, "OK") {
				l.mu.Lock()
				l.acked = append(l.acked, ackedChange{i, n})
				l.mu.Unlock()
			}
		}
	})
}

// remove stops the workload on nodes. Call it before stopping them.
func (l *workload) remove(nodes ...*eidertest.Node) {
	l.t.Helper()
	for _, n := range nodes {
		if d := l.active[n]; d != nil {
			delete(l.active, n)
			close(d.stop)
			if d.probe == nil {
				continue
			}
			if err := d.probe.Stop(); err != nil {
				l.t.Errorf("node %s: %v", n.ID, err)
			}
			l.queries += d.probe.Sent
		}
	}
}

// count returns the number of acknowledged changes.
func (l *workload) count() int { l.mu.Lock(); defer l.mu.Unlock(); return len(l.acked) }

// waitProgress waits until more changes are acknowledged.
func (l *workload) waitProgress() {
	l.t.Helper()
	n := l.count()
	must(l.t, eidertest.Until("20 more changes", func() bool { return l.count() >= n+20 }))
}

// waitAckedBy waits until each node acknowledges changes, which implies that it knows the leader.
func (l *workload) waitAckedBy(nodes ...*eidertest.Node) {
	l.t.Helper()
	from := l.count()
	must(l.t, eidertest.Until("each node acknowledges 5 changes", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		by := map[*eidertest.Node]int{}
		for _, a := range l.acked[from:] {
			by[a.node]++
		}
		return !slices.ContainsFunc(nodes, func(n *eidertest.Node) bool { return by[n] < 5 })
	}))
}

// discardAcksOf forgets the changes acknowledged by nodes whose disks are lost. If those nodes were
// a majority, no other node may have the changes.
func (l *workload) discardAcksOf(lost ...*eidertest.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked = slices.DeleteFunc(l.acked, func(a ackedChange) bool { return slices.Contains(lost, a.node) })
}

// stopAndVerify stops the workload and checks that each node has every acknowledged change.
func (l *workload) stopAndVerify(nodes ...*eidertest.Node) {
	l.t.Helper()
	for n := range l.active {
		l.remove(n)
	}
	l.wg.Wait()
	for _, n := range nodes {
		lost := 0
		for _, a := range l.acked {
			name := fmt.Sprintf("load%d.zone.test.", a.change)
			if len(n.Data(name, dns.TypeA)) == 1 {
				continue
			}
			if err := eidertest.Until(name, func() bool { return lost > 3 || len(n.Data(name, dns.TypeA)) == 1 }); err != nil {
				lost++
			}
		}
		if lost > 0 {
			l.t.Errorf("node %s lacks %d of %d acknowledged changes", n.ID, lost, len(l.acked))
		}
	}
	l.t.Logf("%d changes acknowledged, %d queries sent", len(l.acked), l.queries)
}

type memberList struct {
	Epoch uint64 `json:"epoch"`
	Nodes []struct {
		ID    string `json:"id"`
		In    bool   `json:"in"`
		Voter bool   `json:"voter"`
	} `json:"nodes"`
	Asking []struct {
		ID string `json:"id"`
	} `json:"asking"`
}

// voterIDs returns the IDs of the voters according to node n.
func voterIDs(n *eidertest.Node) string {
	var m memberList
	if n.Get("/v1/members", &m) != nil {
		return "?"
	}
	ids := []string{}
	for _, e := range m.Nodes {
		if e.Voter {
			ids = append(ids, e.ID)
		}
	}
	return strings.Join(ids, " ")
}

// waitVoters waits until node n reports exactly these voters.
func waitVoters(t *testing.T, n *eidertest.Node, ids string) {
	t.Helper()
	got := ""
	if err := eidertest.Until("the voters are "+ids, func() bool { got = voterIDs(n); return got == ids }); err != nil {
		t.Fatalf("%v: node %s reports %q", err, n.ID, got)
	}
}

// mustFail runs an eider command that must fail with reason. It retries if an election interferes.
func mustFail(t *testing.T, c *eidertest.Cluster, reason string, args ...string) {
	t.Helper()
	out, err := c.Run(args...)
	for try := 1; err != nil && !strings.Contains(out, reason) && strings.Contains(out, "not done") && try < maxElectionRetries; try++ {
		t.Logf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		out, err = c.Run(args...)
	}
	if err == nil || !strings.Contains(out, reason) {
		t.Fatalf("eider %s: %v, want an error containing %q\n%s", strings.Join(args, " "), err, reason, out)
	}
}

// addNode starts a new node that knows only its own configuration and the join addresses.
func addNode(t *testing.T, c *eidertest.Cluster, id string, extra map[string]any, join ...*eidertest.Node) *eidertest.Node {
	t.Helper()
	node, err := c.Add(id, extra)
	must(t, err)
	addrs := []string{}
	for _, n := range join {
		addrs = append(addrs, n.Raft)
	}
	must(t, node.Start("--join", strings.Join(addrs, ",")))
	return node
}

func socket(n *eidertest.Node) string { return "--socket=" + n.Socket }

// A cluster grows from one node to five and shrinks to three under load. No acknowledged change is
// lost and no query fails.
func TestGrowAndShrink(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startCluster(t, 1, nil)
	l := startWorkload(t, c.Nodes[0])
	for i := 1; i < 5; i++ {
		id := fmt.Sprint(i)
		if i%2 == 1 { // approve before the join request; otherwise after it
			out := runEider(t, c, "cluster", "join", id, socket(c.Nodes[0]))
			if !strings.Contains(out, "node "+id+" has not requested to join yet; start it with --join "+c.Nodes[0].Raft) {
				t.Errorf("approval before the join request: %s", out)
			}
		}
		node := addNode(t, c, id, nil, c.Nodes[i/2])
		if i%2 == 0 {
			must(t, eidertest.Until("node "+id+" requests to join", func() bool {
				var m memberList
				return c.Nodes[i-1].Get("/v1/members", &m) == nil && len(m.Asking) == 1 && m.Asking[0].ID == id
			}))
			runEider(t, c, "cluster", "join", id, "--wait", socket(c.Nodes[i-1]))
		}
		waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
		l.add(node)
		must(t, eidertest.Until("all nodes are voters", func() bool { return len(strings.Fields(voterIDs(node))) == i+1 }))
		l.waitProgress()
	}
	leader := c.Nodes[leaderIndex(t, c)]
	remaining := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *eidertest.Node) bool { return n == leader })
	l.remove(leader)
	runEider(t, c, "cluster", "leave", socket(leader)) // the leader can leave, even right after a promotion
	if !leader.Wait(eidertest.Patience) {
		t.Fatal("the node that left is still running")
	}
	if _, err := leader.Stop(); err != nil {
		t.Errorf("the node that left exited with %v", err)
	}
	l.waitProgress()
	l.remove(remaining[0])
	remaining[0].Kill()
	runEider(t, c, "cluster", "remove", remaining[0].ID, socket(remaining[1]))
	remaining = remaining[1:]
	l.waitProgress()
	for _, n := range remaining {
		must(t, eidertest.Until("node "+n.ID+" reports three voters", func() bool { return len(strings.Fields(voterIDs(n))) == 3 }))
	}
	if _, err := c.Run("cluster", "wait", "--all", socket(remaining[0])); err != nil {
		t.Errorf("cluster wait --all waits for removed nodes: %v", err)
	}
	before := len(leader.Log())
	must(t, leader.Start()) // its data directory can never rejoin
	if !leader.Wait(eidertest.Patience) || !strings.Contains(leader.Log(), "removed from cluster") ||
		strings.Contains(leader.Log()[before:], "msg=answering") {
		t.Errorf("the node that left started again:\n%s", tail(leader.Log(), 1000))
	}
	if _, err := leader.Stop(); err == nil || err.Error() != "exit status 2" { // examples/eider.service does not restart on this status
		t.Errorf("the restarted node exited with %v, want status 2", err)
	}
	l.stopAndVerify(remaining...)
}

// One command replaces a dead node, whose data directory can never rejoin.
func TestReplaceDeadNode(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	l := startWorkload(t, c.Nodes...)
	l.waitProgress()
	dead := c.Nodes[(leaderIndex(t, c)+1)%3]
	others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *eidertest.Node) bool { return n == dead })
	l.remove(dead)
	dead.Kill()
	replacement := addNode(t, c, "9", nil, others...)
	runEider(t, c, "cluster", "replace", dead.ID, "9", socket(others[0]))
	want := fmt.Sprintf("%s %s 9", others[0].ID, others[1].ID)
	for _, n := range append(others, replacement) {
		must(t, eidertest.Until("the new node has replaced the old one", func() bool { return voterIDs(n) == want }))
	}
	l.waitProgress()
	must(t, dead.Start())
	if !dead.Wait(eidertest.Patience) || !strings.Contains(dead.Log(), "removed") {
		t.Errorf("the replaced node started again:\n%s", tail(dead.Log(), 1000))
	}
	must(t, os.RemoveAll(dead.DataDir)) // even an empty node needs approval
	must(t, dead.Start())
	must(t, eidertest.Until("the log suggests the join command", func() bool {
		return strings.Contains(dead.Log(), "eider cluster join "+dead.ID)
	}))
	dead.Kill()
	l.stopAndVerify(append(others, replacement)...)
}

// Nodes are promoted and demoted under load. A non-voter accepts changes and answers queries.
func TestPromoteDemoteTransfer(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	l := startWorkload(t, c.Nodes...)
	nonVoter := addNode(t, c, "read", nil, c.Nodes[0])
	runEider(t, c, "cluster", "join", "read", "--no-vote", "--wait", socket(c.Nodes[1]))
	waitData(t, nonVoter, "www.zone.test.", dns.TypeA, "192.0.2.80")
	l.add(nonVoter)
	wantLine(t, nonVoter, "ADD: at-reader.zone.test A 192.0.2.3", "OK")
	waitVoters(t, nonVoter, "0 1 2")
	leader := leaderIndex(t, c)
	runEider(t, c, "cluster", "demote", c.Nodes[leader].ID, socket(nonVoter)) // the leader transfers leadership first
	must(t, eidertest.Until("two voters after the demotion", func() bool { return len(strings.Fields(voterIDs(nonVoter))) == 2 }))
	out := runEider(t, c, "cluster", "status", socket(nonVoter))
	if !strings.Contains(out, "2 voters tolerate no more failures than 1") {
		t.Errorf("no warning about two voters:\n%s", out)
	}
	l.waitProgress()
	runEider(t, c, "cluster", "promote", c.Nodes[leader].ID, socket(nonVoter))
	runEider(t, c, "cluster", "transfer", c.Nodes[leader].ID, socket(nonVoter))
	must(t, eidertest.Until("the former leader is elected again", func() bool {
		var s status
		return nonVoter.Get("/v1/status", &s) == nil && s.Leader == c.Nodes[leader].ID
	}))
	l.waitProgress()
	mustFail(t, c, "there is no node", "cluster", "promote", "nobody", socket(nonVoter))
	mustFail(t, c, "node read is not a voter", "cluster", "transfer", "read", socket(nonVoter))
	if out := runEider(t, c, "cluster", "join", "1", socket(nonVoter)); !strings.HasPrefix(out, "UNCHANGED: node 1 is already a member") {
		t.Errorf("joining an existing member: %s", out)
	}
	mustFail(t, c, "invalid node ID", "cluster", "join", "a/b", socket(nonVoter))
	l.stopAndVerify(c.Nodes...)
	paused := c.Nodes[(leader+1)%3]
	paused.Signal(syscall.SIGSTOP)
	mustFail(t, c, "node "+paused.ID+" does not respond", "cluster", "transfer", paused.ID, socket(nonVoter))
	wantLine(t, nonVoter, "ADD: after-transfer.zone.test A 192.0.2.3", "OK")
	paused.Signal(syscall.SIGCONT)
	// With one voter dead, demotion is refused even before the failure is detected. The remaining
	// nodes would have no quorum.
	c.Nodes[(leader+1)%3].Kill()
	must(t, eidertest.Until("demotion is refused with a reason", func() bool {
		out, err := c.Run("cluster", "demote", c.Nodes[(leader+2)%3].ID, socket(nonVoter))
		if err == nil {
			t.Fatalf("demoted a voter that the quorum needs: %s", out)
		}
		return strings.Contains(out, "voters is not reachable")
	}))
}

// The cluster updates the address of a node that restarts elsewhere with the same data directory.
func TestNodeChangesAddress(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	node := c.Nodes[(leaderIndex(t, c)+1)%3]
	node.Signal(syscall.SIGTERM)
	node.Wait(eidertest.Patience)
	ports, err := eidertest.FreePorts(1)
	must(t, err)
	b, err := os.ReadFile(c.Config)
	must(t, err)
	oldAddr, newAddr := node.Raft, fmt.Sprintf("127.0.0.1:%d", ports[0])
	must(t, os.WriteFile(c.Config, []byte(strings.ReplaceAll(string(b), oldAddr, newAddr)), 0o644))
	node.Raft = newAddr
	must(t, node.Start())
	must(t, eidertest.Until("the moved node accepts a change", func() bool {
		got, err := node.Line("ADD: moved.zone.test A 192.0.2.1")
		return err == nil && (strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED"))
	}))
	out := runEider(t, c, "cluster", "members", socket(c.Nodes[leaderIndex(t, c)]))
	if !strings.Contains(out, newAddr) || strings.Contains(out, oldAddr) {
		t.Errorf("the members are\n%s, want %s instead of %s", out, newAddr, oldAddr)
	}
}

// Automatic cleanup removes dead nodes, but keeps a minimum number of voters.
func TestDeadNodeCleanup(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startCluster(t, 4, nil)
	runEider(t, c, "cluster", "cleanup", "10s", socket(c.Nodes[0]))
	mustFail(t, c, "it must be between", "cluster", "cleanup", "1s", socket(c.Nodes[0]))
	leader := leaderIndex(t, c)
	c.Nodes[(leader+1)%4].Kill()
	must(t, eidertest.Until("the dead node is removed", func() bool { return len(strings.Fields(voterIDs(c.Nodes[leader]))) == 3 }))
	killed := time.Now()
	c.Nodes[(leader+2)%4].Kill()
	must(t, eidertest.Until("the cleanup delay has passed", func() bool { return time.Since(killed) > 13*time.Second }))
	if got := len(strings.Fields(voterIDs(c.Nodes[leader]))); got != 3 {
		t.Errorf("%d voters, want cleanup to leave 3", got)
	}
}

// A tie-breaker votes and replicates all data, but serves no DNS. With it, either of two sites may
// fail.
func TestTieBreaker(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	second := addNode(t, c, "1", nil, c.Nodes[0])
	third, err := c.Add("2", map[string]any{"query_loc": []string{}})
	must(t, err)
	must(t, third.Top(map[string]any{"join": []string{c.Nodes[0].Raft}}))
	must(t, third.Start())
	for _, id := range []string{"1", "2"} {
		runEider(t, c, "cluster", "join", id, "--wait", socket(c.Nodes[0]))
	}
	waitVoters(t, third, "0 1 2")
	if _, err := third.Ask("tcp", "www.zone.test.", dns.TypeA); err == nil {
		t.Error("the tie-breaker answers queries")
	}
	c.Nodes[0].Kill()
	must(t, eidertest.Until("a change commits with the tie-breaker's vote", func() bool {
		got, err := second.Line("ADD: tie.zone.test A 192.0.2.1")
		return err == nil && (strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED"))
	}))
	waitData(t, second, "tie.zone.test.", dns.TypeA, "192.0.2.1")
}

// Removing a healthy node requires --force, because it should leave instead. Removing a dead node
// does not.
func TestRemoveHealthyNodeRequiresForce(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	leader, dead, healthy := c.Nodes[leaderIndex(t, c)], c.Nodes[(leaderIndex(t, c)+1)%3], c.Nodes[(leaderIndex(t, c)+2)%3]
	must(t, eidertest.Until("three voters", func() bool { return voterIDs(leader) == "0 1 2" }))
	out, err := c.Run("cluster", "remove", healthy.ID, socket(leader))
	if err == nil || !strings.Contains(out, "eider cluster leave -n "+healthy.ID) || !strings.Contains(out, "--force") {
		t.Errorf("removing a healthy node: %v\n%s", err, out)
	}
	out, err = c.Run("cluster", "leave", healthy.ID, socket(leader))
	if err == nil || !strings.Contains(out, "connected to node "+leader.ID+",") {
		t.Errorf("leave sent to the wrong node: %v\n%s", err, out)
	}
	dead.Kill()
	runEider(t, c, "cluster", "remove", dead.ID, socket(leader))
	runEider(t, c, "cluster", "remove", "--force", healthy.ID, socket(leader))
	must(t, eidertest.Until("one voter", func() bool { return voterIDs(leader) == leader.ID }))
}
