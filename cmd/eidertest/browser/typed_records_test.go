package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// waitForHint waits until the hint of the record form has a class and contains a text.
func (p *browserPage) waitForHint(class, text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`((e) => e?.className === %q && e.textContent.includes(%q))(document.querySelector('#remark'))`, class, text))
}

// wantShown waits until `eider record show` prints some texts for a name. All white space counts as
// one space.
func (p *browserPage) wantShown(c *eidertest.Cluster, name string, texts ...string) {
	p.Helper()
	for _, text := range texts {
		var got string
		err := eidertest.Until(text, func() bool {
			out, _ := c.Run("record", "show", name, "-c", c.Config) // it fails until the node has the name
			got = strings.Join(strings.Fields(out), " ")
			return strings.Contains(got, text)
		})

		require.NoError(p, err, "%s has %s", name, got)
	}
}

// addRecord opens the form for a new record and fills it.
func (p *browserPage) addRecord(name, recordType, data string) {
	p.Helper()
	p.click("Add record")
	p.typeInto("[name=name]", name)
	p.selectOption("[name=type]", recordType)
	p.typeInto("[name=data]", data)
}

// stageText stages lines with the text editor, and keeps all records.
func (p *browserPage) stageText(lines string) {
	p.Helper()
	p.typeInto(".search input", "nomatch")
	p.waitForText("0 records")
	p.click("Edit as text")
	p.typeInto("dialog textarea", lines)
	p.click("Stage changes")
}

// addToZones opens the form that adds a record to all zones, and fills it.
func (p *browserPage) addToZones(line string) {
	p.Helper()
	p.clickSelector(`[aria-label="Select two.test"]`)
	p.clickSelector(`[aria-label="Select zone.test"]`)
	p.click("Add record")
	p.typeInto("[name=record]", line)
}

const smallZone = "$TTL 300\n@ SOA ns1 host 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n"

