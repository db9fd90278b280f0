package nodes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// onOwnHosts runs a test with hosts that have their own namespaces.
func onOwnHosts(t *testing.T, count int, test func([]*Host), env ...string) {
	SkipIfSigned(t, "the hosts have the files of `cluster init`")
	t.Parallel()
	if RunInNamespaces(t, env...) {
		test(NewHosts(t, count))
	}
}

// initWithNames writes the configuration of release 1.0.0 for host names, and lists them in /etc/hosts.
func initWithNames(t *testing.T, hosts []*Host) {
	InitHosts(t, hosts, "ns1.a.test", "ns2.a.test", "ns3.a.test")
	nodes := map[string]any{}
	for _, h := range hosts {
		nodes[h.ID] = map[string]any{"raft_loc": h.ID + ".a.test:4321", "query_loc": ":53", "operator_loc": h.ID + ".a.test:8053"}
	}
	for _, h := range hosts {
		require.NoError(t, h.Top(map[string]any{"nodes": nodes}))
		h.Shell("for i in 1 2 3; do echo 192.0.2.$i ns$i.a.test; done >hosts")
	}
}

// startAnswering waits for the log, since a query to a closed port may take seconds to fail.
func startAnswering(t *testing.T, h *Host) {
	before := len(h.Log())
	require.NoError(t, h.Start())
	WaitOutput(t, "msg=answering", func() string { return h.Log()[before:] })
}

func hostHealth(h *Host) string {
	out, _ := h.Local.Run("cluster", "health", SocketOption(h.Node))
	return out
}

// waitStoredAddresses waits until each node reaches the others, and has stored the addresses of their hosts.
func waitStoredAddresses(t *testing.T, hosts ...*Host) {
	t.Helper()
	StartHosts(t, hosts...)
	for _, h := range hosts {
		WaitOutput(t, h.ID+" "+strings.TrimSuffix(h.Query, "53")+"4321", func() string {
			return strings.Join(strings.Fields(hosts[0].Eider("cluster", "members")), " ")
		})
	}
}

func TestSelfResolvingNodesSurvivePowerFailure(t *testing.T) {
	onOwnHosts(t, 3, func(hosts []*Host) { cutPower(t, hosts) })
}

func TestMeasureSelfResolvingNodes(t *testing.T) {
	eidertest.Measurement(t)
	onOwnHosts(t, 3, func(hosts []*Host) {
		assert.LessOrEqual(t, cutPower(t, hosts), 30*time.Second)
	})
}

// cutPower returns the longest time after which nodes that resolve through themselves accept changes.
func cutPower(t *testing.T, hosts []*Host) (slowest time.Duration) {
	initWithNames(t, hosts)
	named := hosts[2]
	require.NoError(t, named.Own(map[string]any{"query_loc": "ns3.a.test:53", "http_loc": "ns3.a.test:8080"}))
	StartHosts(t, hosts...)
	named.Eider("zone", "create", "a.test", "--ns", "ns1.a.test=192.0.2.1", "--ns", "ns2.a.test=192.0.2.2", "--ns", "ns3.a.test=192.0.2.3")

	for _, h := range hosts {
		WaitData(t, h.Node, "ns1.a.test", dns.TypeA, "192.0.2.1")
		WaitOutput(t, h.ID+".a.test", func() string { return h.Shell("cat eider-data/*/host-addresses.json || true") })
		h.Shell(": >hosts; for i in 1 2 3; do echo nameserver 192.0.2.$i; done >resolv.conf")
	}

	for _, remembers := range []bool{true, false} {
		for _, h := range hosts {
			h.Kill()
			if !remembers {
				require.NoError(t, os.Remove(filepath.Join(h.DataDir, "host-addresses.json")))
			}
		}

		// The node that listens on a name starts alone.
		start := time.Now()
		startAnswering(t, named)
		if remembers {
			WaitData(t, named.Node, "ns1.a.test", dns.TypeA, "192.0.2.1")
		} else {
			WaitOutput(t, `"ns3.a.test:53" is not open`, func() string { return hostHealth(named) })
		}

		for _, h := range hosts[:2] {
			startAnswering(t, h)
			WaitData(t, h.Node, "ns1.a.test", dns.TypeA, "192.0.2.1")
		}

		t.Logf("answers after %v", time.Since(start))

		// With all nodes back, changes work and every listener opens.
		StartHosts(t, hosts...)
		WantLine(t, named.Node, fmt.Sprintf("ADD %v.a.test A 192.0.2.9", remembers), "OK")
		t.Logf("changes after %v", time.Since(start))
		slowest = max(slowest, time.Since(start))
		testenv.Until(t, "all listeners are open", func() bool { return !strings.Contains(hostHealth(named), "is not open") })

		for _, network := range []string{"udp", "tcp"} {
			_, err := named.Ask(network, "a.test", dns.TypeSOA)
			require.NoError(t, err)
		}
	}

	return slowest
}

