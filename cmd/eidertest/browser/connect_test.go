package browser_test

import (
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestLongConnectAndEditRules(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	runEider(t, c, "key", "add", "spare")
	runEider(t, c, "key", "add", "dhcp")
	runEider(t, c, "acl", "add", "--zone", "*", "--key", "dhcp", "--allow", "update,transfer", "--own", "--expires", "8d", "--tls")
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.step("a client gets its text", "#/access", func() {
		p.click("Connect a client")
		p.typeInto("dialog [name=names]", "www.example.net\n")
		p.wait(`document.querySelector('dialog [name=names][aria-invalid]')`)
		p.inspect("connect")
		p.typeInto("dialog [name=names]", "www.zone.test\n")
		p.waitForText("dns_rfc2136_name = certbot-www-zone-test.")
		p.inspect("connect-text")
		p.click("Close")
		p.waitForText("May change records: _acme-challenge.www.zone.test (TXT)")
	})
	p.step("a colleague gets a link", "#/access", func() {
		p.click("Connect a client")
		p.selectOption("dialog [name=client]", "colleague")
		p.typeInto("dialog [name=names]", "zone.test")
		p.typeInto("dialog [name=credential]", "bob\n")
		p.waitForText("Link for bob")
		p.waitForText("SSH tunnel")
		p.click("Close")
	})
	p.step("a missing command is named, and a label is relative to the zone", "#/zones/zone.test.", func() {
		p.click("Connect")
		p.selectOption("dialog [name=client]", "router")
		p.typeInto("dialog [name=names]", "home\n")
		p.waitForText("eider https enable")
		p.selectOption("dialog [name=client]", "lego")
		p.typeInto("dialog [name=names]", "home\n")
		p.waitForText("lego-home-zone-test")
		p.click("Close")
	})
	p.step("an edit keeps the other options of a rule", "#/access", func() {
		p.waitForText("no permissions")
		p.inspect("access-rules")
		p.click("Edit rule 1")
		p.typeInto("dialog [name=types]", "AAAA\n")
		p.waitForText("all names (AAAA)")
		for _, option := range []string{"--zone '*", "update,transfer", "--tls", "--own", "--expires 8d"} {
			p.wantOutput(c, "acl list", option, true)
		}
	})
	p.step("a client is disconnected", "#/access", func() {
		p.clickSelector(`[aria-label^="Disconnect lego-home-zone-test"]`)
		p.waitForText("The records of the client remain")
		p.inspect("disconnect")
		p.clickSelector("dialog button.danger:enabled")
		p.wait(`!document.querySelector('[aria-label^="Disconnect lego-home-zone-test"]')`)
		p.wantOutput(c, "acl list", "lego-home-zone-test", false)
	})
	p.wantNoErrors("422")
}
