package browser_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// hostsZone returns a zone file with n addresses, of which the later ones have long rows.
func hostsZone(n int) string {
	text := strings.Builder{}
	text.WriteString("$TTL 300\n@ SOA ns1 host 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n")
	for i := range n {
		fmt.Fprintf(&text, "host-%04d%s A 192.0.2.9\n", i, strings.Repeat("-in-a-building", 3*i/n))
	}
	return text.String()
}

// open loads a page from scratch, without staged changes or open forms.
func (p *browserPage) open(hash string) {
	p.Helper()
	p.navigate(hash)
	eval[any](p, `void sessionStorage.clear()`)
	p.run(chromedp.Reload())
	p.wait(`document.querySelector('h1')`)
}

// step runs a subtest that starts on a freshly loaded page.
func (p *browserPage) step(name, hash string, f func()) {
	t := p.T

	t.Run(name, func(t *testing.T) {
		p.T = t
		p.open(hash)
		f()
	})

	p.T = t
}

// then runs a subtest that continues on the current page. A failure ends the test, since later
// subtests depend on this one.
func (p *browserPage) then(name string, f func()) {
	t := p.T
	passed := t.Run(name, func(t *testing.T) {
		p.T = t
		f()
	})

	p.T = t
	if !passed {
		t.FailNow()
	}
}

// waitUncovered waits until an element is in the window and nothing covers its center.
func (p *browserPage) waitUncovered(selector string) {
	p.Helper()
	p.wait(fmt.Sprintf(`((e, box = e?.getBoundingClientRect()) => e?.contains(document.elementFromPoint(box.x + box.width / 2, `+
		`box.y + box.height / 2)))(document.querySelector(%q))`,
		selector))
}

