package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/eider-dns/eider/cmd/eidertest"
)

const zoneHead = "$TTL 300\n@ SOA ns1.zone.test. host 1 3600 900 1209600 300\n@ NS ns1.zone.test.\n"

// waitForTexts waits until the elements of a selector have exactly these texts, up to their first space.
func (p *browserPage) waitForTexts(selector string, want ...string) {
	p.Helper()
	p.wait(fmt.Sprintf(`[...document.querySelectorAll(%q)].map((e) => e.innerText.split(' ')[0]).join() === %q`,
		selector, strings.Join(want, ",")))
}

// Names and text are found, shown and sorted as people read them.
func TestLongReadableText(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	loadZone(t, c, "xn--mller-kva.example", zoneHead+"xn--caf-dma A 192.0.2.5\nshop CNAME xn--caf-dma\noff A 192.0.2.66\n")
	loadZone(t, c, "2.0.192.in-addr.arpa", zoneHead+"100 PTR c.zone.test.\n20 PTR b.zone.test.\n3 PTR a.zone.test.\n")
	for _, name := range []string{"10.0.192.in-addr.arpa", "mz.com", "b.org"} {
		loadZone(t, c, name, zoneHead)
	}

	runEider(t, c, "record", "add", "xn--bro-hoa.xn--mller-kva.example", "TXT", `"K\195\182ln"`)
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home = "#/zones/müller.example."

	wantFound := func(table, search string, names ...string) {
		p.Helper()
		p.typeInto(".search input", search)
		p.waitForTexts(table+" tbody th", names...)
	}

	p.step("the search of a zone", home, func() {
		p.click("Edit off A")
		p.click("Disable")
		p.click("Disable")
		p.wait(`document.querySelector('tr.disabled') && !document.querySelector('dialog')`)

		wantFound(".records", "Café", "shop", "café")
		wantFound(".records", "köln", "büro")
		wantFound(".records", "shop.müller.example.", "shop")
		wantFound(".records", "192.0.2.66", "off")
		wantFound(".records", "shop.xn--mller-kva.example.", "shop")
		wantFound(".records", "müller.example.", "@", "@", "shop")
	})

	p.step("the search of all zones", "#/zones", func() {
		wantFound(".found", "Café", "shop.müller.example", "café.müller.example")
		wantFound(".found", "Köln", "büro.müller.example")
		wantFound(".found", "shop.müller.example.", "shop.müller.example")
		wantFound(".found", "192.0.2.66", "off.müller.example")

		p.wait(`document.querySelector('.found .badge.off') && !document.querySelector('.found tbody input')`)
		p.inspect("search-disabled")
	})

	p.step("the history", home+"/history", func() {
		p.click("büro TXT")
		p.waitForText(`"Köln"`)
	})

	p.step("the text editor", home, func() {
		p.wait(`document.querySelector('tr.disabled')`)
		p.click("Edit as text")
		p.wait(`((text) => text?.includes('"Köln"') && !text.includes('192.0.2.66'))(document.querySelector('dialog textarea')?.value)`)
	})

	p.step("Lookup of an address", "#/lookup", func() {
		p.typeInto("[name=name]", "192.0.2.20\n")
		p.waitForText("20.2.0.192.in-addr.arpa PTR")
		p.waitForText("b.zone.test.")
		p.inspect("lookup-address")

		p.typeInto("[name=name]", "café.müller.example\n")
		p.waitForText("192.0.2.5")
	})

	p.step("the order of zones and PTR records", "#/zones", func() {
		p.waitForTexts(".zones tbody th", "b.org", "müller.example", "mz.com", "zone.test",
			"2.0.192.in-addr.arpa", "10.0.192.in-addr.arpa")
		p.click("2.0.192.in-addr.arpa")
		p.waitForTexts(".records tbody th", "@", "@", "3", "20", "100")
	})

	p.wantNoErrors()
}

// The table of records stays compact, and works with the keyboard and the search of the browser.
func TestLongCompactTable(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	loadZone(t, c, "many.test", hostsZone(400))
	part := strings.Repeat("MIIBIjANBgkqhkiG9w0BAQ", 10)
	runEider(t, c, "record", "add", "mail._domainkey.zone.test", "TXT", `"v=DKIM1; k=rsa; p=`+part+`" "`+part+`"`)
	runEider(t, c, "record", "add", "www.zone.test", "A", "192.0.2.81")
	runEider(t, c, "record", "add", "laptop.zone.test", "A", "192.0.2.7", "--owner", "dhcp")

	p := openSignedIn(t, b, c.Nodes[0], token)
	p.emulate("light", 1280, 860)
	const home = "#/zones/zone.test."

	p.step("a disabled record keeps its place", home, func() {
		p.click("Edit www A 192.0.2.81")
		p.click("Disable")
		p.click("Disable")
		p.wait(`document.querySelector('tr.disabled')?.previousElementSibling.innerText.includes('192.0.2.80')`)
		p.wait(`!document.querySelector('dialog') && !document.querySelector('[data-edit$="192.0.2.81"]')`)
		p.inspect("records")

		p.clickSelector(".records thead input")
		p.waitForText("6 selected") // neither the SOA nor the disabled record
	})

	p.step("long data takes two lines", home, func() {
		const lines = `document.querySelector('.long span')?.offsetHeight / 24`
		p.wait(lines + " === 2")
		p.click("Show all")
		p.wait(lines + " > 4")
	})

	p.step("an empty Owner column is hidden", home, func() {
		p.wait(`document.querySelector('th.owner')`)
		p.typeInto(".search input", "www")
		p.wait(`!document.querySelector('.owner')`)
	})

	p.step("the arrow keys move between rows", "#/zones/many.test.", func() {
		p.waitForText("403 records")
		p.wait(`window.find('host-0399') && getComputedStyle(document.querySelector('[data-edit]')).opacity === '1'`)

		eval[any](p, `document.querySelector('[aria-label^="Edit host-0002"]').focus()`)
		p.run(chromedp.KeyEvent(kb.ArrowDown + kb.ArrowDown + kb.ArrowUp))
		p.wait(`document.activeElement.ariaLabel.startsWith('Edit host-0003')`)
		p.run(chromedp.KeyEvent("\r"))
		p.waitForValue("[name=name]", "host-0003")
	})

	p.wantNoErrors()
}
