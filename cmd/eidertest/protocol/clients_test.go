package protocol_test

import (
	"encoding/gob"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestDNSPython(t *testing.T) {
	t.Parallel()
	python := "/usr/bin/python3" // Debian's interpreter, which finds Debian's packages
	if out, err := RunProgram(t, nil, "", python, "-c", "import dns.version; print(dns.version.version)"); err != nil {
		t.Skipf("dnspython is not installed (Debian: python3-dnspython): %v %s", err, out)
	}
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	WithAndWithoutFailover(t, c, func(t *testing.T, round int, node *eidertest.Node) {
		host, port := HostPort(t, node)
		script := fmt.Sprintf(`
import dns.update, dns.query, dns.tsigkeyring, dns.rcode, dns.tsig, dns.rdatatype
ring = dns.tsigkeyring.from_text({"ddns.": %q})
def update(send):
    u = dns.update.UpdateMessage("zone.test", keyring=ring, keyalgorithm=dns.tsig.HMAC_SHA256)
    return u, lambda: dns.rcode.to_text(send(u, %q, port=%s, timeout=20).rcode())
name = "py%d"
for send in (dns.query.udp, dns.query.tcp):
    u, go = update(send); u.absent(name); u.add(name, 60, "A", "192.0.2.1", "192.0.2.2"); print(go())
    u, go = update(send); u.absent(name); u.add(name, 60, "A", "192.0.2.9"); print(go())
    u, go = update(send); u.present(name, "A", "192.0.2.1", "192.0.2.2"); u.replace(name, 60, "A", "192.0.2.3"); print(go())
    u, go = update(send); u.present(name, "A", "192.0.2.1"); u.delete(name); print(go())
    u, go = update(send); u.present(name, "A"); u.absent(name, "AAAA"); u.delete(name, "A", "192.0.2.3"); print(go())
    u, go = update(send); u.present(name); u.delete(name); print(go())
`, UpdateSecret, host, port, round)
		out, err := RunProgram(t, nil, script, python, "-")
		want := strings.Repeat("NOERROR YXDOMAIN NOERROR NXRRSET NOERROR NXDOMAIN ", 2)
		require.NoError(t, err, out)
		assert.Equal(t, want, strings.Join(strings.Fields(out), " ")+" ", "dnspython")
	})
}

// connectedCluster starts a cluster, and returns a function that connects a client. That function returns
// the printed text, and the node that it names: the first one that runs.
func connectedCluster(t *testing.T, client, name string) (*eidertest.Cluster, func(*testing.T) (string, *eidertest.Node)) {
	t.Helper()
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	return c, func(t *testing.T) (string, *eidertest.Node) {
		text := Connect(t, c, client, name)
		return text, c.Nodes[slices.IndexFunc(c.Nodes, func(n *eidertest.Node) bool {
			_, port := HostPort(t, n)
			return slices.ContainsFunc(environmentOf(text), func(line string) bool { return strings.HasSuffix(line, port) })
		})]
	}
}

// environmentOf returns the variables in the text of `eider connect`.
func environmentOf(text string) []string {
	return slices.DeleteFunc(strings.Split(strings.TrimSpace(text), "\n"), func(line string) bool { return line[0] == '#' })
}

func TestCertbot(t *testing.T) {
	t.Parallel()
	certbot := RequireProgram(t, "certbot", "Debian: certbot, python3-certbot-dns-rfc2136")
	out, err := RunProgram(t, nil, "", certbot, "plugins", "--config-dir", t.TempDir(), "--work-dir", t.TempDir(),
		"--logs-dir", t.TempDir())
	if err != nil || !strings.Contains(out, "dns-rfc2136") {
		t.Skip("certbot has no dns-rfc2136 (Debian: python3-certbot-dns-rfc2136)")
	}
	RequireProgram(t, "pebble", "make clients")

	c, configure := connectedCluster(t, "certbot", "www.zone.test")
	WithAndWithoutFailover(t, c, func(t *testing.T, _ int, _ *eidertest.Node) {
		text, node := configure(t)
		directory, _ := StartPebble(t, node)
		dir := t.TempDir()
		ini := filepath.Join(dir, "rfc2136.ini")
		require.NoError(t, os.WriteFile(ini, []byte(text), 0o600))

		out, err := RunProgram(t, nil, "", certbot, "certonly", "--non-interactive", "--agree-tos",
			"--register-unsafely-without-email", "--server", directory, "--no-verify-ssl",
			"--dns-rfc2136", "--dns-rfc2136-credentials", ini, "--dns-rfc2136-propagation-seconds", "0", "-d", "www.zone.test",
			"--config-dir", filepath.Join(dir, "config"), "--work-dir", filepath.Join(dir, "work"),
			"--logs-dir", filepath.Join(dir, "logs"))
		require.NoError(t, err, "%s", out)
		assert.Contains(t, out, "Successfully received certificate")

		WaitNoChallenge(t, node)
	})
}

func TestLego(t *testing.T) {
	t.Parallel()
	lego := RequireProgram(t, "lego", "Debian: lego")
	RequireProgram(t, "pebble", "make clients")
	c, configure := connectedCluster(t, "lego", "www.zone.test")
	WithAndWithoutFailover(t, c, func(t *testing.T, _ int, _ *eidertest.Node) {
		text, node := configure(t)
		directory, ca := StartPebble(t, node)
		env := append(environmentOf(text), "LEGO_CA_CERTIFICATES="+ca, "RFC2136_PROPAGATION_TIMEOUT=30", "RFC2136_POLLING_INTERVAL=1")
		out, err := RunProgram(t, env, "", lego, "--server", directory, "--accept-tos",
			"--email", "hostmaster@zone.test", "--dns", "rfc2136", "--dns.resolvers", node.Query,
			"--dns.disable-cp", "--domains", "www.zone.test", "--path", t.TempDir(), "run")
		require.NoError(t, err, out)
		assert.Contains(t, out, "Server responded with a certificate", "lego")
		WaitNoChallenge(t, node)
	})
}

// Kea's DHCP-DDNS server receives lease events over UDP and sends updates as in RFC 4703.
func TestKea(t *testing.T) {
	t.Parallel()
	d2 := RequireProgram(t, "kea-dhcp-ddns", "Debian: kea-dhcp-ddns-server")
	c := StartUpdateCluster(t)
	WaitRules(t, c)

	WithAndWithoutFailover(t, c, func(t *testing.T, round int, node *eidertest.Node) {
		host, port := HostPort(t, node)
		dir := t.TempDir()
		ports, err := eidertest.FreePorts(1)
		require.NoError(t, err)
		listen := ports[0]

		config := fmt.Sprintf(`{"DhcpDdns": {"ip-address": "127.0.0.1", "port": %d, "dns-server-timeout": 500,
 "tsig-keys": [{"name": "ddns.", "algorithm": "HMAC-SHA256", "secret": %q}],
 "forward-ddns": {"ddns-domains": [{"name": "zone.test.", "key-name": "ddns.", "dns-servers": [{"ip-address": %q, "port": %s}]}]},
 "reverse-ddns": {"ddns-domains": []},
 "loggers": [{"name": "kea-dhcp-ddns", "output_options": [{"output": "stdout"}], "severity": "DEBUG", "debuglevel": 50}]}}`,
			listen, UpdateSecret, host, port)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "d2.json"), []byte(config), 0o644))
		StartDaemon(t, []string{"KEA_PIDFILE_DIR=" + dir, "KEA_LOCKFILE_DIR=" + dir}, dir, d2, "-c", filepath.Join(dir, "d2.json"))

		conn, err := net.Dial("udp", fmt.Sprintf("127.0.0.1:%d", listen))
		require.NoError(t, err)
		defer conn.Close()
		name := fmt.Sprintf("host%d.zone.test.", round)
		sendLeaseEvent := func(kind int, address string) { // a request is JSON with a length prefix
			body := fmt.Sprintf(`{"change-type": %d, "forward-change": true, "reverse-change": false, "fqdn": %q, "ip-address": %q, `+
				`"dhcid": "000001%062d", "lease-expires-on": "20301231235959", "lease-length": 600, "use-conflict-resolution": true}`,
				kind, name, address, round+1)
			_, err := conn.Write(append([]byte{byte(len(body) >> 8), byte(len(body))}, body...))
			// Kea may not be listening yet.
			if err != nil {
				require.ErrorContains(t, err, "refused")
			}
		}

		const added, removed = 0, 1
		testenv.Until(t, "the lease is in DNS", func() bool {
			sendLeaseEvent(added, "192.0.2.7")
			return strings.Join(node.Data(name, dns.TypeA), " ") == "192.0.2.7" && len(node.Data(name, dns.TypeDHCID)) == 1
		})
		testenv.Until(t, "the lease is removed from DNS", func() bool {
			sendLeaseEvent(removed, "192.0.2.7")
			return len(node.Data(name, dns.TypeA)) == 0 && len(node.Data(name, dns.TypeDHCID)) == 0
		})
	})
}

