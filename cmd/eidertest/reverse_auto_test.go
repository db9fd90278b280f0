package eidertest_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const autoZone = "100.51.198.in-addr.arpa"

// waitPTR waits until the nodes return exactly these names for an address.
func waitPTR(t *testing.T, nodes []*eidertest.Node, addr string, want ...string) {
	t.Helper()
	name, err := dns.ReverseAddr(addr)
	must(t, err)
	for _, node := range nodes {
		waitData(t, node, name, dns.TypePTR, want...)
	}
}

func TestManualReverseAuto(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	runEider(t, c, "zone", "create", "example.com")
	for line := range strings.Lines(manualBlock(t, "reverse:")) {
		runEider(t, c, strings.Fields(line)[1:]...)
	}
	waitPTR(t, c.Nodes, "192.0.2.25", "mail.example.com.")
	waitPTR(t, c.Nodes, "192.0.2.80", "www.zone.test.")
	if out := runEider(t, c, "zone", "show", "2.0.192.in-addr.arpa"); !strings.Contains(out, "* reverse    auto") {
		t.Errorf("zone show:\n%s", out)
	}

	// With --reverse, the setting applies to the reverse zones, and no record is manual.
	runEider(t, c, "zone", "create", "home.arpa", "--ns", "ns1.home.arpa=192.168.1.2,fd00::2",
		"--reverse", "192.168.1.0/24", "--reverse", "fd00::/64", "reverse=auto")
	waitPTR(t, c.Nodes, "192.168.1.2", "ns1.home.arpa.")
	waitPTR(t, c.Nodes, "fd00::2", "ns1.home.arpa.")
	wantLine(t, c.Nodes[0], "SET: ns1.home.arpa. 60 A 192.168.1.3", "OK")
	waitPTR(t, c.Nodes, "192.168.1.2")
}

func TestReverseAutoNeedsPrimaryReverseZone(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	primaries := "primaries=" + strings.Replace(c.Nodes[0].Query, ":", "@", 1)
	runEider(t, c, "zone", "create", autoZone, "reverse=auto")
	runEider(t, c, "zone", "create", "10.in-addr.arpa", primaries)
	for command, want := range map[string]string{
		"set zone.test reverse=auto":                       "is not the reverse zone of a network",
		"create 300.in-addr.arpa reverse=auto":             "is not the reverse zone of a network",
		"set 10.in-addr.arpa reverse=auto":                 "is a secondary zone",
		"create 11.in-addr.arpa reverse=auto " + primaries: "a secondary zone",
		"set " + autoZone + " " + primaries:                "also set reverse=off",
		"set " + autoZone + " reverse=yes":                 "expected auto, off or exclude",
	} {
		if out, err := c.Run(strings.Fields("zone " + command)...); err == nil || !strings.Contains(out, want) {
			t.Errorf("zone %s: %v, missing %q in:\n%s", command, err, want, out)
		}
	}
	runEider(t, c, "zone", "set", autoZone, "reverse=off", primaries)
}

// A new leader continues, also with a signed reverse zone and a witness.
func TestReverseAutoSurvivesLeaderChange(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it creates its own secret")
	c, witness, full := newWitnessCluster(t)
	for _, node := range c.Nodes {
		must(t, node.Top(map[string]any{"secret_file": "secret.key"}))
	}
	startWitnessCluster(t, c)
	runEider(t, c, "key", "init-secret")
	runEider(t, c, "zone", "create", autoZone, "reverse=auto", "dnssec=on")
	wantLine(t, full[0], "ADD: m.zone.test. 60 A 198.51.100.1", "OK")
	wantLine(t, full[0], "ADD: old.zone.test. 60 A 198.51.100.2", "OK")
	waitPTR(t, full, "198.51.100.2", "old.zone.test.")
	wantLine(t, full[0], "ADD: a.zone.test. 60 A 198.51.100.1", "OK")

	leader, other := waitFullLeader(t, c)
	wantLine(t, leader, "REMOVE: old.zone.test. A", "OK")
	leader.Kill()
	wantLine(t, witness, "ADD: new.zone.test. 60 A 198.51.100.3", "OK")
	waitPTR(t, []*eidertest.Node{other}, "198.51.100.3", "new.zone.test.")
	must(t, leader.Start())
	waitPTR(t, full, "198.51.100.2")
	waitPTR(t, full, "198.51.100.1", "m.zone.test.")

	runEider(t, c, "cluster", "transfer-leader", witness.ID, socket(other))
	wantLine(t, other, "ADD: 1."+autoZone+". 60 PTR manual.zone.test.", "OK")
	waitPTR(t, full, "198.51.100.1", "manual.zone.test.")
	wantLine(t, other, "REMOVE: 1."+autoZone+". PTR", "OK")
	waitPTR(t, full, "198.51.100.1", "a.zone.test.")
}

