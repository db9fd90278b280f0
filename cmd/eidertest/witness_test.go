package eidertest_test

import (
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// newWitnessCluster configures two full nodes and a witness. The witness has the lowest ID, which
// would win ties in elections.
func newWitnessCluster(t *testing.T) (c *eidertest.Cluster, witness *eidertest.Node, full []*eidertest.Node) {
	t.Helper()
	c = newCluster(t, 3, nil)
	must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
	must(t, c.Nodes[0].Own(map[string]any{"witness": true, "query_loc": []string{}}))
	return c, c.Nodes[0], c.Nodes[1:]
}

// startWitnessCluster starts the nodes of newWitnessCluster, and waits until a full node leads.
func startWitnessCluster(t *testing.T, c *eidertest.Cluster, witnessArgs ...string) {
	t.Helper()
	must(t, c.Nodes[0].Start(witnessArgs...))
	for _, node := range c.Nodes[1:] {
		must(t, node.Start("-z", zoneFile(c)))
	}
	for _, node := range c.Nodes[1:] {
		waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	waitVoters(t, c.Nodes[0], "0 1 2")
	waitFullLeader(t, c)
}

// waitFullLeader waits until a full node leads. It returns that node and the other full node.
func waitFullLeader(t *testing.T, c *eidertest.Cluster) (leader, other *eidertest.Node) {
	t.Helper()
	i := 0
	must(t, eidertest.Until("a full node leads", func() bool { i = leaderIndex(t, c); return i != 0 }))
	return c.Nodes[i], c.Nodes[3-i]
}

// Two full nodes and a witness survive the loss of each one in turn: no query fails, changes
// continue, and no acknowledged change is lost.
func TestWitnessClusterSurvivesEachLoss(t *testing.T) {
	t.Parallel()
	c, witness, full := newWitnessCluster(t)
	startWitnessCluster(t, c)
	if _, err := witness.Ask("tcp", "www.zone.test.", dns.TypeA); err == nil {
		t.Error("the witness answers queries")
	}
	wantLine(t, witness, "ADD: via-witness.zone.test A 192.0.2.1", "OK")
	load := startWorkloadAt(t, workloadRates{queries: 100, changes: 50}, full...)
	leader, follower := waitFullLeader(t, c)
	for _, pair := range [][2]*eidertest.Node{{leader, follower}, {follower, leader}} {
		lost, survivor := pair[0], pair[1]
		load.remove(lost)
		lost.Kill()
		load.waitAckedBy(survivor)
		waitFullLeader(t, c)
		must(t, lost.Start())
		runEider(t, c, "cluster", "wait", "--all", "--timeout", eidertest.Patience.String(), socket(lost))
		load.add(lost)
		load.waitAckedBy(full...)
	}
	witness.Kill()
	load.waitAckedBy(full...)
	if out := runEider(t, c, "cluster", "status", socket(leader)); !regexp.MustCompile(`(?m)^0 +unreachable,witness `).MatchString(out) {
		t.Errorf("status with a failed witness:\n%s", out)
	}
	must(t, witness.Start())
	load.stopAndVerify(full...)
	runEider(t, c, "cluster", "wait", "--all", "--timeout", eidertest.Patience.String(), socket(witness))
	out := runEider(t, c, "cluster", "status", socket(leader))
	if !regexp.MustCompile(`(?m)^0 +\w+,witness +yes `).MatchString(out) || strings.Count(out, ",witness") != 1 {
		t.Errorf("status:\n%s", out)
	}
}

// If only the witness has the last changes, it leads until the full node has them. This also works
// if the full nodes run a release that does not know witnesses.
func TestWitnessHasOnlyCopyOfLastChange(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"current", "f4d0e8bb"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, nil) // that release rejects the key "witness", so use the flag
			must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
			witness := c.Nodes[0]
			if release != "current" {
				skipIfShort(t)
				bin, err := eidertest.Released(release)
				if err != nil {
					t.Skipf("cannot build release %s: %v", release, err)
				}
				c.Nodes[1].Bin, c.Nodes[2].Bin = bin, bin
			}
			startWitnessCluster(t, c, "--witness")
			leader, behind := waitFullLeader(t, c)
			load := startWorkload(t, leader)
			load.waitProgress()
			behind.Kill()
			load.waitProgress()
			wantLine(t, leader, "ADD: last.zone.test A 192.0.2.9", "OK")
			load.remove(leader)
			leader.Kill()

			transfers := strings.Count(witness.Log(), "witness transferred leadership")
			must(t, behind.Start())
			waitData(t, behind, "last.zone.test.", dns.TypeA, "192.0.2.9")
			load.add(behind)
			must(t, eidertest.Until("the witness transfers leadership", func() bool {
				return strings.Count(witness.Log(), "witness transferred leadership") > transfers
			}))
			waitFullLeader(t, c)
			load.waitAckedBy(behind)
			must(t, leader.Start())
			load.stopAndVerify(leader, behind)

			out := runEider(t, c, "config", "reload", socket(witness))
			if strings.Contains(out, "query_loc") || strings.Contains(out, "witness") {
				t.Errorf("a reload ignores --witness:\n%s", out)
			}
			if out := runEider(t, c, "cluster", "status", socket(witness)); !strings.Contains(out, ",witness") {
				t.Errorf("status:\n%s", out)
			}
		})
	}
}

