package browser_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
)

// waitForState waits until a tab of the zone has a text, or no mark if the text is empty.
func (p *browserPage) waitForState(tab, text string) {
	p.Helper()
	mark := fmt.Sprintf(`document.querySelector('.tabs [href$="/%s"]').querySelector('.state')`, tab)
	p.wait(fmt.Sprintf(`(%s?.textContent.trim() ?? '') === %q`, mark, text))
}

// The pages say only what the cluster has observed of a zone.
func TestLongObservedStates(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	var ds atomic.Value
	var queries atomic.Int32
	wrongDS := "zone.test. DS 1 13 2 " + strings.Repeat("0", 64)
	ds.Store(wrongDS)

	other := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) { // the parent zone, and a secondary
		queries.Add(1)
		m.Authoritative = q.Qtype != dns.TypeNS
		switch q.Qtype {
		case dns.TypeDS:
			m.Answer = []dns.RR{resolvertest.RR(ds.Load().(string))}
		case dns.TypeSOA:
			m.Answer = []dns.RR{resolvertest.RR("zone.test. SOA ns. h. 1 2 3 4 5")}
		default:
			m.Ns = []dns.RR{resolvertest.RR("zone.test. NS ns1.zone.test.")}
			m.Extra = []dns.RR{resolvertest.RR("ns1.zone.test. A 192.0.2.1")}
		}
	})

	address := fmt.Sprintf("%v@%d", other.Addr(), other.Port())
	b := startBrowser(t)
	c, token := startCluster(t)
	runEider(t, c, "zone", "set", "zone.test", "parent="+address)
	runEider(t, c, "record", "set", "portal.zone.test", "POOL", "192.0.2.10 else 192.0.2.11")
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home = "#/zones/zone.test."

	p.step("the list and the tabs send no queries", "#/zones", func() {
		p.waitForTexts(".zones .state", "Primary")
		p.navigate(home)
		p.waitForState("pools", "On preferred")
		p.waitForState("delegation", "")
		assert.Zero(p, queries.Load())
	})

	p.step("a wrong DS record", home+"/delegation", func() {
		p.click("Verify delegation")
		p.waitForState("dnssec", "Wrong DS")
		p.waitForState("delegation", "Not working")

		runEider(p.T, c, "zone", "set", "zone.test", "dnssec=on", "notify="+address)
		runEider(p.T, c, "check", "drain", "192.0.2.10")
		p.click("Wrong DS")
		p.waitForText("Validating resolvers reject this zone")
		p.inspect("states-wrong-ds")
	})

	p.step("secondaries", home+"/secondaries", func() {
		p.wait(`document.querySelector('.secondaries td .mono').innerText === '1'`)
		p.waitForState("secondaries", "Out of date")
		p.inspect("states-secondaries")
	})

	p.step("problems lead to their fix", "#/", func() {
		p.waitForText("portal.zone.test is on its standby")
		p.waitForText("zone.test has a wrong DS record")
		p.inspect("states-overview")

		p.click("Open DNSSEC")
		p.wait(`document.querySelector('.copy dd')`)
		ds.Store(eval[string](p, `document.querySelector('.copy dd').textContent`))
		p.click("Check DS record")
		p.waitForState("dnssec", "DS matches")
	})

	p.step("a report goes when a newer result differs", home+"/delegation", func() {
		p.click("Verify delegation")
		p.waitForText("The delegation matches this zone")
		p.waitForText("The parent zone has a matching DS record")
		p.inspect("states-delegation")

		right := ds.Swap(wrongDS)
		_, _ = c.Run("zone", "delegation", "zone.test", "-c", c.Config) // it fails because of the wrong record
		p.waitForText("Validating resolvers reject this zone")
		p.wantNoText("The delegation matches this zone")
		p.waitForState("delegation", "Not working")
		p.inspect("states-delegation-wrong")

		ds.Store(right)
		p.click("Verify delegation")
		p.waitForState("delegation", "Matches")
	})

	p.step("the list counts no signatures and generated addresses", "#/zones", func() {
		p.waitForText("Pools: On standby")
		p.wait(`document.querySelector('.zones tbody td:nth-of-type(2)').innerText === '6'`)
		p.inspect("states-zones")
	})

	p.step("another name server is not checked", home, func() {
		p.waitForState("delegation", "Matches")
		runEider(p.T, c, "record", "add", "zone.test", "NS", "ns.other.test.")
		p.waitForState("delegation", "")
		p.inspect("states-records")
	})

	p.then("a phone shows the records first", func() {
		p.emulate("light", 375, 667)
		p.wait(`document.querySelector('.records tbody tr').getBoundingClientRect().top + scrollY < innerHeight / 3`)
		p.click("More")
		p.waitForText("Served by")
		p.inspect("states-more")
	})

	p.wantNoErrors(noGeoIP)
}

// openImportByKeyboard opens the import from the menu of a zone, which must close.
func (p *browserPage) openImportByKeyboard() {
	p.Helper()
	o := newOperator(p, true)
	o.press("Actions")
	p.waitUncovered(".menu a")
	o.press("Import")
	p.wait(`document.querySelector('dialog') && !document.querySelector(':popover-open')`)
}

