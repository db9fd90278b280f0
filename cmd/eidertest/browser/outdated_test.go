package browser_test

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// No commit does more than its review, its preview or its form showed.
func TestLongOutdatedReviews(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startCluster(t)
	p := openTab(t, b, c.Nodes[0], invite(t, c, "bob", "admin")) // tokens cannot override
	p.acceptInvite()
	const home, outdated = "#/zones/zone.test.", "has changed in the meantime"
	run := func(args ...string) string { return runEider(p.T, c, args...) }

	p.step("a pool replaces only the addresses of the review", home+"/pools", func() {
		run("record", "add", "ps.zone.test", "A", "192.0.2.50")
		p.click("Add pool")
		p.typeInto("dialog [name=name]", "ps")
		p.selectOption("[name=kind]", "")
		p.typeInto("dialog [name=address]", "192.0.2.7\n")
		p.waitForText("ready to commit")

		run("record", "add", "ps.zone.test", "A", "192.0.2.51")
		p.click("Commit to")
		p.waitForText(outdated)
		p.waitForText("192.0.2.51 is removed")

		eval[any](p, `{
			const realFetch = window.fetch;
			window.fetch = async (path, init) => {
				if (init.headers?.['Idempotency-Key'] && !window.sendCommit) await new Promise((resolve) => (window.sendCommit = resolve));
				return realFetch(path, init);
			};
		} null`)

		p.click("Commit to")
		p.wait(`window.sendCommit`) // after the last dry run
		run("record", "add", "ps.zone.test", "A", "192.0.2.52")
		eval[any](p, `void sendCommit()`)
		p.waitForText("192.0.2.52 is removed")
		p.waitServed(c.Nodes, "ps.zone.test.", "192.0.2.50", "192.0.2.51", "192.0.2.52")

		p.commit()
		p.waitServed(c.Nodes, "ps.zone.test.", "192.0.2.7")
	})

	run("acl", "add", "--zone", "other.test", "--prefix", "10.1.0.0/16", "--allow", "transfer")
	p.step("a removal covers only the rule of its row", "#/access", func() {
		p.click("Remove rule 1 of 10.1.0.0/16")
		p.wait(`document.querySelector('dialog #commit') && !document.querySelector('dialog p.checked')`)

		run("acl", "remove", "1")
		run("acl", "add", "--zone", "other.test", "--prefix", "10.2.0.0/16", "--allow", "query")
		eval[any](p, `void document.querySelector('dialog #commit').requestSubmit()`)
		p.waitForText("differs from the expected rule")
		p.click("Cancel")
	})

	p.step("an override covers only the guards of the review", home, func() {
		run("record", "add", "g.zone.test", "A", "192.0.2.60")
		run("record", "add", "c.zone.test", "A", "192.0.2.61")
		run("zone", "set", "zone.test", "guard=g A")

		p.click("Remove g A")
		p.click("Remove c A")
		p.click("Review")
		p.click("Override the guard")
		p.waitForText("ready to commit")

		run("zone", "set", "zone.test", "guard=g A, c A")
		p.click("Commit to")
		p.waitForText(outdated)
		p.waitServed(c.Nodes, "c.zone.test.", "192.0.2.61")

		p.click("Override the guard")
		p.commit()
		p.waitServed(c.Nodes, "c.zone.test.")
		run("zone", "set", "zone.test", "guard=")
	})

	p.step("an action without a preview overrides only the guards that it named", home, func() {
		run("zone", "set", "zone.test", "guard=www A")
		p.click("Edit www A")
		p.click("Disable")
		p.click("Override the guard")
		p.wait(`document.querySelector('#commit button:last-child:enabled')`)

		run("zone", "set", "zone.test", "guard=www A|AAAA")
		p.click("Disable")
		p.waitForText(outdated)
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")

		p.click("Override the guard")
		p.click("Disable")
		p.waitServed(c.Nodes, "www.zone.test.")
		run("zone", "set", "zone.test", "guard=")
	})

	p.step("settings of another user are a conflict", home+"/settings", func() {
		p.typeInto("[name=removals]", "30")
		p.typeInto("[name=count]", "100")
		run("zone", "set", "zone.test", "guard=ns1 A", "journal=bytes:5M")
		p.click("Save settings")
		p.waitForText("Someone else changed this setting to: ns1 A")
		p.waitForValue("[name=removals]", "30")
		p.inspect("settings-conflict")

		p.click("Save settings")
		p.waitForText("Saved.")
		shown := strings.Join(strings.Fields(run("zone", "show", "zone.test")), " ")
		assert.Contains(p, shown, "ns1 A, removals<30%")
		assert.Contains(p, shown, "count:100,bytes:5M")
	})

	p.step("an import replaces only the zone of its preview", "#/zones", func() {
		p.importFromZones()
		p.typeInto("dialog [name=name]", "late.test")
		p.typeInto("dialog textarea", "@ SOA ns1 h 1 2h 15m 2w 5m\n@ NS ns1\nns1 A 192.0.2.1\n")
		p.click("Preview")
		p.waitForText("added")
		run("zone", "create", "late.test")

		for _, address := range []string{"192.0.2.70", "192.0.2.71"} {
			run("record", "set", "kept.late.test", "A", address)
			p.clickSelector("#commit button:last-child:enabled")
			p.waitForText(address)
			p.waitForText(outdated)
			p.waitServed(c.Nodes, "kept.late.test.", address)
		}

		p.clickSelector("#commit button:last-child:enabled")
		p.waitServed(c.Nodes, "kept.late.test.")
	})

	p.wantNoErrors("409", "412")
}

// Forms ask before Esc, Disable or a reload discards their input.
func TestLongFormsAskBeforeDiscarding(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home = "#/zones/zone.test."
	const asksOnReload = `!dispatchEvent(new Event('beforeunload', { cancelable: true }))`

	keep := func(selector, value string) {
		p.Helper()
		p.click("Keep editing")
		p.waitForValue(selector, value)
		p.wait(asksOnReload)
	}

	p.step("a pool", home+"/pools", func() {
		p.click("Add pool")
		p.wait(`document.querySelector('dialog') && !` + asksOnReload)
		p.run(chromedp.KeyEvent(kb.Escape))
		p.wait(noDialog)

		p.click("Add pool")
		p.typeInto("dialog [name=address]", "192.0.2.7"+kb.Escape)
		keep("dialog [name=address]", "192.0.2.7")
	})

	p.step("a record for several zones", "#/zones", func() {
		p.clickSelector(".zones thead input")
		p.click("Add record")
		p.typeInto("dialog input", "a TXT b"+kb.Escape)
		keep("dialog input", "a TXT b")
	})

	p.step("new data of a record that is to be disabled", home, func() {
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.81")
		p.click("Disable")
		keep("[name=data]", "192.0.2.81")
	})

	runEider(t, c, "record", "set", "gap.zone.test", "TXT", `"two  spaces"`)
	p.step("a note in the text editor, on a phone", home, func() {
		p.emulate("light", 390, 800)
		p.waitForText("two  spaces")
		p.clickSelector(".top .more")
		p.waitUncovered(".tools .text")
		p.wait(`document.documentElement.scrollWidth <= 390`)
		p.screenshot("records-phone")

		p.click("Edit as text")
		p.wait(`document.querySelector('dialog textarea')`)
		p.typeInto("dialog textarea",
			strings.Replace(eval[string](p, `document.querySelector('dialog textarea').value`), ".80", ".80 ; a", 1))
		p.click("Stage changes")
		p.waitForText("which is not saved")
		p.click("Stage changes")
		p.wait(noDialog)
	})

	p.wantNoErrors()
}
