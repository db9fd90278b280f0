package protocol_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A secondary has the last copy of a zone. Neither a restored catalog nor that of a new cluster
// deletes it, and the advised commands save the zone and release the catalog.
func TestCatalogOfAnotherClusterIsHeldBack(t *testing.T) {
	t.Parallel()
	RequireServers(t, otherservers.Knot)
	for _, isRestored := range []bool{true, false} {
		t.Run(fmt.Sprint("restored=", isRestored), func(t *testing.T) {
			t.Parallel()
			testHeldCatalog(t, isRestored)
		})
	}
}

// The early serial of an incomplete catalog is no protection, since a secondary with a much later one accepts it.
// A restore without the members stops where a whole one has just loaded the catalog.
func TestRestoredCatalogIsHeldFromItsLoadOn(t *testing.T) {
	t.Parallel()
	const catalog = "all-zones.invalid."
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	config := map[string]any{"secret_file": filepath.Join(t.TempDir(), "secret.key")}
	backup := filepath.Join(t.TempDir(), "backup")

	lost := StartCluster(t, 1, config)
	Run(t, lost, "key", "init-secret")
	Connect(t, lost, "knot", "--all-zones", "--address", fmt.Sprint("127.0.0.1@", ports[0]))
	Run(t, lost, "backup", backup)

	c := StartEmptyCluster(t, config)
	Run(t, c, "acl", "add", "--zone", catalog, "--prefix", "127.0.0.1", "--allow", "transfer")
	out, err := c.Run("restore", "-c", c.Config, "--yes", "--zone", catalog, backup)
	require.Error(t, err, "want a failure for the missing member, got\n%s", out)

	Run(t, c, "zone", "show", catalog)
	client := dns.Client{Net: "tcp", Timeout: eidertest.Patience}
	response, _, err := client.Exchange(new(dns.Msg).SetAxfr(catalog), c.Nodes[0].Query)
	require.NoError(t, err)
	assert.Empty(t, response.Answer, "want no transfer of the incomplete catalog, got\n%v", response)
}

func TestRestoreClosesANewerMemberOnlyWithConsent(t *testing.T) {
	t.Parallel()
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	backup := filepath.Join(t.TempDir(), "backup")

	c := StartCluster(t, 1, map[string]any{"secret_file": filepath.Join(t.TempDir(), "secret.key")})
	Run(t, c, "key", "init-secret")
	Run(t, c, "acl", "add", "--zone", "later.test", "--prefix", "10.0.0.0/8", "--allow", "query")
	Run(t, c, "backup", backup)

	Run(t, c, "acl", "remove", "1")
	Run(t, c, "zone", "create", "later.test")
	Connect(t, c, "knot", "--all-zones", "--address", fmt.Sprint("127.0.0.1@", ports[0]))

	MustFail(t, c, "nothing was changed", "restore", "--with-credentials", backup, "-c", c.Config)
	assert.NotContains(t, Run(t, c, "acl", "list"), "later.test")
	WantTexts(t, Run(t, c, "restore", "--with-credentials", "--force=exposure", backup), "the private records of later.test.")

	isReported := func() bool {
		health, _ := c.Run("cluster", "health", "-c", c.Config) // the secondary is silent, which is a warning
		return strings.Contains(health, "closed_zone_published")
	}
	testenv.Until(t, "health reports the zone", isReported)
	Run(t, c, "zone", "set", "later.test.", "member=", "feed=off")
	testenv.Until(t, "the notice has ended", func() bool { return !isReported() })
}

