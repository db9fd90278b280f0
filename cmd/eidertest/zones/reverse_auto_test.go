package zones_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestManualReverseAuto(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "zone", "create", "example.com")
	for line := range strings.Lines(ManualBlock(t, "reverse:")) {
		RunEider(t, c, strings.Fields(line)[1:]...)
	}
	WaitPTR(t, c.Nodes, "192.0.2.25", "mail.example.com.")
	WaitPTR(t, c.Nodes, "192.0.2.80", "www.zone.test.")
	out := RunEider(t, c, "zone", "show", "2.0.192.in-addr.arpa")
	assert.Contains(t, out, "* reverse    auto", "zone show")

	// With --reverse, the setting applies to the reverse zones, and no record is manual.
	RunEider(t, c, "zone", "create", "home.arpa", "--ns", "ns1.home.arpa=192.168.1.2,fd00::2",
		"--reverse", "192.168.1.0/24", "--reverse", "fd00::/64", "reverse=auto")
	WaitPTR(t, c.Nodes, "192.168.1.2", "ns1.home.arpa.")
	WaitPTR(t, c.Nodes, "fd00::2", "ns1.home.arpa.")
	WantLine(t, c.Nodes[0], "SET: ns1.home.arpa. 60 A 192.168.1.3", "OK")
	WaitPTR(t, c.Nodes, "192.168.1.2")
}

func TestReverseAutoNeedsPrimaryReverseZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	primaries := "primaries=" + strings.Replace(c.Nodes[0].Query, ":", "@", 1)
	RunEider(t, c, "zone", "create", AutoZone, "reverse=auto")
	RunEider(t, c, "zone", "create", "10.in-addr.arpa", primaries)
	for command, want := range map[string]string{
		"set zone.test reverse=auto":                       "is not the reverse zone of a network",
		"create 300.in-addr.arpa reverse=auto":             "is not the reverse zone of a network",
		"set 10.in-addr.arpa reverse=auto":                 "is a secondary zone",
		"create 11.in-addr.arpa reverse=auto " + primaries: "a secondary zone",
		"set " + AutoZone + " " + primaries:                "also set reverse=off",
		"set " + AutoZone + " reverse=yes":                 "expected auto, off or exclude",
	} {
		out, err := c.Run(strings.Fields("zone " + command)...)
		require.Error(t, err, out)
		assert.Contains(t, out, want, "zone %s", command)
	}
	RunEider(t, c, "zone", "set", AutoZone, "reverse=off", primaries)
}

// A new leader continues, also with a signed reverse zone and a witness.
func TestReverseAutoSurvivesLeaderChange(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates its own secret")
	c, witness, full := NewWitnessCluster(t)
	for _, node := range c.Nodes {
		require.NoError(t, node.Top(map[string]any{"secret_file": "secret.key"}))
	}
	StartWitnessCluster(t, c)
	RunEider(t, c, "key", "init-secret")
	RunEider(t, c, "zone", "create", AutoZone, "reverse=auto", "dnssec=on")
	WantLine(t, full[0], "ADD: m.zone.test. 60 A 198.51.100.1", "OK")
	WantLine(t, full[0], "ADD: old.zone.test. 60 A 198.51.100.2", "OK")
	WaitPTR(t, full, "198.51.100.2", "old.zone.test.")
	WantLine(t, full[0], "ADD: a.zone.test. 60 A 198.51.100.1", "OK")

	leader, other := WaitFullLeader(t, c)
	WantLine(t, leader, "REMOVE: old.zone.test. A", "OK")
	leader.Kill()
	WantLine(t, witness, "ADD: new.zone.test. 60 A 198.51.100.3", "OK")
	WaitPTR(t, []*eidertest.Node{other}, "198.51.100.3", "new.zone.test.")
	require.NoError(t, leader.Start())
	WaitPTR(t, full, "198.51.100.2")
	WaitPTR(t, full, "198.51.100.1", "m.zone.test.")

	RunEider(t, c, "cluster", "transfer-leader", witness.ID, SocketOption(other))
	WantLine(t, other, "ADD: 1."+AutoZone+". 60 PTR manual.zone.test.", "OK")
	WaitPTR(t, full, "198.51.100.1", "manual.zone.test.")
	WantLine(t, other, "REMOVE: 1."+AutoZone+". PTR", "OK")
	WaitPTR(t, full, "198.51.100.1", "a.zone.test.")
}

