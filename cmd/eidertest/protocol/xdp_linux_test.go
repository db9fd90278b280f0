package protocol_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// inNetworkNamespace calls f on a temporary thread in the network namespace ns.
func inNetworkNamespace[T any](t *testing.T, ns string, f func() (T, error)) T {
	t.Helper()
	type result struct {
		value T
		err   error
	}
	done := make(chan result)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		var r result
		var file *os.File
		file, r.err = os.Open(filepath.Join("/var/run/netns", ns))
		if r.err == nil {
			r.err = unix.Setns(int(file.Fd()), unix.CLONE_NEWNET)
			file.Close()
		}
		if r.err == nil {
			r.value, r.err = f()
		}
		done <- r
	}()
	r := <-done
	require.NoError(t, r.err)
	return r.value
}

// xdpNode is a node in a network namespace that serves interface e0 with AF_XDP.
type xdpNode struct {
	t              *testing.T
	server, client string
	cmd            *exec.Cmd
	log            *bytes.Buffer
}

func startXDP(t *testing.T) *xdpNode {
	t.Helper()
	server, client := createNetworkPair(t)
	n := &xdpNode{t: t, server: server, client: client, log: new(bytes.Buffer)}
	dir := t.TempDir()
	config := `{"nodes": {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": ":53", "http_loc": "127.0.0.1:8080", "query_xdp": ["e0"]}}}`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cluster-config.json"), []byte(config), 0o600))
	zone, err := filepath.Abs("../../../examples/example.org.zone")
	require.NoError(t, err)

	n.cmd = exec.Command("ip", "netns", "exec", server, Binary, "node", "-n", "0", "-c", "cluster-config.json", "-z", zone)
	n.cmd.Dir = dir
	n.cmd.Stdout = n.log
	n.cmd.Stderr = n.log
	n.cmd.Env = append(os.Environ(), "EIDER_SOCKET=")
	require.NoError(t, eidertest.StartBound(n.cmd))
	t.Cleanup(func() {
		_ = n.cmd.Process.Kill()
		_ = n.cmd.Wait()
		if t.Failed() {
			t.Log(n.log)
		}
	})

	testenv.Until(t, "the node answers", func() bool {
		reply, err := n.exchange(server, "udp", "192.0.2.1:53", packedQuery("www.example.org.", dns.TypeA))
		return err == nil && len(reply) > 12 && reply[3]&15 == 0
	})
	if n.metric("eider_dns_xdp_queues", "") == 0 {
		t.Skip("AF_XDP is unsupported or not permitted")
	}
	return n
}

func packedQuery(name string, qtype uint16) []byte {
	m := new(dns.Msg)
	m.SetQuestion(name, qtype)
	m.Id = 77
	m.SetEdns0(1232, true)
	b, err := m.Pack()
	if err != nil {
		panic(err)
	}
	return b
}

// exchange sends a message from a namespace and returns the response.
func (n *xdpNode) exchange(from, network, to string, message []byte) ([]byte, error) {
	n.t.Helper()
	type answer struct {
		reply []byte
		err   error
	}
	a := inNetworkNamespace(n.t, from, func() (a answer, _ error) {
		c, err := net.DialTimeout(network, to, time.Second)
		if err != nil {
			return answer{err: err}, nil
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(time.Second))
		conn := &dns.Conn{Conn: c, UDPSize: 4096}
		_, a.err = conn.Write(message)
		if a.err == nil {
			a.reply = make([]byte, 4096)
			var size int
			size, a.err = conn.Read(a.reply)
			a.reply = a.reply[:size]
		}
		return a, nil
	})
	return a.reply, a.err
}

// exchangeWithRetry retries until there is a response, because a busy host may drop packets.
func (n *xdpNode) exchangeWithRetry(from, network, to string, message []byte) (reply []byte) {
	n.t.Helper()
	testenv.Until(n.t, "a response from "+to, func() (ok bool) {
		var err error
		reply, err = n.exchange(from, network, to, message)
		return err == nil
	})
	return reply
}

// metric returns the sum of the metric's series that contain label.
func (n *xdpNode) metric(name, label string) (sum int) {
	n.t.Helper()
	page := inNetworkNamespace(n.t, n.server, func() (string, error) {
		c, err := net.DialTimeout("tcp", "127.0.0.1:8080", eidertest.Patience)
		if err != nil {
			return "", err
		}
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(eidertest.Patience))
		if _, err := io.WriteString(c, "GET /metrics HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n"); err != nil {
			return "", err
		}
		all, err := io.ReadAll(c)
		return string(all), err
	})
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, name) && strings.Contains(line, label) {
			v, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:len(line)-1], 64)
			require.NoError(n.t, err)
			sum += int(v)
		}
	}
	return sum
}

func (n *xdpNode) xdpPackets() int { return n.metric("eider_dns_xdp_packets_total", `"taken"`) }

func (n *xdpNode) ip(line string, args ...any) {
	n.t.Helper()
	fields := strings.Fields(fmt.Sprintf(line, args...))
	out, err := RunProgram(n.t, nil, "", "ip", fields...)
	require.NoError(n.t, err, "ip %v: %v %s", fields, err, out)
}

