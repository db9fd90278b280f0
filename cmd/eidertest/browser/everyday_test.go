package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Ordinary tasks end in the form in which they start.
func TestLongEverydayTasks(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	runEider(t, c, "zone", "create", "a-catalog.test", "--ns", "invalid.", "catalog=producer")
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home = "#/zones/zone.test."

	p.step("a new reverse zone gets automatic PTR records, and no name server of a catalog", "#/zones", func() {
		p.waitForText("a-catalog.test")
		p.click("New zone")
		p.typeInto("dialog [name=name]", "192.0.2.0/24")
		p.waitForValue("dialog [name=servers]", "ns1.zone.test")
		p.clickSelector("dialog [name=autoPTR]")
		p.inspect("everyday-reverse-zone")

		p.typeInto("dialog [name=servers]", "ns1.zone.test ns.other.test")
		p.click("Create zone")
		p.waitForText("www.zone.test.")
	})

	p.then("a PTR record is added by its address", func() {
		p.click("Add record")
		p.typeInto("[name=name]", "192.0.2.77")
		p.typeInto("[name=data]", "ns1.zone.test")
		p.save()

		p.wantShown(c, "77.2.0.192.in-addr.arpa", "PTR ns1.zone.test.")
	})

	p.step("an imported reverse zone gets them too", "#/zones", func() {
		runEider(p.T, c, "record", "add", "mail.zone.test", "A", "198.51.100.25")
		runEider(p.T, c, "record", "add", "shop.zone.test", "A", "198.51.100.80")

		p.importFromZones()
		p.typeInto("dialog [name=name]", "198.51.100.0/24")
		p.typeInto("dialog .grow textarea", "@ 60 SOA ns1.zone.test. h 1 4h 900 2w 300\n@ NS ns1.zone.test.\n25 PTR mail.zone.test.\n")
		p.clickSelector("dialog [name=autoPTR]")
		p.inspect("everyday-reverse-import")

		p.click("Preview")
		p.click("Commit")
		p.waitForText("shop.zone.test.")
	})

	p.step("the review names only a manual PTR record that stays behind", home, func() {
		p.click("Edit mail A")
		p.typeInto("[name=data]", "198.51.100.26\n")
		p.click("Edit shop A")
		p.typeInto("[name=data]", "198.51.100.81\n")
		p.addRecord("new", "A", "203.0.113.1\n")
		p.waitForText("to add")
		p.inspect("everyday-staged")

		p.click("Review")
		p.waitForText("198.51.100.25 keeps its manual PTR record")
		p.wantNoText("old address 198.51.100.80")
		p.inspect("everyday-stale-ptr")
	})

	p.step("Disable keeps a typed comment", home, func() {
		p.click("Edit shop A")
		p.typeInto("[name=comments]", "closed until May")
		p.click("Disable")
		p.waitForText("; closed until May")
		p.inspect("everyday-disable")

		p.submitDialog()
		p.wait(`document.querySelector('tr.disabled').innerText.includes('closed until May')`)
		p.waitServed(c.Nodes, "shop.zone.test.")
	})

	p.step("an email address is saved as the mailbox, without a review", home, func() {
		p.click("Edit @ SOA")
		p.typeInto("[name=data1]", "j.doe@example.org")
		p.waitForText(`j\.doe.example.org.`)
		p.inspect("everyday-mailbox")

		p.save()
		p.wantOutput(c, "record show zone.test SOA", `j\.doe.example.org.`, true)
	})

	p.step("its undo does not mention the serial", home+"/history", func() {
		p.openEntry(1, "SOA")
		p.clickInEntry("Undo this change")

		p.wait(`document.querySelector('dialog .plus')`)
		p.wantNoText("serial is not later")
	})

	p.step("a lowered serial has a warning", home, func() {
		p.click("Edit @ SOA")
		p.typeInto("[name=data3]", "2h")
		p.typeInto("[name=data2]", "1\n")
		p.click("Review")
		p.waitForText("serial is not later")
	})

	p.step("a refused pool can be corrected", home+"/pools", func() {
		runEider(p.T, c, "record", "set", "app.zone.test", "POOL", "203.0.113.5 check=https:/")
		p.click("Edit pool")
		p.typeInto("dialog [name=address]", "10.5.5.2\n")
		p.waitForText("check_allow")
		p.click("Close")
		p.wantNoErrors(noGeoIP, "422")

		p.click("Edit pool")
		p.waitForValue("dialog [name=address]", "10.5.5.2")
		p.typeInto("dialog [name=address]", "203.0.113.6\n")
		p.click("Review")
		p.commit()
		p.waitServed(c.Nodes, "app.zone.test.", "203.0.113.6")
	})

	p.step("Add token says that a restricted one needs a rule", "#/access", func() {
		p.click("Add token")
		p.waitForText("no permissions until you add an access rule")
		p.inspect("everyday-add-token")
	})

	p.step("a customer is added with a zone", "#/access", func() {
		p.click("Add user")
		p.typeInto("dialog [name=name]", "carol+dns@example.org")
		p.typeInto("dialog [name=names]", "typo.zone.test\n") // a rule for that name would reveal zone.test
		p.wait(`document.querySelector('dialog [name=names][aria-invalid]')`)
		p.wantOutput(c, "user list", "carol", false)
		p.wantNoErrors(noGeoIP, "404")

		p.typeInto("dialog [name=names]", "zone.test, 192.0.2.0/24")
		p.inspect("everyday-add-user")
		p.submitDialog()
		p.waitForText("#invite=")
		p.inspect("everyday-invitation")
		p.wantOutput(c, "acl list", "carol+dns@example.org", true)
	})

	p.step("Delete zone shows the retention", home, func() {
		p.click("Actions")
		p.inspect("everyday-actions")
		p.click("Delete zone")
		p.waitForText("from the list of zones for 30 days")
		p.inspect("everyday-delete")
	})

	p.wantNoErrors(noGeoIP)
}