func TestReverseAutoFollowsSecondaryZone(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the primary must send the zone unsigned")
	primary := StartCluster(t, 1, nil)
	c := StartCluster(t, 1, nil)
	RunEider(t, primary, "zone", "create", "office.test")
	RunEider(t, primary, "acl", "add", "--zone", "office.test", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	WantLine(t, primary.Nodes[0], "ADD: pc.office.test. 60 A 198.51.100.1", "OK")
	RunEider(t, c, "zone", "create", AutoZone, "reverse=auto")
	RunEider(t, c, "zone", "create", "office.test", "primaries="+strings.Replace(primary.Nodes[0].Query, ":", "@", 1))
	WaitPTR(t, c.Nodes, "198.51.100.1", "pc.office.test.")
	WantLine(t, primary.Nodes[0], "SET: pc.office.test. 60 A 198.51.100.2", "OK")
	RunEider(t, c, "zone", "refresh", "office.test")
	WaitPTR(t, c.Nodes, "198.51.100.1")
	WaitPTR(t, c.Nodes, "198.51.100.2", "pc.office.test.")
}

func TestReverseAutoRevealsNoPrivateNames(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it adds a name only in a view")
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "zone", "create", AutoZone, "reverse=auto")
	RunEider(t, c, "zone", "create", "closed.test")
	RunEider(t, c, "view", "set", "office", "127.0.0.2/32")
	WantLine(t, c.Nodes[0], "ADD: inside.zone.test.@office 60 A 198.51.100.1", "OK")
	WantLine(t, c.Nodes[0], "ADD: host.closed.test. 60 A 198.51.100.2", "OK")
	WaitPTR(t, c.Nodes, "198.51.100.2", "host.closed.test.")
	WaitPTR(t, c.Nodes, "198.51.100.1")
	RunEider(t, c, "acl", "add", "--zone", "closed.test", "--prefix", "127.0.0.0/24", "--allow", "query")
	WaitPTR(t, c.Nodes, "198.51.100.2")
	RunEider(t, c, "acl", "add", "--zone", AutoZone, "--prefix", "127.0.0.1/32", "--allow", "query")
	WaitPTR(t, c.Nodes, "198.51.100.2", "host.closed.test.")
}

func TestReverseAutoWithLoadsLeasesAndGuards(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	RunEider(t, c, "zone", "create", AutoZone, "reverse=auto")
	empty := WriteFile(t, filepath.Join(c.Dir, "empty.zone"), RunEider(t, c, "zone", "dump", AutoZone))
	WantLine(t, node, "ADD: a.zone.test. 60 A 198.51.100.1", "OK")
	WaitPTR(t, c.Nodes, "198.51.100.1", "a.zone.test.")

	// Records return after a load without them, and stay automatic after a load of a dump.
	RunEider(t, c, "zone", "replace", AutoZone, empty)
	WaitPTR(t, c.Nodes, "198.51.100.1", "a.zone.test.")
	dump := RunEider(t, c, "zone", "dump", AutoZone) + "9." + AutoZone + ". 60 PTR manual.zone.test.\n"
	RunEider(t, c, "zone", "replace", AutoZone, WriteFile(t, filepath.Join(c.Dir, "dump.zone"), dump))
	WantLine(t, node, "SET: a.zone.test. 60 A 198.51.100.2", "OK")
	WaitPTR(t, c.Nodes, "198.51.100.1")
	WaitPTR(t, c.Nodes, "198.51.100.2", "a.zone.test.")
	WaitPTR(t, c.Nodes, "198.51.100.9", "manual.zone.test.")

	// The record ends with the lease of its address. The lease is shortened once the record exists.
	RunEider(t, c, "record", "add", "--expires", "1h", "leased.zone.test", "60", "A", "198.51.100.3")
	WaitPTR(t, c.Nodes, "198.51.100.3", "leased.zone.test.")
	RunEider(t, c, "record", "add", "--expires", "1s", "leased.zone.test", "60", "A", "198.51.100.3")
	WaitPTR(t, c.Nodes, "198.51.100.3")

	RunEider(t, c, "zone", "set", AutoZone, "guard=2 PTR")
	WantLine(t, node, "REMOVE: a.zone.test. A", "OK")
	testenv.Until(t, "cluster status, the log and the metrics report the refusal", func() bool {
		out, _ := c.Run("cluster", "status")
		outdated, _ := node.Figure("eider_reverse_records_outdated")
		return strings.Contains(out, "1 outdated PTR record") &&
			strings.Contains(node.Log(), "failed to update PTR records") && outdated == 1
	})
	RunEider(t, c, "zone", "set", AutoZone, "guard=")
	WaitPTR(t, c.Nodes, "198.51.100.2")
}