// startConnectorSource serves the records in list to external-dns.
func startConnectorSource(t *testing.T) (addr string, list *atomic.Pointer[[]*ExternalDNSEndpoint]) {
	source, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { source.Close() })
	list = new(atomic.Pointer[[]*ExternalDNSEndpoint])
	go func() {
		for {
			conn, err := source.Accept()
			if err != nil {
				return
			}
			_ = gob.NewEncoder(conn).Encode(*list.Load())
			_ = conn.Close()
		}
	}()
	return source.Addr().String(), list
}

// external-dns lists a zone with a signed AXFR and sends updates to the same node.
func TestExternalDNS(t *testing.T) {
	t.Parallel()
	externalDNS := RequireProgram(t, "external-dns", "make clients")
	c := StartUpdateCluster(t)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--key", "ddns", "--allow", "transfer")
	for _, n := range c.Nodes {
		testenv.Until(t, "all access rules are replicated", func() bool {
			var rules []any
			return n.Get("/v1/rules", &rules) == nil && len(rules) == 3
		})
	}

	source, list := startConnectorSource(t)
	WithAndWithoutFailover(t, c, func(t *testing.T, round int, node *eidertest.Node) {
		host, port := HostPort(t, node)
		sync := func(records ...*ExternalDNSEndpoint) {
			t.Helper()
			list.Store(&records)
			out, err := RunProgram(t, nil, "", externalDNS, "--provider=rfc2136", "--source=connector",
				"--connector-source-server="+source, "--once", "--policy=sync",
				"--registry=txt", "--txt-owner-id=test", "--domain-filter=zone.test", "--metrics-address=127.0.0.1:0",
				"--rfc2136-host="+host, "--rfc2136-port="+port, "--rfc2136-zone=zone.test",
				"--rfc2136-tsig-keyname=ddns", "--rfc2136-tsig-secret="+UpdateSecret,
				"--rfc2136-tsig-secret-alg=hmac-sha256", "--rfc2136-tsig-axfr")
			require.NoError(t, err, "%s", out)
			require.NotContains(t, out, "level=error")
		}

		service := fmt.Sprintf("a%d.zone.test", round)
		alias := fmt.Sprintf("b%d.zone.test", round)
		sync(&ExternalDNSEndpoint{DNSName: service, Targets: []string{"192.0.2.1", "192.0.2.2"}, RecordType: "A", RecordTTL: 60},
			&ExternalDNSEndpoint{DNSName: alias, Targets: []string{"www.zone.test"}, RecordType: "CNAME", RecordTTL: 60})
		WaitData(t, node, service+".", dns.TypeA, "192.0.2.1", "192.0.2.2")
		WaitData(t, node, alias+".", dns.TypeCNAME, "www.zone.test.")

		sync(&ExternalDNSEndpoint{DNSName: service, Targets: []string{"192.0.2.3"}, RecordType: "A", RecordTTL: 60})
		WaitData(t, node, service+".", dns.TypeA, "192.0.2.3")
		WaitData(t, node, alias+".", dns.TypeCNAME)

		sync()
		WaitData(t, node, service+".", dns.TypeA)
	})
}

func TestExternalDNSWithPrintedText(t *testing.T) {
	t.Parallel()
	externalDNS := RequireProgram(t, "external-dns", "make clients")
	c, configure := connectedCluster(t, "external-dns", "zone.test")
	text, node := configure(t)
	source, list := startConnectorSource(t)
	for _, name := range []string{"a.zone.test", "b.zone.test"} {
		list.Store(&[]*ExternalDNSEndpoint{{DNSName: name, Targets: []string{"192.0.2.1"}, RecordType: "A"}})
		out, err := RunProgram(t, environmentOf(text), "", externalDNS,
			"--source=connector", "--connector-source-server="+source, "--once", "--metrics-address=127.0.0.1:0")
		require.NoError(t, err, out)
		require.NotContains(t, out, "level=error", "external-dns")
		WaitData(t, node, name+".", dns.TypeA, "192.0.2.1")
	}
	WaitData(t, node, "a.zone.test.", dns.TypeA)
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
}
