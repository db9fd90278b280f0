package browser_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// hand does what a person does, with the mouse or by keyboard alone, and counts the clicks.
type hand struct {
	*tab
	keys   bool
	clicks int
}

// hits tells in the page whether an element is what people mean by a text.
const hits = `((e) => e && !e.disabled && (e.matches('button, a, summary') && (e.textContent.includes(%[1]q) || e.title.startsWith(%[1]q)) || e.matches('input[type=checkbox]') && e.getAttribute('aria-label')?.startsWith(%[1]q)))`

// tabs presses Tab until an element has the focus.
func (h *hand) tabs(is string) {
	h.Helper()
	for range 400 {
		if value[bool](h.tab, "Boolean("+is+"(document.activeElement))") {
			return
		}
		h.run(chromedp.KeyEvent("\t"))
	}
	h.Fatalf("Tab never comes to %s", is)
}

// press uses the first button, link or box with a text.
func (h *hand) press(text string) {
	h.Helper()
	h.clicks++
	is := fmt.Sprintf(hits, text)
	find := fmt.Sprintf("[...(document.querySelector('dialog') ?? document).querySelectorAll('button, a, summary, input')].find(%s)", is)
	if !h.keys {
		h.wait(fmt.Sprintf(`((e) => { if (!e?.checked) e?.click(); return e; })(%s)`, find))
		return
	}
	h.wait(find)
	h.tabs(is)
	if value[bool](h.tab, "document.activeElement.matches('input')") {
		h.run(chromedp.KeyEvent(" "))
	} else {
		h.run(chromedp.KeyEvent("\r"))
	}
}

// into goes to a field, which costs a click unless it has the focus already.
func (h *hand) into(selector string) {
	h.Helper()
	h.wait(fmt.Sprintf("document.querySelector(%q)", selector))
	is := fmt.Sprintf("((e) => e.matches(%q))", selector)
	switch {
	case value[bool](h.tab, is+"(document.activeElement)"):
	case h.keys:
		h.tabs(is)
	default:
		h.clicks++
		value[any](h.tab, fmt.Sprintf("(() => { const e = document.querySelector(%q); e.focus(); e.select?.(); })()", selector))
	}
}

func (h *hand) fill(selector, text string) {
	h.Helper()
	h.into(selector)
	if value[bool](h.tab, "document.activeElement.value !== '' && document.activeElement.matches('input')") && text != "\r" {
		h.run(chromedp.KeyEvent("a", chromedp.KeyModifiers(chromedp.ModifierCtrl)))
	}
	h.run(chromedp.KeyEvent(text))
}

// option picks one of a list by the start of its name, as typing does with either hand.
func (h *hand) option(selector, name string) {
	h.Helper()
	h.clicks++
	h.fill(selector, name)
	h.wait(fmt.Sprintf("document.querySelector(%q).selectedOptions[0].textContent.startsWith(%q)", selector, name))
}

func (h *hand) commits() {
	h.Helper()
	h.press("Review")
	h.shows("ready to commit")
	h.press("Commit to")
	h.wait(`!document.querySelector('dialog') && document.querySelector('.tray')?.innerText.includes('committed')`)
}

