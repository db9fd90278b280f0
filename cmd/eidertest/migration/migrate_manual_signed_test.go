package migration_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// signedByBIND is the zone statement of the old server.
const signedByBIND = `zone "example.org" { type primary; file "db.example.org"; dnssec-policy default; inline-signing yes;
  allow-transfer { 127.0.0.1; }; allow-update { 127.0.0.1; }; };`

// The steps of docs/migration.md move a zone that BIND signs to a cluster and back. A resolver
// validates the responses of both servers throughout, with the same trust anchor.
func TestManualMigrationOfSignedZone(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "BIND signs the zone")
	unbound := RequireProgram(t, "unbound", "Debian: unbound")

	m := startManualMigration(t)
	c := m.cluster
	node := m.cluster.Nodes[0]
	m.old = startSigningBIND(t, m.dir)

	key := exampleDNSKEYs(m.old.Addr)[0]
	servers := startDNSBalancer(t, m.old.Addr)
	stop := MonitorValidation(t,
		StartResolver(t, unbound, strings.ReplaceAll(key.String(), "\t", " "), [2]string{"example.org", servers.addr}))
	defer stop()

	verify := func(stage string) {
		t.Helper()
		var out string
		err := eidertest.Until("the servers have no differences "+stage, func() bool {
			_, _ = c.Run("zone", "refresh", "example.org", "-c", c.Config) // refused for a primary zone
			out, _ = c.Run("compare", "@"+m.old.Addr, "@"+node.Query, "--zone", "example.org", "-c", c.Config)
			return strings.Contains(out, " queries, 0 differences")
		})
		require.NoError(t, err, out)

		for _, addr := range []string{m.old.Addr, node.Query} {
			servers.setServers(addr)
			before := servers.answeredBy(addr)
			testenv.Until(t, "the resolver queries "+addr, func() bool { return servers.answeredBy(addr) > before+8 })
		}

		WaitData(t, node, "example.org.", dns.TypeCDS, strings.SplitN(key.ToDS(dns.SHA256).String(), "\tDS\t", 2)[1])
		VerifyZone(t, c, stage)
	}

	require.NoError(t, os.WriteFile(filepath.Join(m.dir, "queries.pcap"), pcapOfQueries(t, "www.example.org.", "a.example.org."), 0o644))
	steps := ManualBlocks(t, "moving:")
	out := m.run(steps[:2]...)
	require.Equal(t, 2, strings.Count(out, " queries, 0 differences"), out)

	m.updateBIND("first.example.org. 1 A 192.0.2.7")
	m.updateBIND("second.example.org. 1 A 192.0.2.8", "example.org. 1 SOA ns1.example.org. h.example.org. 2026010100 3600 600 86400 1")
	verify("as a secondary")
	assert.NotContains(t, Run(t, c, "zone", "dump", "example.org"), "TYPE65534", "the zone has the signing state of BIND")

	m.run(steps[2])
	m.makeBINDSecondary()
	verify("after the switch")

	m.old.Stop()
	m.run(ManualBlock(t, "return to bind:"), ManualBlock(t, "return to signing bind:"))
	m.restartBIND(signedByBIND)
	waitSignedByBIND(t, m.old, m.dir)
	m.run(steps[3])
	m.updateBIND("third.example.org. 1 A 192.0.2.9")
	verify("after going back")
}

// The advice for a primary with other keys leads to its signatures, and leaves the DS record alone.
func TestPrimaryWithOtherKeysIsRefused(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "BIND signs the zone")
	m := startManualMigration(t)
	c := m.cluster
	m.old = startSigningBIND(t, m.dir)
	Run(t, c, "zone", "load", filepath.Join(m.dir, "db.example.org"))
	// The deleted zone will have a later serial than the one that BIND has signed.
	Run(t, c, "record", "set", "example.org", "SOA", "ns1.example.org. h.example.org. 2100000000 3600 600 86400 1")
	m.run("eider zone set example.org notify=off dnssec=on\neider zone set example.org primaries=192.0.2.1")
	const advice = "eider zone delete example.org. --force"
	var health string
	testenv.Until(t, "the transfer fails", func() bool {
		health, _ = c.Run("cluster", "health", "-c", c.Config)
		return strings.Contains(health, "transfer_failed")
	})
	require.Contains(t, health, advice)
	require.NotContains(t, health, "dnssec=off")
	out := m.run(advice+"\n", ManualBlock(t, "import:"))
	assert.Contains(t, out, " queries, 0 differences", "after the advice")
	VerifyZone(t, c, "after the import")
}

func startSigningBIND(t *testing.T, dir string) *otherservers.Server {
	t.Helper()
	WriteFile(t, filepath.Join(dir, "db.example.org"), migrationZone)
	bind := otherservers.BIND.StartForTest(t, otherservers.Setup{Dir: dir, Options: "notify no;\n", Config: signedByBIND})
	waitSignedByBIND(t, bind, dir)
	return bind
}

// waitSignedByBIND waits until the signing state has the flag for completion, and the zone is on disk.
func waitSignedByBIND(t *testing.T, bind *otherservers.Server, dir string) {
	t.Helper()
	testenv.Until(t, "BIND has signed the zone", func() bool {
		if _, err := os.Stat(filepath.Join(dir, "db.example.org.signed")); err != nil {
			return false
		}
		r, err := dns.Exchange(new(dns.Msg).SetQuestion("example.org.", uint16(record.TypeBINDSigning)), bind.Addr)
		return err == nil && slices.ContainsFunc(r.Answer, func(rr dns.RR) bool { return strings.HasSuffix(rr.String(), "0001") })
	})
}

// updateBIND adds records on the old server, and waits until the cluster serves the first one, an address.
func (m *manualMigration) updateBIND(lines ...string) {
	m.t.Helper()
	update := new(dns.Msg).SetUpdate("example.org.")
	for _, line := range lines {
		rr, err := dns.NewRR(line)
		require.NoError(m.t, err)
		update.Insert([]dns.RR{rr})
	}
	_, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(update, m.old.Addr)
	require.NoError(m.t, err)
	testenv.Until(m.t, "the cluster has "+lines[0], func() bool {
		Run(m.t, m.cluster, "zone", "refresh", "example.org")
		return FirstAnswer(m.cluster.Nodes[0].Query, update.Ns[0].Header().Name, dns.TypeA) != ""
	})
}