func TestReverseAutoFollowsSecondaryZone(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "the primary must send the zone unsigned")
	primary, c := startCluster(t, 1, nil), startCluster(t, 1, nil)
	runEider(t, primary, "zone", "create", "office.test")
	runEider(t, primary, "acl", "add", "--zone", "office.test", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	wantLine(t, primary.Nodes[0], "ADD: pc.office.test. 60 A 198.51.100.1", "OK")
	runEider(t, c, "zone", "create", autoZone, "reverse=auto")
	runEider(t, c, "zone", "create", "office.test", "primaries="+strings.Replace(primary.Nodes[0].Query, ":", "@", 1))
	waitPTR(t, c.Nodes, "198.51.100.1", "pc.office.test.")
	wantLine(t, primary.Nodes[0], "SET: pc.office.test. 60 A 198.51.100.2", "OK")
	runEider(t, c, "zone", "refresh", "office.test")
	waitPTR(t, c.Nodes, "198.51.100.1")
	waitPTR(t, c.Nodes, "198.51.100.2", "pc.office.test.")
}

func TestReverseAutoRevealsNoPrivateNames(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it adds a name only in a view")
	c := startCluster(t, 1, nil)
	runEider(t, c, "zone", "create", autoZone, "reverse=auto")
	runEider(t, c, "zone", "create", "closed.test")
	runEider(t, c, "view", "set", "office", "127.0.0.2/32")
	wantLine(t, c.Nodes[0], "ADD: inside.zone.test.@office 60 A 198.51.100.1", "OK")
	wantLine(t, c.Nodes[0], "ADD: host.closed.test. 60 A 198.51.100.2", "OK")
	waitPTR(t, c.Nodes, "198.51.100.2", "host.closed.test.")
	waitPTR(t, c.Nodes, "198.51.100.1")
	runEider(t, c, "acl", "add", "--zone", "closed.test", "--prefix", "127.0.0.0/24", "--allow", "query")
	waitPTR(t, c.Nodes, "198.51.100.2")
	runEider(t, c, "acl", "add", "--zone", autoZone, "--prefix", "127.0.0.1/32", "--allow", "query")
	waitPTR(t, c.Nodes, "198.51.100.2", "host.closed.test.")
}

func TestReverseAutoWithLoadsLeasesAndGuards(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	node := c.Nodes[0]
	runEider(t, c, "zone", "create", autoZone, "reverse=auto")
	empty := writeFile(t, filepath.Join(c.Dir, "empty.zone"), runEider(t, c, "zone", "dump", autoZone))
	wantLine(t, node, "ADD: a.zone.test. 60 A 198.51.100.1", "OK")
	waitPTR(t, c.Nodes, "198.51.100.1", "a.zone.test.")

	// Records return after a load without them, and stay automatic after a load of a dump.
	runEider(t, c, "zone", "replace", autoZone, empty)
	waitPTR(t, c.Nodes, "198.51.100.1", "a.zone.test.")
	dump := runEider(t, c, "zone", "dump", autoZone) + "9." + autoZone + ". 60 PTR manual.zone.test.\n"
	runEider(t, c, "zone", "replace", autoZone, writeFile(t, filepath.Join(c.Dir, "dump.zone"), dump))
	wantLine(t, node, "SET: a.zone.test. 60 A 198.51.100.2", "OK")
	waitPTR(t, c.Nodes, "198.51.100.1")
	waitPTR(t, c.Nodes, "198.51.100.2", "a.zone.test.")
	waitPTR(t, c.Nodes, "198.51.100.9", "manual.zone.test.")

	// The record ends with the lease of its address. The lease is shortened once the record exists.
	runEider(t, c, "record", "add", "--expires", "1h", "leased.zone.test", "60", "A", "198.51.100.3")
	waitPTR(t, c.Nodes, "198.51.100.3", "leased.zone.test.")
	runEider(t, c, "record", "add", "--expires", "1s", "leased.zone.test", "60", "A", "198.51.100.3")
	waitPTR(t, c.Nodes, "198.51.100.3")

	runEider(t, c, "zone", "set", autoZone, "guard=2 PTR")
	wantLine(t, node, "REMOVE: a.zone.test. A", "OK")
	must(t, eidertest.Until("cluster status, the log and the metrics report the refusal", func() bool {
		out, _ := c.Run("cluster", "status")
		outdated, _ := node.Figure("eider_reverse_records_outdated")
		return strings.Contains(out, "1 outdated PTR record") &&
			strings.Contains(node.Log(), "failed to update PTR records") && outdated == 1
	}))
	runEider(t, c, "zone", "set", autoZone, "guard=")
	waitPTR(t, c.Nodes, "198.51.100.2")
}

