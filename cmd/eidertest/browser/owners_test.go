package browser_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// waitForOwner waits until the Owner column of a name has a text.
func (p *browserPage) waitForOwner(name, want string) {
	p.Helper()
	p.wait(fmt.Sprintf(`[...document.querySelectorAll('.records tbody tr')].find((tr) => `+
		`tr.querySelector('th')?.innerText === %q)?.querySelector('.owner')?.innerText.replace(/\s+/g, ' ') === %q`,
		name, want))
}

// Owners and leases are shown, and an owner is only overridden deliberately.
func TestLongOwners(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startCluster(t)
	p := openTab(t, b, c.Nodes[0], invite(t, c, "bob", "admin")) // tokens cannot override owners
	p.acceptInvite()
	const home = "#/zones/zone.test."

	p.step("a zone without owners has no column", home, func() {
		p.waitForText("192.0.2.80")
		p.wait(`!document.querySelector('.records .owner')`)
	})

	p.then("the column shows owners and leases", func() {
		runEider(p.T, c, "record", "add", "--owner", "git", "app.zone.test", "A", "192.0.2.20")
		runEider(p.T, c, "record", "add", "--owner", "dhcp", "--expires", "150m", "laptop.zone.test", "A", "192.0.2.30")
		p.waitForOwner("app", "git")
		p.waitForOwner("laptop", "dhcp expires in 2 hr.")
		p.waitForOwner("www", "")
		p.inspect("owners")
	})

	p.then("the searches and the history show them too", func() {
		p.typeInto(".search input", "dhcp")
		p.wait(`document.querySelector('.count').textContent === '1 record'`)

		p.navigate(home + "/history")
		p.waitForText("as owner dhcp")
		p.inspect("owners-history")

		p.navigate("#/zones?laptop")
		p.waitForText("expires in 2 hr.")
	})

	p.step("an owner is overridden", home, func() {
		p.click("Edit app A")
		p.waitForText("This record belongs to git")
		p.typeInto("[name=data]", "192.0.2.21")
		p.inspect("owners-edit")

		p.click("Save")
		p.waitForText("Not committed.")
		p.inspect("owners-refused")
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.20")

		p.click("Override the owner")
		p.commit()
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.21")
		p.waitForOwner("app", "git")
	})

	p.then("an edit keeps the lease", func() {
		runEider(p.T, c, "record", "add", "--expires", "150m", "preview.zone.test", "A", "192.0.2.50")
		p.click("Edit preview A")
		p.typeInto("[name=name]", "renamed")
		p.typeInto("[name=data]", "192.0.2.51")
		p.click("Save")
		p.waitForOwner("renamed", "expires in 2 hr.")
	})

	p.then("so does an edit as text", func() {
		p.click("Edit as text")
		p.waitForText("One record per line")
		text := eval[string](p, `document.querySelector('dialog textarea').value`)
		p.typeInto("dialog textarea", strings.Replace(text, "renamed", "typed", 1))
		p.click("Stage changes")
		p.click("Review")
		p.waitForText("(expires")
		p.inspect("owners-successor")
		p.commit()
		p.waitForOwner("typed", "expires in 2 hr.")
	})

	p.then("a renamed line does not get the lease of a deleted one", func() {
		runEider(p.T, c, "record", "add", "--expires", "150m", "demo.zone.test", "A", "192.0.2.60")
		runEider(p.T, c, "record", "add", "shop.zone.test", "A", "192.0.2.60")
		p.waitForOwner("demo", "expires in 2 hr.")
		p.waitForText("shop")
		p.click("Edit as text")
		p.waitForText("One record per line")
		lines := strings.Split(eval[string](p, `document.querySelector('dialog textarea').value`), "\n")
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, "demo ") })
		p.typeInto("dialog textarea", strings.Replace(strings.Join(lines, "\n"), "shop ", "store ", 1))
		p.click("Stage changes")
		p.click("Review")
		p.commit()
		p.waitServed(c.Nodes, "store.zone.test.", "192.0.2.60")
		p.waitForOwner("store", "")
	})

	p.then("a record at the name of a DHCP client needs an override", func() {
		const dhcid = "AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA="
		runEider(p.T, c, "record", "add", "--owner", "dhcp", "laptop.zone.test", "DHCID", dhcid)
		p.click("Add record")
		p.typeInto("[name=name]", "laptop")
		p.selectOption("[name=type]", "TXT")
		p.typeInto("[name=data]", "desk")
		p.click("Save")
		p.waitForText("belongs to a DHCP client")
		p.inspect("owners-dhcp")
		p.click("Override the owner")
		p.commit()
	})

	link := invite(t, c, "carol", "rules")
	p.step("a rule limits a user to own records", "#/access", func() {
		p.click("Add rule")
		p.selectOption("dialog [name=who]", "person carol")
		p.typeInto("dialog [name=zone]", "zone.test")
		p.clickSelector("dialog [name=own]")
		p.inspect("owners-rule")
		p.click("Add rule")
		p.waitForText("own records only")
	})

	carol := openTab(t, b, c.Nodes[0], link)
	carol.acceptInvite()
	carol.step("a limited user edits own records", home, func() {
		add := func(name, address string) {
			carol.click("Add record")
			carol.typeInto("[name=name]", name)
			carol.typeInto("[name=data]", address)
		}

		add("mine", "192.0.2.40")
		carol.click("Save")
		carol.waitForOwner("mine", "carol")
		carol.waitForText("1 change committed")

		carol.click("Edit mine A")
		carol.typeInto("[name=data]", "192.0.2.41")
		carol.click("Save")
		carol.waitServed(c.Nodes, "mine.zone.test.", "192.0.2.41")
		carol.waitForText("1 change committed")
		carol.wantNoText("192.0.2.80") // a record of others

		carol.wait(`document.querySelectorAll('[data-edit]').length === 1`) // not the SOA and NS records
		add("www", "192.0.2.42")
		carol.click("Save")
		carol.waitForText("has records of others")
		carol.inspect("owners-limited")
		carol.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")
		carol.wantNoErrors("409")
	})

	carol.step("a rename to a name of others does not remove the record", home, func() {
		carol.click("Edit mine A")
		carol.typeInto("[name=name]", "www")
		carol.click("Save")
		carol.waitForText("You cannot rename a record to www.zone.test")
		carol.wait(`document.querySelector('#commit footer button:last-child').disabled`)
		carol.inspect("owners-rename-skipped")
	})

	runEider(t, c, "zone", "create", "2.0.192.in-addr.arpa", "--ns", "ns1.zone.test")
	p.step("PTR records follow addresses", "#/zones/2.0.192.in-addr.arpa./settings", func() {
		p.selectOption("[data-setting=reverse] select", "auto")
		p.waitForCommand("eider zone set 2.0.192.in-addr.arpa reverse=auto")
		p.click("Save settings")
		p.check(eidertest.Until("the PTR record", func() bool {
			return len(c.Nodes[0].Data("80.2.0.192.in-addr.arpa.", dns.TypePTR)) == 1
		}))

		p.click("Records")
		p.waitForOwner("80", "automatic")
		p.inspect("owners-reverse")

		p.navigate(home + "/settings")
		p.wait(`document.querySelector('[data-setting=serial]') && !document.querySelector('[data-setting=reverse]')`)
	})

	p.wantNoErrors("409")
	if os.Getenv("PICTURES") != "" {
		p.screenshotForManual(c)
	}
}

// screenshotForManual saves web.png, which the README and the manual show.
func (p *browserPage) screenshotForManual(c *eidertest.Cluster) {
	p.Helper()
	loadZone(p.T, c, "example.com", "$TTL 1h\n@ SOA ns1 admin 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n")
	for _, args := range []string{
		"--owner git example.com 1h MX 10 mail.example.com",
		"--owner git mail.example.com 1h A 192.0.2.25",
		"--owner kubernetes app.example.com 5m AAAA 2001:db8::20",
		"--owner dhcp --expires 24h printer.example.com 5m A 192.0.2.77",
		"www.example.com 1m POOL 192.0.2.10 192.0.2.11",
	} {
		runEider(p.T, c, strings.Fields("record add "+args)...)
	}

	p.emulate("light", 1280, 640)
	p.navigate("#/zones/example.com.")
	p.run(chromedp.Reload()) // removes the messages of earlier steps
	p.waitForText("Currently served: 192.0.2.10")
	p.wait(`document.querySelectorAll('.nodes li').length === 3`)
	p.screenshot("web")
}
