package api_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/quic-go/quic-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// acmeCluster has three nodes with a signed zone. Its CA queries only the secondary, Knot DNS.
type acmeCluster struct {
	*eidertest.Cluster
	t      *testing.T
	pebble Pebble
}

const sharedName = "ns.example.com"

func publicHost(node *eidertest.Node) string { return "192.0.2.1" + node.ID }

// startACMECluster returns nil outside of the namespaces, which have no route to other hosts.
func startACMECluster(t *testing.T, pebbleKeys map[string]any) *acmeCluster {
	t.Helper()
	SkipIfSigned(t, "it signs its own zone")
	RequireProgram(t, "pebble", "make clients")
	RequireServers(t, otherservers.Knot)
	if !RunInNamespaces(t) {
		return nil
	}
	c := &acmeCluster{Cluster: NewCluster(t, 3, map[string]any{"secret_file": "secret.key"}), t: t}
	c.shell("ip link set lo up; ip address add 192.0.2.0/24 dev lo; mount -t tmpfs tmpfs /run")
	var primaries []string
	for _, node := range c.Nodes {
		c.configure(node)
		primaries = append(primaries, node.Query)
	}
	Run(t, c.Cluster, "key", "init-secret")
	require.NoError(t, c.StartAll())
	c.run("cluster wait --all")
	c.run("zone create example.com dnssec=on notify=127.0.0.1:5353")
	c.run("acl add --zone example.com --prefix 192.0.2.0/24 --prefix 127.0.0.0/8 --allow transfer")
	knot := otherservers.Knot.StartForTest(t, otherservers.Setup{
		Dir: t.TempDir(), Port: 5353, Zones: []otherservers.Zone{{Apex: "example.com", File: "copy", Primaries: primaries}},
	})
	c.pebble = StartPebbleWith(t, knot.Addr, pebbleKeys)
	return c
}

func (c *acmeCluster) configure(node *eidertest.Node) {
	host := publicHost(node)
	node.Query = host + ":53"
	require.NoError(c.t, node.Top(map[string]any{"secret_file": "secret.key"}))
	require.NoError(c.t, node.Own(map[string]any{
		"query_loc": node.Query, "query_tls_loc": host + ":853", "query_quic_loc": host + ":853", "query_https_loc": host + ":8443",
	}))
}

func (c *acmeCluster) run(line string) string {
	c.t.Helper()
	return Run(c.t, c.Cluster, strings.Fields(line)...)
}

func (c *acmeCluster) shell(format string, a ...any) string {
	c.t.Helper()
	script := fmt.Sprintf(format, a...)
	out, err := RunProgram(c.t, []string{"HOME=" + c.Dir, "no_proxy=*"}, "", "sh", "-ec", "cd; "+script)
	require.NoError(c.t, err, "%s failed: %v\n%s", script, err, out)
	return out
}

// enable repeats the command until its output has a text, since an election can fail an order.
func (c *acmeCluster) enable(want string, options ...string) (out string) {
	c.t.Helper()
	args := []string{"https", "enable", sharedName, "--agree-terms", "--directory", c.pebble.Directory, "--directory-ca", c.pebble.ServerCA}
	WaitOutput(c.t, want, func() string {
		out, _ = c.Run(append(append(args, "-c", c.Config), options...)...)
		c.t.Log(out)
		return out
	})
	return out
}

// served waits until a node serves a valid certificate.
func (c *acmeCluster) served(node *eidertest.Node) (leaf *x509.Certificate) {
	c.t.Helper()
	conf := trusting(c.t, c.pebble.Root)
	conf.ServerName = sharedName
	testenv.Until(c.t, "a valid certificate at node "+node.ID, func() bool {
		conn, err := tls.Dial("tcp", publicHost(node)+":443", conf)
		if err == nil {
			leaf = conn.ConnectionState().PeerCertificates[0]
			conn.Close()
		}
		return err == nil
	})
	return leaf
}

func (c *acmeCluster) waitNoChallenge() {
	c.t.Helper()
	testenv.Until(c.t, "no challenge record", func() bool { return !strings.Contains(c.run("zone dump example.com"), "_acme") })
}

