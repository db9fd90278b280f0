package nodes_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// To run TestLongMixedReleasesAgree longer or with another seed:
//
//	go test -run TestLongMixedReleasesAgree ./cmd/eidertest/nodes -v -alike 500000 -alike-seed 7
var (
	mixedReleaseChanges = flag.Int("alike", 10_000, "number of `changes` applied by a cluster of mixed releases")
	mixedReleaseSeed    = flag.Uint64("alike-seed", testenv.Seed(1), "`seed` of the random changes")
)

func TestLongMixedReleasesAgree(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	testMixedReleasesAgree(t, *mixedReleaseChanges)
}

// Each node leads once.
func TestLatestReleaseAgrees(t *testing.T) {
	t.Parallel()
	testMixedReleasesAgree(t, 3*changesPerLeader)
}

// The latest release and this one form a cluster, as during an upgrade, and take turns as leader.
// All nodes reach the same results and content for random changes through every interface.
func testMixedReleasesAgree(t *testing.T, changes int) {
	SkipIfSigned(t, "it signs its own zone")
	level := int(LatestRelease().Level)
	old := ReleasedBinary(t)
	binaries := []string{old, Binary, old}

	m := startMixedCluster(t, level, old, func(node int) string { return binaries[node] })
	m.changeGenerator = newChangeGenerator(*mixedReleaseSeed, level)
	m.run(changes)
}

// mixedCluster is a cluster whose nodes run different releases.
type mixedCluster struct {
	*testing.T
	*changeGenerator
	c        *eidertest.Cluster
	outcomes map[string]int // counts by interface and outcome
	total    int
}

// startMixedCluster bootstraps all nodes with the oldest release, which fixes the feature level,
// and then restarts each with its own binary.
func startMixedCluster(t *testing.T, level int, oldest string, bin func(node int) string) *mixedCluster {
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key", "timeouts": map[string]any{"propose": "20s"}})
	c.Bin = oldest
	RunEider(t, c, "key", "init-secret", "-c", c.Config)
	require.NoError(t, c.StartAll())
	RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config)

	for _, apex := range generatedApexes {
		RunEider(t, c, "zone", "create", "-c", c.Config, apex)
		RunEider(t, c, "acl", "add", "-c", c.Config, "--zone", apex, "--prefix", "127.0.0.1", "--allow", "update")
	}

	if level >= 4 {
		RunEider(t, c, "zone", "set", "-c", c.Config, generatedApexes[0], "dnssec=on")
	}
	if level >= 5 {
		RunEider(t, c, "view", "set", "-c", c.Config, generatedView, "10.0.0.0/8")
	}

	for i, node := range c.Nodes {
		node.Bin = bin(i)
		if node.Bin == oldest {
			continue
		}
		_, err := node.Stop()
		require.NoError(t, err)
		require.NoError(t, node.Start())
		RunEider(t, c, "cluster", "wait", "--all", "-c", c.Config)
	}

	return &mixedCluster{T: t, c: c, outcomes: map[string]int{}}
}

// changesPerLeader is the number of changes after which the stores are compared and leadership
// moves on.
const changesPerLeader = 900

func (m *mixedCluster) run(changes int) {
	leaderCounts := map[string]int{} // by binary
	for next := changesPerLeader; m.total < changes && !m.Failed(); {
		node := m.c.Nodes[m.IntN(len(m.c.Nodes))]
		switch n := m.IntN(100); {
		case n < 30:
			m.propose(node, 50+m.IntN(250))
		case n < 50:
			m.sendLines(node, 50+m.IntN(250))
		case n < 75:
			m.sendUpdates(node)
		default:
			m.runZoneCommand(node)
		}
		if m.total >= next {
			next = m.total + changesPerLeader
			RequireSameStores(m.T, m.c)
			leader := LeaderIndex(m.T, m.c)
			leaderCounts[filepath.Base(m.c.Nodes[leader].Bin)]++
			m.c.Bin = Binary
			transferLeadership(m.T, m.c, m.c.Nodes[(leader+1)%len(m.c.Nodes)])
		}
	}
	m.Logf("%d changes; terms as leader: %v; outcomes: %v", m.total, leaderCounts, m.outcomes)
	m.compareDataDirs()
}

// transferLeadership repeats the transfer, which Raft abandons after an election timeout.
func transferLeadership(t *testing.T, c *eidertest.Cluster, to *eidertest.Node) {
	t.Helper()
	testenv.Until(t, "node "+to.ID+" takes over", func() bool {
		out, err := c.Run("cluster", "transfer-leader", "-c", c.Config, to.ID)
		if err != nil {
			t.Log(out)
		}
		return err == nil
	})
}

func (m *mixedCluster) count(source, outcome string) {
	m.outcomes[source+" "+outcome]++
	m.total++
}

// propose sends encoded changes, including ones that every other interface would reject.
func (m *mixedCluster) propose(node *eidertest.Node, count int) {
	changes := m.repairChanges()
	for range count {
		changes = append(changes, m.change())
	}
	conn := client.New(node.Socket)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(m.Context(), eidertest.Patience)
	defer cancel()
	results, err := conn.Propose(ctx, changes)
	for _, res := range results {
		m.count("propose", res.Status.String())
		for _, z := range res.Zones {
			m.rememberSerial(z.Zone.String(), z.Serial)
		}
	}
	if err != nil && !strings.Contains(err.Error(), "leader") {
		m.Logf("node %s: proposed %d changes, got %d results: %v", node.ID, len(changes), len(results), err)
	}
}

