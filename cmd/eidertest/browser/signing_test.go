package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The DNSSEC workflow, from enabling it to a confirmed DS record and a key rollover.
func TestLongSigning(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	loadZone(t, c, "soon.test", "$TTL 1\n@ SOA ns1 host 1 3600 900 1209600 1\n@ NS ns1\nns1 A 192.0.2.1\n")
	runEider(t, c, "zone", "set", "soon.test", "dnssec=on,propagation=1s")

	p := openSignedIn(t, b, c.Nodes[0], token)

	p.then("enable DNSSEC", func() {
		p.navigate("#/zones/zone.test./dnssec")
		p.waitForText("This zone is not signed")
		p.screenshot("unsigned")

		p.click("Enable DNSSEC")
		p.waitForText("Eider creates keys")
		p.clickSelector("dialog button.primary:enabled")

		p.waitForText("Do not publish yet.") // resolvers may have cached unsigned records
		p.waitForText("DS record")
		p.screenshot("signed")
		p.wantOutput(c, "dnssec status zone.test --json", `"looks"`, true) // parent=auto is preselected
		for _, n := range c.Nodes {
			p.check(eidertest.Until("signatures at node "+n.ID, func() bool { return len(n.Data("zone.test.", dns.TypeDNSKEY)) > 0 }))
		}
	})

	p.then("all signatures are checked", func() {
		p.click("Check signatures")
		p.waitForText("signatures are valid")
	})

	p.then("the DS is shown in each format", func() {
		p.click("DS fields")
		p.waitForText("Digest type")
		p.click("DNSKEY fields")
		p.waitForText("Public key")
		p.click("DS (one line)")
		p.wait(`document.querySelector('.copy dd').textContent.includes(' IN DS ')`)

		ds := eval[string](p, `document.querySelector('.copy dd').textContent`)
		rr, err := dns.NewRR(ds)
		require.NoError(p, err)
		assert.IsType(p, &dns.DS{}, rr)
	})

	p.then("change signing options", func() {
		p.click("Signing options")
		p.wait(`document.querySelector('dialog select')`)
		p.screenshot("choices")
		p.selectOption("dialog label:nth-of-type(3) select", "nsec3")

		p.click("Next")
		p.click("Save settings")
		p.wait(noDialog)
		p.check(eidertest.Until("NSEC3", func() bool { return len(c.Nodes[0].Data("zone.test.", dns.TypeNSEC3PARAM)) > 0 }))
	})

	p.then("Overview lists required actions", func() {
		p.check(eidertest.Until("the zone to need a DS record", func() bool {
			out, _ := c.Run("dnssec", "status", "soon.test", "-c", c.Config)
			return strings.Contains(out, "ask the parent zone to publish exactly the DS")
		}))

		p.navigate("#/overview")
		p.waitForText("publish the DS record of soon.test in the parent zone")
		p.screenshot("overview")
	})

	p.then("the DS record is confirmed by a click, not by Enter", func() {
		p.navigate("#/zones/soon.test./dnssec")
		p.click("DS record is published")
		require.False(p, p.enterSubmits(later, false))

		p.waitForText("Older keys are then removed from the zone")
		p.clickSelector("dialog button.danger:enabled")
		p.waitForText("assumed by an import, but not checked")
		p.screenshot("secure")
	})

	p.then("key rollover", func() {
		keys := eval[int](p, `document.querySelectorAll('.signing tbody tr').length`)
		p.click("Roll over keys")
		require.False(p, p.enterSubmits(later, false), "Enter has confirmed a rollover")

		p.waitForText("so the zone always validates")
		p.clickSelector("dialog button.danger:enabled")
		p.wait(fmt.Sprintf(`document.querySelectorAll('.signing tbody tr').length > %d`, keys))
		p.screenshot("rolling")
		p.emulate("dark", 390, 1800)
		p.screenshot("rolling-phone")
	})

	p.wantNoErrors()
}
