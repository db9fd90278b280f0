package protocol_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// mitKDC is a KDC of MIT Kerberos for the realm ZONE.TEST.
type mitKDC struct {
	t   *testing.T
	dir string
}

func startMITKDC(t *testing.T) *mitKDC {
	for _, program := range []string{"krb5kdc", "kadmin.local", "kinit", "nsupdate"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed (Debian: krb5-kdc krb5-admin-server krb5-user bind9-dnsutils)", program)
		}
	}
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	k := &mitKDC{t, t.TempDir()}
	addr := fmt.Sprintf("127.0.0.1:%d", ports[0])
	require.NoError(t, os.WriteFile(k.path("krb5.conf"), fmt.Appendf(nil, `[libdefaults]
default_realm = ZONE.TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
allow_rc4 = true
permitted_enctypes = aes256-cts aes128-cts aes256-sha2 aes128-sha2 rc4-hmac
[realms]
ZONE.TEST = {
kdc = %[1]s
kdc_listen = %[1]s
kdc_tcp_listen = %[1]s
database_name = %[2]s/principal
key_stash_file = %[2]s/stash
}
`, addr, k.dir), 0o600))
	k.run("kdb5_util", "create", "-s", "-P", "master")
	server := k.command("krb5kdc", "-n")
	require.NoError(t, server.Start())
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
	})
	testenv.Until(t, "the KDC listens", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return k
}

func (k *mitKDC) path(name string) string { return filepath.Join(k.dir, name) }

func (k *mitKDC) environment() []string {
	conf := k.path("krb5.conf")
	return append(os.Environ(), "KRB5_CONFIG="+conf, "KRB5_KDC_PROFILE="+conf, "KRB5CCNAME=FILE:"+k.path("tickets"), "KRB5RCACHETYPE=none")
}

func (k *mitKDC) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = k.environment()
	return cmd
}

func (k *mitKDC) run(program string, args ...string) {
	k.t.Helper()
	out, err := k.command(program, args...).CombinedOutput()
	require.NoError(k.t, err, "%s %v failed: %v\n%s", program, args, err, out)
}

// export gives a principal a new key of one encryption type, and returns the path of its keytab.
func (k *mitKDC) export(principal, keyType string) string {
	k.t.Helper()
	path := filepath.Join(k.t.TempDir(), "keytab")
	k.run("kadmin.local", "-q", "addprinc -randkey "+principal) // it succeeds even if the principal exists
	k.run("kadmin.local", "ktadd", "-k", path, "-e", keyType+":normal", principal)
	return path
}

// signIn discards all tickets, and signs in as a principal.
func (k *mitKDC) signIn(principal string) {
	k.t.Helper()
	k.run("kinit", "-k", "-t", k.export(principal, "aes256-cts"), principal)
}

func (k *mitKDC) nsupdate(node *eidertest.Node, flag, updates string) (string, error) {
	cmd := k.command("nsupdate", flag)
	cmd.Stdin = strings.NewReader(fmt.Sprintf("server %s\n%s\nsend\n", strings.Replace(node.Query, ":", " ", 1), updates))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// wantUpdate adds an address for pc1.zone.test. It retries during elections.
func (k *mitKDC) wantUpdate(node *eidertest.Node, flag, address string) {
	k.t.Helper()
	var out string
	if eidertest.Until("nsupdate succeeds", func() (ok bool) {
		var err error
		out, err = k.nsupdate(node, flag, "update delete pc1.zone.test A\nupdate add pc1.zone.test 60 A "+address)
		return err == nil
	}) != nil || strings.Contains(out, "TSIG error") {
		k.t.Fatalf("nsupdate %s at node %s: %s\n%s", flag, node.ID, out, node.Log())
	}
	WaitData(k.t, node, "pc1.zone.test.", dns.TypeA, address)
}

func startMITCluster(t *testing.T) (*mitKDC, *eidertest.Cluster) {
	k := startMITKDC(t)
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "keytab", "import", k.export("DNS/ns1.zone.test", "aes256-cts"))
	return k, c
}

func TestRacedNsupdateWithMITKerberos(t *testing.T) {
	t.Parallel()
	k, c := startMITCluster(t)
	Run(t, c, strings.Fields("acl add --zone zone.test --realm ZONE.TEST --allow update --name self --type A --own --expires 7d")...)

	// A machine updates its own name on every node, and no other name.
	k.signIn("host/pc1.zone.test")
	for i, node := range c.Nodes {
		k.wantUpdate(node, "-g", fmt.Sprintf("192.0.2.1%d", i))
		k.wantUpdate(node, "-o", fmt.Sprintf("192.0.2.2%d", i))
	}
	out, err := k.nsupdate(c.Nodes[0], "-g", "update add pc2.zone.test 60 A 192.0.2.9")
	require.Error(t, err, "the name of another machine")
	assert.Contains(t, out, "REFUSED")
	assert.Contains(t, Run(t, c, "changes"), "principal host/pc1.zone.test@ZONE.TEST", "the history lacks the principal")

	// The service key changes to each other type.
	for i, keyType := range []string{"aes128-cts", "aes256-sha2", "aes128-sha2"} {
		Run(t, c, "keytab", "import", k.export("DNS/ns1.zone.test", keyType))
		k.wantUpdate(c.Nodes[i], "-g", fmt.Sprintf("192.0.2.3%d", i)) // with the ticket for the previous key
		k.signIn("host/pc1.zone.test")
		k.wantUpdate(c.Nodes[i], "-g", fmt.Sprintf("192.0.2.4%d", i))
	}

	// An RC4 session key works.
	k.run("kadmin.local", "setstr", "DNS/ns1.zone.test", "session_enctypes", "rc4-hmac")
	k.signIn("host/pc1.zone.test")
	k.wantUpdate(c.Nodes[0], "-g", "192.0.2.50")
	tickets, _ := k.command("klist", "-e").CombinedOutput()
	assert.Contains(t, string(tickets), "arcfour-hmac", "the session key is not RC4")
}