func TestClusterFormsWithHostNamesOnLoopback(t *testing.T) {
	onOwnHosts(t, 3, func(hosts []*Host) {
		initWithNames(t, hosts)
		for _, h := range hosts {
			h.Shell(fmt.Sprintf(`others=$(grep -v %[1]s hosts); printf '127.0.1.1 %[1]s.a.test\n%%s\n' "$others" >hosts`, h.ID))
		}
		StartHosts(t, hosts...)
		WaitOutput(t, "192.0.2.1:8053", func() string { return hosts[0].Shell("ss -Hltn") })
	})
}

func TestRaftBehindNAT(t *testing.T) {
	RequireTools(t, "nft")
	onOwnHosts(t, 2, func(hosts []*Host) {
		InitHosts(t, hosts, "203.0.113.1", "203.0.113.2")
		hosts[1].SetAddress("10.0.0.2")
		OnRouter(t, `nft 'table ip nat {
			chain in { type nat hook prerouting priority -100
				ip daddr 203.0.113.1 dnat to 192.0.2.1; ip daddr 203.0.113.2 dnat to 10.0.0.2; }
			chain out { type nat hook postrouting priority 100; ct status dnat masquerade; }
			}'`)
		for _, h := range hosts {
			require.NoError(t, h.Own(map[string]any{"raft_listen": ":4321", "query_loc": ":53"}))
		}
		StartHosts(t, hosts...)
		WantTexts(t, hosts[0].Eider("cluster", "members"), "203.0.113.1:4321", "203.0.113.2:4321")
		WantTexts(t, hosts[1].Shell("ss -Hltn"), "10.0.0.2:8053")
	})
}

// moveHost gives a host another address, and changes only its own configuration.
func moveHost(t *testing.T, h *Host, address string) {
	h.SetAddress(address)
	own := map[string]any{"raft_loc": address + ":4321", "query_loc": address + ":53"}
	require.NoError(t, h.Top(map[string]any{"nodes": map[string]any{h.ID: own}}))
}

func TestNodesSwapAddresses(t *testing.T) {
	onOwnHosts(t, 2, func(hosts []*Host) {
		InitHosts(t, hosts, "192.0.2.1", "192.0.2.2")
		StartHosts(t, hosts...)
		hosts[0].Kill()
		hosts[1].Kill()
		moveHost(t, hosts[0], "192.0.2.2")
		moveHost(t, hosts[1], "192.0.2.1")
		waitStoredAddresses(t, hosts...)
	})
}

func TestSingleNodeStoresItsNewAddress(t *testing.T) {
	onOwnHosts(t, 1, func(hosts []*Host) {
		InitHosts(t, hosts, "192.0.2.1")
		StartHosts(t, hosts...)
		hosts[0].Kill()
		moveHost(t, hosts[0], "198.51.100.1")
		waitStoredAddresses(t, hosts...)
	})
}

func TestManualNewAddresses(t *testing.T) {
	onOwnHosts(t, 3, func(hosts []*Host) {
		InitHosts(t, hosts, "192.0.2.1", "192.0.2.2", "192.0.2.3")
		StartHosts(t, hosts...)
		local := strings.NewReplacer("sudo systemctl", ": ", "sudo ", "", "/etc/eider/", "")
		for step, moved := range [][]*Host{hosts[2:], hosts} {
			for _, h := range moved {
				h.Kill()
				h.SetAddress("198.51.100." + strings.TrimPrefix(h.ID, "ns"))
				h.Shell(local.Replace(ManualBlocks(t, "new address")[step]))
			}
			waitStoredAddresses(t, hosts...)
		}
	})
}

const releasedBinaryEnv = "EIDER_TEST_RELEASE"

// onReleasedHosts is onOwnHosts with a running cluster of the latest release.
func onReleasedHosts(t *testing.T, test func([]*Host)) {
	released := os.Getenv(releasedBinaryEnv)
	if released == "" {
		released = ReleasedBinary(t)
	}
	onOwnHosts(t, 3, func(hosts []*Host) {
		for _, h := range hosts {
			h.Install(released)
		}
		InitHosts(t, hosts, "192.0.2.1", "192.0.2.2", "192.0.2.3")
		StartHosts(t, hosts...)
		WaitVoters(t, hosts[0].Node, "ns1 ns2 ns3")
		test(hosts)
	}, releasedBinaryEnv+"="+released)
}

// A busy host holds elections at any time, so this is a measurement.
func TestMeasureUpgradeHasNoNeedlessElection(t *testing.T) {
	eidertest.Measurement(t)
	onReleasedHosts(t, func(hosts []*Host) {
		for _, h := range []*Host{hosts[2], hosts[1], hosts[0]} {
			var before, after monitor.NodeStatus
			require.NoError(t, h.Get("/v1/status", &before))
			_, err := h.Stop()
			require.NoError(t, err)
			h.Install(Binary)
			StartHosts(t, hosts...)
			require.NoError(t, h.Get("/v1/status", &after))
			t.Logf("%s was %s; term %d, then %d", h.ID, before.Role, before.Term, after.Term)
			if before.Role == "leader" {
				before.Term++
			}
			assert.Equal(t, before.Term, after.Term, "the upgrade of %s caused an election", h.ID)
			for _, h := range hosts {
				h.Eider("cluster", "health")
			}
		}
	})
}
