package migration_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// insertZoneSQL returns the statements that add an unsigned zone to the database of PowerDNS.
func insertZoneSQL(apex string) string {
	return fmt.Sprintf("INSERT INTO domains (name, type) VALUES ('%s', 'NATIVE');\n", apex) +
		insertRecordSQL(apex, apex, "SOA", "ns.test h.test 7 3600 900 604800 300") + insertRecordSQL(apex, apex, "NS", "ns.test")
}

func insertRecordSQL(apex, name, kind, content string) string {
	return fmt.Sprintf("INSERT INTO records (domain_id, name, type, content, ttl, auth) "+
		"SELECT id, '%s', '%s', '%s', 300, 1 FROM domains WHERE name = '%s';\n", name, kind, content, apex)
}

func insertMetadataSQL(apex, kind, content string) string {
	return fmt.Sprintf("INSERT INTO domainmetadata (domain_id, kind, content) SELECT id, '%s', '%s' FROM domains WHERE name = '%s';\n",
		kind, content, apex)
}

// During a migration, the old server gets new zones and keys, and finally dies.
func TestMigrationThatTakesWeeks(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates secondary zones")

	zones := map[string][]oldKey{
		"plain.test": nil, "by-hand.test": nil, "new-key.test": rolloverPhases["steady.test"],
		"next-key.test": rolloverPhases["zsk-published.test"], "old-key.test": rolloverPhases["zsk-retired.test"],
	}
	old := startPowerDNSWithKeys(t, zones)
	changeOld := func(sql string) {
		runTool(t, ".timeout 10000\n"+sql, "sqlite3", "-batch", filepath.Dir(old.Config)+"/db")
	}

	c := startEmptyCluster(t)
	follow := func() string { return Run(t, c, "import", old.Config, "--yes", "--follow", old.Addr) }
	promote := func(more ...string) string {
		out, _ := c.Run(append([]string{"zone", "promote", "--from", old.Addr, "--yes", "-c", c.Config}, more...)...)
		return out
	}
	WantTexts(t, follow(), "--old-config "+old.Config)

	// The first transfers follow the import. One that met other keys would fail, which health reports in another way.
	for apex := range zones {
		WaitOutput(t, `"secondary zone transferred" node=0 zone=`+apex, c.Nodes[0].Log)
	}

	// None of these changes raises a serial.
	changeOld(insertZoneSQL("late.test") + zsk(keyNext).insertSQL(t, "new-key.test") +
		"DELETE FROM cryptokeys WHERE NOT active AND domain_id = (SELECT id FROM domains WHERE name = 'old-key.test');\n" +
		"UPDATE cryptokeys SET published = NOT active, active = NOT active " +
		"WHERE flags = 256 AND domain_id = (SELECT id FROM domains WHERE name = 'next-key.test');\n")

	var health string
	testenv.Until(t, "health reports the keys", func() bool {
		Run(t, c, "zone", "refresh", "new-key.test")
		Run(t, c, "zone", "refresh", "next-key.test")
		health, _ = c.Run("cluster", "health", "-c", c.Config)
		return strings.Contains(health, "new-key.test. publishes key") && strings.Contains(health, "next-key.test. no longer publishes key")
	})
	WantTexts(t, health, "primary_keys_differ", "eider zone delete new-key.test. --force")

	Run(t, c, "zone", "set", "by-hand.test", "primaries=")
	wantStatuses(t, promote("--json", "--old-config", old.Config), map[string]string{
		"late.test": "missing", "plain.test": "promoted", "old-key.test": "promoted",
		"new-key.test": "failed which the cluster lacks", "next-key.test": "failed no longer publishes",
	})
	WantTexts(t, promote(), "cannot know whether the old server has got new zones")

	// The advice works, and the repetition leaves the promoted zones primary.
	Run(t, c, "zone", "delete", "new-key.test", "--force")
	Run(t, c, "zone", "delete", "next-key.test", "--force")
	WantTexts(t, follow(), "plain.test.: it was promoted", "by-hand.test.: it was promoted", ": 3. What remains")
	Run(t, c, "record", "add", "here.plain.test", "A", "192.0.2.9")
	for _, apex := range []string{"new-key.test", "next-key.test"} {
		wantInterchangeable(t, old.Addr, c.Nodes[0].Query, apex)
	}

	old.Stop()
	out := promote()
	advice := regexp.MustCompile(`printf .*`).FindString(out)
	require.NotEmpty(t, advice)
	require.NotContains(t, out, "repeat the command")
	RunShell(t, c, advice)
	for _, apex := range []string{"late.test", "new-key.test", "next-key.test"} {
		Run(t, c, "record", "add", "here."+apex, "A", "192.0.2.9")
	}
}