// An import from a provider ends with the name servers of the cluster, and its history stays readable.
func TestLongImportAndHistory(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	const file = "@ SOA x.provider.test. h 1 4h 900 2w 300\n@ NS x.provider.test.\n"

	p.step("a new zone gets a name server for each node", "#/zones", func() {
		p.click("New zone")
		p.typeInto("dialog [name=name]", "new.test")
		p.waitForValue("dialog [name=servers]", "ns1.new.test\nns2.new.test\nns3.new.test")
		p.inspect("import-new-zone")

		p.click("Create zone")
		p.waitForText("has no address")
		p.wantNoText("eider record")
	})

	p.then("an import from that form can take these name servers", func() {
		p.click("Edit name servers")
		p.clickSelector("dialog [value=import]")
		p.click("Next")
		p.typeInto("dialog .grow textarea", file)
		p.clickSelector("dialog [name=replacesServers]:not(:checked)")
		p.inspect("import-new-file")

		p.click("Preview")
		p.click("Commit")
		p.waitForText("Served by")
		p.waitForText("ns3.new.test.")
		p.wantNoText("provider.test")
	})

	p.step("an existing zone keeps them", "#/zones/zone.test.", func() {
		p.openImportByKeyboard()
		p.typeInto("dialog textarea", file)
		p.click("Preview")
		p.waitForText("All name servers of zone.test.")
		p.inspect("import-warning")

		p.click("Keep my name servers")
		p.click("Commit")
		p.wait(noDialog)
		p.wantOutput(c, "zone dump zone.test", "provider", false)
	})

	p.step("an export of Cloudflare is converted", "#/zones/new.test.", func() {
		p.openImportByKeyboard()
		p.typeInto("dialog textarea", file+"www 1 A 192.0.2.7 ; cf_tags=cf-proxied:true\n")
		p.click("Preview")
		p.waitForText("Convert the export")
		p.inspect("import-automatic-ttl")

		p.click("Back")
		p.typeInto("dialog textarea", file+"www 1 A 192.0.2.7 ; cf_tags=cf-proxied:true\n@ 1 CNAME www\n")
		p.click("Preview")
		p.waitForText("must become an ALIAS")
		p.inspect("import-apex-cname")

		p.click("Convert the export")
		p.click("Keep my name servers")
		p.click("Commit")
		p.wait(noDialog)
		p.wantOutput(c, "zone dump new.test", "ALIAS", true)
		p.wantOutput(c, "record show www.new.test", "300", true)
		p.wantNoErrors(noGeoIP, "422")
	})

	p.step("a new change keeps loaded pages and open entries", "#/zones", func() {
		for i := range 50 {
			runEider(p.T, c, "record", "set", "n.zone.test", "TXT", fmt.Sprint(i))
		}

		p.navigate("#/history")
		p.click("Older changes")
		p.click("refresh 14400")
		p.waitForText("Undo this change")

		eval[any](p, `fetch("/eider/v1/changes", {method: "POST", body: JSON.stringify({"ops":[`+
			`{"do":"add","name":"x.zone.test.","type":"A","ttl":60,"records":["192.0.2.9"]},`+
			`{"do":"add","name":"x.new.test.","type":"A","ttl":60,"records":["192.0.2.9"]}]})}).then(() => null)`)

		p.wait(`['in zone.test', 'in new.test'].every((zone) => document.querySelector('.entry').innerText.includes(zone))`)
		p.wait(`document.querySelector('.entry[open]').innerText.includes('refresh 14400')`)
		p.wantNoText("1209600") // an unchanged field of the SOA record
	})

	p.step("automatic changes are folded, and the filter stays on its page", "#/history", func() {
		eval[any](p, `{
			const realFetch = fetch;
			window.fetch = async (path, init) => {
				if (!path.includes('brief=1')) return realFetch(path, init);
				const got = await (await realFetch(path, init)).json();
				for (const e of got.changes) e.automatic = e.rrsets?.[0] === 'n.zone.test. TXT';
				return Response.json(got);
			};
			dispatchEvent(new Event('reloadpage'));
		} null`)

		p.waitForText("automatic changes in zone.test")
		p.inspect("history-folded")
		p.click("automatic changes")
		p.wait(`document.querySelector('.fold .entry')`)

		p.typeInto(".narrow label:nth-child(3) input", "nomatch")
		p.waitForText("No matching changes")
		p.navigate("#/")
		p.waitForText("in new.test")
	})

	p.step("serials and internal settings have no rows, and failovers are not folded", "#/zones", func() {
		eval[any](p, `{
			const realFetch = fetch;
			const entry = (index, more) =>
				({ index, zone: 'zone.test.', time: new Date(), added: 0, removed: 0, automatic: true, ...more });
			const addresses = { added: 1, rrsets: ['app.zone.test. A'] };
			const event = { kind: 'config', name: 'https.revision', text: 'x' };
			const authors = ['check: 192.0.2.1 up', 'check: 192.0.2.1 down', 'lease', 'lease'];
			const pages = [
				{ next: 8, changes: [entry(9, { by: 'signer' }), entry(8, { event })] },
				{ changes: authors.map((by, i) => entry(7 - i, { by, ...addresses })) },
			];
			window.fetch = async (path, init) =>
				path.includes('brief=1') ? Response.json(pages[Number(path.includes('before=8'))]) : realFetch(path, init);
		} null`)

		p.navigate("#/zones/zone.test./history")
		p.waitForText("Eider added 1 record (app A) (check: 192.0.2.1 down)")
		p.waitForTexts(".entry .did", "Eider", "Eider", "2")
	})

	p.wantNoErrors(noGeoIP)
}