// The pages show the current state, and the result of each action where the user looks for it.
func TestLongFeedback(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	loadZone(t, c, "many.test", hostsZone(5000))
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.emulate("light", 1280, 860)
	const home = "#/zones/zone.test."

	p.step("search results follow a commit", "#/zones?www.zone", func() {
		p.clickSelector(".found tbody input")
		p.typeInto("[name=from]", "192.0.2.80")
		p.typeInto("[name=to]", "192.0.2.88\n")
		p.commit()
		p.wait(`document.querySelector('.found .data').textContent === '192.0.2.88'`)

		p.navigate(home)
		p.wait(`document.querySelector('.records') && !document.querySelector('.tray')`) // no Undo on another page
	})

	p.step("a pool shows its current addresses", home, func() {
		runEider(p.T, c, "record", "set", "pool.zone.test", "POOL", "192.0.2.10 192.0.2.11")
		p.open(home)
		p.waitForText("Currently served: 192.0.2.10 192.0.2.11")

		runEider(p.T, c, "check", "drain", "192.0.2.10")
		p.waitForText("Currently served: 192.0.2.11")
		p.wait(`document.querySelectorAll('[data-edit^="pool."]').length === 1`)
	})

	p.step("a staged record is scrolled into view", "#/zones/many.test.", func() {
		p.waitForText("5,003 records")
		p.click("Add record")
		p.typeInto("[name=name]", "host-4000")
		p.typeInto("[name=data]", "192.0.2.5\n")
		p.waitUncovered("tr.added")
	})

	p.step("underscores are visible", home, func() {
		p.click("Add record")
		picture := func(text string) []byte {
			p.typeInto("[name=name]", text)
			eval[any](p, `document.activeElement.blur()`)
			got, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
			p.check(err)
			return got
		}

		looksLikeSpace := bytes.Equal(picture("_dmarc"), picture(" dmarc"))
		assert.False(p, looksLikeSpace)
	})

	p.step("a CNAME needs a host name", home, func() {
		p.click("Add record")
		p.selectOption("[name=type]", "CNAME")
		p.typeInto("[name=name]", "link")

		for data, want := range map[string]string{
			"192.0.2.7": "not an address", "2001:db8::7": "not an address", "https://example.net/": "a URL",
		} {
			p.typeInto("[name=data]", data)
			p.waitForHint("warning", data)
			p.waitForHint("warning", want)
		}

		p.typeInto("[name=data]", "7.0/25.2.0.192.in-addr.arpa.\n") // RFC 2317
		p.waitForText("1 change staged")

		p.click("Edit as text")
		p.typeInto("dialog textarea", eval[string](p, `document.querySelector('dialog textarea').value`)+"\nx CNAME 192.0.2.7")
		p.click("Stage changes")
		p.click("Review")
		p.waitForText("1 warning")
		p.waitForText("not an address")
	})

	p.step("a record pasted into the name fills all fields", home, func() {
		p.click("Add record")
		p.paste("[name=name]", `_dmarc 600 IN TXT "v=DMARC1; p=none"`)
		p.waitForValue("[name=name]", "_dmarc")
		p.waitForValue("[name=data]", `"v=DMARC1; p=none"`)

		p.typeInto("[name=name]", "two words\n")
		p.waitForText("Expected a name without spaces")
		p.typeInto("[name=name]", "typed A 192.0.2.5\n")
		p.click("Review")
		p.commit()
		p.waitServed(c.Nodes, "typed.zone.test.", "192.0.2.5")

		eval[any](p, `document.activeElement.blur()`)
		p.wait(`!document.querySelector('.tray')`) // the result expires
	})

	p.step("a large change is split", "#/zones/many.test.?192.0.2.9", func() {
		p.waitForText("5,000 records")
		p.wait(`!document.body.innerText.includes('so far')`)
		p.clickSelector(".records thead input")
		p.typeInto(".bulk input", "10m\n")
		p.waitForText("Review 5,000 changes")
		p.waitForText("Too large for one transaction")

		runEider(p.T, c, "record", "set", "host-4999-in-a-building-in-a-building.many.test", "A", "192.0.2.10")
		p.click("Commit to")
		p.waitForText("parts were committed")
		p.click("Use yours") // the commit continues
		p.waitForText("committed to many.test")
		assert.Equal(p, 5000, strings.Count(runEider(p.T, c, "zone", "dump", "many.test"), "\t600\t"), "records with the new TTL")
	})

	p.step("Back keeps the imported file", "#/zones", func() {
		p.importFromZones()
		p.selectFile(writeFile(t, c, "bad.test.zone", "$TTL 60\n@ SOA ns1 host 1 2 3 4 5\n@ NS ns1.zone.test.\nwww A 192.0.2.700\n"))
		p.waitForValue("dialog [name=name]", "bad.test")
		p.click("Preview")
		p.waitForText("Not committed.")

		p.click("Back")
		p.wait(`document.querySelector('[type=file]')?.files[0]?.name === 'bad.test.zone'`)
		p.typeInto("dialog textarea", strings.Replace(eval[string](p, `document.querySelector('dialog textarea').value`), "700", "70", 1))
		p.click("Preview")
		p.click("Commit")
		p.waitServed(c.Nodes, "www.bad.test.", "192.0.2.70")
	})

	runEider(t, c, "zone", "create", "secondary.test", "primaries=127.0.0.1@1")
	p.step("a zone without a transfer has no records", "#/zones/secondary.test.", func() {
		p.waitForText("This is a secondary zone")
		p.wait(`!document.querySelector('.records')`)
		p.navigate("#/zones?.test")
		p.wait(`document.querySelector('.found') && !document.body.innerText.includes('so far')`)
		p.typeInto(".search input", "secondary")
		p.wait(`!document.querySelector('.found') && document.querySelector('.zones tbody td:nth-of-type(2)').innerText.startsWith('none')`)
	})

	p.step("a page that failed to load is loaded again", "#/zones", func() {
		p.waitForText("many.test")
		eval[any](p,
			`{ window.realFetch = fetch; window.fetch = async () => Response.json({ error: 'disk error' }, { status: 500 }); } null`)
		p.navigate(home)
		p.waitForText("Disk error")
		eval[any](p, `void (window.fetch = realFetch)`)
		p.click("Try again")
		p.waitForText("192.0.2.88")

		eval[any](p, `void (window.fetch = () => Promise.reject(new TypeError('no connection')))`)
		p.navigate(home + "/history")
		p.waitForText("unavailable until the node responds again")
		eval[any](p, `void (window.fetch = realFetch)`)
		p.waitForText("created or imported")
	})

	p.step("charts have a scale and failed nodes stand out", "#/", func() {
		p.wait(`document.querySelector('.plot') && ` +
			`[...document.querySelectorAll('.plot span:first-child')].every((e) => parseFloat(e.textContent) > 0)`)

		c.Nodes[2].Kill()
		p.wait(`((e) => e && getComputedStyle(e).backgroundColor === 'rgb(252, 236, 234)')(document.querySelector('tr.down th'))`)
		p.screenshot("failed-node")
	})

	p.wantNoErrors("404", "412", "413", "422")
}
