package deployment_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// resolves reports whether the answer of a resolver ends with a record that has this data. Like a
// stub resolver, it repeats the query once on the same socket: only that makes dnsmasq try another node.
func resolves(resolver, name string, qtype uint16, want string) bool {
	conn, err := dns.Dial("udp", resolver)
	if err != nil {
		return false
	}
	defer conn.Close()
	client := dns.Client{Timeout: time.Second}
	query := new(dns.Msg).SetQuestion(name, qtype)
	r, _, err := client.ExchangeWithConn(query, conn)
	if err != nil {
		r, _, err = client.ExchangeWithConn(query, conn)
	}
	return err == nil && len(r.Answer) > 0 && strings.HasSuffix(r.Answer[len(r.Answer)-1].String(), "\t"+want)
}

// childServer is the private address of a name server to which the cluster delegates a zone.
const childServer = "192.168.2.20"

// resolverSetup describes a validating resolver at 127.0.0.1:{port} that uses the file eider.conf as
// docs/office.md says. Its root server is 198.18.0.1, with the key {tag} and {digest}.
type resolverSetup struct {
	format, command string
	files           map[string]string
	followsCNAME    bool
}

var resolverSetups = []resolverSetup{
	{"unbound", "unbound -d -c conf", map[string]string{"conf": `include-toplevel: "{dir}/eider.conf"
server:
  interface: 127.0.0.1@{port}
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  root-hints: "{dir}/hints"
  trust-anchor: ". DS {tag} 13 2 {digest}"
  private-address: 10.0.0.0/8
`}, true},
	{"dnsmasq", "dnsmasq -d -C conf", map[string]string{"conf": `conf-file={dir}/eider.conf
port={port}
no-resolv
no-hosts
server=198.18.0.1
dnssec
trust-anchor=.,{tag},13,2,{digest}
bogus-priv
stop-dns-rebind
`}, false},
	{"bind", "named -g -n 1 -c conf", map[string]string{"conf": `options {
  directory "{dir}"; pid-file none; session-keyfile none; dnssec-validation yes;
  listen-on port {port} { 127.0.0.1; }; listen-on-v6 { none; };
};
controls {};
trust-anchors { . static-ds {tag} 13 2 "{digest}"; };
view "default" { zone "." { type hint; file "hints"; }; include "{dir}/eider.conf"; };
`}, true},
	{"knot-resolver", "kresd -n -c conf .", map[string]string{"conf": `net.listen('127.0.0.1', {port})
cache.size = 10 * MB
modules.load('hints > iterate')
hints.root({['ns.root.'] = '198.18.0.1'})
trust_anchors.remove('.')
trust_anchors.add('. DS {tag} 13 2 {digest}')
dofile('{dir}/eider.conf')
`}, false},
	{"pdns-recursor", "pdns_recursor --config-dir=. --socket-dir=.", map[string]string{"recursor.conf": `local-port={port}
local-address=127.0.0.1
threads=1
security-poll-suffix=
hint-file={dir}/hints
dnssec=validate
lua-config-file={dir}/lua
forward-zones-file={dir}/eider.conf
{exemption}
`, "lua": "clearTA()\naddTA('.', '{tag} 13 2 {digest}')\n{lua}\n"}, true},
}

// start starts the resolver with a generated configuration, and returns its address.
func (s resolverSetup) start(t *testing.T, generated string, anchor *dns.DS) string {
	t.Helper()
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	dir := t.TempDir()
	_, lua, _ := strings.Cut(generated, "\n# ")
	lua, _, _ = strings.Cut(strings.Replace(lua, "FILE", dir+"/eider.conf", 1), "\n")
	exemption := regexp.MustCompile(`dont-query.*`).FindString(generated)
	fill := strings.NewReplacer("{dir}", dir, "{port}", fmt.Sprint(ports[0]), "{tag}", fmt.Sprint(anchor.KeyTag),
		"{digest}", anchor.Digest, "{lua}", lua, "{exemption}", strings.Replace(exemption, "ADDRESS", childServer, 1))
	files := map[string]string{"eider.conf": generated, "hints": ". 3600 NS ns.root.\nns.root. 3600 A 198.18.0.1\n"}
	for name, text := range s.files {
		files[name] = fill.Replace(text)
	}
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	command := strings.Fields(s.command)
	StartDaemon(t, nil, dir, command[0], command[1:]...)
	return fmt.Sprintf("127.0.0.1:%d", ports[0])
}

// startSignedRoot starts a root server that has the name outside.public, and returns its trust anchor.
func startSignedRoot(t *testing.T) (anchor *dns.DS) {
	t.Helper()
	c := startWithListeners(t, "198.18.0.1:53")
	Run(t, c, "zone", "create", ".", "--ns", "ns.root=198.18.0.1", "dnssec=on")
	Run(t, c, "record", "add", "outside.public", "A", "198.18.0.9")
	testenv.Until(t, "the root zone is signed", func() bool {
		r, err := dns.Exchange(new(dns.Msg).SetQuestion(".", dns.TypeDNSKEY), "198.18.0.1:53")
		for i := 0; err == nil && i < len(r.Answer); i++ {
			if key, ok := r.Answer[i].(*dns.DNSKEY); ok && key.Flags&dns.SEP != 0 {
				anchor = key.ToDS(dns.SHA256)
			}
		}
		return anchor != nil
	})
	return anchor
}

