package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// paste pastes text into a field with a clipboard event.
func (p *browserPage) paste(selector, text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`document.querySelector(%q)`, selector))
	eval[any](p, fmt.Sprintf(`(() => {
		const e = document.querySelector(%q);
		e.focus();
		e.select();
		const data = new DataTransfer();
		data.setData('text', %q);
		e.dispatchEvent(new ClipboardEvent('paste', { clipboardData: data, bubbles: true, cancelable: true }));
	})()`, selector, text))
}

// waitForValue waits until a field has a value.
func (p *browserPage) waitForValue(selector, text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`document.querySelector(%q)?.value === %q`, selector, text))
}

// selectOption waits for an option of a select element and selects it.
func (p *browserPage) selectOption(selector, option string) {
	p.Helper()
	p.wait(fmt.Sprintf(`[...(document.querySelector(%q)?.options ?? [])].some((o) => o.value === %q)`, selector, option))
	eval[any](p,
		fmt.Sprintf(`(() => { const e = document.querySelector(%q); e.value = %q; `+
			`for (const name of ['input', 'change']) e.dispatchEvent(new Event(name, { bubbles: true })); })()`,
			selector, option))
}

// Common edits: pasting, canceling, discarding, and concurrent changes by another user.
func TestLongEdits(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)

	many := strings.Builder{}
	many.WriteString("$TTL 300\n@ SOA ns1 host 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n@ A 192.0.2.7\n")
	for i := range 4298 {
		fmt.Fprintf(&many, "n%d A 192.0.2.9\n", i)
	}
	loadZone(t, c, "many.test", many.String())
	p := openSignedIn(t, b, c.Nodes[0], token)

	p.then("pasted text is parsed as a zone file", func() {
		p.navigate("#/zones/zone.test.")
		p.click("Add record")
		p.paste("[name=data]", "default._domainkey\tIN\tTXT\t( \"v=DKIM1; k=rsa; \"\n\t  \"p=MIIB\" )  ; ----- DKIM key\n")
		p.waitForValue("[name=name]", "default._domainkey")
		p.waitForValue("[name=type]", "TXT")
		p.waitForValue("[name=data]", `"v=DKIM1; k=rsa; " "p=MIIB"`)

		p.paste("[name=data]", "( \"v=DKIM1; k=rsa; \"\n \"p=MIIC\" )")
		p.click("Stage")
		p.waitForText(`"v=DKIM1; k=rsa; " "p=MIIC"`)
		p.waitForText("1 change staged")
		p.discardStaged()
	})

	p.then("each RDATA field has its own input", func() {
		p.click("Add record")
		p.selectOption("[name=type]", "SRV")
		p.typeInto("[name=data0]", "10 60 99999 ") // a space moves to the next field
		p.waitForText("Expected a port from 0 to 65535")
		p.wait(`document.querySelector('[name=data2]').getAttribute('aria-invalid')`)
		p.screenshot("fields-wrong")
	})

	p.then("the data survives a switch between fields and text", func() {
		p.typeInto("[name=data2]", "5060 ns1")
		p.click("Switch to text")
		p.waitForValue("[name=data]", "10 60 5060 ns1.zone.test.")
		p.typeInto("[name=data]", "10 60 5061 ns1")
		p.click("Switch to fields")
		p.waitForValue("[name=data2]", "5061")
		p.typeInto("[name=data3]", "ns1")
		p.waitForText("Will be saved as 10 60 5061 ns1.zone.test.")
	})

	p.then("pasted data fills all fields", func() {
		p.selectOption("[name=type]", "CAA")
		p.paste("[name=data2]", `0 issuewild "letsencrypt.org"`)
		p.waitForValue("[name=data1]", "issuewild")
		p.waitForValue("[name=data2]", "letsencrypt.org")
		p.typeInto("[name=name]", "@\n")
		p.waitForText(`0 issuewild "letsencrypt.org"`)
		p.waitForText("1 change staged")
	})

	p.then("a field of the SOA record takes units", func() {
		p.click("Edit @ SOA")
		p.typeInto("[name=data6]", "x\n")
		p.waitForText("Expected the negative TTL in seconds")
		p.typeInto("[name=data6]", "10m\n")
		p.waitForText("2 changes staged")

		p.click("Review")
		p.waitForText("ready to commit")
		p.click("Close")
		p.discardStaged()
		p.wantNoErrors("422")
	})

	p.then("a comment is staged, searchable and stored", func() {
		p.click("Edit www A")
		p.typeInto("[name=comments]", "requested by <b>Ann</b>\n")
		p.waitForText("1 change staged")

		p.click("Review")
		p.waitForText("; requested by <b>Ann</b>")
		p.waitForText("ready to commit")
		p.commit()

		p.typeInto(".search input", "ANN")
		p.wait(`document.querySelectorAll('.records tbody tr[data-row]').length === 1`)
		p.typeInto(".search input", "\b")
		assert.Regexp(p, "^; requested by <b>Ann</b>\n", runEider(p.T, c, "record", "show", "www.zone.test"))
	})

	p.then("zone check warnings appear at the field", func() {
		p.click("Add record")
		p.selectOption("[name=type]", "MX")

		for data, warning := range map[string]string{
			"10 192.0.2.5":                "a name, not an address",
			"10 https://www.example.org/": "looks like a URL",
			"10 missing":                  "no address in this zone",
		} {
			p.typeInto("[name=data0]", data)
			p.waitForText(warning)
		}

		p.click("Cancel")
	})

	p.then("an open edit does not overwrite a concurrent change", func() {
		p.click("Edit www A")
		runEider(p.T, c, "record", "set", "www.zone.test", "A", "192.0.2.83")
		p.wait(`[...document.querySelectorAll('dd.mono')].some((e) => e.textContent === '2')`) // the page has the new serial
		p.typeInto("[name=data]", "192.0.2.84\n")

		p.click("Review")
		p.waitForText("Someone else changed the same records")
		p.click("Keep theirs")
		p.wait(`!document.querySelector('.tray')`)
		p.wantNoErrors("412")
	})

	p.then("a search result at the apex opens the apex", func() {
		p.navigate("#/zones")
		p.typeInto(".search input", "192.0.2.7")
		p.wait(`[...document.querySelectorAll('.found a')].find((a) => a.textContent === 'many.test')?.click() ` +
			`?? document.querySelector('.records')`)
		p.waitForText("192.0.2.7")
		p.wait(`[...document.querySelectorAll('.records tbody th')].every((e) => e.textContent === '@')`)
	})

	p.then("set the TTL of 4,298 records", func() {
		p.typeInto(".search input", "192.0.2.9")
		p.waitForText("4,298")
		p.selectAllRows(".records")
		p.typeInto(".bulk input", "10m")
		p.wait(`[...document.querySelectorAll('.bulk button')].find((b) => b.textContent === 'Set TTL' && !b.disabled)`)
		took := eval[float64](p, `(() => { const start = performance.now(); [...document.querySelectorAll('.bulk `+
			`button')].find((b) => b.textContent === 'Set TTL').click(); return performance.now() - start; })()`)
		p.waitForText("Review 4,298 changes")
		p.click("Close")
		t.Logf("4,298 TTLs staged in %.0f ms", took)
		p.discardStaged()
	})

	p.then("internationalized domain name", func() {
		p.navigate("#/zones")
		p.click("New zone")
		p.typeInto("dialog input", "münchen-süd.example")
		p.click("Create")
		p.confirmWarning("is not ready yet")
		p.wait(`document.querySelector('h1')?.textContent === 'münchen-süd.example'`)
		p.waitForText("xn--mnchen-sd-q9ah.example")
	})

	p.then("signing out discards staged changes", func() {
		p.navigate("#/zones/zone.test.")
		p.click("Remove www A")
		p.waitForText("1 change staged")

		p.click("Sign out")
		p.waitForText("The staged changes are lost")
		p.untilReloaded("[name=token]", func() { p.click("Discard") })

		p.typeInto("input[name=token]", token+"\n")
		p.wait(`document.querySelector('nav.rail') && !document.querySelector('.tray')`)
		p.wantNoErrors("401", "422") // the review splits the large change after a refused dry run
	})
}
