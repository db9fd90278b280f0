package surroundings_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Each seed has a network of its own, so every server has a fixed address and port 53.
const (
	oldAddress      = "127.53.0.20"
	knotAddress     = "127.53.0.21"
	bindAddress     = "127.53.0.22"
	edgeAddress     = "127.53.0.23"
	parentAddress   = "127.53.0.30"
	resolverAddress = "127.53.0.40"
)

var nodeAddresses = []string{"127.53.0.11", "127.53.0.12", "127.53.0.13"}

// No name is a part of another, so that a message can be searched for it.
const (
	copyZone    = "copy.test" // for restore --as
	edgeCatalog = "edge.invalid"
)

var (
	newZones       = []string{"alpha.test", "bravo.test", "delta.test", "gamma.test", "kappa.test"}
	oldZones       = []string{"legacy1.test", "legacy2.test"} // start at the old primary
	delegatedZones = slices.Concat(newZones, oldZones)
	allZones       = slices.Concat(delegatedZones, []string{copyZone})
)

// world is a cluster with its surroundings, and what its operator knows about them.
type world struct {
	t      *testing.T
	seed   uint64
	random *rand.Rand
	bound  time.Duration

	cluster *eidertest.Cluster
	node    *eidertest.Node // a running node, which gets the commands

	old, knot, bind, edge *secondary
	resolver              *otherservers.Server

	zones       map[string]zone // of the cluster, after the last command
	zonesBefore map[string]zone // of the same cluster, before the current step
	backups     []*backup
	restored    *backup  // the last one that was restored as a whole
	changes     []change // that steps have made in this cluster

	script      script
	transcript  string // the commands of the current step or advice, and their output
	isRepeating bool   // the current step runs for the second time
	counts      struct{ steps, refused, advice, validated int }
}

// zone is what the cluster reports about one of its zones.
type zone struct {
	settings map[string]string // those that are set
	isClosed bool              // access rules restrict its queries
}

func (z zone) isSecondary() bool { return z.settings["primaries"] != "" }
func (z zone) isSigned() bool    { return strings.HasPrefix(z.settings["dnssec"], "on") }

// catalog returns the catalog that lists the zone, or "".
func (z zone) catalog() string { return strings.TrimSuffix(z.settings["member"], ".") }

// newWorld starts the parent zone, the resolver, the old primary, and a cluster without zones.
func newWorld(t *testing.T, seed uint64, bound time.Duration) *world {
	w := &world{t: t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), bound: bound}
	w.old = &secondary{name: "old", product: otherservers.BIND, address: oldAddress, ownZones: oldZones}
	w.knot = &secondary{name: "knot", product: otherservers.Knot, address: knotAddress}
	w.bind = &secondary{name: "bind", product: otherservers.BIND, address: bindAddress}
	w.edge = &secondary{name: "edge", product: otherservers.Knot, address: edgeAddress}

	w.configureCluster()
	t.Cleanup(w.stopSecondaries) // runs before the directory of the cluster is removed, which has their logs

	// BIND only listens on addresses that an interface has.
	w.must("ip address add %s/8 dev lo; ip address add %s/8 dev lo", oldAddress, bindAddress)

	w.startParent()
	w.startResolver()
	w.startOldPrimary()
	w.startCluster()
	return w
}

func (w *world) configureCluster() {
	w.cluster = NewCluster(w.t, len(nodeAddresses), map[string]any{"secret_file": "secret.key", "resolvers": []string{resolverAddress}})
	for i, node := range w.cluster.Nodes {
		address := nodeAddresses[i]
		node.Raft = net.JoinHostPort(address, "4321")
		node.Query = net.JoinHostPort(address, "53")
		require.NoError(w.t, node.Own(map[string]any{"raft_loc": node.Raft, "query_loc": node.Query, "source_addrs": []string{address}}))
	}

	var config bytes.Buffer
	require.NoError(w.t, json.Compact(&config, []byte(w.readFile("cluster-config.json"))))
	w.writeFile("cluster-config.json", config.String())

	w.useNode(w.cluster.Nodes[0])
	w.must("eider key init-secret -c cluster-config.json")
}