// startWithListeners starts a cluster with one node for each query_loc; "" is a witness.
func startWithListeners(t *testing.T, listeners ...string) *eidertest.Cluster {
	t.Helper()
	c := NewCluster(t, len(listeners), map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	for i, n := range c.Nodes {
		require.NoError(t, n.Own(map[string]any{"query_loc": strings.Fields(listeners[i]), "witness": listeners[i] == ""}))
	}
	require.NoError(t, c.StartAll())
	testenv.Until(t, "all nodes run", func() bool {
		_, err := c.Run("cluster", "wait", "--all", "-c", c.Config)
		return err == nil
	})
	return c
}

// addLoopbackAddresses adds addresses to the network of RunInNamespaces.
func addLoopbackAddresses(t *testing.T, addresses string) {
	t.Helper()
	out, err := RunProgram(t, nil, "", "sh", "-ec", "ip link set lo up; for a in "+addresses+"; do ip addr add $a dev lo; done")
	if err != nil {
		t.Skipf("cannot add addresses: %v: %s", err, out)
	}
}

// Each validating resolver accepts its configuration, and answers for all kinds of zones from any
// node.
func TestResolverConfigurations(t *testing.T) {
	t.Parallel()
	for _, s := range resolverSetups {
		RequireTools(t, strings.Fields(s.command)[0])
	}
	if !RunInNamespaces(t) {
		return
	}

	addLoopbackAddresses(t, "198.18.0.1 192.168.2.11 192.168.2.12 fd00::12 "+childServer)
	anchor := startSignedRoot(t)
	RunLines(t, startWithListeners(t, childServer+":53"),
		"zone create lab.office.lan --ns ns.lab.office.lan="+childServer, "record add pc.lab.office.lan A 10.0.0.7")
	// The last zone has a name that dnsmasq cannot express. It sorts last, so that --limit omits it.
	zones := []string{
		"home.arpa", "10.in-addr.arpa", "2.168.192.in-addr.arpa", "1.0.d.f.ip6.arpa", "office.lan",
		"Sub.office.lan", "signed.lan", "zone.test", "172.in-addr.arpa",
		`+a\"b\\c\032d\010e#f=g,h\;i]]j'k/l%s\.m\200.zz`,
	}

	tests := map[string][]string{
		"port 53":                     {"192.168.2.11:53", "192.168.2.12:53", ""},
		"other ports, wildcard, IPv6": {":5301", "[fd00::12]:5302", ""},
	}

	for rule, listeners := range tests {
		t.Run(rule, func(t *testing.T) {
			c := startWithListeners(t, listeners...)
			for _, zone := range zones {
				Run(t, c, "zone", "create", zone, "--ns", "ns1.home.arpa")
				WantLine(t, c.Nodes[0], "ADD: *."+zone+" A 10.0.0.1", "OK")
			}

			Run(t, c, "zone", "set", "signed.lan", "dnssec=on")
			Run(t, c, "record", "add", "alias.office.lan", "CNAME", "outside.public.")
			RunLines(t, c, "record add ns.lab.office.lan A "+childServer, "record add lab.office.lan NS ns.lab.office.lan.")
			testenv.Until(t, "the zone is signed", func() bool {
				return strings.Contains(Run(t, c, "record", "list", "--zone", "signed.lan"), "RRSIG")
			})
			Run(t, c, "cluster", "wait", "--all")

			// Each resolver starts with its generated configuration.
			var resolvers []string
			for _, s := range resolverSetups {
				served := zones
				if s.format == "dnsmasq" {
					served = zones[:len(zones)-1]
				}
				generated := Run(t, c, "zone", "list", "--format", s.format, "--limit", fmt.Sprint(len(served)))
				resolver := s.start(t, generated, anchor)
				resolvers = append(resolvers, resolver)
				testenv.Until(t, s.format+" validates other zones", func() bool {
					r, err := dns.Exchange(new(dns.Msg).SetQuestion("outside.public.", dns.TypeA).SetEdns0(1232, true), resolver)
					return err == nil && r.AuthenticatedData
				})

				resolves(resolver, "lan.", dns.TypeA, "") // caches the proof that the parent zone does not exist
				for _, zone := range served {
					testenv.Until(t, s.format+" resolves "+zone, func() bool {
						return resolves(resolver, "1."+zone+".", dns.TypeA, "10.0.0.1")
					})
				}
				testenv.Until(t, s.format+" prefers a zone to the built-in zone inside it", func() bool {
					return resolves(resolver, "1.0.16.172.in-addr.arpa.", dns.TypeA, "10.0.0.1")
				})
				assert.Equal(t, s.followsCNAME, resolves(resolver, "alias.office.lan.", dns.TypeA, "198.18.0.9"),
					"%s follows a CNAME record to another zone", s.format)
				assert.True(t, resolves(resolver, "outside.public.", dns.TypeA, "198.18.0.9"),
					"%s does not resolve a public name after a query for a CNAME record that points to it", s.format)
				if s.format == "pdns-recursor" {
					testenv.Until(t, s.format+" follows a delegation to a private address", func() bool {
						return resolves(resolver, "pc.lab.office.lan.", dns.TypeA, "10.0.0.7")
					})
				}
			}

			// The configuration and the answers stay the same while a node is down.
			complete := Run(t, c, "zone", "list", "--format", "bind", SocketOption(c.Nodes[2]))
			for i, n := range c.Nodes[:2] {
				n.Kill()
				out, err := c.Run("zone", "list", "--format", "bind", SocketOption(c.Nodes[2]))
				require.NoError(t, err, "configuration while node %s is down:\n%s", n.ID, out)
				assert.Equal(t, complete, out, "configuration while node %s is down", n.ID)

				for j, resolver := range resolvers {
					testenv.Until(t, resolverSetups[j].format+" resolves without node "+n.ID, func() bool {
						return resolves(resolver, fmt.Sprintf("down%d.home.arpa.", i), dns.TypeA, "10.0.0.1")
					})
				}
				require.NoError(t, n.Start())
				Run(t, c, "cluster", "wait", "--all", SocketOption(c.Nodes[2]))
			}
		})
	}
}