// splitRelay returns the address of a TCP relay that passes UPDATE messages to the server that
// updatesTo returns, and other messages to node.
func splitRelay(t *testing.T, node string, updatesTo func() string) string {
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", ports[0]))
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })

	relay := func(client *dns.Conn) {
		defer client.Close()
		for {
			var header dns.Header
			packet, err := client.ReadMsgHeader(&header)
			if err != nil {
				return
			}
			to := node
			if header.Bits>>11&15 == dns.OpcodeUpdate {
				to = updatesTo()
			}

			server, err := dns.Dial("tcp", to)
			if err != nil {
				return
			}
			_, _ = server.Write(packet)
			packet, _ = server.ReadMsgHeader(nil)
			server.Close()
			_, _ = client.Write(packet)
		}
	}

	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go relay(&dns.Conn{Conn: conn})
		}
	}()
	return listener.Addr().String()
}

// nsupdate negotiates with the leader, which is killed before the update reaches another node.
func TestRacedNsupdateContextSurvivesTheLeader(t *testing.T) {
	t.Parallel()
	k, c := startMITCluster(t)
	Run(t, c, strings.Fields("acl add --zone zone.test --principal alice@ZONE.TEST --allow update")...)
	k.signIn("alice")
	leader := LeaderIndex(t, c)
	for i, kills := range []bool{false, true} {
		other := c.Nodes[(leader+1+i)%3]
		name := fmt.Sprintf("n%d.zone.test.", i)
		relay := splitRelay(t, c.Nodes[leader].Query, func() string {
			if kills {
				c.Nodes[leader].Kill()
				_ = eidertest.Until("a new leader", func() bool {
					answer, _ := other.Line("ADD: elected.zone.test A 192.0.2.1")
					return strings.HasPrefix(answer, "OK") || strings.HasPrefix(answer, "UNCHANGED")
				})
			}
			return other.Query
		})

		cmd := k.command("nsupdate", "-g", "-v")
		cmd.Stdin = strings.NewReader(fmt.Sprintf("server %s\nzone zone.test\nupdate add %s 60 A 192.0.2.1\nsend\n",
			strings.Replace(relay, ":", " ", 1), name))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "killed leader: %t:\n%s", kills, out)
		require.NotContains(t, string(out), "TSIG error", "killed leader: %t", kills)

		WaitData(t, other, name, dns.TypeA, "192.0.2.1")
	}
}

func TestExternalDNSWithKerberos(t *testing.T) {
	t.Parallel()
	externalDNS := RequireProgram(t, "external-dns", "make clients")
	k, c := startMITCluster(t)
	k.run("kadmin.local", "addprinc", "-pw", "password", "external-dns")
	Run(t, c, "keytab", "import", k.export("DNS/localhost", "aes256-cts"))
	Run(t, c, strings.Fields("acl add --zone zone.test --principal external-dns@ZONE.TEST --allow update --own")...)
	Run(t, c, strings.Fields("acl add --zone zone.test --prefix 127.0.0.1 --allow transfer")...)

	source, list := startConnectorSource(t)
	for i, addresses := range [][]string{{"192.0.2.1", "192.0.2.2"}, {"192.0.2.3"}, nil} {
		Run(t, c, "cluster", "wait", "--all")
		var records []*ExternalDNSEndpoint
		if addresses != nil {
			records = append(records, &ExternalDNSEndpoint{DNSName: "app.zone.test", Targets: addresses, RecordType: "A", RecordTTL: 60})
		}
		list.Store(&records)

		_, port := HostPort(t, c.Nodes[i])
		out, err := RunProgram(t, k.environment(), "", externalDNS, "--provider=rfc2136", "--source=connector",
			"--connector-source-server="+source, "--once", "--policy=sync", "--registry=txt", "--txt-owner-id=test",
			"--domain-filter=zone.test", "--metrics-address=127.0.0.1:0", "--rfc2136-host=localhost", "--rfc2136-port="+port,
			"--rfc2136-zone=zone.test", "--rfc2136-tsig-axfr", "--rfc2136-gss-tsig", "--rfc2136-kerberos-realm=ZONE.TEST",
			"--rfc2136-kerberos-username=external-dns", "--rfc2136-kerberos-password=password")
		require.NoError(t, err, "%s", out)
		require.NotContains(t, out, "level=error")

		WaitData(t, c.Nodes[i], "app.zone.test.", dns.TypeA, addresses...)
	}
}
