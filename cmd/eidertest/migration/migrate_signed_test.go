package migration_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// migrationZone has very short TTLs, so that resolvers keep querying.
const migrationZone = `$ORIGIN example.org.
$TTL 1
@ SOA ns1 hostmaster 1 3600 600 86400 1
@ NS ns1
ns1 A 127.0.0.1
www A 192.0.2.1
alias CNAME www
*.wild TXT "any"
host.deep.er A 192.0.2.3
`

// dnsBalancer stands in for the name servers of a zone. It forwards each query to a random server
// from a list that the test controls.
type dnsBalancer struct {
	addr     string
	servers  atomic.Pointer[[]string]
	answered sync.Map // server address to *atomic.Int64
}

func startDNSBalancer(t *testing.T, servers ...string) *dnsBalancer {
	t.Helper()
	free, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	b := &dnsBalancer{addr: fmt.Sprintf("127.0.0.1:%d", free[0])}
	b.setServers(servers...)
	for _, network := range []string{"udp", "tcp"} {
		resolvertest.Start(t, &dns.Server{Addr: b.addr, Net: network, Handler: b})
	}
	return b
}

// setServers replaces the list of servers.
func (b *dnsBalancer) setServers(servers ...string) { b.servers.Store(&servers) }

func (b *dnsBalancer) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	servers := *b.servers.Load()
	server := servers[rand.IntN(len(servers))]
	r, _, err := (&dns.Client{Net: w.LocalAddr().Network(), Timeout: eidertest.Patience}).Exchange(q, server)
	if err != nil {
		return // the resolver retries
	}
	n, _ := b.answered.LoadOrStore(server, new(atomic.Int64))
	n.(*atomic.Int64).Add(1)
	_ = w.WriteMsg(r)
}

// answeredBy returns the number of queries that a server answered.
func (b *dnsBalancer) answeredBy(server string) int64 {
	n, ok := b.answered.Load(server)
	if !ok {
		return 0
	}
	return n.(*atomic.Int64).Load()
}

// exampleDNSKEYs returns a server's DNSKEY records for example.org, or nil if the zone is unsigned.
func exampleDNSKEYs(server string) (keys []*dns.DNSKEY) { return DNSKEYsAt(server, "example.org.") }

// manualCommands returns the arguments of the eider commands in a block of the manual, with
// replacements applied and globs expanded.
func manualCommands(t *testing.T, marker string, replacements ...string) (commands [][]string) {
	t.Helper()
	for line := range strings.Lines(ManualBlock(t, marker)) {
		line, _, _ = strings.Cut(line, "#")
		command, ok := strings.CutPrefix(strings.NewReplacer(replacements...).Replace(line), "eider ")
		if !ok {
			continue
		}
		var words []string
		for word := range strings.FieldsSeq(command) {
			if !strings.Contains(word, "*") {
				words = append(words, word)
				continue
			}
			files, err := filepath.Glob(word)
			require.NoError(t, err)
			words = append(words, files...)
		}
		commands = append(commands, words)
	}
	return commands
}

// signingServers are other servers that sign zones automatically.
var signingServers = []struct {
	make  *otherservers.Make
	setup otherservers.Setup
	more  string // per-zone configuration
	dir   string // key directory used in the manual
}{
	{
		otherservers.BIND,
		otherservers.Setup{Options: "  allow-transfer { 127.0.0.1; };\n  notify no;\n"},
		"dnssec-policy default; inline-signing yes; ", "/var/cache/bind",
	},
	{
		otherservers.Knot,
		otherservers.Setup{Config: "acl:\n  - id: any\n    address: 127.0.0.1\n    action: transfer\n"},
		"    dnssec-signing: on\n    acl: any\n", "/var/lib/knot",
	},
}

// The manual's commands migrate a signed zone and its keys from another server. Every response
// validates throughout.
func TestMigrateSignedZoneWithKeys(t *testing.T) {
	t.Parallel()
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	for _, server := range signingServers {
		t.Run(server.make.Name, func(t *testing.T) {
			t.Parallel()
			setup := server.setup
			setup.Dir = t.TempDir()
			for _, apex := range []string{"example.org", "other.test"} {
				file := WriteFile(t, filepath.Join(setup.Dir, apex), strings.ReplaceAll(migrationZone, "example.org", apex))
				setup.Zones = append(setup.Zones, otherservers.Zone{Apex: apex, File: file, More: server.more})
			}

			old := server.make.StartForTest(t, setup)
			testenv.Until(t, "the old server has signed the zone", func() bool { return exampleDNSKEYs(old.Addr) != nil })
			before := exampleDNSKEYs(old.Addr)
			anchor := before[slices.IndexFunc(before, func(k *dns.DNSKEY) bool { return k.Flags&dns.SEP != 0 })]

			balancer := startDNSBalancer(t, old.Addr)
			stop := MonitorValidation(t,
				StartResolver(t, unbound, strings.ReplaceAll(anchor.String(), "\t", " "), [2]string{"example.org", balancer.addr}))

			c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
			Run(t, c, "key", "init-secret")
			for _, command := range manualCommands(t, server.make.Name+" with keys:", "192.0.2.1",
				strings.Replace(old.Addr, ":", "@", 1), server.dir, setup.Dir) {
				Run(t, c, command...)
			}

			VerifyZone(t, c, "moved")
			balancer.setServers(old.Addr, c.Nodes[0].Query, c.Nodes[1].Query, c.Nodes[2].Query)
			testenv.Until(t, "old and new servers receive queries",
				func() bool { return balancer.answeredBy(c.Nodes[2].Query) > 20 })

			balancer.setServers(c.Nodes[0].Query, c.Nodes[1].Query, c.Nodes[2].Query)
			old.Stop()
			WantLine(t, c.Nodes[0], "ADD: new.example.org 1 A 192.0.2.9", "OK")
			if server.make == otherservers.BIND { // remove BIND's signing state records
				Run(t, c, "record", "remove", "example.org", "TYPE65534")
			}

			VerifyZone(t, c, "moved and changed")
			baseline := balancer.answeredBy(c.Nodes[0].Query)
			testenv.Until(t, "more queries reach the cluster",
				func() bool { return balancer.answeredBy(c.Nodes[0].Query) > baseline+20 })
			t.Logf("%d responses validated", stop())

			assert.Equal(t, keyTagSet(before), keyTagSet(exampleDNSKEYs(c.Nodes[0].Query)))
		})
	}
}

func keyTagSet(keys []*dns.DNSKEY) map[uint16]bool {
	tags := make(map[uint16]bool)
	for _, k := range keys {
		tags[k.KeyTag()] = true
	}
	return tags
}