// A zone that has no mark, as after a promotion below record.MigratedLevel, is recognized by its history.
func TestFollowLeavesUnmarkedPromotedZone(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates secondary zones")

	old := startPowerDNSWithKeys(t, map[string][]oldKey{"promoted.test": nil, "undeleted.test": nil, "recreated.test": nil})
	c := startEmptyCluster(t)
	Run(t, c, "import", old.Config, "--yes", "--no-compare")
	for _, apex := range []string{"promoted.test", "undeleted.test", "recreated.test"} {
		RunLines(t, c, "zone set "+apex+" primaries="+old.Addr, "zone refresh "+apex, "zone set "+apex+" primaries=")
	}

	RunLines(t, c, "zone delete undeleted.test --force", "zone undelete undeleted.test", "zone delete recreated.test --force")
	Run(t, c, "import", old.Config, "--yes", "--no-compare")

	WantTexts(t, Run(t, c, "import", old.Config, "--yes", "--no-compare", "--follow", old.Addr),
		"promoted.test.: it was promoted", "undeleted.test.: it was promoted", ": 1. What remains")
	Run(t, c, "record", "add", "here.promoted.test", "A", "192.0.2.9")
}

// PowerDNS publishes an inactive key until it is removed, also one whose algorithm the cluster lacks.
func TestImportOmitsRetiredKeyOfUnsupportedAlgorithm(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the old server signs the zone")

	const apex = "sha1.test"
	retired := oldKey{flags: zskFlags, phase: keyRetired, algorithm: dns.RSASHA1}
	old := startPowerDNSWithKeys(t, map[string][]oldKey{
		apex:             {ksk(keyActive), retired},
		"supported.test": {ksk(keyActive), {flags: zskFlags, phase: keyRetired, algorithm: dns.ED25519}},
	})

	c := startEmptyCluster(t)
	WantTexts(t, Run(t, c, "import", old.Config, "--dry-run", "--no-compare"), "signed with 1 existing key")
	WantTexts(t, Run(t, c, "import", old.Config, "--dry-run", "--follow", old.Addr), "remove the key from the old server")
	WantTexts(t, Run(t, c, "import", old.Config, "--yes", "--compare", old.Addr),
		"without signing with it", "does not sign with its algorithm")

	for signer, publisher := range map[string]string{old.Addr: c.Nodes[0].Query, c.Nodes[0].Query: old.Addr} {
		keys := querySigned(publisher, apex, dns.TypeDNSKEY)
		assert.NotEmpty(t, querySigned(signer, "www."+apex, dns.TypeA).validSigners(keys),
			"want the signatures of %s to validate with the keys of %s", signer, publisher)
	}
}

// The plan names what a transfer would lose, and the zones that cannot be promoted.
func TestImportPlansPowerDNSSpecialties(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates secondary zones")

	zones := map[string][]oldKey{"lua.test": nil, "epoch.test": nil, "narrow.test": {ksk(keyActive)}, "customer.test": nil}
	old := startPowerDNSWithSQL(t, zones, insertRecordSQL("lua.test", "app.lua.test", "LUA", `A "pickrandom({''192.0.2.7''})"`)+
		insertMetadataSQL("epoch.test", "SOA-EDIT", "EPOCH")+
		insertMetadataSQL("narrow.test", "NSEC3PARAM", "1 0 0 -")+insertMetadataSQL("narrow.test", "NSEC3NARROW", "1")+
		insertMetadataSQL("customer.test", "X-PLAN", "gold")+"UPDATE domains SET account = 'customer-17' WHERE name = 'customer.test';\n")

	c := startEmptyCluster(t)
	WantTexts(t, Run(t, c, "import", old.Config, "--yes", "--no-compare", "--follow", old.Addr),
		"lua.test.: a transfer would undo the conversion of its LUA records",
		"epoch.test.: with SOA-EDIT EPOCH", "narrow.test.: PowerDNS does not transfer zones with NSEC3 narrow")
	WaitData(t, c.Nodes[0], "app.lua.test.", dns.TypeA, "192.0.2.7")

	const zone = "/api/v1/servers/localhost/zones/customer.test."
	RunAPISteps(t, c, APIToken(t, c, "robot", "admin"), []APIStep{
		{"the account is kept", "GET", zone, "", http.StatusOK, `"account":"customer-17"`},
		{"so is custom metadata", "GET", zone + "/metadata", "", http.StatusOK, "gold"},
	})
}

