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

// operator operates the page with the mouse or only the keyboard, and counts clicks.
type operator struct {
	*tab
	useKeyboard bool
	clicks      int
}

// matchesControl is a JavaScript predicate that matches an enabled control by its text or label.
const matchesControl = `((e) => e && !e.disabled && (e.matches('button, a, summary') && (e.textContent.includes(%[1]q) || e.title.startsWith(%[1]q)) || e.matches('input[type=checkbox]') && e.getAttribute('aria-label')?.startsWith(%[1]q)))`

// tabTo presses Tab until an element has the focus.
func (o *operator) tabTo(predicate string) {
	o.Helper()
	for range 400 {
		if eval[bool](o.tab, "Boolean("+predicate+"(document.activeElement))") {
			return
		}
		o.run(chromedp.KeyEvent("\t"))
	}
	o.Fatalf("Tab never reaches %s", predicate)
}

// press activates the first button, link or checkbox with a text.
func (o *operator) press(text string) {
	o.Helper()
	o.clicks++
	predicate := fmt.Sprintf(matchesControl, text)
	find := fmt.Sprintf("[...(document.querySelector('dialog') ?? document).querySelectorAll('button, a, summary, input')].find(%s)", predicate)
	if !o.useKeyboard {
		o.wait(fmt.Sprintf(`((e) => { if (!e?.checked) e?.click(); return e; })(%s)`, find))
		return
	}
	o.wait(find)
	o.tabTo(predicate)
	if eval[bool](o.tab, "document.activeElement.matches('input')") {
		o.run(chromedp.KeyEvent(" "))
	} else {
		o.run(chromedp.KeyEvent("\r"))
	}
}

// focus focuses a field. This counts as a click unless the field already has the focus.
func (o *operator) focus(selector string) {
	o.Helper()
	o.wait(fmt.Sprintf("document.querySelector(%q)", selector))
	predicate := fmt.Sprintf("((e) => e.matches(%q))", selector)
	switch {
	case eval[bool](o.tab, predicate+"(document.activeElement)"):
	case o.useKeyboard:
		o.tabTo(predicate)
	default:
		o.clicks++
		eval[any](o.tab, fmt.Sprintf("(() => { const e = document.querySelector(%q); e.focus(); e.select?.(); })()", selector))
	}
}

func (o *operator) fill(selector, text string) {
	o.Helper()
	o.focus(selector)
	if eval[bool](o.tab, "document.activeElement.value !== '' && document.activeElement.matches('input')") && text != "\r" {
		o.run(chromedp.KeyEvent("a", chromedp.KeyModifiers(chromedp.ModifierCtrl)))
	}
	o.run(chromedp.KeyEvent(text))
}

// typeOption selects an option by typing the start of its name.
func (o *operator) typeOption(selector, name string) {
	o.Helper()
	o.clicks++
	o.fill(selector, name)
	o.wait(fmt.Sprintf("document.querySelector(%q).selectedOptions[0].textContent.startsWith(%q)", selector, name))
}

func (o *operator) reviewAndCommit() {
	o.Helper()
	o.press("Review")
	o.waitForText("ready to commit")
	o.press("Commit to")
	o.wait(`!document.querySelector('dialog') && document.querySelector('.tray')?.innerText.includes('committed')`)
}

