package protocol_test

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

var networkPairCount atomic.Int32

// createNetworkPair creates two network namespaces, 192.0.2.1 and 192.0.2.2, connected by a veth pair.
func createNetworkPair(t *testing.T) (server, client string) {
	t.Helper()
	ip := RequireProgram(t, "ip", "Debian: iproute2")
	name := fmt.Sprintf("eider-%d-%d-", os.Getpid(), networkPairCount.Add(1))
	server = name + "s"
	client = name + "c"
	for _, line := range []string{
		"netns add " + server, "netns add " + client,
		"link add e0 netns " + server + " type veth peer name e0 netns " + client,
		"-n " + server + " addr add 192.0.2.1/24 dev e0", "-n " + client + " addr add 192.0.2.2/24 dev e0",
		"-n " + server + " link set lo up", "-n " + server + " link set e0 up", "-n " + client + " link set e0 up",
	} {
		if out, err := RunProgram(t, nil, "", ip, strings.Fields(line)...); err != nil {
			t.Skipf("cannot create network namespaces (needs root, CAP_SYS_ADMIN): ip %s: %v %s", line, err, out)
		}
		if ns, ok := strings.CutPrefix(line, "netns add "); ok {
			t.Cleanup(func() { _ = exec.Command(ip, "netns", "del", ns).Run() })
		}
	}
	return server, client
}

// listenUDPInNamespace opens a UDP socket in a network namespace.
func listenUDPInNamespace(t *testing.T, ns, addr string) net.PacketConn {
	t.Helper()
	c := inNetworkNamespace(t, ns, func() (net.PacketConn, error) { return net.ListenPacket("udp4", addr) })
	t.Cleanup(func() { c.Close() })
	return c
}

// relayDNS forwards DNS messages to a node, which dhcpd cannot reach: it listens in another
// namespace and on another port.
func relayDNS(from net.PacketConn, node *eidertest.Node) {
	for {
		buf := make([]byte, 4096)
		n, addr, err := from.ReadFrom(buf)
		if err != nil {
			return
		}
		go func() {
			c, err := net.Dial("udp", node.Query)
			if err != nil {
				return
			}
			defer c.Close()
			_ = c.SetDeadline(time.Now().Add(eidertest.Patience))
			reply := make([]byte, 4096)
			if _, err := c.Write(buf[:n]); err != nil {
				return
			}
			if n, err := c.Read(reply); err == nil {
				_, _ = from.WriteTo(reply[:n], addr)
			}
		}()
	}
}

// dhcpClient is a DHCP client behind a relay agent at 192.0.2.2 (RFC 2131).
type dhcpClient struct {
	t    *testing.T
	c    net.PacketConn
	mac  byte
	host string
	addr net.IP
}

const (
	dhcpDiscover = 1
	dhcpOffer    = 2
	dhcpRequest  = 3
	dhcpAck      = 5
	dhcpRelease  = 7
)

// exchange sends a DHCP message. Unless wantReply is 0, it waits for a reply of that type and
// stores the offered address.
func (c *dhcpClient) exchange(kind, wantReply byte, options ...byte) {
	c.t.Helper()
	m := make([]byte, 240, 300)
	m[0], m[1], m[2] = 1, 1, 6 // BOOTREQUEST, Ethernet
	binary.BigEndian.PutUint32(m[4:], uint32(c.mac))
	if kind == dhcpRelease {
		copy(m[12:], c.addr.To4())
	}
	copy(m[24:], []byte{192, 0, 2, 2}) // giaddr
	copy(m[28:], []byte{2, 0, 0, 0, 0, c.mac})
	copy(m[236:], []byte{0x63, 0x82, 0x53, 0x63})
	m = append(m, 53, 1, kind, 12, byte(len(c.host)))
	m = append(append(append(m, c.host...), options...), 255)

	server := &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 67}
	testenv.Until(c.t, fmt.Sprintf("dhcpd replies to message %d of %s", kind, c.host), func() bool {
		_, err := c.c.WriteTo(m, server)
		if err != nil || wantReply == 0 {
			return err == nil
		}
		buf := make([]byte, 1500)
		_ = c.c.SetReadDeadline(time.Now().Add(time.Second))
		n, _, err := c.c.ReadFrom(buf)
		if err != nil || n < 243 || buf[7] != c.mac || buf[242] != wantReply {
			return false
		}
		c.addr = net.IP(buf[16:20])
		return true
	})
}

