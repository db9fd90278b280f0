package eidertest_test

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	crand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/gob"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/others"
)

// These tests run unmodified third-party clients against a follower, and again right after the
// leader is killed. A test is skipped if its client is not installed. `make clients` builds those
// that Debian lacks into bin/.

// requireProgram returns the path of a program on the PATH or in bin/.
func requireProgram(t *testing.T, name, from string) string {
	t.Helper()
	for _, path := range []string{name, "../../bin/" + name} {
		if found, err := exec.LookPath(path); err == nil {
			found, err = filepath.Abs(found)
			must(t, err)
			return found
		}
	}
	t.Skipf("%s is not installed (%s)", name, from)
	return ""
}

// requireServers skips the test if one of the servers is missing.
func requireServers(t *testing.T, products ...*others.Make) {
	t.Helper()
	for _, m := range products {
		if _, err := m.Path(); err != nil {
			t.Skip(err)
		}
	}
}

// runProgram runs a program with additional environment variables and returns its output.
func runProgram(t *testing.T, env []string, stdin, name string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*eidertest.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// startDaemon starts a program and kills it at the end of the test.
func startDaemon(t *testing.T, env []string, dir, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env, cmd.Dir = append(os.Environ(), env...), dir
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("last output of %s:\n%s", filepath.Base(name), tail(out.String(), 4000))
		}
	})
}

// withAndWithoutFailover calls fn with a follower twice: normally, and right after killing the
// leader.
func withAndWithoutFailover(t *testing.T, c *eidertest.Cluster, fn func(t *testing.T, round int, node *eidertest.Node)) {
	t.Helper()
	for round, name := range []string{"normal", "leader killed"} {
		if !t.Run(name, func(t *testing.T) {
			leader := leaderIndex(t, c)
			node := c.Nodes[(leader+1)%len(c.Nodes)]
			if round == 1 {
				c.Nodes[leader].Kill()
				defer func() { must(t, c.Nodes[leader].Start()) }()
			}
			fn(t, round, node)
		}) {
			return
		}
	}
}

func hostPort(t *testing.T, node *eidertest.Node) (host, port string) {
	t.Helper()
	host, port, err := net.SplitHostPort(node.Query)
	must(t, err)
	return host, port
}

