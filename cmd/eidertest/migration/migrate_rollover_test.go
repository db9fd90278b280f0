package migration_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// oldKeyTTL is the TTL of the old server's DNSKEY RRset. All other TTLs in the zone are one second.
const oldKeyTTL = 15 * time.Second

// RFC 7583 section 3.2.1: during a rollover right after a migration, resolvers may still cache the
// old server's DNSKEY RRset. Every response from nodes and secondaries must validate.
func TestRolloverRightAfterMigration(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the zone is already signed")
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	dir := t.TempDir()
	old := otherservers.BIND.StartForTest(t, otherservers.Setup{
		Dir: dir, Options: "  allow-transfer { 127.0.0.1; };\n  notify no;\n",
		Config: fmt.Sprintf("dnssec-policy old { dnskey-ttl %d; "+
			"keys { ksk lifetime unlimited algorithm 13; zsk lifetime unlimited algorithm 13; }; };\n",
			oldKeyTTL/time.Second),
		Zones: []otherservers.Zone{{
			Apex: "example.org", File: WriteFile(t, filepath.Join(dir, "example.org"), migrationZone),
			More: "dnssec-policy old; inline-signing yes; ",
		}},
	})
	testenv.Until(t, "the old server has signed the zone", func() bool { return len(exampleDNSKEYs(old.Addr)) == 2 })
	before := exampleDNSKEYs(old.Addr)
	anchor := before[slices.IndexFunc(before, func(k *dns.DNSKEY) bool { return k.Flags&dns.SEP != 0 })]
	b := startDNSBalancer(t, old.Addr)
	var stops []func() int
	for range 3 { // they fetch the DNSKEY RRset at different times
		stops = append(stops, MonitorValidation(t,
			StartResolver(t, unbound, strings.ReplaceAll(anchor.String(), "\t", " "), [2]string{"example.org", b.addr})))
		baseline := b.answeredBy(old.Addr)
		testenv.Until(t, "the resolver sends queries", func() bool { return b.answeredBy(old.Addr) > baseline+40 })
	}

	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	for _, command := range manualCommands(t, "bind with keys:", "192.0.2.1",
		strings.Replace(old.Addr, ":", "@", 1), "/var/cache/bind", dir, "dnssec=on", "dnssec=on,propagation=1s") {
		Run(t, c, command...)
	}
	servers := []string{c.Nodes[0].Query, c.Nodes[1].Query, c.Nodes[2].Query}
	Run(t, c, "acl", "add", "--zone", "example.org", "--prefix", "127.0.0.1", "--allow", "transfer")
	dir = t.TempDir()
	secondary := otherservers.NSD.StartForTest(t, otherservers.Setup{
		Dir:   dir,
		Zones: []otherservers.Zone{{Apex: "example.org", File: filepath.Join(dir, "example.org"), Primaries: servers}},
	})
	Run(t, c, "zone", "set", "example.org", "notify="+strings.Replace(secondary.Addr, ":", "@", 1))
	testenv.Until(t, "the secondary has the zone", func() bool { return exampleDNSKEYs(secondary.Addr) != nil })
	all := append([]string{secondary.Addr}, servers...)
	b.setServers(append([]string{old.Addr}, all...)...)
	testenv.Until(t, "all servers receive queries", func() bool {
		return b.answeredBy(secondary.Addr) > 20 && b.answeredBy(old.Addr) > 20
	})
	b.setServers(all...)
	migrated := time.Now()
	old.Stop()
	Run(t, c, "dnssec", "roll", "--zsk", "example.org")

	oldTag := SignatureOver(t, c.Nodes[0], "www.example.org.", dns.TypeA).KeyTag
	testenv.Until(t, "another key signs", func() bool {
		return SignatureOver(t, c.Nodes[0], "www.example.org.", dns.TypeA).KeyTag != oldTag
	})
	assert.GreaterOrEqual(t, time.Since(migrated), oldKeyTTL, "the new key signs while resolvers may cache a DNSKEY RRset without it")
	testenv.Until(t, "the old key is gone", func() bool {
		return len(exampleDNSKEYs(c.Nodes[0].Query)) == 2 && len(exampleDNSKEYs(secondary.Addr)) == 2 &&
			!keyTagSet(exampleDNSKEYs(secondary.Addr))[oldTag]
	})
	for _, stop := range stops {
		t.Logf("%d responses validated", stop())
	}
	VerifyZone(t, c, "rolled")
}
