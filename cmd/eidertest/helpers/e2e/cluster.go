package e2e

import (
	"encoding/json"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/record"
)

// logStoreEnv is the environment variable that sets the default log_store of all clusters.
const logStoreEnv = "EIDER_LOG_STORE"

// StartCluster starts n nodes with args; node 0 imports the zone file. It returns once all nodes
// are voters. The last node may be promoted late, and until then the cluster cannot tolerate a
// failure. At the end of the test, all running nodes must have the same content.
func StartCluster(t *testing.T, n int, extra map[string]any, args ...string) *eidertest.Cluster {
	t.Helper()
	c := NewCluster(t, n, extra)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	for i, node := range c.Nodes {
		if i == 0 {
			require.NoError(t, node.Start(append([]string{"-z", ZoneFile(c)}, args...)...))
		} else {
			require.NoError(t, node.Start(args...))
		}
	}
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	if n > 1 {
		var ids []string
		for _, node := range c.Nodes {
			ids = append(ids, node.ID)
		}
		for _, node := range c.Nodes {
			WaitVoters(t, node, strings.Join(ids, " "))
		}
	}
	require.NoError(t, c.SignZones())
	return c
}

// StartEmptyCluster starts a single node without zones, which a restore rebuilds.
func StartEmptyCluster(t *testing.T, extra map[string]any) *eidertest.Cluster {
	t.Helper()
	c := NewCluster(t, 1, extra)
	require.NoError(t, c.StartAll())
	LeaderIndex(t, c)
	return c
}

func ZoneFile(c *eidertest.Cluster) string { return filepath.Join(c.Dir, "zone.test.zone") }

// NewCluster configures n nodes without starting them.
func NewCluster(t *testing.T, n int, extra map[string]any) *eidertest.Cluster {
	t.Helper()
	if kind := os.Getenv(logStoreEnv); kind != "" && extra["log_store"] == nil {
		extra = maps.Clone(extra)
		if extra == nil {
			extra = map[string]any{}
		}
		extra["log_store"] = kind
	}

	c, err := eidertest.New(Binary, t.TempDir(), n, extra)
	require.NoError(t, err)

	t.Cleanup(func() {
		if !t.Failed() {
			RequireSameStores(t, c)
		}
		c.StopAll()
		if t.Failed() {
			for _, node := range c.Nodes {
				t.Logf("log of node %s (end):\n%s", node.ID, Tail(node.Log(), 4000))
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

type Digest struct {
	Index  uint64 `json:"index"`
	Digest string `json:"digest"`
}

// RequireSameStores waits until all running nodes have applied the same index and
// compares the digests of their stores.
func RequireSameStores(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	var digests []Digest
	err := eidertest.Until("all running nodes have applied the same index", func() bool {
		digests = digests[:0]
		for _, node := range c.Nodes {
			if !node.Running() {
				continue
			}
			var d Digest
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
		assert.Equal(t, digests[0], d, "the stores differ: %+v", digests)
	}
}

// WithAndWithoutFailover calls fn with a follower twice: normally, and right after killing the
// leader.
func WithAndWithoutFailover(t *testing.T, c *eidertest.Cluster, fn func(t *testing.T, round int, node *eidertest.Node)) {
	t.Helper()
	for round, name := range []string{"normal", "leader killed"} {
		if !t.Run(name, func(t *testing.T) {
			leader := LeaderIndex(t, c)
			node := c.Nodes[(leader+1)%len(c.Nodes)]
			if round == 1 {
				c.Nodes[leader].Kill()
				defer func() { require.NoError(t, c.Nodes[leader].Start()) }()
			}
			fn(t, round, node)
		}) {
			return
		}
	}
}

// SetNodeConfig sets keys of a node in the cluster configuration.
func SetNodeConfig(t *testing.T, c *eidertest.Cluster, id string, keys map[string]any) {
	t.Helper()
	b, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	var conf map[string]any
	require.NoError(t, json.Unmarshal(b, &conf))
	maps.Copy(conf["nodes"].(map[string]any)[id].(map[string]any), keys)
	b, err = json.Marshal(conf)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, b, 0o644))
}

// AddNode starts a new node that knows only its own configuration and the join addresses.
func AddNode(t *testing.T, c *eidertest.Cluster, id string, extra map[string]any, join ...*eidertest.Node) *eidertest.Node {
	t.Helper()
	node, err := c.Add(id, extra)
	require.NoError(t, err)
	addrs := []string{}
	for _, n := range join {
		addrs = append(addrs, n.Raft)
	}
	require.NoError(t, node.Start("--join", strings.Join(addrs, ",")))
	return node
}

// EditConfig sets top-level keys and keys of node 0 in the cluster's configuration file.
func EditConfig(t *testing.T, c *eidertest.Cluster, top, node map[string]any) {
	t.Helper()
	text, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	var conf map[string]any
	require.NoError(t, json.Unmarshal(text, &conf))
	maps.Copy(conf, top)
	nodeConfig := conf["nodes"].(map[string]any)["0"].(map[string]any)
	maps.Copy(nodeConfig, node)
	text, err = json.Marshal(conf)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, text, 0o644))
}

// StartOperatorCluster starts three nodes and returns their operator_loc addresses.
func StartOperatorCluster(t *testing.T) (*eidertest.Cluster, []string) {
	t.Helper()
	return StartOperatorClusterWith(t, map[string]any{})
}

// StartOperatorClusterWith adds keys to the configuration.
func StartOperatorClusterWith(t *testing.T, keys map[string]any) (*eidertest.Cluster, []string) {
	t.Helper()
	keys["tls"] = map[string]any{"ca_file": "tls/ca.pem"}
	keys["http_auth"] = true
	c := NewCluster(t, 3, keys)
	ports, err := eidertest.FreePorts(3 * 4)
	require.NoError(t, err)

	b, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	var conf map[string]any
	require.NoError(t, json.Unmarshal(b, &conf))

	var addrs []string
	for i, node := range c.Nodes {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[3*3+i]))
		addrs = append(addrs, addr)
		keys := conf["nodes"].(map[string]any)[node.ID].(map[string]any)
		keys["operator_loc"] = addr
		keys["audit_file"] = "audit-" + node.ID + ".log"
	}
	b, err = json.MarshalIndent(conf, "", "  ")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, b, 0o644))

	RunEider(t, c, "certificate", "init", "-c", c.Config)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
	require.NoError(t, c.Nodes[1].Start())
	require.NoError(t, c.Nodes[2].Start())
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	return c, addrs
}