// The pages show no state as better or worse than it is.
func TestLongStatesAreNotOverstated(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	resolver := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		if q.Name == "ns1.provider.test." && q.Qtype == dns.TypeA {
			m.Answer = []dns.RR{resolvertest.RR("ns1.provider.test. A 127.0.0.77")}
		}
	})
	b := startBrowser(t)
	port := startWebServers(t)
	c, token := startClusterWith(t, map[string]any{
		"secret_file": "secret.key", "check_allow": []string{"127.0.0.0/30"}, "resolvers": []string{resolver.String()},
		"limits": map[string]any{"deleted_for": "0s"},
	})
	p := openSignedIn(t, b, c.Nodes[0], token)
	const home = "#/zones/zone.test."

	p.step("a pool with an unhealthy address has no tick", home, func() {
		runEider(p.T, c, "record", "set", "app.zone.test", "POOL", "127.0.0.1 127.0.0.2 check=http:"+port+"/ every=2s")

		p.waitForState("pools", "Address down")
	})

	p.step("name servers that do not count have a reason", home, func() {
		runEider(p.T, c, "acl", "add", "--zone", "zone.test", "--allow", "transfer", "--prefix", "127.0.0.77/32")
		runEider(p.T, c, "record", "add", "zone.test", "NS", "ns1.provider.test.", "ns2.provider.test.")

		p.navigate(home + "/secondaries")
		p.waitForText("127.0.0.77")
		p.waitForText("Not counted")
		p.inspect("everyday-not-counted")
	})

	p.step("a deletion without retention is final", home, func() {
		testenv.Until(p.T, "the leader has stored its limit", func() bool {
			return strings.Contains(runEider(p.T, c, "zone", "delete", "zone.test", "--dry-run", "--json"), `{"zone.test.":0}`)
		})

		p.click("Delete zone")
		p.waitForText("keeps no copy of zone.test")
		p.inspect("everyday-delete-final")
	})

	// Nodes on loopback cannot be the MNAME of a zone, so the status gets the hint in the browser.
	p.step("a hint needs no attention", "#/", func() {
		p.waitForText("Latest changes")
		eval[any](p, `import('./shared/state.js').then(({ state, redraw }) => {
			const hint = { code: 'mname_outdated', severity: 'notice', zone: 'zone.test.', subject: 'zone.test.', text: '', hint: true };
			const cluster = { ...state.cluster, problems: [hint] };
			Object.defineProperty(state, 'cluster', { get: () => cluster, set() {} });
			redraw();
		})`)

		p.waitForText("Hints")
		p.wantNoText("Needs attention")
		p.inspect("everyday-hint")
	})

	p.wantNoErrors(noGeoIP)
}

// The overview has one row for problems that look alike, and names reverse records by their addresses.
func TestLongOverviewIsBrief(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	for _, zone := range []string{"a.test", "b.test"} {
		runEider(t, c, "zone", "create", zone, "--ns", "ns1."+zone, "--ns", "ns2."+zone, "--ns", "ns3."+zone, "notify=off")
	}
	runEider(t, c, "zone", "create", "192.0.2.0/24", "--ns", "ns.example.net", "--ns", "ns.example.org", "notify=off")
	var pointers string
	for _, host := range []int{1, 10, 101, 102, 103, 104, 105, 106, 107, 108, 109, 110} {
		pointers += fmt.Sprintf("%d.2.0.192.in-addr.arpa. 60 PTR host.zone.test.\n", host)
	}
	runEider(t, c, "record", "add", "-f", writeFile(t, c, "pointers", pointers))
	runEider(t, c, "record", "add", "7.2.0.192.in-addr.arpa.", "PTR", "single.zone.test.")
	p := openSignedIn(t, b, c.Nodes[0], token)

	p.step("the overview", "#/", func() {
		p.waitForText("192.0.2.1 PTR, 192.0.2.10 PTR")
		p.waitForText("added 192.0.2.7 PTR single.zone.test.")
		p.waitForText("1 more zone")
		p.inspect("everyday-brief")
		p.wait(`document.querySelectorAll('.problems li[title=zone_incomplete]').length === 3`)
	})
}
