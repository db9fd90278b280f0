package browser_test

import (
	"fmt"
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
		p.click("I have saved it")
		p.waitForText("May change records: _acme-challenge.www.zone.test (TXT)")
	})

	p.step("a colleague gets a link", "#/access", func() {
		p.click("Connect a client")
		p.selectOption("dialog [name=client]", "colleague")
		p.typeInto("dialog [name=names]", "zone.test")
		p.typeInto("dialog [name=credential]", "bob\n")
		p.waitForText("Link for bob")
		p.waitForText("SSH tunnel")
		p.click("I have saved it")
	})

	p.step("a missing command is named, and a label is relative to the zone", "#/zones/zone.test.", func() {
		p.click("Connect")
		p.selectOption("dialog [name=client]", "router")
		p.typeInto("dialog [name=names]", "home\n")
		p.waitForText("eider https enable")

		p.selectOption("dialog [name=client]", "lego")
		p.typeInto("dialog [name=names]", "home\n")
		p.waitForText("lego-home-zone-test")
		p.click("I have saved it")
	})

	p.step("an edit keeps the other options of a rule", "#/access", func() {
		p.waitForText("no permissions")
		p.waitForTexts(`[aria-label="TSIG keys"] tbody th`, "certbot-www-zone-test", "dhcp", "lego-home-zone-test", "spare")
		p.wantNoText("hmac-sha256")
		p.inspect("access-rules")

		p.click("Edit rule 1")
		p.typeInto("dialog [name=types]", "AAAA\n")
		p.waitForText("all names (AAAA)")
		for _, option := range []string{"--zone '*", "update,transfer", "--tls", "--own", "--expires 8d"} {
			p.wantOutput(c, "acl list", option, true)
		}
	})

	p.step("a client is disconnected", "#/access", func() {
		p.wait(`[...document.querySelectorAll('.credentials tbody tr')].every((row) =>
			[...row.querySelectorAll('button')].filter((b) => b.checkVisibility()).length === 1)`)

		p.clickSelector(`[aria-label^="Actions for lego-home-zone-test"]`)
		p.inspect("access-menu")
		p.clickSelector(`:popover-open [title^="Disconnect lego-home-zone-test"]`)
		p.waitForText("The records of the client remain")
		p.inspect("disconnect")

		p.clickSelector("dialog button.danger:enabled")
		p.wait(`!document.querySelector('[title^="Disconnect lego-home-zone-test"]')`)
		p.wantOutput(c, "acl list", "lego-home-zone-test", false)
	})

	p.step("a secondary gets all zones, in several batches", "#/access", func() {
		load := []string{"zone", "load"}
		file := writeFile(t, c, "small.zone", smallZone)
		for i := range 401 {
			load = append(load, fmt.Sprintf("z%d.test=%s", i, file))
		}
		runEider(p.T, c, load...)
		runEider(p.T, c, "zone", "set", "z0.test", "feed=off")
		runEider(p.T, c, "config", "set", "query_acl.deny=192.0.2.0/24")

		p.click("Connect a client")
		p.selectOption("dialog [name=client]", "knot")
		p.clickSelector("dialog [name=allZones]")
		p.typeInto("dialog [name=address]", "127.0.0.1@1\n")
		p.waitForText("Connect anyway")
		p.inspect("connect-all-zones")

		p.clickSelector("dialog [name=force]")
		p.click("Connect")
		p.waitForText("Added 401 zones to the catalog all-zones.invalid")
		p.waitForText("Left out (feed=off): z0.test.")
		p.inspect("connect-all-zones-text")
		p.click("I have saved it")
		p.waitForText("all-zones.invalid and its members")
	})

	for i := range 8 { // only long lists have a search
		runEider(t, c, "key", "add", fmt.Sprint("spare", i))
	}

	p.step("the search for a zone finds the rules for all zones and for members", "#/access", func() {
		p.typeInto(".search input", "z17.test")
		p.wait(`document.querySelectorAll('.rule').length === 2 && !document.body.innerText.includes('spare')`)
		p.waitForText("; in all zones")
		p.waitForText("all-zones.invalid and its members")

		p.typeInto(".search input", "spare7")
		p.waitForTexts(".credentials tbody th", "spare7")
	})

	p.wantNoErrors("422")
}