// LatestRelease returns the only release that the first tier of CI builds.
func LatestRelease() record.PastRelease {
	releases := record.PastReleases()
	return releases[len(releases)-1]
}

// ReleasedBinary returns the path of the binary of LatestRelease. It skips the test if that cannot be
// built, as without the Git history. Tests of earlier releases use recorded files (archive.go).
func ReleasedBinary(t *testing.T) string {
	t.Helper()
	return binaryOfCommit(t, LatestRelease().Commit)
}

// BinaryOfLevel is like ReleasedBinary, for a test that needs a node without the features above a level.
// The test must be named TestLong..., so that only the second tier of CI builds another release.
func BinaryOfLevel(t *testing.T, level uint16) string {
	t.Helper()
	require.True(t, strings.HasPrefix(t.Name(), "TestLong"), "only long tests may build an earlier release")
	return binaryOfCommit(t, record.Release(level))
}

func binaryOfCommit(t *testing.T, commit string) string {
	t.Helper()
	path, err := eidertest.Released(commit)
	if err != nil {
		t.Skipf("release binary unavailable: %v", err)
	}
	return path
}

// StartUpgradingCluster starts three nodes of LatestRelease with zone.test, and upgrades the first one.
func StartUpgradingCluster(t *testing.T) *eidertest.Cluster {
	t.Helper()
	return StartClusterUpgradingFrom(t, ReleasedBinary(t))
}

// StartClusterUpgradingFrom is StartUpgradingCluster with the binary of any release.
func StartClusterUpgradingFrom(t *testing.T, old string) *eidertest.Cluster {
	t.Helper()
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	Run(t, c, "key", "init-secret")
	for _, node := range c.Nodes {
		node.Bin = old
		require.NoError(t, node.Start())
	}
	Run(t, c, "cluster", "wait", "--all")
	Run(t, c, "zone", "load", ZoneFile(c))
	RestartWithBinary(t, c, c.Nodes[0], Binary)
	return c
}

func RestartWithBinary(t *testing.T, c *eidertest.Cluster, node *eidertest.Node, bin string) {
	t.Helper()
	_, err := node.Stop()
	require.NoError(t, err)
	node.Bin = bin
	require.NoError(t, node.Start())
	Run(t, c, "cluster", "wait", "--all", "-n", node.ID)
}

// NewWitnessCluster configures two full nodes and a witness. The witness has the lowest ID, which
// would win ties in elections.
func NewWitnessCluster(t *testing.T) (c *eidertest.Cluster, witness *eidertest.Node, full []*eidertest.Node) {
	t.Helper()
	c = NewCluster(t, 3, nil)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, c.Nodes[0].Own(map[string]any{"witness": true, "query_loc": []string{}}))
	return c, c.Nodes[0], c.Nodes[1:]
}

// StartWitnessCluster starts the nodes of NewWitnessCluster, and waits until a full node leads.
func StartWitnessCluster(t *testing.T, c *eidertest.Cluster, witnessArgs ...string) {
	t.Helper()
	require.NoError(t, c.Nodes[0].Start(witnessArgs...))
	for _, node := range c.Nodes[1:] {
		require.NoError(t, node.Start("-z", ZoneFile(c)))
	}
	for _, node := range c.Nodes[1:] {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	WaitVoters(t, c.Nodes[0], "0 1 2")
	WaitFullLeader(t, c)
}