// useNode sends the following commands to a node.
func (w *world) useNode(node *eidertest.Node) {
	w.node = node
	w.script.add("export EIDER_SOCKET=$PWD/data%s/admin.sock", node.ID)
}

// startCluster starts the nodes that are not running, and waits for all of them.
func (w *world) startCluster() {
	for _, node := range w.cluster.Nodes {
		if !node.Running() {
			require.NoError(w.t, node.Start())
			w.script.add("start node%[1]s eider node -n %[1]s -c cluster-config.json", node.ID)
		}
	}

	w.must("eider cluster wait --all")
	WaitVoters(w.t, w.node, "0 1 2")
}

func (w *world) killNode(node *eidertest.Node) {
	if node.Running() {
		node.Kill()
		w.script.add("stop KILL node%s", node.ID)
	}
}

func (w *world) hasFailedNode() bool {
	return slices.ContainsFunc(w.cluster.Nodes, func(node *eidertest.Node) bool { return !node.Running() })
}

// replaceCluster loses all nodes with their disks, and starts empty ones with the same secret.
func (w *world) replaceCluster() {
	for _, node := range w.cluster.Nodes {
		w.killNode(node)
	}
	w.must("rm -r data0 data1 data2")

	// No command has deleted the zones of the lost cluster, so the secondaries must keep them.
	w.changes = nil
	w.zonesBefore = nil
	w.startCluster()
}

// startServer starts BIND or Knot DNS in the existing directory name.
func (w *world) startServer(name string, product *otherservers.Make, setup otherservers.Setup) *otherservers.Server {
	setup.Dir = w.path(name)
	setup.Port = 53
	server, err := product.Start(setup)
	if err != nil {
		w.fail(name+" does not start", err.Error())
	}

	w.recordFile(filepath.Join(name, filepath.Base(server.Config)))
	w.recordStart(name, product)
	return server
}

func (w *world) recordStart(name string, product *otherservers.Make) {
	if product == otherservers.BIND {
		w.script.add("start %[1]s named -g -n 1 -c $PWD/%[1]s/named.conf; sleep 2", name)
		return
	}
	w.script.add("start %[1]s knotd -c $PWD/%[1]s/knot.conf; sleep 2", name)
}

// zoneText returns a zone file with the nodes as name servers. With its short TTL, signing and key
// rollovers take seconds. With its long REFRESH interval, only NOTIFY brings a change in time.
func zoneText(apex string, host int) string {
	return fmt.Sprintf("$ORIGIN %s.\n$TTL 1\n@ SOA ns1.test. hostmaster 1 3600 900 1209600 1\n"+
		"@ NS ns1.test.\n@ NS ns2.test.\n@ NS ns3.test.\nwww A 192.0.2.%d\n", apex, host)
}

// startParent starts Knot DNS with the signed zone "test", which delegates the zones to the nodes.
func (w *world) startParent() {
	text := "$ORIGIN test.\n$TTL 1\n@ SOA parent hostmaster 1 3600 900 1209600 1\n@ NS parent\nparent A " + parentAddress + "\n"
	for i, address := range nodeAddresses {
		text += fmt.Sprintf("ns%d A %s\n", i+1, address)
		for _, apex := range delegatedZones {
			text += fmt.Sprintf("%s. NS ns%d\n", apex, i+1)
		}
	}
	w.must("mkdir parent")
	w.writeFile("parent/zone", text)

	server := w.startServer("parent", otherservers.Knot, otherservers.Setup{
		Addr:   parentAddress,
		Config: "acl:\n  - id: registrar\n    address: 127.0.0.1\n    action: update\n",
		Zones:  []otherservers.Zone{{Apex: "test", File: w.path("parent/zone"), More: "    dnssec-signing: on\n    acl: registrar\n"}},
	})
	w.t.Cleanup(server.Stop)
	testenv.Until(w.t, "the parent zone is signed", func() bool { return len(DNSKEYsAt(server.Addr, "test.")) > 0 })
}