// Scattered IPv6 addresses need more NSEC3 records than one change may sign.
func TestReverseAutoSplitsChangesForSigning(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates its own secret")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunEider(t, c, "key", "init-secret")
	RunEider(t, c, "zone", "create", "d.f.ip6.arpa", "reverse=auto", "dnssec=on,nsec3")
	text := "$ORIGIN v6.test.\n$TTL 300\n@ SOA ns1.zone.test. hostmaster 1 7200 900 1209600 300\n@ NS ns1.zone.test.\n"
	for i := range 300 {
		text += fmt.Sprintf("h%d AAAA fd%02x:%x::1\n", i, i%256, i)
	}
	RunEider(t, c, "zone", "load", WriteFile(t, filepath.Join(c.Dir, "v6.test.zone"), text))
	for i := range 300 {
		WaitPTR(t, c.Nodes, fmt.Sprintf("fd%02x:%x::1", i%256, i), fmt.Sprintf("h%d.v6.test.", i))
	}
}

func TestReverseAutoContinuesAfterRestore(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the backup would contain keys")
	from := StartCluster(t, 1, nil)
	to := StartCluster(t, 1, nil)
	RunEider(t, from, "zone", "create", AutoZone, "reverse=auto")
	WantLine(t, from.Nodes[0], "ADD: a.zone.test. 60 A 198.51.100.1", "OK")
	WaitPTR(t, from.Nodes, "198.51.100.1", "a.zone.test.")
	file := filepath.Join(from.Dir, "backup")
	RunEider(t, from, "backup", file)
	RunEider(t, to, "restore", "--exact", file)
	WantLine(t, to.Nodes[0], "SET: a.zone.test. 60 A 198.51.100.2", "OK")
	WaitPTR(t, to.Nodes, "198.51.100.2", "a.zone.test.")
	WaitPTR(t, to.Nodes, "198.51.100.1")
}

// TestMeasureReverseAuto measures the first reconciliation of 100,000 addresses, and then the delay of
// single records.
func TestMeasureReverseAuto(t *testing.T) {
	eidertest.Measurement(t)
	const addresses, samples = 100_000, 50
	c := StartCluster(t, 3, nil)
	var text strings.Builder
	text.WriteString("$ORIGIN big.test.\n$TTL 300\n@ SOA ns1.zone.test. hostmaster 1 7200 900 1209600 300\n@ NS ns1.zone.test.\n")
	addr := ""
	for i := range addresses {
		addr = fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255)
		fmt.Fprintf(&text, "h%d A %s\n", i, addr)
	}
	RunEider(t, c, "zone", "load", WriteFile(t, filepath.Join(c.Dir, "big.test.zone"), text.String()))
	start := time.Now()
	RunEider(t, c, "zone", "create", "10.in-addr.arpa", "reverse=auto")
	WaitPTR(t, c.Nodes, addr, fmt.Sprintf("h%d.big.test.", addresses-1)) // the highest address is the last one
	t.Logf("first reconciliation of %d addresses: %v", addresses, time.Since(start))

	var delays []time.Duration
	for i := range samples {
		name := fmt.Sprintf("new%d.big.test.", i)
		addr := fmt.Sprintf("10.9.9.%d", i)
		WantLine(t, c.Nodes[0], "ADD: "+name+" 60 A "+addr, "OK")
		start = time.Now()
		WaitPTR(t, c.Nodes, addr, name)
		delays = append(delays, time.Since(start))
	}
	slices.Sort(delays)
	t.Logf("delay until all nodes answer: median %v, maximum %v", delays[samples/2], delays[samples-1])
}