// A leader that chooses its successor takes a full node.
func TestWitnessIsNotChosenAsSuccessor(t *testing.T) {
	t.Parallel()
	c, witness, _ := newWitnessCluster(t)
	startWitnessCluster(t, c)
	transfers := func() int { return strings.Count(witness.Log(), "witness transferred leadership") }
	before := transfers()
	for range 4 {
		leader, other := waitFullLeader(t, c)
		runEider(t, c, "cluster", "wait", "--all", "--timeout", eidertest.Patience.String(), socket(leader))
		out := runEider(t, c, "cluster", "transfer-leader", socket(leader))
		if c.Nodes[leaderIndex(t, c)] != other {
			t.Fatalf("node %s does not lead after the transfer: %s", other.ID, out)
		}
	}
	leader, other := waitFullLeader(t, c)
	leader.Signal(syscall.SIGTERM)
	leader.Wait(eidertest.Patience)
	if now := c.Nodes[leaderIndex(t, c)]; now != other || transfers() != before {
		t.Errorf("node %s leads after node %s has stopped, want node %s", now.ID, leader.ID, other.ID)
	}

	// An operator may choose the witness, which returns the leadership.
	runEider(t, c, "cluster", "transfer-leader", witness.ID, socket(other))
	must(t, eidertest.Until("the witness transfers leadership", func() bool { return transfers() > before }))
}

// A witness joins a running cluster with a configuration that has no query_loc.
func TestWitnessJoins(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2, nil)
	witness := addNode(t, c, "2", map[string]any{"witness": true, "query_loc": nil}, c.Nodes[0])
	runEider(t, c, "cluster", "join", "2", "--wait", socket(c.Nodes[0]))
	waitVoters(t, witness, "0 1 2")
	witness.Kill()
	must(t, eidertest.Until("the other nodes remember that it is a witness", func() bool {
		return strings.Contains(runEider(t, c, "cluster", "status", socket(c.Nodes[leaderIndex(t, c)])), "unreachable,witness")
	}))
	must(t, witness.Start()) // a member needs no --join
	runEider(t, c, "cluster", "wait", "--all", "--timeout", eidertest.Patience.String(), socket(witness))
	if out, err := c.Run("node", "--witness"); err == nil || !strings.Contains(out, "a witness cannot be the only node") {
		t.Errorf("a witness without a cluster: %v: %s", err, out)
	}
}

// The last full node stays in the cluster, since a witness answers no queries.
func TestLastFullNodeCannotLeave(t *testing.T) {
	t.Parallel()
	c, witness, _ := newWitnessCluster(t)
	startWitnessCluster(t, c)
	last, other := waitFullLeader(t, c)
	refused := func(want string, args ...string) {
		t.Helper()
		if out, err := c.Run(args...); err == nil || !strings.Contains(out, want) {
			t.Fatalf("%v: %v: %s", args, err, out)
		}
	}
	runEider(t, c, "cluster", "leave", socket(other))
	refused("is the last full node", "cluster", "leave", socket(last))
	refused("is the last full node", "cluster", "remove", last.ID, "--force", socket(witness))
	refused("is the last full node", "cluster", "remove", last.ID, "--force", socket(last))
	waitData(t, last, "www.zone.test.", dns.TypeA, "192.0.2.80")
	runEider(t, c, "cluster", "leave", socket(witness))
}
