package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

// Host is a simulated host with its own network, /etc/hosts, /etc/resolv.conf and directory.
type Host struct {
	*eidertest.Node
	Local *eidertest.Cluster // has only this node; its commands run on the host, in Local.Dir

	t     *testing.T
	enter string // prefix of a command that runs on the host
}

// NewHosts returns the hosts ns1, ns2 ... at 192.0.2.1, 192.0.2.2 ... on their eth0. The test must
// have called RunInNamespaces. It is their router, with the addresses 192.0.2.254, 198.51.100.254
// and 10.0.0.254 on the bridge "switch".
func NewHosts(t *testing.T, count int) (hosts []*Host) {
	t.Helper()
	RequireTools(t, "nsenter")
	OnRouter(t, `ip link set lo up; ip link add name switch type bridge; ip link set switch address 02:00:00:00:00:fe up
		echo 1 >/proc/sys/net/ipv4/ip_forward
		for net in 192.0.2 198.51.100 10.0.0; do ip addr add $net.254/24 dev switch; done`)
	for i := 1; i <= count; i++ {
		h := newHost(t, fmt.Sprint("ns", i))
		h.SetAddress(fmt.Sprint("192.0.2.", i))
		hosts = append(hosts, h)
	}
	return hosts
}

// OnRouter runs a shell script in the namespaces of the test.
func OnRouter(t *testing.T, script string) string {
	t.Helper()
	require.NotEmpty(t, os.Getenv(NamespaceBinaryEnv), "call RunInNamespaces first")
	out, err := exec.Command("sh", "-ec", script).CombinedOutput()
	require.NoError(t, err, "%s: %v\n%s", script, err, out)
	return string(out)
}

func newHost(t *testing.T, id string) *Host {
	t.Helper()
	dir, err := os.MkdirTemp("", id) // t.TempDir may be too long for a socket
	require.NoError(t, err)

	keeper := exec.Command("unshare", "--net", "--mount", "sh", "-ec", `
		echo 127.0.0.1 localhost >hosts; echo nameserver 127.0.0.1 >resolv.conf
		mount --bind hosts /etc/hosts; mount --bind resolv.conf /etc/resolv.conf
		ip link set lo up; echo ready; exec sleep infinity`)
	keeper.Dir = dir
	keeper.Stderr = os.Stderr
	ready, err := keeper.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, eidertest.StartBound(keeper))
	_, err = ready.Read(make([]byte, 1))
	require.NoError(t, err)

	pid := keeper.Process.Pid
	OnRouter(t, fmt.Sprintf("ip link add %[1]s type veth peer name eth0 netns %[2]d; ip link set %[1]s master switch up", id, pid))

	c, err := eidertest.New(filepath.Join(dir, "eider"), dir, 1, nil)
	require.NoError(t, err)
	h := &Host{Node: c.Nodes[0], Local: c, t: t, enter: fmt.Sprintf("nsenter --target %d --net --mount --wd", pid)}
	h.ID = id
	h.DataDir = filepath.Join(dir, "eider-data", id)
	h.Socket = filepath.Join(h.DataDir, "admin.sock")
	c.Env = []string{"HOME=" + dir}
	h.Install(Binary)

	t.Cleanup(func() {
		h.Kill()
		if h.Crash() != "" || t.Failed() {
			t.Errorf("log of %s:\n%s", id, Tail(h.Log(), 6000))
		}
		keeper.Process.Kill()
		keeper.Wait()
		os.RemoveAll(dir)
	})
	return h
}

// Install selects the binary for later commands and starts.
func (h *Host) Install(binary string) {
	h.t.Helper()
	script := fmt.Appendf(nil, "#!/bin/sh\nexec %s %s \"$@\"\n", h.enter, timelimit.Command(binary))
	require.NoError(h.t, os.WriteFile(h.Local.Bin, script, 0o755))
}

// Shell runs a script in the directory of the host, and returns its output.
func (h *Host) Shell(script string) string {
	h.t.Helper()
	return OnRouter(h.t, h.enter+" sh -ec '"+strings.ReplaceAll(script, "'", `'\''`)+"'")
}

// Eider runs a command at the node of the host. It must succeed.
func (h *Host) Eider(args ...string) string {
	h.t.Helper()
	return RunEider(h.t, h.Local, append(args, SocketOption(h.Node))...)
}

// SetAddress replaces the addresses of the host by one in a network of the router.
func (h *Host) SetAddress(address string) {
	h.t.Helper()
	ip := net.ParseIP(address).To4()
	// The MAC address follows the IP address, so that the caches of the neighbors stay valid.
	h.Shell(fmt.Sprintf(`ip addr flush dev eth0; ip link set eth0 address 02:00:%s up; ip addr add %s/24 dev eth0
		ip route replace default via %s`, net.HardwareAddr(ip), address, net.IP{ip[0], ip[1], ip[2], 254}))
	h.Query = address + ":53"
}

// InitHosts runs `eider cluster init` on the first host, with one name or address for each host, and
// gives each a copy of the files.
func InitHosts(t *testing.T, hosts []*Host, addresses ...string) {
	t.Helper()
	first := hosts[0].Local
	args := []string{"cluster", "init"}
	for i, h := range hosts {
		args = append(args, "--node", h.ID+"="+addresses[i])
		h.Shell("rm -f cluster-config.json secret.key")
	}
	RunEider(t, first, args...)
	for _, h := range hosts[1:] {
		hosts[0].Shell("cp -a cluster-config.json secret.key tls " + h.Local.Dir)
	}
}

// StartHosts starts the stopped nodes, and waits until each reaches all members.
func StartHosts(t *testing.T, hosts ...*Host) {
	t.Helper()
	for _, h := range hosts {
		if !h.Running() {
			require.NoError(t, h.Start())
		}
	}
	for _, h := range hosts {
		h.Eider("cluster", "wait", "--all", "--timeout", eidertest.Patience.String()) // also for earlier releases
	}
}
