package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// waitForColumn waits until the first cells of a column of the records table have these texts.
func (p *browserPage) waitForColumn(selector string, want ...string) {
	p.Helper()
	p.wait(fmt.Sprintf(`[...document.querySelectorAll('.records tbody %s')].slice(0, %d).map((e) => e.innerText).join() === %q`,
		selector, len(want), strings.Join(want, ",")))
}

// The records table: saving, sorting, selecting, disabling and cloning.
func TestLongRecordsTable(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	loadZone(t, c, "many.test", hostsZone(600))
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.emulate("light", 1280, 860)
	const home = "#/zones/zone.test."

	p.step("Save commits a single edit", home, func() {
		p.click("Add record")
		p.typeInto("[name=name]", "new")
		p.typeInto("[name=data]", "192.0.2.9")
		p.click("Save")
		p.waitForText("1 change committed to zone.test")
		p.waitServed(c.Nodes, "new.zone.test.", "192.0.2.9")
	})

	p.then("Ctrl+Enter saves too", func() {
		p.click("Edit new A")
		p.typeInto("[name=data]", "192.0.2.10")
		p.run(chromedp.KeyEvent("\r", chromedp.KeyModifiers(chromedp.ModifierCtrl)))
		p.waitServed(c.Nodes, "new.zone.test.", "192.0.2.10")
		p.wait(noDialog)
	})

	p.step("Save opens the review for a warning", home, func() {
		p.click("Add record")
		p.selectOption("[name=type]", "MX")
		p.typeInto("[name=data0]", "10 nowhere")
		p.click("Save")
		p.waitForText("1 warning")
		assert.Empty(p, c.Nodes[0].Data("zone.test.", dns.TypeMX))

		p.click("Close")
		p.click("Edit www A") // further edits are staged
		p.wait(`document.querySelector('.fields .primary').textContent.startsWith('Stage edit')`)
	})

	p.step("Save opens the review for a conflict", home, func() {
		p.click("Edit new A")
		runEider(p.T, c, "record", "set", "new.zone.test", "A", "192.0.2.11")
		p.typeInto("[name=data]", "192.0.2.9")
		p.click("Save")
		p.click("Use yours")
		p.waitServed(c.Nodes, "new.zone.test.", "192.0.2.9")
	})

	p.step("columns are sortable", home, func() {
		p.waitForColumn("th", "@", "@", "evil", "new", "ns1", "www")
		p.click("Sort by Name")
		p.waitForColumn("th", "www", "ns1")

		p.click("Sort by Type")
		p.waitForColumn(".type", "A", "A", "A", "NS", "SOA", "TXT")

		p.selectOption(".filter select", "A")
		p.click("Sort by Data")
		p.waitForColumn(".data", "192.0.2.1", "192.0.2.9", "192.0.2.80")
		p.click("Sort by Data")
		p.waitForColumn(".data", "192.0.2.80", "192.0.2.9", "192.0.2.1")
	})

	p.step("the header sticks and Shift selects a range", "#/zones/many.test.", func() {
		p.waitForText("603 records")
		p.clickSelector(`[aria-label^="Select host-0002"]`)
		p.wait(`(() => {
			scrollTo(0, 1e6); // the end moves while the heights of rows are measured
			const last = document.querySelector('[aria-label^="Select host-0599"]');
			return last?.dispatchEvent(new MouseEvent('click', { shiftKey: true, bubbles: true }));
		})()`)

		p.waitForText("598 selected")
		p.click("Clear selection")
		for _, selector := range []string{".zone-name", ".search input", ".sort"} {
			p.waitUncovered(selector)
		}
	})

	p.step("a record is disabled and enabled", home, func() {
		disable := func() {
			p.click("Edit www A")
			p.click("Disable")
			p.click("Disable")
			p.waitServed(c.Nodes, "www.zone.test.")
			p.wait(`document.querySelector('.records tr.disabled') && !document.querySelector('[data-edit^="www."]')`)
		}

		disable()
		p.click("Enable")
		p.click("Enable")
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")
		p.wait(`!document.querySelector('.disabled')`)

		disable()
		p.click("Delete www A")
		p.click("Delete")
		p.wait(`!document.querySelector('.disabled, dialog')`)
	})

	runEider(t, c, "view", "set", "office", "10.0.0.0/8")
	for _, record := range []string{
		"www.zone.test A 192.0.2.80", "shop.zone.test CNAME www.zone.test.", "other.zone.test CNAME ozone.test.",
		"www.zone.test@office A 10.0.0.1", "pool.zone.test POOL 192.0.2.10",
	} {
		runEider(t, c, append([]string{"record", "set"}, strings.Fields(record)...)...)
	}

	runEider(t, c, "zone", "set", "zone.test", "dnssec=on")
	p.step("a clone replaces no zone", home, func() {
		p.click("Clone zone")
		p.typeInto("dialog [name=name]", "many.test\n")
		p.waitForText("many.test. already exists")

		p.click("Back")
		p.typeInto("dialog [name=name]", "copy.test\n")
		p.waitForText("records added")
		runEider(p.T, c, "zone", "create", "copy.test")
		p.click("Create zone")
		p.waitForText("copy.test. already exists") // a zone created after the preview is not replaced
	})

	p.then("a clone has the records with its own name, but no keys", func() {
		runEider(p.T, c, "zone", "delete", "copy.test")
		runEider(p.T, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.0/8", "--allow", "query")
		p.click("Back")
		p.typeInto("dialog [name=name]", "copy.test\n")
		p.waitForText("records added")
		p.click("Create zone")
		p.wait(`document.title.startsWith('copy.test')`)
		dump := strings.Join(strings.Fields(runEider(p.T, c, "zone", "dump", "copy.test")), " ")

		for _, want := range []string{"NS ns1.zone.test.", "CNAME www.copy.test.", "CNAME ozone.test.", "10.0.0.1", "POOL 192.0.2.10"} {
			assert.Contains(p, dump, want)
		}
		assert.NotContains(p, dump, "DNSKEY")
		assert.Contains(p, runEider(p.T, c, "acl", "list"), "--zone copy.test. --prefix 127.0.0.0/8 --allow query")
	})

	p.wantNoErrors("404", "409", "412")

	link := invite(t, c, "carol", "rules")
	runEider(t, c, "acl", "add", "--zone", "zone.test", "--user", "carol", "--allow", "update", "--name", "www.zone.test", "--type", "A")
	carol := openTab(t, b, c.Nodes[0], link)
	carol.acceptInvite()

	carol.step("a restricted user's records come first", home, func() {
		carol.waitForColumn("th", "www", "@")
		carol.clickSelector("[name=own]")
		carol.wait(`document.querySelector('.count').textContent === '1 record'`)
		carol.wantNoErrors()
	})
}
