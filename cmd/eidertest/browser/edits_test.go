package browser_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// paste puts a text into a field as the clipboard does.
func (p *tab) paste(selector, text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`document.querySelector(%q)`, selector))
	value[any](p, fmt.Sprintf(`(() => {
		const e = document.querySelector(%q);
		e.focus();
		e.select();
		const data = new DataTransfer();
		data.setData('text', %q);
		e.dispatchEvent(new ClipboardEvent('paste', { clipboardData: data, bubbles: true, cancelable: true }));
	})()`, selector, text))
}

// field waits until a field holds a text.
func (p *tab) field(selector, text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`document.querySelector(%q)?.value === %q`, selector, text))
}

// choose picks an option of a list, once it is there.
func (p *tab) choose(selector, option string) {
	p.Helper()
	p.wait(fmt.Sprintf(`[...(document.querySelector(%q)?.options ?? [])].some((o) => o.value === %q)`, selector, option))
	value[any](p, fmt.Sprintf(`(() => { const e = document.querySelector(%q); e.value = %q; e.dispatchEvent(new Event('input')); e.dispatchEvent(new Event('change')); })()`, selector, option))
}

// Everyday edits: what is pasted, left, lost, and changed by somebody else.
func TestLongEdits(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, token := cluster(t)
	run := func(args ...string) {
		t.Helper()
		out, err := c.Run(append(args, "-c", c.Config)...)
		if err != nil {
			t.Fatalf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	many := strings.Builder{}
	many.WriteString("$TTL 300\n@ SOA ns1 host 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n@ A 192.0.2.7\n")
	for i := range 4298 {
		fmt.Fprintf(&many, "n%d A 192.0.2.9\n", i)
	}
	file := filepath.Join(c.Dir, "many.zone")
	must(t, os.WriteFile(file, []byte(many.String()), 0o644))
	run("zone", "load", "many.test="+file)
	p := open(t, b, c.Nodes[0], token)
	discard := func() {
		p.click("Discard")
		p.shows("The staged changes are lost")
		p.click("Discard")
		p.wait(`!document.querySelector('.tray')`)
	}

	t.Run("what is pasted is read as a zone file is", func(t *testing.T) {
		p.T = t
		p.to("#/zones/zone.test.")
		p.click("Add record")
		p.paste("[name=data]", "default._domainkey\tIN\tTXT\t( \"v=DKIM1; k=rsa; \"\n\t  \"p=MIIB\" )  ; ----- DKIM key\n")
		p.field("[name=name]", "default._domainkey")
		p.field("[name=type]", "TXT")
		p.field("[name=data]", `"v=DKIM1; k=rsa; " "p=MIIB"`)
		p.paste("[name=data]", "( \"v=DKIM1; k=rsa; \"\n \"p=MIIC\" )")
		p.field("[name=data]", `"v=DKIM1; k=rsa; " "p=MIIC"`)
		p.click("Stage")
		p.shows("1 change staged")
		discard()
	})
	t.Run("a field for each part of the data", func(t *testing.T) {
		p.T = t
		p.click("Add record")
		p.choose("[name=type]", "SRV")
		p.write("[name=data0]", "10 60 99999 ") // a space leads to the next field
		p.shows("Expected a port from 0 to 65535")
		p.wait(`document.querySelector('[name=data2]').getAttribute('aria-invalid')`)
		p.shot("fields-wrong")
		p.write("[name=data2]", "5060 ns1")
		p.click("Switch to text")
		p.field("[name=data]", "10 60 5060 ns1")
		p.write("[name=data]", "10 60 5061 ns1")
		p.click("Switch to fields")
		p.field("[name=data2]", "5061")
		p.shows("Will be saved as 10 60 5061 ns1.zone.test.")
		p.choose("[name=type]", "CAA")
		p.paste("[name=data2]", `0 issuewild "letsencrypt.org"`)
		p.field("[name=data1]", "issuewild")
		p.field("[name=data2]", "letsencrypt.org")
		p.write("[name=name]", "@\n")
		p.shows(`0 issuewild "letsencrypt.org"`)
		p.shows("1 change staged")
		p.click("Edit @ SOA")
		p.write("[name=data6]", "x\n")
		p.shows("Expected the negative TTL in seconds")
		p.write("[name=data6]", "10m\n")
		p.shows("2 changes staged")
		p.click("Review")
		p.shows("ready to commit")
		p.click("Close")
		discard()
		p.clean("422")
	})
	t.Run("a comment is staged, found, and there for others", func(t *testing.T) {
		p.T = t
		p.click("Edit www A")
		p.write("[name=says]", "asked for by <b>Ann</b>\n")
		p.shows("1 change staged")
		p.click("Review")
		p.shows("www A ; asked for by <b>Ann</b>")
		p.shows("ready to commit")
		p.commit()
		p.write(".search input", "ANN")
		p.wait(`document.querySelectorAll('.records tbody tr[data-row]').length === 1`)
		p.write(".search input", "\b")
		if out, err := c.Run("record", "show", "www.zone.test", "-c", c.Config); err != nil || !strings.HasPrefix(out, "; asked for by <b>Ann</b>\n") {
			t.Errorf("eider record show: %v\n%s", err, out)
		}
	})
	t.Run("what zone check warns of is said at the field", func(t *testing.T) {
		p.T = t
		p.click("Add record")
		p.choose("[name=type]", "MX")
		for data, said := range map[string]string{"10 192.0.2.5": "This is an IP address", "10 https://www.example.org/": "This is a URL", "10 nobody": "no address in this zone"} {
			p.write("[name=data0]", data)
			p.shows(said)
		}
	})
	t.Run("Escape keeps what was written", func(t *testing.T) {
		p.T = t
		p.write("[name=data1]", "mail.example.net.")
		value[any](p, `document.querySelector('[name=data1]').dispatchEvent(new KeyboardEvent('keydown', { key: 'Escape', bubbles: true }))`)
		p.wait(`!document.querySelector('[name=data1]')`)
		p.click("Add record")
		p.field("[name=data1]", "mail.example.net.")
		p.click("Cancel")
	})
	t.Run("an edit begun before somebody else's change does not overwrite it", func(t *testing.T) {
		p.T = t
		p.click("Edit www A")
		run("record", "set", "www.zone.test", "A", "192.0.2.83")
		p.wait(`[...document.querySelectorAll('dd.mono')].some((e) => e.textContent === '2')`) // the page has the new serial
		p.write("[name=data]", "192.0.2.84\n")
		p.click("Review")
		p.shows("Someone else changed the same records")
		p.click("Keep theirs")
		p.wait(`!document.querySelector('.tray')`)
		p.clean("412")
	})
	t.Run("a hit at the apex opens the apex", func(t *testing.T) {
		p.T = t
		p.to("#/zones")
		p.write(".search input", "192.0.2.7")
		p.wait(`[...document.querySelectorAll('.found a')].find((a) => a.textContent === 'many.test')?.click() ?? document.querySelector('.records')`)
		p.shows("192.0.2.7")
		p.wait(`[...document.querySelectorAll('.records tbody th')].every((e) => e.textContent === '@')`)
	})
	t.Run("the TTL of 4,298 records", func(t *testing.T) {
		p.T = t
		p.write(".search input", "192.0.2.9")
		p.shows("4,298")
		p.wait(`(() => { const e = document.querySelector('thead input[type=checkbox]'); if (!e.checked) e.click(); return document.querySelector('.bulk'); })()`)
		p.write(".bulk input", "10m")
		p.wait(`[...document.querySelectorAll('.bulk button')].find((b) => b.textContent === 'Set TTL' && !b.disabled)`)
		took := value[float64](p, `(() => { const start = performance.now(); [...document.querySelectorAll('.bulk button')].find((b) => b.textContent === 'Set TTL').click(); return performance.now() - start; })()`)
		p.shows("4,298 changes staged")
		t.Logf("4,298 TTLs staged in %.0f ms", took)
		discard()
	})
	t.Run("a name in the letters people write", func(t *testing.T) {
		p.T = t
		p.to("#/zones")
		p.click("New zone")
		p.write("dialog input", "münchen-süd.example")
		p.click("Create")
		p.wait(`document.querySelector('h1')?.textContent === 'münchen-süd.example'`)
		p.shows("xn--mnchen-sd-q9ah.example")
	})
	t.Run("who signs out leaves nothing staged", func(t *testing.T) {
		p.T = t
		p.to("#/zones/zone.test.")
		p.click("Remove www A")
		p.shows("1 change staged")
		p.click("Sign out")
		p.shows("The staged changes are lost")
		p.click("Discard")
		p.write("input[name=token]", token+"\n")
		p.wait(`document.querySelector('nav.rail') && !document.querySelector('.tray')`)
		p.clean("401")
	})
}