// ISC dhcpd updates forward and reverse records when a lease is granted and released (RFC 4703).
func TestDHCPD(t *testing.T) {
	dhcpd := RequireProgram(t, "dhcpd", "Debian: isc-dhcp-server")
	server, client := createNetworkPair(t)
	c := StartUpdateCluster(t)
	const reverse = "2.0.192.in-addr.arpa"
	Run(t, c, "zone", "create", reverse)
	Run(t, c, "acl", "add", "--zone", reverse, "--key", "ddns", "--allow", "update")

	for _, n := range c.Nodes {
		testenv.Until(t, "all access rules are replicated", func() bool {
			var rules []any
			return n.Get("/v1/rules", &rules) == nil && len(rules) == 3
		})
	}

	agent := listenUDPInNamespace(t, client, "192.0.2.2:67")
	WithAndWithoutFailover(t, c, func(t *testing.T, round int, node *eidertest.Node) {
		conn := listenUDPInNamespace(t, server, "127.0.0.1:53")
		go relayDNS(conn, node)
		dir := t.TempDir()
		conf := filepath.Join(dir, "conf")
		leases := filepath.Join(dir, "leases")
		require.NoError(t, os.WriteFile(leases, nil, 0o644))

		require.NoError(t, os.WriteFile(conf, fmt.Appendf(nil, `ddns-update-style standard;
ddns-domainname "zone.test.";
ping-check false;
authoritative;
default-lease-time 600;
key ddns { algorithm hmac-sha256; secret %s; };
zone zone.test. { primary 127.0.0.1; key ddns; }
zone %s. { primary 127.0.0.1; key ddns; }
subnet 192.0.2.0 netmask 255.255.255.0 { range 192.0.2.%d 192.0.2.%d; }
`, UpdateSecret, reverse, 10+round, 10+round), 0o644))
		StartDaemon(t, nil, dir, RequireProgram(t, "ip", "Debian: iproute2"), "netns", "exec", server, dhcpd, "-4",
			"-f", "-d", "-cf", conf, "-lf", leases, "-pf", filepath.Join(dir, "pid"), "e0")

		// A lease adds the records.
		laptop := &dhcpClient{t: t, c: agent, mac: byte(1 + round), host: fmt.Sprintf("dhcp%d", round)}
		laptop.exchange(dhcpDiscover, dhcpOffer)
		laptop.exchange(dhcpRequest, dhcpAck, append([]byte{54, 4, 192, 0, 2, 1, 50, 4}, laptop.addr.To4()...)...)
		name := laptop.host + ".zone.test."
		ptr := fmt.Sprintf("%d.%s.", 10+round, reverse)
		WaitData(t, node, name, dns.TypeA, laptop.addr.String())
		WaitData(t, node, ptr, dns.TypePTR, name)
		assert.Len(t, node.Data(name, dns.TypeDHCID), 1, "the name has no DHCID record")

		testenv.Until(t, "dhcpd has recorded the reverse update", func() bool { // otherwise it would not remove all records
			b, err := os.ReadFile(leases)
			return err == nil && strings.Contains(string(b), "ddns-rev-name")
		})

		// Its release removes them.
		laptop.exchange(dhcpRelease, 0, 54, 4, 192, 0, 2, 1)
		WaitData(t, node, ptr, dns.TypePTR)
		WaitData(t, node, name, dns.TypeA)
		WaitData(t, node, name, dns.TypeDHCID)
	})
}
