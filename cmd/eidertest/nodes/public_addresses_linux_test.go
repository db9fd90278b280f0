package nodes_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unsafe"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// privateHosts returns hosts at 10.0.0.1, 10.0.0.2 ..., since addresses for documentation get no NOTIFY.
// It returns nil in the parent process, where the test must return.
func privateHosts(t *testing.T, count int, env ...string) []*Host {
	t.Helper()
	eidertest.Long(t)
	t.Parallel()
	RequireTools(t, "nft")
	if !RunInNamespaces(t, env...) {
		return nil
	}
	hosts := NewHosts(t, count)
	for i, h := range hosts {
		h.SetAddress(fmt.Sprint("10.0.0.", i+1))
	}
	return hosts
}

// configureAlone writes a configuration that lists only the node of h. founders are the hosts of all nodes of the cluster.
func configureAlone(t *testing.T, h *Host, address, keys string, founders ...string) {
	t.Helper()
	join := ""
	if len(founders) > 0 {
		join = fmt.Sprintf(`"expect": %d, "join": ["%s:4321"],`, len(founders), strings.Join(founders, `:4321", "`))
	}
	text := fmt.Sprintf(`{"plaintext": true, %s "nodes": {%q: {"raft_loc": "%s:4321", %s}}}`, join, h.ID, address, keys)
	require.NoError(t, os.WriteFile(filepath.Join(h.Local.Dir, "cluster-config.json"), []byte(text), 0o644))
}

const wildcardDNS = `"query_loc": ":53"`

var privateFounders = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}

func startPrivateCluster(t *testing.T, hosts []*Host) {
	t.Helper()
	for i, h := range hosts {
		configureAlone(t, h, privateFounders[i], wildcardDNS, privateFounders...)
	}
	StartHosts(t, hosts...)
	WaitVoters(t, hosts[0].Node, "ns1 ns2 ns3")
}

// outputAt returns a function that runs a command, which may fail.
func outputAt(h *Host, command string) func() string {
	return func() string {
		out, _ := h.Local.Run(append(strings.Fields(command), SocketOption(h.Node))...)
		return out
	}
}

func runAt(h *Host, command string) string { return h.Eider(strings.Fields(command)...) }

func waitPublicAddrs(t *testing.T, h *Host, want string) {
	t.Helper()
	WaitOutput(t, want, func() (got string) {
		var st monitor.ClusterStatus
		json.Unmarshal([]byte(outputAt(h, "cluster status --json")()), &st)
		for _, n := range st.Nodes {
			got += fmt.Sprint(n.PublicAddrs)
		}
		return got
	})
}

// waitStoredAddr waits until the store of h has the public address of a node. No command shows that.
func waitStoredAddr(t *testing.T, h *Host, id, address string) {
	t.Helper()
	search := fmt.Sprintf(`grep -rlsF '%q:[%q]' eider-data || true`, id, address)
	WaitOutput(t, "store.db", func() string { return h.Shell(search) })
}

func TestLongNodesBehindNATAreNoSecondaries(t *testing.T) {
	hosts := privateHosts(t, 3)
	if hosts == nil {
		return
	}
	// The router forwards only the cluster port.
	OnRouter(t, `echo 1 >/proc/sys/net/ipv4/ip_forward; nft 'table ip nat {
		chain in { type nat hook prerouting priority -100;
			tcp dport 4321 dnat ip daddr map { 172.16.0.1: 10.0.0.1, 172.16.0.2: 10.0.0.2 }; }
		chain out { type nat hook postrouting priority 100; ct status dnat masquerade; }; }'`)
	founders := []string{"172.16.0.1", "172.16.0.2", "10.0.0.3"}
	for i, keys := range []string{
		`"raft_listen": "10.0.0.1:4321", "query_loc": "10.0.0.1:53"`,
		`"raft_listen": ":4321", "query_loc": "10.0.0.2:53"`,
		`"public_addrs": ["172.16.0.3"], ` + wildcardDNS,
	} {
		configureAlone(t, hosts[i], founders[i], keys, founders...)
	}
	StartHosts(t, hosts...)
	first := hosts[0]
	runAt(first, "zone create a.test --ns ns1.a.test=172.16.0.1 --ns ns2.a.test=172.16.0.2 --ns ns3.a.test=172.16.0.3 --mname all.a.test")
	WantTexts(t, runAt(first, "record show all.a.test"), "172.16.0.1", "172.16.0.2", "172.16.0.3")
	runAt(first, "record add www.a.test A 192.0.2.80 --wait 2m")
	WaitOutput(t, "OK", outputAt(first, "cluster health"))
}