// What people do most takes ten clicks at the most, beside typing, and goes by keyboard alone.
func TestLongTwelveTasks(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, token := cluster(t)
	shell := func(args ...string) string {
		t.Helper()
		out, err := c.Run(append(args, "-c", c.Config)...)
		if err != nil {
			t.Fatalf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return out
	}
	load := []string{"zone", "load"}
	for i, who := range []string{"mouse", "keys"} {
		for _, zone := range []string{"main", "one", "two", "three", "soon", "sign"} {
			text := fmt.Sprintf("$TTL 1\n@ SOA ns1 host 1 3600 900 1209600 1\n@ NS ns1\nns1 A 192.0.2.1\nwww A 192.0.2.%d\n", 10+i)
			for n := range 10 {
				if zone == "main" {
					text += fmt.Sprintf("h%d A 192.0.2.99\n", n)
				}
			}
			file := filepath.Join(c.Dir, zone+"."+who+".test.zone")
			must(t, os.WriteFile(file, []byte(text), 0o644))
			load = append(load, fmt.Sprintf("%s.%s.test=%s", zone, who, file))
		}
	}
	shell(load...)
	shell("token", "add", "cert", "--role", "rules")
	for _, who := range []string{"mouse", "keys"} {
		shell("record", "set", "www.main."+who+".test", "A", "192.0.2.66")
		shell("zone", "set", "soon."+who+".test", "dnssec=on,propagation=1s")
	}
	p := open(t, b, c.Nodes[0], token)

	for i, who := range []string{"mouse", "keys"} {
		zone := func(name string) string { return name + "." + who + ".test" }
		has := func(owner string, kind uint16, want string) {
			t.Helper()
			p.check(eidertest.Until(owner+" "+want, func() bool { return strings.Contains(strings.Join(c.Nodes[1].Data(owner+".", kind), " "), want) }))
		}
		for _, task := range []struct {
			name string
			do   func(h *hand)
		}{
			{"an A record", func(h *hand) {
				h.press("Zones")
				h.press(zone("main"))
				h.press("Add record")
				h.fill("[name=name]", "new")
				h.fill("[name=data]", "192.0.2.5\r")
				h.commits()
				has("new."+zone("main"), dns.TypeA, "192.0.2.5")
			}},
			{"the TTL of ten records", func(h *hand) {
				h.press("Zones")
				h.press(zone("main"))
				h.fill(".search input", "192.0.2.99")
				h.shows("10 records")
				h.press("Select all")
				h.fill(".bulk input", "10m\r")
				h.shows("10 changes staged")
				h.commits()
			}},
			{"an MX in three zones", func(h *hand) {
				h.press("Zones")
				for _, name := range []string{"one", "two", "three"} {
					h.press("Select " + zone(name))
				}
				h.press("Add record")
				h.fill("[name=record]", "@ MX 10 mail\r")
				h.shows("3 changes staged")
				h.commits()
				has(zone("three"), dns.TypeMX, "10 mail."+zone("three"))
			}},
			{"a pasted DKIM record", func(h *hand) {
				h.press("Zones")
				h.press(zone("main"))
				h.press("Add record")
				h.into("[name=data]")
				h.paste("[name=data]", "x._domainkey\tIN\tTXT\t( \"v=DKIM1; k=rsa; \"\n\t  \"p=MIIB\" )  ; ----- DKIM key\n")
				h.fill("[name=data]", "\r")
				h.commits()
				has("x._domainkey."+zone("main"), dns.TypeTXT, `p=MIIB`)
			}},
			{"an import", func(h *hand) {
				h.press("Zones")
				h.press("Import")
				h.fill("dialog textarea", "$TTL 60\r@ SOA ns1 host 1 2 3 4 5\r@ NS ns1\rns1 A 192.0.2.1\r")
				h.fill("dialog label:not(.grow) input.mono", zone("new"))
				h.press("Preview")
				h.shows("records added")
				h.press("Commit")
				h.wait(`!document.querySelector('dialog')`)
				has("ns1."+zone("new"), dns.TypeA, "192.0.2.1")
			}},
			{"who changed a name, and its undo", func(h *hand) {
				h.press("Zones")
				h.press(zone("main"))
				h.press("Who changed www A")
				h.press("+1 ")
				h.press("Undo this change")
				h.commits()
				has("www."+zone("main"), dns.TypeA, fmt.Sprintf("192.0.2.%d", 10+i))
			}},
			{"an address in all zones", func(h *hand) {
				h.press("Zones")
				h.fill(".search input", fmt.Sprintf("192.0.2.%d", 10+i))
				h.shows("6 in 6 zones")
				h.press("Select all shown")
				h.fill("[name=to]", "198.51.100.7\r")
				h.shows("6 changes staged")
				h.commits()
				has("www."+zone("one"), dns.TypeA, "198.51.100.7")
			}},
			{"a zone signed, and its DS copied", func(h *hand) {
				h.press("Zones")
				h.press(zone("sign"))
				h.press("DNSSEC")
				h.press("Enable DNSSEC")
				h.shows("Eider creates keys")
				h.press("Enable DNSSEC")
				h.shows("DS record")
				value[any](h.tab, `void (navigator.clipboard.writeText = async (text) => { window.copied = text; })`) // the machine's own is not for tests
				h.press("Copy")
				h.wait(`window.copied?.includes(' IN DS ')`)
			}},
			{"a roll that waits", func(h *hand) {
				h.check(eidertest.Until("the parent is waited for", func() bool {
					out, _ := c.Run("dnssec", "status", zone("soon"), "-c", c.Config)
					return strings.Contains(out, "have the parent zone publish exactly the DS")
				}))
				h.run(chromedp.Reload()) // it is looked at from time to time alone
				h.shows("publish the DS record of " + zone("soon"))
				h.press(zone("soon"))
				h.press("DS record is published")
				h.shows("Older keys are then removed from the zone")
				h.press("DS record is published")
				h.shows("Signed and validated.")
			}},
			{"a right for one name", func(h *hand) {
				h.press("Zones")
				h.press(zone("main"))
				h.press("Edit www A")
				h.press("Grant access")
				h.wait(`document.querySelector('dialog select')?.options.length > 1`)
				h.option("dialog select", "token cert")
				h.press("Add rule")
				h.wait(`!document.querySelector('dialog')`)
				if out := shell("acl", "list"); !strings.Contains(out, "www."+zone("main")) {
					h.Errorf("no rule for the name: %s", out)
				}
			}},
			{"two people at one record", func(h *hand) {
				h.press("Zones")
				h.press(zone("two"))
				h.press("Edit www A")
				shell("record", "set", "www."+zone("two"), "A", "192.0.2.44")
				h.fill("[name=data]", "192.0.2.45\r")
				h.press("Review")
				h.shows("Someone else changed the same records")
				h.press("Use yours")
				h.shows("ready to commit")
				h.press("Commit to")
				h.wait(`!document.querySelector('dialog')`)
				has("www."+zone("two"), dns.TypeA, "192.0.2.45")
			}},
			{"the node that is behind", func(h *hand) {
				c.Nodes[2].Kill()
				h.press("Nodes")
				h.shows("Node 2 is not responding")
			}},
		} {
			t.Run(task.name+" by "+who, func(t *testing.T) {
				p.T = t
				p.to("#/overview")
				p.run(chromedp.Reload())
				p.shows("Latest changes")
				h := &hand{tab: p, keys: who == "keys"}
				task.do(h)
				if t.Logf("%d clicks", h.clicks); h.clicks > 10 {
					t.Errorf("it takes %d clicks", h.clicks)
				}
			})
		}
	}
	p.clean("412", "422", "404")
}
