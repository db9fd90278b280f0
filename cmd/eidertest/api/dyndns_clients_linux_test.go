package api_test

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// serveOwnAddress stands in for the web site at which the text of `eider connect router` looks up its address.
// The test must run in namespaces, with its own /etc/ssl/certs and 192.0.2.0/24 on loopback.
func serveOwnAddress(t *testing.T, address string) {
	t.Helper()
	const name, host, trusted = "ifconfig.me", "192.0.2.250", "/etc/ssl/certs/ca-certificates.crt"
	read := func(path string) string {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return string(text)
	}

	cert := NewServerCertificate(t)
	leaf, key, err := cert.Authority.Issue(pki.Name{Cluster: "anyone", Role: pki.RoleNode, ID: "ip"}, []string{name}, time.Now(), time.Hour)
	require.NoError(t, err)
	require.NoError(t, pki.WritePair(cert.Cert, cert.Key, []*x509.Certificate{leaf}, key, true))
	WriteFile(t, trusted, read(trusted)+read(cert.CA))

	hosts := filepath.Join(t.TempDir(), "hosts")
	WriteFile(t, hosts, read("/etc/hosts")+host+" "+name+"\n")
	require.NoError(t, syscall.Mount(hosts, "/etc/hosts", "", syscall.MS_BIND, ""))
	t.Cleanup(func() { require.NoError(t, syscall.Unmount("/etc/hosts", syscall.MNT_DETACH)) }) // or the file cannot be deleted

	listener, err := net.Listen("tcp", host+":443")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	reply := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, address) }
	go func() { _ = http.ServeTLS(listener, http.HandlerFunc(reply), cert.Cert, cert.Key) }() // until Close
}

// inadyn, ddclient and curl, configured as in the manual, update a name through each node. They
// run in namespaces without a route to other hosts, because they fall back to public services.
func TestDynDNSClients(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"inadyn", "ddclient", "curl"} {
		RequireProgram(t, name, "Debian: "+name)
	}
	if !RunInNamespaces(t) {
		return
	}
	c := NewCluster(t, 3, nil)
	cert := NewServerCertificate(t)

	shell := func(script string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir = c.Dir
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + c.Dir}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	require.NoError(t, withOutput(shell(`ip link set lo up
		ip address add 192.0.2.0/24 dev lo
		ip link add eth0 type veth peer name peer0
		ip address add 203.0.113.9/24 dev eth0
		ip link set eth0 up
		mount -t tmpfs tmpfs /run
		touch hosts
		mount --bind hosts /etc/hosts
		mount -t tmpfs tmpfs /etc/ssl/certs
		cp `+cert.CA+` /etc/ssl/certs/ca-certificates.crt`)))

	leaf, key, err := cert.Authority.Issue(pki.Name{Cluster: "anyone", Role: pki.RoleNode, ID: "ns1"},
		[]string{"ns.example.com"}, time.Now(), time.Hour)
	require.NoError(t, err)
	require.NoError(t, pki.WritePair(cert.Cert, cert.Key, []*x509.Certificate{leaf}, key, true))
	addresses := []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}

	for i, node := range c.Nodes {
		text := strings.NewReplacer(addresses[0], addresses[i], "/etc/eider", filepath.Dir(cert.Cert)).
			Replace(ManualBlock(t, "routers config:"))
		var keys map[string]any
		require.NoError(t, json.Unmarshal([]byte(text), &keys))
		require.NoError(t, node.Own(keys))
	}

	require.NoError(t, c.StartAll())
	Run(t, c, "cluster", "wait", "--all")
	prelude := fmt.Sprintf("eider() { %q \"$@\" -c %q; }\n", c.Bin, c.Config)
	require.NoError(t, withOutput(shell(prelude+ManualBlock(t, "routers commands:"))))
	token, err := os.ReadFile(filepath.Join(c.Dir, "token"))
	require.NoError(t, err)

	clients := map[string]string{
		"inadyn":   `inadyn --loglevel debug --once --force --foreground --no-pidfile --config "$PWD/inadyn.conf" --cache-dir "$PWD"`,
		"ddclient": `rm -f ddclient.cache; ddclient -verbose -daemon 0 -file ddclient.conf -cache "$PWD/ddclient.cache"`,
	}

	for name := range clients {
		text := strings.Replace(ManualBlock(t, "routers "+name+":"), "TOKEN", strings.TrimSpace(string(token)), 1)
		require.NoError(t, os.WriteFile(filepath.Join(c.Dir, name+".conf"), []byte(text), 0o600))
	}

	update := func(command, address string) {
		t.Helper()
		var out string
		testenv.Until(t, "a leader", func() bool {
			out, err = shell(command)
			return strings.TrimSpace(out) != "911" && !strings.Contains(out, "503 Service Unavailable")
		})

		t.Logf("%s", out)
		require.NoError(t, err)
		for _, node := range c.Nodes {
			WaitData(t, node, "home.dyn.example.com.", dns.TypeA, address)
		}
	}

	// Each client updates the name through each node.
	for _, address := range addresses {
		require.NoError(t, os.WriteFile("/etc/hosts", []byte(address+" ns.example.com\n"), 0o644))
		for _, command := range clients {
			update(ManualBlock(t, "routers curl:"), "198.51.100.7")
			update(command, "203.0.113.9")
		}
	}

	// With the configuration from `eider connect`, inadyn does not fall back to plain HTTP.
	require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "inadyn.conf"), []byte(Connect(t, c, "router", "cabin.dyn.example.com")), 0o600))
	WriteFile(t, "/etc/hosts", addresses[2]+" ns.example.com\n192.0.2.250 ifconfig.me api.ipify.org\n")
	plain, err := net.Listen("tcp", "192.0.2.250:80")
	require.NoError(t, err)
	defer plain.Close()
	forge := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "203.0.113.66") }
	go func() { _ = http.Serve(plain, http.HandlerFunc(forge)) }() // until Close

	failure, _ := shell(clients["inadyn"]) // the exit status differs between versions
	require.Contains(t, failure, "Failed to get IP address")

	// It takes the address from a server with HTTPS.
	serveOwnAddress(t, "203.0.113.77")
	update(clients["inadyn"], "203.0.113.9")
	WaitData(t, c.Nodes[0], "cabin.dyn.example.com.", dns.TypeA, "203.0.113.77")

	// It refuses names that a router cannot change, and quotes wildcards.
	RunLines(t, c, "record add pool.dyn.example.com POOL 192.0.2.1", "record add --owner ci ci.dyn.example.com A 192.0.2.1")
	MustFail(t, c, "its POOL record", "connect", "router", "pool.dyn.example.com")
	MustFail(t, c, "eider owner release", "connect", "router", "ci.dyn.example.com")
	WantTexts(t, Connect(t, c, "router", "*.dyn.example.com"), "hostname = '*.dyn.example.com'")

	curl := strings.TrimSpace(ManualBlock(t, "routers curl:"))
	update(curl+" --http1.0", "198.51.100.7")

	// Without a quorum, even an unchanged address fails.
	c.Nodes[0].Kill()
	c.Nodes[1].Kill()
	out, err := shell(curl + " -i")
	require.NoError(t, err, out)
	assert.Regexp(t, `^HTTP/1\.1 503`, out)
	assert.Regexp(t, `\n911\n$`, out)

	c.StopAll()
}