func TestReverseAutoNeedsFeatureLevel(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	old, err := eidertest.Released("f4d0e8bb")
	if err != nil {
		t.Skipf("cannot build the release: %v", err)
	}
	c := newCluster(t, 3, nil)
	c.Nodes[0].Bin = old
	must(t, c.StartAll())
	node := socket(c.Nodes[1])
	runEider(t, c, "cluster", "wait", "--all", node)
	runEider(t, c, "zone", "create", autoZone, "notify=off", "reverse=off", node)
	if out, err := c.Run("zone", "set", autoZone, "reverse=auto", node); err == nil || !strings.Contains(out, "feature level 6") {
		t.Errorf("%v\n%s", err, out)
	}
}

// Scattered IPv6 addresses need more NSEC3 records than one change may sign.
func TestReverseAutoSplitsChangesForSigning(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it creates its own secret")
	c := startCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	runEider(t, c, "key", "init-secret")
	runEider(t, c, "zone", "create", "d.f.ip6.arpa", "reverse=auto", "dnssec=on,nsec3")
	text := "$ORIGIN v6.test.\n$TTL 300\n@ SOA ns1.zone.test. hostmaster 1 7200 900 1209600 300\n@ NS ns1.zone.test.\n"
	for i := range 300 {
		text += fmt.Sprintf("h%d AAAA fd%02x:%x::1\n", i, i%256, i)
	}
	runEider(t, c, "zone", "load", writeFile(t, filepath.Join(c.Dir, "v6.test.zone"), text))
	for i := range 300 {
		waitPTR(t, c.Nodes, fmt.Sprintf("fd%02x:%x::1", i%256, i), fmt.Sprintf("h%d.v6.test.", i))
	}
}

func TestReverseAutoContinuesAfterRestore(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "the backup would contain keys")
	from, to := startCluster(t, 1, nil), startCluster(t, 1, nil)
	runEider(t, from, "zone", "create", autoZone, "reverse=auto")
	wantLine(t, from.Nodes[0], "ADD: a.zone.test. 60 A 198.51.100.1", "OK")
	waitPTR(t, from.Nodes, "198.51.100.1", "a.zone.test.")
	file := filepath.Join(from.Dir, "backup")
	runEider(t, from, "backup", file)
	runEider(t, to, "restore", "--exact", file)
	wantLine(t, to.Nodes[0], "SET: a.zone.test. 60 A 198.51.100.2", "OK")
	waitPTR(t, to.Nodes, "198.51.100.2", "a.zone.test.")
	waitPTR(t, to.Nodes, "198.51.100.1")
}

// TestMeasureReverseAuto measures the first reconciliation of 100,000 addresses, and then the delay of
// single records.
func TestMeasureReverseAuto(t *testing.T) {
	eidertest.Measurement(t)
	const addresses, samples = 100_000, 50
	c := startCluster(t, 3, nil)
	var text strings.Builder
	text.WriteString("$ORIGIN big.test.\n$TTL 300\n@ SOA ns1.zone.test. hostmaster 1 7200 900 1209600 300\n@ NS ns1.zone.test.\n")
	addr := ""
	for i := range addresses {
		addr = fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255)
		fmt.Fprintf(&text, "h%d A %s\n", i, addr)
	}
	runEider(t, c, "zone", "load", writeFile(t, filepath.Join(c.Dir, "big.test.zone"), text.String()))
	start := time.Now()
	runEider(t, c, "zone", "create", "10.in-addr.arpa", "reverse=auto")
	waitPTR(t, c.Nodes, addr, fmt.Sprintf("h%d.big.test.", addresses-1)) // the highest address is the last one
	t.Logf("first reconciliation of %d addresses: %v", addresses, time.Since(start))

	var delays []time.Duration
	for i := range samples {
		name, addr := fmt.Sprintf("new%d.big.test.", i), fmt.Sprintf("10.9.9.%d", i)
		wantLine(t, c.Nodes[0], "ADD: "+name+" 60 A "+addr, "OK")
		start = time.Now()
		waitPTR(t, c.Nodes, addr, name)
		delays = append(delays, time.Since(start))
	}
	slices.Sort(delays)
	t.Logf("delay until all nodes answer: median %v, maximum %v", delays[samples/2], delays[samples-1])
}
