package browser_test

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// save clicks Save and waits for the commit.
func (p *browserPage) save() {
	p.Helper()
	p.click("Save")
	p.waitForText("committed to")
}

// removeRecord commits the removal of a record.
func (p *browserPage) removeRecord(label string) {
	p.Helper()
	p.click("Remove " + label)
	p.click("Review")
	p.commit()
}

// waitForNoText waits until the page no longer contains a text.
func (p *browserPage) waitForNoText(text string) {
	p.Helper()
	p.wait("!document.body.innerText.includes(`" + text + "`)")
}

// The selection and the open form stay with their record while another user changes the RRset.
func TestLongRowsKeepTheirRecords(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	other := openSignedIn(t, b, c.Nodes[1], token)
	const home = "#/zones/zone.test."
	other.open(home)
	reset := func(name string) {
		runEider(t, c, "record", "set", name+".zone.test", "A", "192.0.2.11", "192.0.2.12", "192.0.2.13")
	}

	reset("ticked")
	p.step("Remove stages the ticked record", home, func() {
		other.T = p.T
		p.clickSelector(`[aria-label="Select ticked A 192.0.2.12"]`)
		other.removeRecord("ticked A 192.0.2.11")
		p.waitForNoText("192.0.2.11")
		p.clickSelector(".bulk .danger")
		p.commit()
		p.waitServed(c.Nodes, "ticked.zone.test.", "192.0.2.13")
	})

	reset("open")
	p.step("the form stays open", home, func() {
		other.T = p.T
		p.click("Edit open A 192.0.2.13")
		p.typeInto("[name=data]", "192.0.2.14")

		other.removeRecord("open A 192.0.2.11")
		p.waitForNoText("192.0.2.11")
		p.waitForText("192.0.2.12")

		other.removeRecord("open A 192.0.2.13")
		p.waitForText("Someone else has changed or removed this record")
		p.waitForValue("[name=data]", "192.0.2.14")
		p.wait(`document.activeElement.name === 'data'`)

		p.click("Save")
		p.click("Keep both")
		p.waitServed(c.Nodes, "open.zone.test.", "192.0.2.12", "192.0.2.14")
	})

	p.wantNoErrors("412")
}

// Neither a later edit nor a key loses what the user has entered.
func TestLongInputIsKept(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home = "#/zones/zone.test."

	runEider(t, c, "record", "set", "two.zone.test", "A", "192.0.2.11", "192.0.2.12")
	runEider(t, c, "record", "set", "two.zone.test", "TXT", `"v=spf1 ip4:192.0.2.11 ip4:192.0.2.12 -all"`)
	p.step("a second replacement in an RRset keeps the first", "#/zones", func() {
		for _, last := range []string{"11", "12"} {
			p.typeInto(".search input", "192.0.2."+last)
			p.wait(`document.querySelector('.found .data')?.innerText.startsWith('192.0.2.` + last + `')`)
			p.waitForText("2 in 1 zone")
			p.clickSelector(".found thead input")
			p.typeInto("[name=to]", "198.51.100."+last+"\n")
			if last == "11" {
				p.waitForText("ready to commit")
				p.click("Close")
			}
		}

		p.waitForText("3 changes staged")
		p.click("Review")
		p.waitForText("v=spf1 ip4:198.51.100.11 ip4:198.51.100.12 -all")
		p.commit()
		p.waitServed(c.Nodes, "two.zone.test.", "198.51.100.11", "198.51.100.12")
	})

	p.step("Esc and another row ask before they discard input", home, func() {
		p.click("Edit www A")
		p.run(chromedp.KeyEvent(kb.Escape))
		p.wait(`!document.querySelector('.fields, dialog')`)

		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.81"+kb.Escape)
		p.waitForText("Discard what you typed?")
		p.inspect("discard-input")
		p.click("Keep editing")

		p.click("Edit ns1 A")
		p.click("Keep editing")
		p.waitForValue("[name=data]", "192.0.2.81")

		p.click("Edit ns1 A")
		p.click("Discard")
		p.waitForValue("[name=data]", "192.0.2.1")
		p.wait(`document.activeElement.name === 'data'`)
	})

	p.step("Esc asks before it closes the text editor", home, func() {
		p.waitForText("192.0.2.80")
		p.click("Edit as text")
		p.typeInto("dialog textarea", "new A 192.0.2.5"+kb.Escape)
		p.waitForText("Discard what you typed?")
		p.click("Keep editing")
		p.waitForValue("dialog textarea", "new A 192.0.2.5")
		p.inspect("text-editor")

		p.click("Close")
		p.click("Discard")
		p.wait(noDialog)
	})

	p.step("a link and Back ask before they discard input", "#/zones", func() {
		p.click("zone.test")
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.81")

		for _, leave := range []string{"history.back()", `document.querySelector('.rail [href="#/lookup"]').click()`} {
			eval[any](p, "void "+leave)
			p.click("Keep editing")
			p.waitForValue("[name=data]", "192.0.2.81")
			p.wait(`location.hash.includes('zone.test')`)
		}

		p.navigate("#/zones")
		p.click("Discard")
		p.importFromZones()
		p.typeInto("dialog textarea", "$ORIGIN new.test.\n"+smallZone)
		p.waitForValue("dialog [name=name]", "new.test")

		p.navigate("#/lookup")
		p.click("Keep editing")
		p.waitForValue("dialog [name=name]", "new.test")
		p.inspect("import")

		p.navigate("#/lookup")
		p.click("Discard")
		p.wait(`document.querySelector('h1').innerText === 'Lookup' && !document.querySelector('dialog')`)
	})

	p.wantNoErrors()
}

// A change of the TTL or the comment by another user is a conflict, and no choice overwrites it unseen.
func TestLongConflictsCoverAttributes(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	other := openSignedIn(t, b, c.Nodes[1], token)
	const home = "#/zones/zone.test."

	otherSets := func(field, text string) {
		other.T = p.T
		other.open(home)
		other.click("Edit www A")
		other.typeInto("[name="+field+"]", text)
		other.save()
	}

	p.step("Keep theirs keeps their TTL and comment", home, func() {
		p.click("Edit www A")
		p.typeInto("[name=ttl]", "2h")
		p.typeInto("[name=comments]", "mine")
		otherSets("ttl", "1m")
		otherSets("comments", "theirs")

		p.click("Save")
		p.waitForText("Someone else changed the same records")
		p.waitForText("1m 192.0.2.80")
		p.waitForText("2h 192.0.2.80")
		p.inspect("conflict-attributes")

		p.click("Keep theirs")
		p.wait(`!document.querySelector('dialog, .tray')`)
		p.wantShown(c, "www.zone.test", "; theirs", "60 IN A 192.0.2.80")
	})

	p.step("Use yours keeps a comment that only they changed", home, func() {
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.81")
		otherSets("comments", "second")
		p.click("Save")
		p.click("Use yours")
		p.waitForText("committed to")
		p.wantShown(c, "www.zone.test", "; second", "60 IN A 192.0.2.81")
	})

	p.step("the text editor does not overwrite their TTL", home, func() {
		p.waitForText("192.0.2.81")
		p.click("Edit as text")
		otherSets("ttl", "7m")
		p.waitForText("7m")
		p.typeInto("dialog textarea", strings.Replace(eval[string](p, `document.querySelector('dialog textarea').value`), ".81", ".82", 1))

		p.click("Stage changes")
		p.click("Review")
		p.click("Use yours")
		p.commit()
		p.wantShown(c, "www.zone.test", "420 IN A 192.0.2.82")
	})

	p.wantNoErrors("412")
}