// The most common tasks take at most ten clicks, not counting typing, and work by keyboard.
func TestLongCommonTasks(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	shell := func(args ...string) string {
		t.Helper()
		out, err := c.Run(append(args, "-c", c.Config)...)
		if err != nil {
			t.Fatalf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return out
	}
	load := []string{"zone", "load"}
	for i, input := range []string{"mouse", "keys"} {
		for _, zone := range []string{"main", "one", "two", "three", "soon", "sign"} {
			text := fmt.Sprintf("$TTL 1\n@ SOA ns1 host 1 3600 900 1209600 1\n@ NS ns1\nns1 A 192.0.2.1\nwww A 192.0.2.%d\n", 10+i)
			for n := range 10 {
				if zone == "main" {
					text += fmt.Sprintf("h%d A 192.0.2.99\n", n)
				}
			}
			file := filepath.Join(c.Dir, zone+"."+input+".test.zone")
			must(t, os.WriteFile(file, []byte(text), 0o644))
			load = append(load, fmt.Sprintf("%s.%s.test=%s", zone, input, file))
		}
	}
	shell(load...)
	shell("token", "add", "cert", "--role", "rules")
	for _, input := range []string{"mouse", "keys"} {
		shell("record", "set", "www.main."+input+".test", "A", "192.0.2.66")
		shell("zone", "set", "soon."+input+".test", "dnssec=on,propagation=1s")
	}
	p := openSignedIn(t, b, c.Nodes[0], token)

	for i, input := range []string{"mouse", "keys"} {
		zone := func(name string) string { return name + "." + input + ".test" }
		waitForRecord := func(owner string, qtype uint16, want string) {
			t.Helper()
			p.check(eidertest.Until(owner+" "+want, func() bool { return strings.Contains(strings.Join(c.Nodes[1].Data(owner+".", qtype), " "), want) }))
		}
		for _, task := range []struct {
			name string
			do   func(o *operator)
		}{
			{"add an A record", func(o *operator) {
				o.press("Zones")
				o.press(zone("main"))
				o.press("Add record")
				o.fill("[name=name]", "new")
				o.fill("[name=data]", "192.0.2.5")
				o.press("Save")
				o.waitForText("1 change committed")
				waitForRecord("new."+zone("main"), dns.TypeA, "192.0.2.5")
			}},
			{"set the TTL of ten records", func(o *operator) {
				o.press("Zones")
				o.press(zone("main"))
				o.fill(".search input", "192.0.2.99")
				o.waitForText("10 records")
				o.press("Select all")
				o.fill(".bulk input", "10m\r")
				o.waitForText("10 changes staged")
				o.reviewAndCommit()
			}},
			{"add an MX record to three zones", func(o *operator) {
				o.press("Zones")
				for _, name := range []string{"one", "two", "three"} {
					o.press("Select " + zone(name))
				}
				o.press("Add record")
				o.fill("[name=record]", "@ MX 10 mail\r")
				o.waitForText("3 changes staged")
				o.reviewAndCommit()
				waitForRecord(zone("three"), dns.TypeMX, "10 mail."+zone("three"))
			}},
			{"paste a DKIM record", func(o *operator) {
				o.press("Zones")
				o.press(zone("main"))
				o.press("Add record")
				o.focus("[name=data]")
				o.paste("[name=data]", "x._domainkey\tIN\tTXT\t( \"v=DKIM1; k=rsa; \"\n\t  \"p=MIIB\" )  ; ----- DKIM key\n")
				o.fill("[name=data]", "\r")
				o.reviewAndCommit()
				waitForRecord("x._domainkey."+zone("main"), dns.TypeTXT, `p=MIIB`)
			}},
			{"import a zone", func(o *operator) {
				o.press("Zones")
				o.press("Import")
				o.fill("dialog textarea", "$TTL 60\r@ SOA ns1 host 1 2 3 4 5\r@ NS ns1\rns1 A 192.0.2.1\r")
				o.fill("dialog label:not(.grow) input.mono", zone("new"))
				o.press("Preview")
				o.waitForText("records added")
				o.press("Commit")
				o.wait(`!document.querySelector('dialog')`)
				waitForRecord("ns1."+zone("new"), dns.TypeA, "192.0.2.1")
			}},
			{"find and undo a change", func(o *operator) {
				o.press("Zones")
				o.press(zone("main"))
				o.press("Who changed www A")
				o.press("+1 ")
				o.press("Undo this change")
				o.reviewAndCommit()
				waitForRecord("www."+zone("main"), dns.TypeA, fmt.Sprintf("192.0.2.%d", 10+i))
			}},
			{"replace an address in all zones", func(o *operator) {
				o.press("Zones")
				o.fill(".search input", fmt.Sprintf("192.0.2.%d", 10+i))
				o.waitForText("6 in 6 zones")
				o.press("Select all shown")
				o.fill("[name=to]", "198.51.100.7\r")
				o.waitForText("6 changes staged")
				o.reviewAndCommit()
				waitForRecord("www."+zone("one"), dns.TypeA, "198.51.100.7")
			}},
			{"sign a zone and copy its DS", func(o *operator) {
				o.press("Zones")
				o.press(zone("sign"))
				o.press("DNSSEC")
				o.press("Enable DNSSEC")
				o.waitForText("Eider creates keys")
				o.press("Enable DNSSEC")
				o.waitForText("DS record")
				eval[any](o.tab, `void (navigator.clipboard.writeText = async (text) => { window.copied = text; })`) // do not touch the clipboard of the host
				o.press("Copy")
				o.wait(`window.copied?.includes(' IN DS ')`)
			}},
			{"confirm a published DS", func(o *operator) {
				o.check(eidertest.Until("the zone to need a DS record", func() bool {
					out, _ := c.Run("dnssec", "status", zone("soon"), "-c", c.Config)
					return strings.Contains(out, "ask the parent zone to publish exactly the DS")
				}))
				o.run(chromedp.Reload()) // the page polls this state infrequently
				o.waitForText("publish the DS record of " + zone("soon"))
				o.press(zone("soon"))
				o.press("DS record is published")
				o.waitForText("Older keys are then removed from the zone")
				o.press("DS record is published")
				o.waitForText("Signed and validated.")
			}},
			{"grant access to one name", func(o *operator) {
				o.press("Zones")
				o.press(zone("main"))
				o.press("Edit www A")
				o.press("Grant access")
				o.wait(`document.querySelector('dialog select')?.options.length > 1`)
				o.typeOption("dialog select", "token cert")
				o.press("Add rule")
				o.wait(`!document.querySelector('dialog')`)
				if out := shell("acl", "list"); !strings.Contains(out, "www."+zone("main")) {
					o.Errorf("no rule for the name: %s", out)
				}
			}},
			{"resolve a conflict", func(o *operator) {
				o.press("Zones")
				o.press(zone("two"))
				o.press("Edit www A")
				shell("record", "set", "www."+zone("two"), "A", "192.0.2.44")
				o.fill("[name=data]", "192.0.2.45\r")
				o.press("Review")
				o.waitForText("Someone else changed the same records")
				o.press("Use yours")
				o.waitForText("ready to commit")
				o.press("Commit to")
				o.wait(`!document.querySelector('dialog')`)
				waitForRecord("www."+zone("two"), dns.TypeA, "192.0.2.45")
			}},
			{"find a failed node", func(o *operator) {
				c.Nodes[2].Kill()
				o.press("Nodes")
				o.waitForText("Node 2 is not responding")
			}},
		} {
			t.Run(task.name+" by "+input, func(t *testing.T) {
				p.T = t
				p.navigate("#/overview")
				p.run(chromedp.Reload())
				p.waitForText("Latest changes")
				o := &operator{tab: p, useKeyboard: input == "keys"}
				task.do(o)
				if t.Logf("%d clicks", o.clicks); o.clicks > 10 {
					t.Errorf("the task took %d clicks, want at most 10", o.clicks)
				}
			})
		}
	}
	p.wantNoErrors("412", "422", "404")
}