func TestLongMovedNodeInNameServerRecords(t *testing.T) {
	hosts := privateHosts(t, 3)
	if hosts == nil {
		return
	}
	startPrivateCluster(t, hosts)
	first := hosts[0]
	moved := hosts[2]
	runAt(first, "zone create a.test --ns ns1.a.test=10.0.0.1 --ns ns3.a.test=10.0.0.3")
	waitStoredAddr(t, first, "ns3", "10.0.0.3:53")
	moved.Stop()
	first.Stop()
	require.NoError(t, first.Start())
	waitPublicAddrs(t, first, "[10.0.0.1:53][10.0.0.2:53][10.0.0.3:53]")

	moved.SetAddress("10.0.0.13")
	configureAlone(t, moved, "10.0.0.13", wildcardDNS, privateFounders...)
	StartHosts(t, hosts...)
	const add, remove = "record add ns3.a.test. A 10.0.0.13", "record remove ns3.a.test. A 10.0.0.3"
	WaitOutput(t, "eider "+add, outputAt(first, "cluster health"))
	WaitOutput(t, "eider "+remove, outputAt(first, "cluster health"))
	runAt(first, add)
	runAt(first, remove)
	WaitOutput(t, "OK", outputAt(first, "cluster health"))
}

func TestLongRestoreAtNewAddressesReportsNameServers(t *testing.T) {
	hosts := privateHosts(t, 2)
	if hosts == nil {
		return
	}
	for i, h := range hosts { // two clusters
		configureAlone(t, h, privateFounders[i], wildcardDNS)
		StartHosts(t, h)
	}
	lost := hosts[0]
	rebuilt := hosts[1]
	file := filepath.Join(t.TempDir(), "backup")
	runAt(lost, "zone create a.test --ns ns1.a.test=10.0.0.1 --ns other.a.test=10.0.0.9 notify=off")
	waitStoredAddr(t, lost, "ns1", "10.0.0.1:53")
	lost.Eider("backup", file)
	lost.Stop()
	rebuilt.Eider("restore", file)
	WaitOutput(t, "eider record add ns1.a.test. A NEW-ADDRESS", outputAt(rebuilt, "cluster health"))
	runAt(rebuilt, "record set ns1.a.test A 10.0.0.2")
	WaitOutput(t, "OK", outputAt(rebuilt, "cluster health"))
}

func TestLongFirewallsBetweenNodesAreReported(t *testing.T) {
	hosts := privateHosts(t, 3)
	if hosts == nil {
		return
	}
	first := hosts[0]
	last := hosts[2]
	last.Shell(`nft 'table ip wall { chain in { type filter hook input priority 0; }
		chain out { type filter hook output priority 0; udp sport 53 counter; }; }'`)
	startPrivateCluster(t, hosts)
	runAt(first, "cluster wait --can-stop")
	testenv.Until(t, "a node has queried ns3", func() bool {
		return !strings.Contains(last.Shell("nft list ruleset"), "packets 0")
	})
	status := runAt(first, "cluster status --json")
	assert.NotRegexp(t, `"queries": ?[1-9]`, status, "the queries of nodes are counted")
	outputAt(first, "cluster transfer-leader ns1")()
	last.Shell("nft add rule wall in udp dport 53 reject; nft add rule wall in ip saddr 10.0.0.2 ip protocol tcp reject with tcp reset")
	WaitOutput(t, "the quorum needs node ns1", outputAt(first, "cluster wait --can-stop --timeout 2s"))
	health := outputAt(first, "cluster health")
	WaitOutput(t, "node ns2: it cannot reach ns3", health)
	WaitOutput(t, "node ns3: it is running, but no longer answers queries", health)
	last.Shell("nft flush ruleset")
	runAt(first, "cluster wait --can-stop")
}