// Responses over AF_XDP are identical to those over sockets. Messages that the XDP path does not
// handle fall back to the sockets.
func TestXDPMatchesSockets(t *testing.T) {
	t.Parallel()
	n := startXDP(t)
	n.ip("-n %s addr add 2001:db8::1/64 dev e0 nodad", n.server)
	n.ip("-n %s addr add 2001:db8::2/64 dev e0 nodad", n.client)
	const v4, v6 = "192.0.2.1:53", "[2001:db8::1]:53"
	for _, to := range []string{v4, v6} { // IPv6 works once the node notices the address
		before := n.xdpPackets()
		testenv.Until(t, "queries to "+to+" arrive over AF_XDP", func() bool {
			n.exchangeWithRetry(n.client, "udp", to, packedQuery("www.example.org.", dns.TypeA))
			return n.xdpPackets() > before
		})
	}

	names := []string{"example.org.", "www.example.org.", "nothing.example.org.", "a.b.c.example.org.", "example.net.", "WwW.eXample.ORG."}
	qtypes := []uint16{dns.TypeA, dns.TypeAAAA, dns.TypeMX, dns.TypeTXT, dns.TypeSOA, dns.TypeNS, dns.TypeANY, dns.TypeDS, 65280}
	before := n.xdpPackets()
	sent := 0
	for _, name := range names {
		for _, qtype := range qtypes {
			m := packedQuery(name, qtype)
			want := n.exchangeWithRetry(n.server, "udp", v4, m) // loopback uses the socket
			for _, to := range []string{v4, v6} {
				assert.Equal(t, want, n.exchangeWithRetry(n.client, "udp", to, m), "%s %s to %s", name, dns.TypeToString[qtype], to)
				sent++
			}
		}
	}
	assert.GreaterOrEqual(t, n.xdpPackets()-before, sent)

	for cut := range 30 { // truncated messages
		m := packedQuery("www.example.org.", dns.TypeA)[:12+cut]
		got := n.exchangeWithRetry(n.client, "udp", v4, m)
		want := n.exchangeWithRetry(n.server, "udp", v4, m)
		assert.Equal(t, want, got, "%d bytes", len(m))
	}

	// Updates, transfers and TCP fall back to the sockets.
	update := new(dns.Msg)
	update.SetUpdate("example.org.")
	b, err := update.Pack()
	require.NoError(t, err)
	reply := n.exchangeWithRetry(n.client, "udp", v4, b)
	assert.EqualValues(t, dns.OpcodeUpdate, reply[2]>>3&15, "UPDATE: %x", reply)
	axfr := packedQuery("example.org.", dns.TypeAXFR)
	got := n.exchangeWithRetry(n.client, "udp", v4, axfr)
	want := n.exchangeWithRetry(n.server, "udp", v4, axfr)
	assert.Equal(t, want[3]&15, got[3]&15, "AXFR over UDP: %x, over the socket %x", got, want)
	reply = n.exchangeWithRetry(n.client, "tcp", v4, packedQuery("www.example.org.", dns.TypeA))
	assert.Zero(t, reply[3]&15, "TCP: %x", reply)
}

// The node follows changes of addresses and links. A killed process leaves no XDP program behind.
func TestXDPWithNetworkChanges(t *testing.T) {
	t.Parallel()
	n := startXDP(t)
	www := packedQuery("www.example.org.", dns.TypeA)
	n.ip("-n %s addr add 192.0.2.9/24 dev e0", n.server)
	n.exchangeWithRetry(n.client, "udp", "192.0.2.9:53", www) // works immediately, initially through the socket
	n.ip("-n %s link set e0 down", n.server)
	n.ip("-n %s link set e0 up", n.server)
	n.exchangeWithRetry(n.client, "udp", "192.0.2.1:53", www)
	n.ip("-n %s addr del 192.0.2.9/24 dev e0", n.server)
	testenv.Until(t, "the removed address stops responding", func() bool {
		_, err := n.exchange(n.client, "udp", "192.0.2.9:53", www)
		return err != nil
	})

	require.NoError(t, n.cmd.Process.Kill())
	_ = n.cmd.Wait()
	testenv.Until(t, "the kernel has detached the XDP program", func() bool {
		out, err := RunProgram(t, nil, "", "ip", "-n", n.server, "link", "show", "dev", "e0")
		return err == nil && !strings.Contains(out, "xdp")
	})
}

func TestXDPWithVLANs(t *testing.T) {
	t.Parallel()
	n := startXDP(t)
	for _, ns := range []string{n.server, n.client} {
		_, err := RunProgram(t, nil, "", "ip", "-n", ns, "link", "add", "link", "e0", "name", "e0.7", "type", "vlan", "id", "7")
		if err != nil {
			t.Skipf("VLANs are unavailable: %v", err)
		}
		n.ip("-n %s link set e0.7 up", ns)
	}
	n.ip("-n %s addr add 198.51.100.1/24 dev e0.7", n.server)
	n.ip("-n %s addr add 198.51.100.2/24 dev e0.7", n.client)
	for _, to := range []string{"198.51.100.1:53", "192.0.2.1:53"} {
		n.exchangeWithRetry(n.client, "udp", to, packedQuery("www.example.org.", dns.TypeA))
	}
	n.ip("-n %s link del e0", n.server)
	testenv.Until(t, "a deleted interface has no XDP queues", func() bool {
		return n.metric("eider_dns_xdp_queues", "") == 0
	})
}