// sendLines sends random lines to the admin socket.
func (m *mixedCluster) sendLines(node *eidertest.Node, count int) {
	lines := make([]string, count)
	for i := range lines {
		lines[i] = m.line()
	}
	responses, err := node.Lines(append(lines, "ABORT")...)
	require.NoError(m.T, err)
	for _, a := range responses[:len(lines)] {
		word, _, _ := strings.Cut(a, " ")
		word = strings.TrimSuffix(word, ":")
		switch word {
		case "ERROR", "UNAVAILABLE", "UNKNOWN", "QUEUED":
			m.outcomes["line "+word]++
		default:
			m.count("line", word)
		}
	}
}

// sendUpdates sends concurrent DNS UPDATE messages.
func (m *mixedCluster) sendUpdates(node *eidertest.Node) {
	conn := dns.Client{Net: "tcp", Timeout: eidertest.Patience}
	outcomes := make([]string, 10+m.IntN(40))
	var running sync.WaitGroup
	for i := range outcomes {
		msg := m.updateMessage()
		running.Go(func() {
			if r, _, err := conn.Exchange(msg, node.Query); err == nil {
				outcomes[i] = dns.RcodeToString[r.Rcode]
			}
		})
	}
	running.Wait()
	for _, outcome := range outcomes {
		if outcome == "" || outcome == "SERVFAIL" {
			m.outcomes["update without an outcome"]++
			continue
		}
		m.count("update", outcome)
	}
}

// runZoneCommand runs a random `eider zone` command against a node, with the binary of any node.
func (m *mixedCluster) runZoneCommand(node *eidertest.Node) {
	m.c.Bin = m.c.Nodes[m.IntN(len(m.c.Nodes))].Bin
	args, file := m.zoneCommand()
	if file != "" {
		path := filepath.Join(m.c.Dir, "random.zone")
		require.NoError(m.T, os.WriteFile(path, []byte(file), 0o600))
		args = append(args, path)
	}
	args = append([]string{args[0], args[1], "--socket", node.Socket}, args[2:]...)
	_, err := m.c.Run(args...)
	m.count(args[1], map[bool]string{true: "done", false: "refused"}[err == nil])
}

// compareDataDirs stops all nodes, opens their stores with this version and compares them.
func (m *mixedCluster) compareDataDirs() {
	RequireSameStores(m.T, m.c)
	m.c.Bin = Binary
	status, err := m.c.Run("cluster", "status", "-c", m.c.Config)
	if err != nil || strings.Contains(status, "diverged") {
		m.Errorf("cluster status: %v\n%s", err, status)
	}
	var stores []stoppedStore
	testenv.Until(m.T, "no change is committed while the nodes stop", func() bool {
		if stores != nil {
			require.NoError(m.T, m.c.StartAll())
			Run(m.T, m.c, "cluster", "wait", "--all")
			RequireSameStores(m.T, m.c)
		}
		stores = m.stopAndReadStores()
		return !slices.ContainsFunc(stores, func(s stoppedStore) bool { return s.Index != stores[0].Index && s.digest != stores[0].digest })
	})
	for i, s := range stores {
		if s.digest != stores[0].digest {
			m.Errorf("nodes 0 and %d have different data: %s", i, firstDifferentLine(stores[0].zones, s.zones))
		}
		if result, at := stores[0].Chain.Compare(&s.Chain); result != record.Agree {
			m.Errorf("nodes 0 and %d: comparing their hash chains returned %v at index %d", i, result, at)
		}
	}
}

// stoppedStore describes the checkpoint of a stopped node.
type stoppedStore struct {
	store.Meta
	digest, zones string
}

func (m *mixedCluster) stopAndReadStores() (stores []stoppedStore) {
	for _, node := range m.c.Nodes {
		_, err := node.Stop()
		require.NoError(m.T, err)
	}
	for _, node := range m.c.Nodes {
		s, err := store.Open(filepath.Join(node.DataDir, "store.db"), store.Options{})
		require.NoError(m.T, err)
		require.NoError(m.T, s.Load(m.Context()))
		view := s.View()
		stopped := stoppedStore{Meta: s.Durable(), digest: fmt.Sprint(view.Digest())}
		for _, apex := range generatedApexes {
			stopped.zones += storetest.Dump(view, apex)
		}
		view.Close()
		require.NoError(m.T, s.Close())
		stores = append(stores, stopped)
	}
	return stores
}

// firstDifferentLine describes the first line in which two dumps differ.
func firstDifferentLine(a, b string) string {
	linesA := strings.Split(a, "\n")
	linesB := strings.Split(b, "\n")
	for i := range min(len(linesA), len(linesB)) {
		if linesA[i] != linesB[i] {
			return fmt.Sprintf("%q and %q", linesA[i], linesB[i])
		}
	}
	return "the records are equal; settings, history or cached results differ"
}