func TestLongHTTPSWithRealClients(t *testing.T) {
	eidertest.Long(t)
	RequireTools(t, "curl", "inadyn", "kdig", "certutil", "chromium-headless-shell")
	const eabKey = "c2VjcmV0LW9mLXRoZS1leHRlcm5hbC1hY2NvdW50LTEyMzQ1"

	c := startACMECluster(t, map[string]any{
		"externalAccountBindingRequired": true, "externalAccountMACKeys": map[string]string{"id": eabKey},
		"caaIdentities": []string{"ca.test"},
	})

	if c == nil {
		return
	}

	// Orders fail until CAA allows the CA and the external account is given.
	WaitOutput(t, "encrypted DNS have no certificate", healthOutput(c.Cluster))
	c.run("record add example.com. CAA 0 issue other.test")
	advice := strings.Split(c.enable("do not allow this CA"), "`")[1]
	RunShell(t, c.Cluster, advice)
	c.enable("externalAccountRequired")
	WaitOutput(t, "https_order_failed", healthOutput(c.Cluster))
	c.enable("NEXT ORDER", "--eab-id", "id", "--eab-key-file", WriteFile(t, filepath.Join(c.Dir, "eab"), eabKey+"\n"))
	c.waitNoChallenge()
	WaitData(t, c.Nodes[0], sharedName+".", dns.TypeA, "192.0.2.10", "192.0.2.11", "192.0.2.12")
	text := c.run("config show --origin") + c.run("changes --all") + c.Nodes[0].Log()
	assert.NotContains(t, text, eabKey, "the key of the external account is visible")

	token := APIToken(t, c.Cluster, "router", "admin")
	WriteFile(t, filepath.Join(c.Dir, "inadyn.conf"), strings.Replace(ManualBlock(t, "routers inadyn:"), "TOKEN", token, 1))
	c.shell(`ip link add eth0 type veth peer name peer0; ip address add 203.0.113.9/24 dev eth0; ip link set eth0 up
		touch hosts; mount --bind hosts /etc/hosts
		mount -t tmpfs tmpfs /etc/ssl/certs; cp %[1]s /etc/ssl/certs/ca-certificates.crt
		mkdir -p .pki/nssdb; certutil -d sql:.pki/nssdb -A -t C,, -n test -i %[1]s`, c.pebble.Root)

	// Real clients accept the certificate of each node.
	for _, node := range c.Nodes {
		require.NoError(t, c.served(node).VerifyHostname(node.ID+"."+sharedName))
		c.shell("echo %s %s > hosts", publicHost(node), sharedName)
		WantTexts(t, c.shell("curl -fsSL --cacert %s https://%s/", c.pebble.Root, sharedName), "<title>Eider")
		WantTexts(t, c.shell("chromium-headless-shell --no-sandbox --dump-dom https://%s/", sharedName), "<title>", "Eider</title>")

		for _, transport := range []string{"+tls", "+https -p 8443"} {
			WaitOutput(t, "NOERROR", func() string {
				return c.shell("kdig %s +tls-ca=%s +tls-hostname=%s @%s example.com || true",
					transport, c.pebble.Root, sharedName, publicHost(node))
			})
		}

		conf := trusting(t, c.pebble.Root) // kdig 3.2 cannot check certificates over QUIC
		conf.ServerName = sharedName
		conf.NextProtos = []string{"doq"}
		testenv.Until(t, "a valid certificate over QUIC", func() bool {
			conn, err := quic.DialAddr(t.Context(), publicHost(node)+":853", conf, nil)
			return err == nil && conn.CloseWithError(0, "") == nil
		})

		WaitOutput(t, "203.0.113.9", func() string {
			t.Log(c.shell(`inadyn --once --force --foreground --no-pidfile --config "$PWD/inadyn.conf" --cache-dir "$PWD" || true`))
			return fmt.Sprint(node.Data("home.dyn.example.com.", dns.TypeA))
		})

		c.run("record remove home.dyn.example.com. A")
		c.run("cluster wait --all")
	}

	c.run("key new-secret") // the next node needs the key of the external account after that
	for _, verb := range []string{"switch-secret", "retire-secret"} {
		testenv.Until(t, verb, func() bool { _, err := c.Run("key", verb, "-c", c.Config); return err == nil })
	}

	// A node that joins later orders its certificate once.
	later, err := c.Add("3", nil)
	require.NoError(t, err)
	c.configure(later)
	require.NoError(t, later.Start("--join", c.Nodes[0].Raft))

	testenv.Until(t, "admission", func() bool {
		c.Run("cluster", "admit", "3", "-c", c.Config)
		return ServedSerial(later, "example.com.") > 0
	})

	WaitOutput(t, "public certificate", later.Log) // it has ordered without a command
	c.enable("NEXT ORDER")
	first := c.served(later)
	later.Kill()
	require.NoError(t, later.Start())
	assert.True(t, c.served(later).Equal(first), "the node has ordered again after a restart")

	c.waitNoChallenge()
}

// Each fault lasts until a renewal has failed or succeeded. The certificates last 20 seconds.
func TestMeasureHTTPSRenewals(t *testing.T) {
	eidertest.Measurement(t)
	c := startACMECluster(t, map[string]any{"profiles": map[string]any{"default": map[string]any{"validityPeriod": 20}}})
	if c == nil {
		return
	}
	c.enable("NEXT ORDER")
	status := func() string { return c.run("https status -n 0") }
	faults := []func(){
		func() { c.Nodes[1].Stop(); require.NoError(t, c.Nodes[1].Start()) },
		func() { c.run("cluster transfer-leader") },
		func() {
			c.Nodes[1].Kill()
			c.Nodes[2].Kill()
			WaitOutput(t, "needs a quorum", status)
			require.NoError(t, c.Nodes[1].Start())
			require.NoError(t, c.Nodes[2].Start())
		},
		func() {
			port := strings.TrimSuffix(strings.TrimPrefix(c.pebble.Directory, "https://127.0.0.1:"), "/dir")
			c.shell("nft 'add table ip ca; add chain ip ca in { type filter hook input priority 0; }; "+
				"add rule ip ca in tcp dport %s reject with tcp reset'", port)
			WaitOutput(t, "cannot reach the CA", status)
			t.Log(status())
			c.shell("nft delete table ip ca")
		},
		func() {
			leader := c.Nodes[LeaderIndex(t, c.Cluster)]
			testenv.Until(t, "a challenge of the leader", func() bool {
				return len(leader.Data("_acme-challenge."+leader.ID+"."+sharedName+".", dns.TypeTXT)) > 0
			})
			leader.Kill()
			require.NoError(t, leader.Start())
		},
	}
	for round := range 10 {
		var before []*x509.Certificate
		for _, node := range c.Nodes {
			before = append(before, c.served(node))
		}
		faults[round%len(faults)]()
		for i, node := range c.Nodes {
			testenv.Until(t, "a renewal", func() bool { return !c.served(node).Equal(before[i]) })
		}
		c.waitNoChallenge()
	}
	t.Log(status())
}