func TestDNSPython(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	python := "/usr/bin/python3" // Debian's interpreter, which finds Debian's packages
	if out, err := runProgram(t, nil, "", python, "-c", "import dns.version; print(dns.version.version)"); err != nil {
		t.Skipf("dnspython is not installed (Debian: python3-dnspython): %v %s", err, out)
	}
	c := startUpdateCluster(t)
	waitRules(t, c)
	withAndWithoutFailover(t, c, func(t *testing.T, round int, node *eidertest.Node) {
		host, port := hostPort(t, node)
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
`, updateSecret, host, port, round)
		out, err := runProgram(t, nil, script, python, "-")
		want := strings.Repeat("NOERROR YXDOMAIN NOERROR NXRRSET NOERROR NXDOMAIN ", 2)
		if err != nil || strings.Join(strings.Fields(out), " ")+" " != want {
			t.Errorf("dnspython: %v\n%s\nwant %s", err, out, want)
		}
	})
}

// startPebble starts the ACME server pebble, which validates challenges against node. It returns
// the directory URL and the path of the server's CA certificate.
func startPebble(t *testing.T, node *eidertest.Node) (directory, ca string) {
	t.Helper()
	pebble := requireProgram(t, "pebble", "make clients")
	dir := t.TempDir()
	ports, err := eidertest.FreePorts(2)
	must(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), crand.Reader)
	must(t, err)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "acme test server"},
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		DNSNames:              []string{"localhost"},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(24 * time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(crand.Reader, template, template, key.Public(), key)
	must(t, err)
	keyDER, err := x509.MarshalECPrivateKey(key)
	must(t, err)
	ca = filepath.Join(dir, "ca.pem")
	must(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644))
	must(t, os.WriteFile(filepath.Join(dir, "key.pem"), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER}), 0o600))
	config := map[string]any{"pebble": map[string]any{
		"listenAddress": fmt.Sprintf("127.0.0.1:%d", ports[0]), "managementListenAddress": fmt.Sprintf("127.0.0.1:%d", ports[1]),
		"certificate": ca, "privateKey": filepath.Join(dir, "key.pem"), "httpPort": 5002, "tlsPort": 5001,
		"profiles": map[string]any{"default": map[string]any{"description": "default", "validityPeriod": 7776000}},
	}}
	b, err := json.Marshal(config)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "config.json"), b, 0o644))
	startDaemon(t, []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0"}, dir, pebble,
		"-config", filepath.Join(dir, "config.json"), "-dnsserver", node.Query, "-strict=false")
	directory = fmt.Sprintf("https://127.0.0.1:%d/dir", ports[0])
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	client := http.Client{
		Timeout:   time.Second,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, DisableKeepAlives: true},
	}
	must(t, eidertest.Until("the ACME server responds", func() bool {
		r, err := client.Get(directory)
		if err != nil {
			return false
		}
		return errors.Join(r.Body.Close()) == nil && r.StatusCode == http.StatusOK
	}))
	return directory, ca
}

// acmeCluster starts a cluster with a TSIG key that may write ACME challenges. The key has the
// algorithm that ACME clients use by default.
func acmeCluster(t *testing.T) (c *eidertest.Cluster, secret string) {
	t.Helper()
	c = startCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	for _, args := range []string{
		"key init-secret",
		"key add acme --algorithm hmac-sha512 --secret " + updateSecret,
		"acl add --zone zone.test --key acme --allow update --owner subtree:_acme-challenge.www.zone.test --type TXT",
	} {
		run(t, c, strings.Fields(args)...)
	}
	for _, n := range c.Nodes {
		must(t, eidertest.Until("the access rule is replicated", func() bool {
			var rules []any
			return n.Get("/v1/rules", &rules) == nil && len(rules) == 1
		}))
	}
	return c, updateSecret
}

// waitNoChallenge waits until the client has removed its challenge record.
func waitNoChallenge(t *testing.T, node *eidertest.Node) {
	t.Helper()
	waitData(t, node, "_acme-challenge.www.zone.test.", dns.TypeTXT)
}

func TestCertbot(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	certbot := requireProgram(t, "certbot", "Debian: certbot, python3-certbot-dns-rfc2136")
	out, err := runProgram(t, nil, "", certbot, "plugins", "--config-dir", t.TempDir(), "--work-dir", t.TempDir(),
		"--logs-dir", t.TempDir())
	if err != nil || !strings.Contains(out, "dns-rfc2136") {
		t.Skip("certbot has no dns-rfc2136 (Debian: python3-certbot-dns-rfc2136)")
	}
	requireProgram(t, "pebble", "make clients")
	c, secret := acmeCluster(t)
	withAndWithoutFailover(t, c, func(t *testing.T, _ int, node *eidertest.Node) {
		directory, _ := startPebble(t, node)
		host, port := hostPort(t, node)
		dir := t.TempDir()
		ini := filepath.Join(dir, "rfc2136.ini")
		must(t, os.WriteFile(ini,
			fmt.Appendf(nil, "dns_rfc2136_server = %s\ndns_rfc2136_port = %s\ndns_rfc2136_name = acme.\n"+
				"dns_rfc2136_secret = %s\ndns_rfc2136_algorithm = HMAC-SHA512\n",
				host, port, secret),
			0o600))
		out, err := runProgram(t, nil, "", certbot, "certonly", "--non-interactive", "--agree-tos",
			"--register-unsafely-without-email", "--server", directory, "--no-verify-ssl",
			"--dns-rfc2136", "--dns-rfc2136-credentials", ini, "--dns-rfc2136-propagation-seconds", "0", "-d", "www.zone.test",
			"--config-dir", filepath.Join(dir, "config"), "--work-dir", filepath.Join(dir, "work"),
			"--logs-dir", filepath.Join(dir, "logs"))
		if err != nil || !strings.Contains(out, "Successfully received certificate") {
			t.Errorf("certbot: %v\n%s", err, out)
		}
		waitNoChallenge(t, node)
	})
}

func TestLego(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	lego := requireProgram(t, "lego", "Debian: lego")
	requireProgram(t, "pebble", "make clients")
	c, secret := acmeCluster(t)
	withAndWithoutFailover(t, c, func(t *testing.T, _ int, node *eidertest.Node) {
		directory, ca := startPebble(t, node)
		env := []string{
			"LEGO_CA_CERTIFICATES=" + ca, "RFC2136_NAMESERVER=" + node.Query, "RFC2136_TSIG_KEY=acme.",
			"RFC2136_TSIG_SECRET=" + secret, "RFC2136_TSIG_ALGORITHM=hmac-sha512.",
			"RFC2136_PROPAGATION_TIMEOUT=30", "RFC2136_POLLING_INTERVAL=1",
		}
		out, err := runProgram(t, env, "", lego, "--server", directory, "--accept-tos",
			"--email", "hostmaster@zone.test", "--dns", "rfc2136", "--dns.resolvers", node.Query,
			"--dns.disable-cp", "--domains", "www.zone.test", "--path", t.TempDir(), "run")
		if err != nil || !strings.Contains(out, "Server responded with a certificate") {
			t.Errorf("lego: %v\n%s", err, out)
		}
		waitNoChallenge(t, node)
	})
}

// Kea's DHCP-DDNS server receives lease events over UDP and sends updates as in RFC 4703.
func TestKea(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	d2 := requireProgram(t, "kea-dhcp-ddns", "Debian: kea-dhcp-ddns-server")
	c := startUpdateCluster(t)
	waitRules(t, c)
	withAndWithoutFailover(t, c, func(t *testing.T, round int, node *eidertest.Node) {
		host, port := hostPort(t, node)
		dir := t.TempDir()
		ports, err := eidertest.FreePorts(1)
		must(t, err)
		listen := ports[0]
		config := fmt.Sprintf(`{"DhcpDdns": {"ip-address": "127.0.0.1", "port": %d, "dns-server-timeout": 500,
 "tsig-keys": [{"name": "ddns.", "algorithm": "HMAC-SHA256", "secret": %q}],
 "forward-ddns": {"ddns-domains": [{"name": "zone.test.", "key-name": "ddns.", "dns-servers": [{"ip-address": %q, "port": %s}]}]},
 "reverse-ddns": {"ddns-domains": []},
 "loggers": [{"name": "kea-dhcp-ddns", "output_options": [{"output": "stdout"}], "severity": "DEBUG", "debuglevel": 50}]}}`,
			listen, updateSecret, host, port)
		must(t, os.WriteFile(filepath.Join(dir, "d2.json"), []byte(config), 0o644))
		startDaemon(t, []string{"KEA_PIDFILE_DIR=" + dir, "KEA_LOCKFILE_DIR=" + dir}, dir, d2, "-c", filepath.Join(dir, "d2.json"))
		conn, err := net.Dial("udp", fmt.Sprintf("127.0.0.1:%d", listen))
		must(t, err)
		defer conn.Close()
		name := fmt.Sprintf("host%d.zone.test.", round)
		sendLeaseEvent := func(kind int, address string) { // a request is JSON with a length prefix
			body := fmt.Sprintf(`{"change-type": %d, "forward-change": true, "reverse-change": false, "fqdn": %q, "ip-address": %q, `+
				`"dhcid": "000001%062d", "lease-expires-on": "20301231235959", "lease-length": 600, "use-conflict-resolution": true}`,
				kind, name, address, round+1)
			_, err := conn.Write(append([]byte{byte(len(body) >> 8), byte(len(body))}, body...))
			if err != nil && !strings.Contains(err.Error(), "refused") { // Kea may not be listening yet
				t.Fatal(err)
			}
		}
		const added, removed = 0, 1
		must(t, eidertest.Until("the lease is in DNS", func() bool {
			sendLeaseEvent(added, "192.0.2.7")
			return strings.Join(node.Data(name, dns.TypeA), " ") == "192.0.2.7" && len(node.Data(name, dns.TypeDHCID)) == 1
		}))
		must(t, eidertest.Until("the lease is removed from DNS", func() bool {
			sendLeaseEvent(removed, "192.0.2.7")
			return len(node.Data(name, dns.TypeA)) == 0 && len(node.Data(name, dns.TypeDHCID)) == 0
		}))
	})
}

// externalDNSEndpoint is a desired record in the format of the connector source of external-dns.
type externalDNSEndpoint struct {
	DNSName    string
	Targets    []string
	RecordType string
	RecordTTL  int64
}

// startConnectorSource serves the records in list to external-dns.
func startConnectorSource(t *testing.T) (addr string, list *atomic.Pointer[[]*externalDNSEndpoint]) {
	source, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { source.Close() })
	list = new(atomic.Pointer[[]*externalDNSEndpoint])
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
	skipIfShort(t)
	t.Parallel()
	externalDNS := requireProgram(t, "external-dns", "make clients")
	c := startUpdateCluster(t)
	run(t, c, "acl", "add", "--zone", "zone.test", "--key", "ddns", "--allow", "transfer")
	for _, n := range c.Nodes {
		must(t, eidertest.Until("all access rules are replicated", func() bool {
			var rules []any
			return n.Get("/v1/rules", &rules) == nil && len(rules) == 3
		}))
	}
	source, list := startConnectorSource(t)
	withAndWithoutFailover(t, c, func(t *testing.T, round int, node *eidertest.Node) {
		host, port := hostPort(t, node)
		sync := func(records ...*externalDNSEndpoint) {
			t.Helper()
			list.Store(&records)
			out, err := runProgram(t, nil, "", externalDNS, "--provider=rfc2136", "--source=connector",
				"--connector-source-server="+source, "--once", "--policy=sync",
				"--registry=txt", "--txt-owner-id=test", "--domain-filter=zone.test", "--metrics-address=127.0.0.1:0",
				"--rfc2136-host="+host, "--rfc2136-port="+port, "--rfc2136-zone=zone.test",
				"--rfc2136-tsig-keyname=ddns", "--rfc2136-tsig-secret="+updateSecret,
				"--rfc2136-tsig-secret-alg=hmac-sha256", "--rfc2136-tsig-axfr")
			if err != nil || strings.Contains(out, "level=error") {
				t.Fatalf("external-dns: %v\n%s", err, out)
			}
		}
		a, b := fmt.Sprintf("a%d.zone.test", round), fmt.Sprintf("b%d.zone.test", round)
		sync(&externalDNSEndpoint{a, []string{"192.0.2.1", "192.0.2.2"}, "A", 60},
			&externalDNSEndpoint{b, []string{"www.zone.test"}, "CNAME", 60})
		waitData(t, node, a+".", dns.TypeA, "192.0.2.1", "192.0.2.2")
		waitData(t, node, b+".", dns.TypeCNAME, "www.zone.test.")
		sync(&externalDNSEndpoint{a, []string{"192.0.2.3"}, "A", 60})
		waitData(t, node, a+".", dns.TypeA, "192.0.2.3")
		waitData(t, node, b+".", dns.TypeCNAME)
		sync()
		waitData(t, node, a+".", dns.TypeA)
	})
}
