package browser_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const safeguardsZone = zone + `@ MX 10 mail
mail A 192.0.2.25
app A 192.0.2.10
app A 192.0.2.101
six AAAA 2001:db8::1
six AAAA 2001:db8::1:5
spf TXT "v=spf1 ip6:2001:0DB8::1 ip6:2001:db8::1:5 -all"
*.lab A 192.0.2.30
lab A 192.0.2.31
selector-2026._domainkey.newsletter-system.marketingdepartment TXT long
`

// The page changes only what the user means, and asks before a change has other consequences.
func TestLongSafeguards(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c := startSingleNode(t)
	loadZone(t, c, "zone.test", safeguardsZone)
	token := regexp.MustCompile(`eider_\S+`).FindString(runEider(t, c, "token", "add", "alice", "--role", "admin"))
	p := openSignedIn(t, b, c.Nodes[0], token)

	checkAddresses(p, c)
	checkEditor(p, c)
	checkZonePreviews(p, c)
	checkAccessPreviews(p, c)

	p.step("the server decides what a user may change", "#/zones/zone.test.", func() {
		p.click("Edit *.lab A")
		p.click("Grant access")
		p.typeInto("dialog [name=name]", "carol\n")
		p.waitForText("Link for carol")

		carol := openTab(p.T, b, c.Nodes[0], eval[string](p, `document.querySelector('dialog pre').innerText`))
		carol.acceptInvite()
		carol.waitForText("*.lab.zone.test (A)")
		carol.navigate("#/zones/zone.test.")
		carol.wait(`document.querySelectorAll('[data-edit]').length === 1`)

		carol.click("Edit *.lab A")
		carol.typeInto("[name=data]", "192.0.2.32")
		carol.save()
		carol.waitServed(c.Nodes, "any.lab.zone.test.", "192.0.2.32")
		carol.wantNoErrors()
	})

	p.wantNoErrors("409", "412", "422")
}

// confirmWarning waits for a warning in a preview, and applies the action.
func (p *browserPage) confirmWarning(text string) {
	p.Helper()
	p.waitForWarning(text)
	p.submitDialog()
}

func (p *browserPage) waitForWarning(text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`document.querySelector('dialog details.notice')?.innerText.includes(%q)`, text))
}

// wantOutput checks whether the output of a command contains a text.
func (p *browserPage) wantOutput(c *eidertest.Cluster, command, text string, want bool) {
	p.Helper()
	out := runEider(p.T, c, strings.Fields(command)...)
	if want {
		assert.Contains(p, out, text, "eider %s", command)
	} else {
		assert.NotContains(p, out, text, "eider %s", command)
	}
}

func checkAddresses(p *browserPage, c *eidertest.Cluster) {
	p.step("the search finds whole addresses", "#/zones/zone.test.", func() {
		p.typeInto(".search input", "192.0.2.10")
		p.waitForTexts(".records td.data", "192.0.2.10")
		p.clickSelector(".records thead input")
		p.clickSelector(".bulk .danger")
		p.commit()
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.101")
	})

	p.step("an address is replaced in any notation", "#/zones?2001:db8:0::1", func() {
		p.waitForText("2 in 1 zone")
		p.clickSelector(".found thead input")
		p.typeInto("[name=to]", "2001:db8::2\n")
		p.commit()
		p.wantShown(c, "six.zone.test", "2001:db8::2", "2001:db8::1:5")
		p.wantShown(c, "spf.zone.test", "ip6:2001:db8::2 ip6:2001:db8::1:5")

		p.navigate("#/history")
		p.waitForText("six AAAA 2001:db8::1 → 2001:db8::2")
		p.waitForText("removed app A 192.0.2.10")
	})
}

func checkEditor(p *browserPage, c *eidertest.Cluster) {
	const home = "#/zones/zone.test."
	p.step("names wrap between labels", home, func() {
		p.waitForText("marketingdepartment")
		p.wait(`[...document.querySelectorAll('.records tbody th')].flatMap((th) => [...th.childNodes]).every((label) => {
			const range = new Range();
			range.selectNodeContents(label);
			return range.getClientRects().length <= 1;
		})`)

		p.screenshot("long-names")
	})

	p.step("a renamed record keeps its comment", home, func() {
		p.click("Edit www A")
		p.typeInto("[name=comments]", "front door")
		p.save()

		p.click("Edit www A")
		p.typeInto(".fields [name=name]", "web")
		p.click("Save")
		p.waitForText("2 changes committed")
		p.wantShown(c, "web.zone.test", "front door")
	})

	p.step("a form waits for the fields of its type", "#/nodes", func() {
		eval[any](p, `{
			const realFetch = window.fetch;
			window.fetch = async (path, init) => {
				if (String(path).endsWith('/types')) await new Promise((resolve) => (window.sendTypes = resolve));
				return realFetch(path, init);
			};
		} null`)

		p.navigate(home)
		p.click("Edit @ SOA")
		eval[any](p, `void sendTypes()`)
		p.wait(`document.querySelector('[name=data3]')`)
	})

	p.step("a new serial is no conflict", home, func() {
		p.click("Edit @ SOA")
		p.typeInto("[name=data3]", "7777")
		runEider(p.T, c, "record", "add", "later.zone.test", "A", "192.0.2.44")
		p.waitForText("192.0.2.44")
		p.wantNoText("Someone else")
		p.save()
		p.wantShown(c, "zone.test", " 7777 ")
	})

	p.then("another change of the SOA record is a conflict", func() {
		p.click("Edit @ SOA")
		p.typeInto("[name=data3]", "8888\n")
		p.click("Review")
		p.waitForText("ready to commit")
		runEider(p.T, c, "record", "set", "zone.test", "SOA", "ns1.zone.test. other.zone.test. 900 7777 900 1209600 300")
		p.click("Commit to")
		p.click("Keep theirs")
	})

	p.step("Esc keeps pasted text", home, func() {
		const text = "new 60 A 192.0.2.5"
		escapeTwice := func() {
			p.run(chromedp.KeyEvent(kb.Escape))
			p.waitForText("Discard what you typed?")
			p.run(chromedp.KeyEvent(kb.Escape))
			p.waitForNoText("Discard what you typed?")
		}

		p.click("Import")
		p.typeInto("dialog textarea", text)
		escapeTwice()
		escapeTwice()

		p.click("Preview")
		p.waitForText("Import into zone.test")
		escapeTwice()
		p.click("Back")
		p.waitForValue("dialog textarea", text)
		p.click("Close")
		p.click("Discard")
	})

	p.step("disabling the address of a mail server warns", home, func() {
		p.click("Edit mail A")
		p.click("Disable")
		p.waitForWarning("mail.zone.test., which has no A or AAAA")
		p.screenshot("disable-mail")
	})
}

