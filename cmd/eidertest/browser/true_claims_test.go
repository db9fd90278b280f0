package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// startAsUser starts one node with zone.test, and signs in as the administrator alice.
func startAsUser(t *testing.T) (*browserPage, *eidertest.Cluster) {
	t.Helper()
	b := startBrowser(t)
	c := startSingleNode(t)
	loadZone(t, c, "zone.test", smallZone)

	p := openTab(t, b, c.Nodes[0], invite(t, c, "alice", "admin"))
	p.acceptInvite()
	return p, c
}

// failRequests makes the requests fail for which an expression of path and init is true, until the returned
// function is called or the page is reloaded.
func (p *browserPage) failRequests(condition string) (restore func()) {
	p.Helper()
	eval[any](p, fmt.Sprintf(`{
		window.realFetch = window.fetch;
		window.fetch = (path, init) => (%s ? Promise.reject(new TypeError('offline')) : realFetch(path, init));
	} null`, condition))
	return func() { eval[any](p, `void (window.fetch = realFetch)`) }
}

// The harness notices exceptions and rejected promises, whatever errors a test expects.
func TestLongUncaughtErrorsAreRecorded(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, _ := startAsUser(t)

	eval[any](p, `void setTimeout(() => { Promise.reject(new Error('rejected')); throw new Error('thrown'); })`)
	recorded := ""
	p.check(eidertest.Until("both errors", func() bool {
		p.wantNoErrors("thrown", "rejected")
		recorded += strings.Join(p.takeExceptions(), " ")
		return strings.Contains(recorded, "thrown") && strings.Contains(recorded, "rejected")
	}))
}

// What the page says about the effect of an action, or about access, is the decision of the server.
func TestLongPageClaimsWhatIsTrue(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, c := startAsUser(t)
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line)...) }

	run("record set last.zone.test POOL 192.0.2.10 else nothing")
	run("record set kept.zone.test POOL 192.0.2.20")
	p.step("a drain shows that it takes a name offline", "#/zones/zone.test./pools", func() {
		p.clickSelector(`[aria-label="Drain 192.0.2.10"]:enabled`)
		p.waitForText("no A record is left for last.zone.test")
		p.wantNoText("1 record added")
		p.wait(`document.querySelector('dialog .minus').innerText.includes('192.0.2.10')`)
		p.inspect("drain-preview")
		p.waitServed(c.Nodes, "last.zone.test.", "192.0.2.10")

		p.submitDialog()
		p.waitServed(c.Nodes, "last.zone.test.")

		p.clickSelector(`[aria-label="Undrain 192.0.2.10"]:enabled`)
		p.wait(`document.querySelector('dialog .plus').innerText.includes('192.0.2.10')`)
		p.submitDialog()
		p.waitServed(c.Nodes, "last.zone.test.", "192.0.2.10")
		p.wait(noDialog)
	})

	p.then("a drain does nothing that its preview has not shown", func() {
		p.clickSelector(`[aria-label="Drain 192.0.2.20"]:enabled`)
		p.waitForText("192.0.2.20 remains in the responses for kept.zone.test")

		run("record set kept.zone.test POOL 192.0.2.20 else nothing")
		p.check(eidertest.Until("the new pool", func() bool {
			return strings.Contains(run("check drain 192.0.2.20 --dry-run"), "no A record is left")
		}))
		p.submitDialog()
		p.waitForText("Check the new preview")
		p.waitServed(c.Nodes, "kept.zone.test.", "192.0.2.20")
	})

	run("view set office 10.0.0.0/8")
	run("key add dhcp")
	run("key add outside")
	run("acl add --zone zone.test --key dhcp --allow update --view office")
	run("acl add --zone zone.test --prefix 10.1.0.0/16 --except-key outside --allow update")
	run("user add bob --role rules")
	run("acl add --zone zone.test --user bob --allow update")
	p.step("who can change a name includes views and excepted keys", "#/access", func() {
		const answer = `document.querySelector('.may .answer').innerText`
		p.typeInto(".may input", "www.zone.test\n")
		p.wait(answer + `.includes('key dhcp (view office') && ` + answer + `.includes('10.1.0.0/16 (not with key outside')`)
		p.wait(answer + `.includes('bob')`)
		p.inspect("who-can-change")

		run("user set-role bob read") // his rule has no effect now
		p.wait(`!` + answer + `.includes('bob')`)
	})

	p.step("a failed sign-out keeps the user and the staged changes", "#/zones/zone.test.", func() {
		p.stageAddress("new", "192.0.2.5")
		restore := p.failRequests(`init.method === 'DELETE'`)
		p.click("Sign out")
		p.click("Discard")
		p.waitForText("Your session may still be valid")
		p.waitForText("1 change staged")
		p.screenshot("sign-out-failed")

		restore()
		p.untilReloaded("[name=token]", func() { p.click("Try again") })
		assert.Equal(p, 401, eval[int](p, `fetch('/eider/v1/session').then((r) => r.status)`))
	})

	p.wantNoErrors("401")
}

// The DNSSEC page follows the options of a zone, and describes the keys and the DS record that it shows.
func TestLongRolloverIsDescribedTruly(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, c := startAsUser(t)
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line)...) }
	const keys = `[...document.querySelectorAll('.signing tbody tr')].map((tr) => tr.innerText)`

	loadZone(t, c, "soon.test", "$TTL 1\n@ SOA ns1 host 1 3600 900 1209600 1\n@ NS ns1\nns1 A 192.0.2.1\n")
	run("zone set soon.test dnssec=on,ksk+zsk,propagation=1s")
	waitForRequest := func() {
		p.check(eidertest.Until("the request for a DS record", func() bool {
			out, _ := c.Run("dnssec", "status", "soon.test", "-c", c.Config)
			return strings.Contains(out, "ask the parent zone to publish exactly the DS")
		}))
	}
	waitForRequest()

	p.step("a KSK that signs is active", "#/zones/soon.test./dnssec", func() {
		p.wait(keys + `.length === 2 && ` + keys + `.every((row) => row.includes('active') && !row.includes('not active'))`)
		run("dnssec ds-seen soon.test --ttl 1s " + eval[string](p, `document.querySelector('.copy dd').textContent.split(' ')[3]`))
	})

	p.then("options do not replace those of another user", func() {
		p.click("Signing options")
		p.selectOption("dialog select", "ed25519")
		run("zone set soon.test dnssec=on,ksk+zsk,propagation=1s,validity=40d")
		p.click("Next")
		p.click("Save settings")
		p.waitForText("Someone else has changed the DNSSEC settings")
		p.screenshot("signing-conflict")
		p.wantOutput(c, "zone show soon.test", "validity=40d", true)

		p.click("Back")
		p.waitForText("Someone else changed this setting to")
		p.click("Next")
		p.click("Save settings")
		p.wait(noDialog)
	})

	p.then("a rollover uses the algorithm of new keys", func() {
		p.click("Roll over keys")
		p.waitForText("The new keys use Ed25519")
		p.submitDialog()
		p.wait(keys + `.filter((row) => row.includes('Ed25519')).length === 2`)
	})

	waitForRequest()
	p.step("the new DS record is not called published", "#/zones/soon.test./dnssec", func() {
		p.waitForText("has not been seen in the parent zone yet")
		p.screenshot("ds-awaited")

		p.navigate("#/zones/soon.test./delegation")
		p.waitForText("has not been seen in the parent zone yet")
		p.inspect("delegation-awaited")
	})

	p.wantNoErrors("412")
}