// Every form leaves names, texts and lines to the parser of the server.
func TestLongTypedRecords(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	loadZone(t, c, "two.test", smallZone)
	runEider(t, c, "view", "set", "office", "10.0.0.0/8")
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home = "#/zones/zone.test."

	p.step("a text with a semicolon is added to several zones", "#/zones", func() {
		p.addToZones("_dmarc TXT v=DMARC1; p=reject")
		p.save()
		p.wantShown(c, "_dmarc.zone.test", `"v=DMARC1; p=reject"`)
		p.wantShown(c, "_dmarc.two.test", `"v=DMARC1; p=reject"`)
	})

	p.step("a text with a semicolon is edited as text", home, func() {
		p.stageText("_dmarc.sub TXT v=DMARC1; p=none\nköln TXT Grüße")
		p.click("Review")
		p.commit()
		p.wantShown(c, "_dmarc.sub.zone.test", `"v=DMARC1; p=none"`)

		p.typeInto(".search input", "\b")
		p.click("Edit as text")
		p.wait(`/köln +1h +TXT +"Grüße"/.test(document.querySelector('dialog textarea').value)`)
		p.click("Stage changes")
		p.wait(`!document.querySelector('dialog') && !document.body.innerText.includes('staged')`)
	})

	p.step("a view in the name selects the view", home, func() {
		p.addRecord("intra@office", "A", "10.0.0.5")
		p.wait(`document.querySelector('#full-name').innerText === 'intra.zone.test view office'`)
		p.inspect("editor-full-name")
		p.save()
		p.wantRows("intra", "A 10.0.0.5 [view office]")
		p.waitServed(c.Nodes, "intra.zone.test.")
	})

	p.step("a file is imported into an internationalized zone", "#/zones", func() {
		p.importFromZones()
		p.typeInto("dialog textarea", smallZone)
		p.typeInto("dialog [name=name]", "müller.example\n")
		p.click("Commit")
		p.waitServed(c.Nodes, "ns1.xn--mller-kva.example.", "192.0.2.1")
		p.wait(`document.querySelector('h1')?.textContent === 'müller.example'`)
	})

	p.step("a new zone and its clone have the names that the server reads", "#/zones", func() {
		p.click("New zone")
		p.typeInto("dialog [name=name]", "Köln.example")
		p.typeInto("dialog [name=servers]", "ns.example.net ns2.example.net")
		p.click("Create zone")
		p.wait(`location.hash.includes('xn--kln-sna.example')`)
		p.waitForText("ns.example.net")

		p.click("Clone zone")
		p.typeInto("dialog [name=name]", "a..example\n")
		p.wait(`document.querySelector('dialog [name=name][aria-invalid]')`)
	})

	tests := []struct{ name, hash, all, field string }{
		{name: "one zone", hash: home + "?192.0.2.80", all: ".records thead input", field: ".bulk input"},
		{name: "all zones", hash: "#/zones?192.0.2.80", all: ".found thead input", field: "[name=ttl]"},
	}

	for _, tt := range tests {
		p.step("the server reads the TTL for a selection in "+tt.name, tt.hash, func() {
			p.wait(`document.querySelector('td.data')?.innerText.includes('192.0.2.80')`)
			p.clickSelector(tt.all)
			p.typeInto(tt.field, "9999999999")
			p.click("Set TTL")
			p.wait(`document.querySelector('[aria-invalid]') && document.querySelector(':is(form, .everywhere) .bad')`)
			p.inspect("bulk-ttl" + tt.all[:2])

			p.typeInto(tt.field, "1h30m")
			p.click("Set TTL")
			p.waitForText("ready to commit")
			p.waitForText("90m")
		})
	}

	p.step("a lease is set and removed", home, func() {
		p.addRecord("guest", "A", "192.0.2.30")
		p.typeInto("[name=expires]", "150m")
		p.save()
		p.waitForOwner("guest", "expires in 2 hr.")

		p.click("Edit guest A")
		p.typeInto("[name=expires]", "never\n")
		p.click("Review")
		p.waitForText("(permanent)")
		p.commit()
		p.waitForNoText("expires in")
	})

	loadZone(t, c, "parent.test", smallZone+"kid NS ns1.kid\nkid NS ns.example.net.\nns1.kid A 192.0.2.1\n")
	loadZone(t, c, "kid.parent.test", smallZone)
	p.step("glue is removed in the parent zone", "#/zones/parent.test.", func() {
		p.click("Remove kid NS ns1.kid")
		p.removeRecord("ns1.kid A")
		p.waitForNoText("ns1.kid")
		p.waitServed(c.Nodes, "ns1.kid.parent.test.", "192.0.2.1")
	})

	p.wantNoErrors("404", noGeoIP)
}

// Save commits nothing that the form or the server warns about.
func TestLongWarningsOpenTheReview(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	loadZone(t, c, "two.test", smallZone+`@ TXT "v=spf1 -all"`+"\nwww A 192.0.2.80\n")
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home, key = "#/zones/two.test.", "-----BEGIN PRIVATE KEY----- MIIE"
	before := runEider(t, c, "zone", "dump", "two.test")

	tests := []struct {
		name, hash, want string
		fill             func()
	}{
		{name: "second-spf", hash: home, want: "several SPF records", fill: func() { p.addRecord("@", "TXT", "v=spf1 mx -all") }},
		{name: "private-key", hash: home, want: "private key", fill: func() {
			p.addRecord("s._domainkey", "TXT", key)
			p.waitForHint("warning", "private key")
			p.inspect("editor-text")
		}},
		{name: "other-domain", hash: home, want: "www.example.com.two.test", fill: func() {
			p.addRecord("www.example.com", "A", "192.0.2.9")
			p.waitForHint("warning", "www.example.com.two.test")
		}},
		{name: "second-spf-in-zones", hash: "#/zones", want: "several SPF records", fill: func() { p.addToZones("@ TXT v=spf1 mx -all") }},
		{name: "private-key-in-zones", hash: "#/zones", want: "private key", fill: func() { p.addToZones("s._domainkey TXT " + key) }},
		{name: "pool-replaces-address", hash: home + "/pools", want: "192.0.2.80", fill: func() {
			p.click("Add pool")
			p.typeInto("dialog [name=name]", "www")
			p.typeInto("dialog [name=address]", "192.0.2.7")
			p.selectOption("[name=kind]", "")
			p.waitForText("www.two.test")
			p.inspect("pool-form")
		}},
	}

	for _, tt := range tests {
		p.step(tt.name, tt.hash, func() {
			tt.fill()
			p.click("Save")
			p.waitForText("ready to commit")
			const remarks = `[...document.querySelectorAll('.review :is(.notice, .effect)')]`
			p.wait(fmt.Sprintf(`%s.some((e) => e.innerText.includes(%q))`, remarks, tt.want))
			p.screenshot("review-" + tt.name)
		})
	}
	assert.Equal(t, before, runEider(t, c, "zone", "dump", "two.test"), "the zone has changed")

	p.wantNoErrors()
}