func testHeldCatalog(t *testing.T, isRestored bool) {
	const catalog = "all-zones.invalid."
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	config := map[string]any{"secret_file": filepath.Join(t.TempDir(), "secret.key")}
	dir := t.TempDir()
	backup := filepath.Join(t.TempDir(), "backup")
	connect := func(c *eidertest.Cluster) otherservers.Setup {
		text := Connect(t, c, "knot", "--all-zones", "--credential", "edge", "--address", fmt.Sprint("127.0.0.1@", ports[0]))
		text = strings.Replace(text, "    dnssec-signing:", fmt.Sprintf("    storage: %q\n    dnssec-signing:", dir), 1)
		return otherservers.Setup{Dir: dir, Port: ports[0], Config: text}
	}
	serves := func(knot *otherservers.Server, zone string) bool {
		m, err := dns.Exchange(new(dns.Msg).SetQuestion(zone, dns.TypeSOA), knot.Addr)
		return err == nil && len(m.Answer) == 1
	}

	lost := StartCluster(t, 1, config)
	Run(t, lost, "key", "init-secret")
	knot := otherservers.Knot.StartForTest(t, connect(lost))
	Run(t, lost, "backup", backup)
	Run(t, lost, "zone", "create", "late.test", "--ns", "ns.example.net.", "--wait", "2m", "parent=off", "dnssec=on")

	c := StartCluster(t, 1, config)
	if isRestored {
		WantTexts(t, Run(t, c, "restore", "--with-credentials", backup), catalog+" is held back", "lacks: late.test.;")
	}
	knot.Stop()
	knot = otherservers.Knot.StartForTest(t, connect(c))

	// The catalog passes the serial of the secondary, which still gets the changes of its members.
	RunLines(t, c, "zone create a.test --ns ns.example.net.", "zone create b.test --ns ns.example.net.")
	Run(t, c, "record", "set", "zone.test", "SOA", "ns.example.net. admin.example.net. 2000000000 3600 900 604800 60", "--wait", "2m")
	var report string
	testenv.Until(t, "health and the comparison report the catalog", func() bool {
		health, _ := c.Run("cluster", "health", "-c", c.Config) // its status is that of the warning
		report = Run(t, c, "zone", "propagation", catalog)
		return strings.Contains(health, "--confirm-removals") && strings.Contains(report, "lacks: late.test.;")
	})
	require.True(t, serves(knot, "late.test."), report)
	require.False(t, serves(knot, "a.test."), "the secondary has the catalog before its release:\n%s", report)

	// The secondary lacks the catalog and its new members, which is not its fault.
	var behind, health string
	err = eidertest.Until("the secondary is behind, and health reports only the held catalog", func() bool {
		behind, _ = c.Run("zone", "propagation", "-c", c.Config)
		health, _ = c.Run("cluster", "health", "-c", c.Config)
		isBehind := strings.Contains(behind, catalog) && strings.Contains(behind, "a.test.")
		return isBehind && strings.Contains(health, "catalog_held") && !strings.Contains(health, "secondary_behind")
	})
	assert.NoError(t, err, "%v\n%s%s", err, behind, health)

	loaded := Run(t, c, strings.Fields(regexp.MustCompile("`eider (zone load .*?)`").FindStringSubmatch(report)[1])...)
	WantTexts(t, loaded, "has no keys for them; the first expires 20", "dnssec.md#lost-keys")
	MustFail(t, c, "Lost keys", "record", "add", "-c", c.Config, "_acme-challenge.late.test", "TXT", "x")
	WantTexts(t, Run(t, c, "zone", "refresh", catalog, "--confirm-removals"), "removals=0")
	testenv.Until(t, "the secondary serves all zones", func() bool { return serves(knot, "a.test.") && serves(knot, "late.test.") })
	remaining, _ := c.Run("cluster", "health", "-c", c.Config)
	assert.NotContains(t, remaining, "--confirm-removals")

	if isRestored {
		testLostKeys(t, c, "late.test")
	} else {
		signWithNewKeys(t, c, "late.test")
	}
}

func signWithNewKeys(t *testing.T, c *eidertest.Cluster, zone string) {
	for line := range strings.Lines(strings.ReplaceAll(ManualBlocks(t, "lost keys:")[0], "example.org", zone)) {
		Run(t, c, strings.Fields(line)[1:]...)
	}
	Run(t, c, "dnssec", "check", zone)
}

// testLostKeys breaks a zone that was loaded with its signatures, and repairs it as the manual says.
func testLostKeys(t *testing.T, c *eidertest.Cluster, zone string) {
	isReported := func() bool {
		health, _ := c.Run("cluster", "health", "-c", c.Config)
		return strings.Contains(health, "CRITICAL dnssec_invalid")
	}
	assert.False(t, isReported(), "health reports an intact zone of another signer as invalid")

	for _, command := range []string{"dnssec status " + zone, "zone set " + zone + " dnssec=on"} {
		out, err := c.Run(append(strings.Fields(command), "-c", c.Config)...)
		require.Error(t, err, out)
		assert.NotContains(t, out, "dnssec=on` to sign it", command)
		WantTexts(t, out, "eider record remove "+zone+". DNSKEY", "dnssec.md#lost-keys")
	}

	Run(t, c, "zone", "set", zone, "dnssec-validation=log")
	Run(t, c, "record", "add", "t."+zone, "A", "192.0.2.9")
	Run(t, c, "zone", "set", zone, "dnssec-validation=off")
	testenv.Until(t, "health reports the changed zone", isReported)

	signWithNewKeys(t, c, zone)
	assert.False(t, isReported(), "health still reports the zone after it was signed with new keys")
}