func checkZonePreviews(p *browserPage, c *eidertest.Cluster) {
	runEider(p.T, c, "key", "add", "transfer-key")
	p.step("New zone takes a key", "#/zones", func() {
		p.click("New zone")
		p.typeInto("dialog [name=name]", "https://example.net/\n")
		p.wait(`document.querySelector('dialog [name=name][aria-invalid]')`)

		p.clickSelector("dialog [value=secondary]")
		p.typeInto("dialog [name=name]", "secondary.test")
		p.typeInto("dialog [name=primaries]", "127.0.0.1@1")
		p.selectOption("dialog [name=key]", "transfer-key")
		p.screenshot("new-secondary")
		p.click("Create zone")
		p.waitForText("This is a secondary zone")
		p.wantOutput(c, "zone show secondary.test", "127.0.0.1@1%transfer-key", true)
	})

	p.step("a problem links to its fix", "#/overview", func() {
		p.click("secondary.test lacks a transfer")
		p.waitForText("Check Primaries in the settings")
		p.wantNoText("eider zone refresh")
		p.screenshot("problem")
		p.click("Open settings")
		p.wait(`document.querySelector('[data-setting=primaries] select')?.selectedOptions[0].text === 'transfer-key'`)
	})

	p.step("a primary replaces records only after a question", "#/zones/zone.test./settings", func() {
		p.clickSelector("[data-setting=primaries] button")
		p.typeInto("[data-setting=primaries] [name=address]", "127.0.0.1")
		p.typeInto("[data-setting=primaries] [name=port]", "1\n")
		p.waitForWarning("replace")
		p.inspect("primary-warning")
		p.wantOutput(c, "zone show zone.test", "127.0.0.1@1", false)
		p.click("Back")
		p.click("Cancel")
	})
}

func checkAccessPreviews(p *browserPage, c *eidertest.Cluster) {
	p.step("a rule that closes a zone is previewed", "#/access", func() {
		p.click("Add rule")
		p.selectOption("dialog [name=who]", "any")
		p.typeInto("dialog [name=prefixes]", "192.0.2.77")
		p.selectOption("dialog [name=allow]", "query")
		p.typeInto("dialog [name=zone]", "zon")
		p.wait(`document.querySelector('dialog [name=zone]').list.options[0]?.value === 'zone.test'`)
		p.typeInto("dialog [name=zone]", "zone.test\n")
		p.waitForWarning("zone.test")
		p.wantOutput(c, "acl list", "192.0.2.77", false)

		p.submitDialog()
		p.waitForText("192.0.2.77/32")
		p.wait(noDialog)
	})

	p.then("Lookup leads to that rule", func() {
		p.navigate("#/lookup")
		p.typeInto("[name=from]", "198.51.100.1")
		p.typeInto("[name=name]", "ns1.zone.test\n")
		p.waitForText("Access rule 1 restricts")
		p.screenshot("lookup-refused")

		p.click("Open access page")
		p.click("Remove rule 1 of 192.0.2.77")
		p.click("Widen access anyway")
		p.submitDialog()
		p.wait(noDialog)
	})

	p.then("the history shows its removal", func() {
		p.navigate("#/history")
		p.openEntry(1, "removed the permission of")
		p.wait(`document.querySelector('.entry[open] .minus')?.textContent.includes('192.0.2.77')`)
		p.inspect("timeline")
	})

	runEider(p.T, c, "token", "add", "robot", "--role", "read")
	p.step("a token is rotated", "#/access", func() {
		p.click("Rotate the token robot")
		p.click("Rotate token")
		p.wait(`document.querySelector('dialog pre')?.innerText.startsWith('eider_')`)
		p.click("I have saved it")
		p.waitForText("The old secret is valid until")
		p.screenshot("rotated")
	})
}