// The review shows the resulting RRsets, and names each rule that a change overrides.
func TestLongReview(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startCluster(t)
	loadZone(t, c, "two.test", smallZone+"$GENERATE 0-9 h$ A 192.0.2.99\nwww A 192.0.2.11\nwww A 192.0.2.12\n")
	p := openTab(t, b, c.Nodes[0], invite(t, c, "bob", "admin")) // tokens cannot override
	p.acceptInvite()
	p.emulate("light", 1280, 860)

	p.step("ten edits fit on one screen", "#/zones?192.0.2.99", func() {
		p.waitForText("10 in 1 zone")
		p.clickSelector(".found thead input")
		p.typeInto("[name=to]", "192.0.2.300\n")
		p.waitForText("h0.two.test A: expected an IPv4 address")

		p.typeInto("[name=to]", "198.51.100.7\n")
		p.waitForText("ready to commit")
		p.wait(`((e) => e.querySelectorAll('.rrset').length === 10 && e.scrollHeight <= e.clientHeight)(document.querySelector('.diff'))`)
		p.inspect("review-ten")
	})

	p.step("the records that stay are shown", "#/zones/two.test.", func() {
		p.click("Remove www A 192.0.2.11")
		p.addRecord("h0", "POOL", "192.0.2.7 192.0.2.8\n")
		p.click("Edit h1 A")
		p.typeInto("[name=ttl]", "1h")
		p.typeInto("[name=expires]", "8h")
		p.typeInto("[name=comments]", "for the fair\n")

		p.click("Review")
		p.waitForText("ready to commit")
		p.wait(`document.querySelector('.rrset .same').innerText.includes('192.0.2.12') && document.querySelector('.effect')`)
		p.inspect("review-effects")
	})

	runEider(t, c, "record", "add", "--owner", "git", "app.zone.test", "A", "192.0.2.20")
	runEider(t, c, "zone", "set", "zone.test", "guard=app A")
	p.step("the owner and the guard are overridden separately", "#/zones/zone.test.", func() {
		p.click("Remove app A")
		p.click("Review")
		p.waitForText("Override the guard")
		p.inspect("review-overrides")

		p.click("Override the owner")
		p.waitForText("This overrides the owners")
		p.wait(`document.querySelector('dialog footer button.danger').disabled`)
		p.wait(`/"git".*guard "app A", set by "\w/s.test(document.querySelector('.notice.stop').innerText)`)
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.20")

		p.click("Override the guard")
		p.commit()
		p.waitServed(c.Nodes, "app.zone.test.")
	})

	runEider(t, c, "record", "add", "--owner", "git", "app.zone.test", "A", "192.0.2.20")
	runEider(t, c, "record", "add", "--owner", "git", "late.zone.test", "A", "192.0.2.21")
	p.step("the override of an owner does not cover a later guard", "#/zones/zone.test.", func() {
		p.click("Remove late A")
		p.click("Review")
		p.click("Override the owner")
		p.waitForText("ready to commit")

		runEider(p.T, c, "zone", "set", "zone.test", "guard=late A")
		p.click("Commit to")
		p.waitForText("Override the guard")
		p.waitServed(c.Nodes, "late.zone.test.", "192.0.2.21")
	})

	p.wantNoErrors("409")
}