func TestLongSourceAddressesAndDualStackSecondary(t *testing.T) {
	hosts := privateHosts(t, 2)
	if hosts == nil {
		return
	}
	primary := hosts[0]
	secondary := hosts[1]
	configureAlone(t, primary, "10.0.0.1", `"source_addrs": ["10.0.0.51"], `+wildcardDNS)
	configureAlone(t, secondary, "10.0.0.2", `"source_addrs": ["10.0.0.52"], `+wildcardDNS)
	StartHosts(t, hosts...)
	primary.Shell("ip addr add 10.0.0.51/24 dev eth0")
	runAt(primary, "zone create a.test --ns ns1.a.test=10.0.0.1 --ns ns2.a.test=10.0.0.2,fd09::2")
	WaitOutput(t, "(source address 10.0.0.51)", outputAt(primary, "zone propagation a.test"))

	runAt(secondary, "zone create a.test primaries=10.0.0.51 notify=off")
	WaitOutput(t, "the host lacks the address in source_addrs", outputAt(secondary, "cluster health"))
	secondary.Shell("ip addr add 10.0.0.52/24 dev eth0")
	outputAt(secondary, "zone refresh a.test")()
	WaitOutput(t, "(source address 10.0.0.52)", outputAt(secondary, "cluster health"))

	runAt(primary, "acl add --zone a.test --prefix 10.0.0.52/32 --allow transfer")
	runAt(primary, "record add www.a.test A 192.0.2.80 --wait 2m")
	runAt(primary, "record add www.a.test A 192.0.2.81 --wait 2m") // only a NOTIFY from 10.0.0.51 causes this transfer
	runAt(primary, "record remove ns2.a.test A 10.0.0.2")
	WaitOutput(t, "the host has no route to this address", outputAt(primary, "zone propagation a.test"))
}

func TestLongKernelWithoutIPv6(t *testing.T) {
	hosts := privateHosts(t, 2)
	if hosts == nil {
		return
	}
	const load, ifEqual = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ
	filter := []unix.SockFilter{
		{Code: load}, // the number of the system call
		{Code: ifEqual, K: unix.SYS_SOCKET, Jf: 3},
		{Code: load, K: 16}, // its first argument
		{Code: ifEqual, K: unix.AF_INET6, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EAFNOSUPPORT)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP,
		unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(program)))
	if errno != 0 {
		t.Skipf("seccomp is unavailable: %v", errno)
	}
	for i, host := range []string{"", "both"} {
		h := hosts[i]
		h.Shell("echo ::1 both >>hosts; echo 10.0.0.2 both >>hosts")
		configureAlone(t, h, privateFounders[i], `"raft_listen": ":4321", "query_loc": "`+host+`:53"`)
		StartHosts(t, h)
		waitPublicAddrs(t, h, "["+h.Query+"]")
		_, err := h.Ask("udp", "a.test.", dns.TypeSOA)
		require.NoError(t, err)
		WaitOutput(t, "OK", outputAt(h, "cluster health"))
	}
}

func TestLongOlderReleaseCausesNoNetworkProblem(t *testing.T) {
	eidertest.Long(t)
	const releaseEnv = "EIDER_TEST_OLDER_BINARY"
	old := os.Getenv(releaseEnv)
	if old == "" {
		old = ReleasedBinary(t)
	}
	hosts := privateHosts(t, 3, releaseEnv+"="+old)
	if hosts == nil {
		return
	}

	for _, h := range hosts {
		h.Install(old)
	}
	startPrivateCluster(t, hosts)
	runAt(hosts[0], "zone create a.test --ns ns1.a.test=10.0.0.1 --ns ns3.a.test=10.0.0.3 --mname all.a.test")
	runAt(hosts[0], "acl add --zone a.test --prefix 10.0.0.0/24 --allow update")

	for _, h := range hosts {
		h.Install(Binary)
		runAt(h, "cluster wait --can-stop")
		h.Stop()
		StartHosts(t, h)
		waitPublicAddrs(t, h, "[10.0.0.1:53][10.0.0.2:53][10.0.0.3:53]")
		out := outputAt(h, "cluster health")()
		assert.NotRegexp(t, "voters_disc|dns_port|_name_server|mname_", out, "after the upgrade of %s", h.ID)
	}
}