func TestImportNamesOnlineSigning(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the old server signs the zone")

	dir := t.TempDir()
	old := otherservers.Knot.StartForTest(t, otherservers.Setup{Dir: dir, Zones: []otherservers.Zone{
		{Apex: "online.test", File: WriteFile(t, dir+"/zone", oldZone(1)), More: "    module: mod-onlinesign\n"},
	}})
	testenv.Until(t, "Knot DNS signs the zone", func() bool { return len(publishedTags(old.Addr, "online.test", 0)) > 0 })

	c := startEmptyCluster(t)
	WantTexts(t, Run(t, c, "import", old.Config, "--yes"), "`zone promote` will refuse", "online.test.: mod-onlinesign")
	wantInterchangeable(t, old.Addr, c.Nodes[0].Query, "online.test")
}

// A zone that the old server signs is not left unsigned, whatever happens between its load and its keys.
func TestImportLeavesNoZoneUnsigned(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the old server signs the zones")

	dir := t.TempDir()
	WriteFile(t, dir+"/zone", oldZone(1))
	config := func(apexes ...string) string {
		text := fmt.Sprintf("options { directory %q; };\n", dir)
		for _, apex := range apexes {
			text += fmt.Sprintf("zone %q { type primary; file \"zone\"; dnssec-policy default; };\n", apex)
		}
		return WriteFile(t, dir+"/named.conf", text)
	}
	for _, apex := range []string{"refused.test", "in-use.test", "interrupted.test", "changed.test"} {
		ksk(keyActive).writeFiles(t, dir, apex)
	}
	for range 17 {
		zsk(keyActive).writeFiles(t, dir, "many-keys.test")
	}

	c := startEmptyCluster(t)
	node := c.Nodes[0]
	WantTexts(t, runImport(t, c, true, config("many-keys.test"), "--dry-run", "--no-compare"), "the zone has 17 keys")

	// The deletion spares the delegation, and a zone that a client has changed after its load.
	Run(t, c, "zone", "load", "test="+WriteFile(t, dir+"/parent", oldZone(1)+"refused NS ns.refused\nns.refused A 192.0.2.8\n"))
	parent := Run(t, c, "zone", "dump", "test")

	socket, stop := ProxySocket(t, node, func(r *http.Request) bool {
		isKeyImport := r.URL.Path == "/v1/dnssec/keys"
		if isKeyImport && strings.HasPrefix(r.URL.Query().Get("zone"), "in-use.test") {
			_, _ = c.Run("record", "add", "here.in-use.test", "A", "192.0.2.9", "-c", c.Config) // WaitData checks the result
		}
		return !isKeyImport
	})
	defer stop()
	out, _ := c.Run("import", config("refused.test", "in-use.test"), "--yes", "--no-compare", "--retry-for", "1s", "--socket", socket)
	WantTexts(t, out, "refused.test.: deleted again, since it cannot be signed", "in-use.test.: imported, but not signed yet")
	WaitData(t, node, "here.in-use.test.", dns.TypeA, "192.0.2.9")
	assert.NotContains(t, Run(t, c, "zone", "list"), "refused.test", "want no zone refused.test")
	got := Run(t, c, "zone", "dump", "test")
	assert.Equal(t, parent, got, "the parent zone is now\n%s\nwant\n%s", got, parent)

	// This leaves the same state as an import that is killed before the keys.
	Run(t, c, "import", config("interrupted.test", "changed.test"), "--yes", "--no-compare", "--unsigned")
	Run(t, c, "record", "add", "here.changed.test", "A", "192.0.2.9")

	WantTexts(t, Run(t, c, "import", config("refused.test", "interrupted.test", "changed.test"), "--yes", "--no-compare"),
		"Existing zones to sign: 1", "changed.test.: the old server signs it, but the cluster does not")
	for apex, want := range map[string]int{"refused.test": 1, "interrupted.test": 1, "changed.test": 0} {
		got := publishedTags(node.Query, apex, 0)
		assert.Len(t, got, want, "%s has the keys %v, want %d", apex, got, want)
	}
}