// startResolver starts Unbound, which trusts the keys of the parent zone and knows no other server.
func (w *world) startResolver() {
	w.must("mkdir resolver; dig +noall +answer +tcp @%s test DNSKEY >resolver/anchor", parentAddress)
	w.writeFile("resolver/unbound.conf", fmt.Sprintf(`server:
  interface: %[1]s
  outgoing-interface: %[1]s
  directory: %[2]q
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  do-not-query-localhost: no
  local-zone: "test." nodefault
  trust-anchor-file: "anchor"
  trust-anchor-signaling: no
  cache-max-ttl: 1
  verbosity: 0
  val-log-level: 2
remote-control:
  control-enable: no
stub-zone:
  name: "test"
  stub-addr: %[3]s
stub-zone:
  name: "."
  stub-addr: %[3]s
`, resolverAddress, w.path("resolver"), parentAddress))

	unbound := RequireProgram(w.t, "unbound", "Debian: unbound")
	server, err := otherservers.Run("unbound", w.path("resolver"), resolverAddress+":53",
		unbound, "-d", "-c", w.path("resolver/unbound.conf"))
	require.NoError(w.t, err)
	w.t.Cleanup(server.Stop)
	require.NoError(w.t, server.Await())

	w.resolver = server
	w.script.add("start resolver unbound -d -c $PWD/resolver/unbound.conf")
}

// flushResolver empties the caches of the resolver. It remembers failures for a minute, whatever the TTL.
func (w *world) flushResolver() {
	require.NoError(w.t, w.resolver.Signal(syscall.SIGHUP))
}

// update sends commands of nsupdate for a zone to a server.
func (w *world) update(address, apex string, commands ...string) {
	text := fmt.Sprintf("server %s\nzone %s\n%s\nsend\n", address, apex, strings.Join(commands, "\n"))
	w.must("%s | nsupdate -v", printCommand(text, w.cluster.Dir))
}

// queryRule matches a line of `eider acl list` that restricts the queries of a zone.
var queryRule = regexp.MustCompile(`(?m)^(\d+)\s+--zone (\S+)\. .*--allow query`)

// queryRules returns the number of an access rule for queries, for each zone that has one.
func (w *world) queryRules() map[string]string {
	list, _, err := w.shell("eider acl list")
	if err != nil {
		w.fail("a command has failed", "eider acl list: "+list)
	}

	rules := map[string]string{}
	for _, match := range queryRule.FindAllStringSubmatch(list, -1) {
		rules[match[2]] = match[1]
	}
	return rules
}

// listZones returns the zones in the response of a route that has one object for each.
func (w *world) listZones(route string) (apexes []string) {
	var body []byte
	testenv.Until(w.t, "the node lists its zones", func() bool {
		var err error
		body, err = w.node.Fetch(route, eidertest.Patience)
		return err == nil
	})

	for line := range bytes.Lines(body) {
		var entry struct{ Zone string }
		require.NoError(w.t, json.Unmarshal(line, &entry))
		if isEndMark := entry.Zone == ""; !isEndMark {
			apexes = append(apexes, strings.TrimSuffix(entry.Zone, "."))
		}
	}
	return apexes
}

// readZones updates w.zones.
func (w *world) readZones() {
	rules := w.queryRules()
	w.zones = map[string]zone{}
	for _, apex := range w.listZones("/v1/zones") {
		var detail struct {
			Settings []struct {
				Key, Value string
				Set        bool
			}
		}
		testenv.Until(w.t, "the node shows "+apex, func() bool { return w.node.Get("/v1/zone?zone="+apex, &detail) == nil })

		z := zone{settings: map[string]string{}, isClosed: rules[apex] != ""}
		for _, setting := range detail.Settings {
			if setting.Set {
				z.settings[setting.Key] = setting.Value
			}
		}
		w.zones[apex] = z
	}
}

func (w *world) hasZone(apex string) bool {
	_, ok := w.zones[apex]
	return ok
}

// fail ends the test, and prints the script that leads to the failure.
func (w *world) fail(what, details string) {
	w.t.Helper()
	if w.resolver != nil {
		w.t.Logf("end of the log of the resolver:\n%s", Tail(w.resolver.Log(), 1000))
	}
	w.t.Fatalf("seed %d, step %d: %s\n%s\n\n%s# end of the script", w.seed, w.counts.steps, what, details, &w.script)
}
