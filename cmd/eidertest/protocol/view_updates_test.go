package protocol_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

const addViewRule = "acl add --zone zone.test --key dhcp --allow update --view office"

func addOfficeViewAndKey(t *testing.T, c *eidertest.Cluster) {
	Run(t, c, "key", "add", "dhcp", "--secret", UpdateSecret)
	Run(t, c, "view", "set", "office", "10.0.0.0/8")
}

// Signing and updates into a view exclude each other, except that no restore fails.
func TestSignedZonesRefuseUpdatesIntoAView(t *testing.T) {
	SkipIfSigned(t, "the test signs the zone itself")
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	run := func(line string) string { return Run(t, c, strings.Fields(line)...) }
	refuses := func(line, reason string) { MustFail(t, c, reason, append(strings.Fields(line), "-c", c.Config)...) }
	dhcp := KeyClient{T: t, Node: c.Nodes[0], Key: "dhcp"}
	run("key init-secret")
	addOfficeViewAndKey(t, c)

	backup := filepath.Join(t.TempDir(), "backup")
	run("zone set zone.test dnssec=on")
	refuses(addViewRule, "the zone is signed")
	testenv.Until(t, "the zone is signed", func() bool { return len(c.Nodes[0].Data("zone.test.", dns.TypeDNSKEY)) > 0 })
	run("backup " + backup)

	run("zone delete zone.test --yes --force")
	run(addViewRule)
	run("zone undelete zone.test")
	dhcp.Update(nil, dns.RcodeRefused, "the zone is signed", "+pc A 10.0.0.9")

	run("zone delete zone.test --yes --force")
	run("zone load " + ZoneFile(c))
	run(addViewRule)
	dhcp.Update(nil, dns.RcodeSuccess, "", "+pc A 10.0.0.9")
	refuses("zone set zone.test dnssec=on", "access rule 1 allows updates into view office")

	run("restore --force=replace --zone zone.test " + backup)
	dhcp.Update(nil, dns.RcodeRefused, "the zone is signed", "+pc A 10.0.0.9")
}

func TestWarningsAboutRulesAndViews(t *testing.T) {
	SkipIfSigned(t, "a signed zone refuses updates into a view")
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	run := func(line string) string { return Run(t, c, strings.Fields(line)...) }
	run("key init-secret")
	addOfficeViewAndKey(t, c)
	run(addViewRule)

	WantTexts(t, run("acl add --zone * --key dhcp --allow update"), "rules 1 and 2 have different views")

	assert.NotContains(t, run("acl add --zone * --prefix 192.0.2.1 --allow transfer"), "restrict")
	run("acl add --zone zone.test --prefix 10.0.0.0/8 --allow query")
	WantTexts(t, run("acl add --zone * --prefix 192.0.2.2 --allow transfer"), "restrict", "zone.test.")
	assert.NotContains(t, run("acl add --zone zone.test --prefix 10.0.0.2 --allow transfer --view office"), "restrict")

	WantTexts(t, run("acl add --zone zone.test --prefix 10.0.0.3 --except-key dchp --allow notify"), "dchp., which does not exist")
	WantTexts(t, run("view remove office"), "rule 1 names the removed view office, and now allows no update")
}
