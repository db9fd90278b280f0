package eidertest_test

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// inadyn, ddclient and curl, configured as in docs/routers.md, update a name through each node. They
// run in namespaces without a route to other hosts, because they fall back to public services.
func TestDynDNSClients(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"inadyn", "ddclient", "curl"} {
		requireProgram(t, name, "Debian: "+name)
	}
	if !runInNamespaces(t) {
		return
	}
	c := newCluster(t, 3, nil)
	cert := newServerCertificate(t)
	shell := func(script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir, cmd.Env = c.Dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + c.Dir}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	must(t, withOutput(shell(`ip link set lo up
		ip address add 192.0.2.0/24 dev lo
		ip link add eth0 type veth peer name peer0
		ip address add 203.0.113.9/24 dev eth0
		ip link set eth0 up
		mount -t tmpfs tmpfs /run
		touch hosts
		mount --bind hosts /etc/hosts
		mount -t tmpfs tmpfs /etc/ssl/certs
		cp `+cert.ca+` /etc/ssl/certs/ca-certificates.crt`)))
	leaf, key, err := cert.authority.Issue(pki.Name{Cluster: "anyone", Role: pki.RoleNode, ID: "ns1"},
		[]string{"ns.example.com"}, time.Now(), time.Hour)
	must(t, err)
	must(t, pki.WritePair(cert.cert, cert.key, []*x509.Certificate{leaf}, key, true))
	addresses := []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}
	for i, node := range c.Nodes {
		text := strings.NewReplacer(addresses[0], addresses[i], "/etc/eider", filepath.Dir(cert.cert)).
			Replace(manualBlock(t, "routers config:"))
		var keys map[string]any
		must(t, json.Unmarshal([]byte(text), &keys))
		must(t, node.Own(keys))
	}
	must(t, c.StartAll())
	run(t, c, "cluster", "wait", "--all")
	prelude := fmt.Sprintf("eider() { %q \"$@\" -c %q; }\n", c.Bin, c.Config)
	must(t, withOutput(shell(prelude+manualBlock(t, "routers commands:"))))
	token, err := os.ReadFile(filepath.Join(c.Dir, "token"))
	must(t, err)
	clients := map[string]string{
		"inadyn":   `inadyn --loglevel debug --once --force --foreground --no-pidfile --config "$PWD/inadyn.conf" --cache-dir "$PWD"`,
		"ddclient": `rm -f ddclient.cache; ddclient -verbose -daemon 0 -file ddclient.conf -cache "$PWD/ddclient.cache"`,
	}
	for name := range clients {
		text := strings.Replace(manualBlock(t, "routers "+name+":"), "TOKEN", strings.TrimSpace(string(token)), 1)
		must(t, os.WriteFile(filepath.Join(c.Dir, name+".conf"), []byte(text), 0o600))
	}
	update := func(command, address string) {
		t.Helper()
		var out string
		must(t, eidertest.Until("a leader", func() bool {
			out, err = shell(command)
			return strings.TrimSpace(out) != "911" && !strings.Contains(out, "503 Service Unavailable")
		}))
		t.Logf("%s", out)
		must(t, err)
		for _, node := range c.Nodes {
			waitData(t, node, "home.dyn.example.com.", dns.TypeA, address)
		}
	}
	for _, address := range addresses {
		must(t, os.WriteFile("/etc/hosts", []byte(address+" ns.example.com\n"), 0o644))
		for _, command := range clients {
			update(manualBlock(t, "routers curl:"), "198.51.100.7")
			update(command, "203.0.113.9")
		}
	}

	curl := strings.TrimSpace(manualBlock(t, "routers curl:"))
	update(curl+" --http1.0", "198.51.100.7")

	c.Nodes[0].Kill()
	c.Nodes[1].Kill()
	if out, err := shell(curl + " -i"); err != nil || !strings.HasPrefix(out, "HTTP/1.1 503") || !strings.HasSuffix(out, "\n911\n") {
		t.Errorf("an unchanged address without a quorum: %v: %s", err, out)
	}
	c.StopAll()
}
