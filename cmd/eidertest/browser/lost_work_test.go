package browser_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// A form replaces only what its user has seen.
func TestLongFormsKeepTheWorkOfOthers(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, c := startAsUser(t)
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line)...) }

	p.step("a new view", "#/views", func() {
		p.click("Add view")
		p.typeInto("dialog [name=name]", "office")
		p.typeInto("dialog [name=prefixes]", "10.1.0.0/16")
		run("view set office 10.2.0.0/16")
		p.click("Add view")
		p.waitForText("A view with this name already exists")
		p.waitForValue("dialog [name=prefixes]", "10.1.0.0/16")
		p.wantOutput(c, "view list", "10.2.0.0/16", true)
	})

	run("key add partner")
	p.step("an edited view", "#/views", func() {
		p.clickSelector(".do button")
		p.typeInto("dialog [name=keys]", "partner")
		run("view set office 10.3.0.0/16")
		p.click("Save view")
		p.waitForText("Its clients are now: 10.3.0.0/16")
		p.inspect("view-conflict")
		p.wantOutput(c, "view list", "partner", false)

		p.click("Save view")
		p.wait(noDialog)
		p.wantOutput(c, "view list", "10.3.0.0/16 key=partner", true)
	})

	p.step("the GeoIP database", "#/views", func() {
		database := writeGeoIP(p.T, c.Dir)
		p.click("Upload")
		p.selectFile(database)
		run("view geoip " + database)
		p.click("Upload")
		p.waitForText("Someone else has installed")
		p.click("Upload")
		p.wait(noDialog)
	})

	run("user add bob --role read")
	p.step("a role", "#/access", func() {
		p.click("Change the role of bob")
		p.selectOption("dialog [name=role]", "admin")
		run("user set-role bob rules")
		p.click("Change role")
		p.waitForText("bob now has the role rules")
		p.click("Change role")
		p.wait(noDialog)
	})

	p.step("the comments of a record that is disabled", "#/zones/zone.test.", func() {
		p.click("Edit ns1 A")
		p.typeInto("[name=comments]", "mine")
		run("record comment ns1.zone.test A theirs")
		p.click("Disable")
		p.waitForText("Not committed")
		p.wantShown(c, "ns1.zone.test", "theirs")
	})

	loadZone(t, c, "two.test", smallZone)
	p.step("the TTL of existing records in several zones", "#/zones", func() {
		p.addToZones("ns1 1h A 192.0.2.2")
		p.click("Save")
		p.waitForText("ready to commit")
		p.wait(`document.querySelectorAll('dialog del').length === 2`)
		p.waitServed(c.Nodes, "ns1.two.test.", "192.0.2.1")

		p.click("Back to the form")
		p.waitForValue("[name=record]", "ns1 1h A 192.0.2.2")
		p.typeInto("[name=record]", "ns1 A 192.0.2.2")
		p.save()
		p.wantShown(c, "ns1.two.test", "300", "192.0.2.2")
	})

	p.step("the signing options of several zones", "#/zones", func() {
		p.clickSelector(`[aria-label="Select two.test"]`)
		p.clickSelector(".chosen button")
		p.wait(`document.querySelector('#commit button:last-child:enabled')`)
		run("zone set two.test dnssec=on,nsec3")
		p.submitDialog()
		p.waitForText("Someone else has changed the DNSSEC settings")
		p.wantOutput(c, "zone show two.test", "nsec3", true)
	})

	p.wantNoErrors("404", "412")
}

// A failure leaves a way to finish the work.
func TestLongWorkSurvivesFailures(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, c := startAsUser(t)
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line)...) }
	const home, isDryRun = "#/zones/zone.test.", `path.includes('dry_run')`

	p.step("the review recovers from a network failure", home, func() {
		p.stageAddress("new", "192.0.2.5")
		restore := p.failRequests(isDryRun)
		p.click("Review")
		p.waitForText("The node is not responding")
		restore()
		p.commit()
		p.waitServed(c.Nodes, "new.zone.test.", "192.0.2.5")
	})

	p.step("so does a preview", home, func() {
		p.click("Edit new A")
		restore := p.failRequests(isDryRun)
		p.click("Disable")
		p.waitForText("The node is not responding")
		restore()
		p.submitDialog()
		p.waitServed(c.Nodes, "new.zone.test.")
	})

	run("record add taken.zone.test CNAME ns1.zone.test.")
	p.step("a refused pool returns to its form", home+"/pools", func() {
		p.click("Add pool")
		p.typeInto("dialog [name=name]", "taken")
		p.selectOption("[name=kind]", "")
		p.typeInto("dialog [name=address]", "192.0.2.7\n")
		p.waitForText("Not committed")
		p.inspect("pool-refused")

		p.click("Back to the form")
		p.waitForValue("dialog [name=address]", "192.0.2.7")
		p.typeInto("dialog [name=name]", "free\n")
		p.waitServed(c.Nodes, "free.zone.test.", "192.0.2.7")
	})

	p.step("a pool that is only staged can be edited", home+"/pools", func() {
		p.click("Add pool")
		p.typeInto("dialog [name=name]", "taken")
		p.selectOption("[name=kind]", "")
		p.typeInto("dialog [name=address]", "192.0.2.8\n")
		p.waitForText("Not committed")
		p.click("Close")
		p.screenshot("pool-staged")

		p.clickSelector(`[aria-label="Edit pool taken.zone.test"]`)
		p.waitForValue("dialog [name=address]", "192.0.2.8")
		p.typeInto("dialog [name=address]", "192.0.2.9\n")
		p.wait(noDialog)

		run("record remove taken.zone.test CNAME")
		p.click("Review")
		p.commit()
		p.waitServed(c.Nodes, "taken.zone.test.", "192.0.2.9")
	})

	runEider(t, c, "record", "add", "ca.zone.test", "CAA", `0 issue "ca.example"`)
	run("record add tls.zone.test TLSA 3 1 1 " + strings.Repeat("ab", 32))
	p.step("the editor opens records that start with a choice", home, func() {
		for _, record := range []string{"ca CAA", "tls TLSA"} {
			p.click("Edit " + record)
			p.wait(`document.activeElement.matches('select[name=data0]')`)
			p.click("Cancel")
		}
		assert.Empty(p, p.takeExceptions())
	})

	p.step("signing out asks about unsaved settings", home+"/settings", func() {
		p.typeInto("[name=removals]", "30")
		p.click("Sign out")
		p.click("Keep editing")
		p.waitForValue("[name=removals]", "30")
	})

	p.wantNoErrors("409", "422")
}

// Lists and answers follow the changes of this page and those of others.
func TestLongPagesStayCurrent(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, c := startAsUser(t)
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line)...) }
	var recoveryCodes []string

	p.step("recovery codes are not closed without a question", "#/account", func() {
		p.click("Set up a second factor")
		p.waitForText("Scan this")
		p.typeInto("dialog [name=code]", nextCode(p.T, eval[string](p, `document.querySelector('dialog code').textContent`), ""))
		p.typeInto("dialog [name=password]", password+"\n")
		p.waitForText("Save your recovery codes")
		recoveryCodes = strings.Fields(eval[string](p, `document.querySelector('dialog pre').textContent`))

		for _, leave := range []func(){
			func() { p.run(chromedp.KeyEvent(kb.Escape)) },
			func() { p.click("Close") },
			func() { p.navigate("#/zones") },
		} {
			leave()
			p.waitForText("cannot be shown again")
			p.click("Back")
			p.waitForText(recoveryCodes[0])
		}
		p.wait(`!dispatchEvent(new Event('beforeunload', { cancelable: true }))`)

		p.click("I have saved my codes")
		p.waitForText("10 recovery codes left")
	})

	p.then("sessions and recovery codes follow a new password", func() {
		signInElsewhere(p.T, c.Nodes[0], `{"name":"alice","password":"`+password+`","code":"`+recoveryCodes[0]+`"}`)
		p.waitForText("Go-http-client")
		p.waitForText("9 recovery codes left")

		p.click("Change password")
		p.typeInto("dialog [name=old]", password)
		p.typeInto("dialog [name=fresh]", password+" again")
		p.typeInto("dialog [name=again]", password+" again")
		p.typeInto("dialog [name=code]", recoveryCodes[1]+"\n")
		p.waitForText("8 recovery codes left")
		p.waitForNoText("Go-http-client")
	})

	run("view set office 10.0.0.0/8")
	p.step("views, and the answer for a client", "#/views", func() {
		const answer = `document.querySelector('#explained').innerText`
		p.typeInto(".may [name=name]", "ns1.zone.test")
		p.typeInto(".may [name=from]", "10.1.2.3\n")
		p.wait(answer + `.includes('office')`)

		p.clickSelector(".do button")
		p.typeInto("dialog [name=prefixes]", "10.9.0.0/16")
		p.click("Save view")
		p.wait(`!` + answer + `.includes('office')`)

		run("view set lab 10.1.0.0/16")
		p.wait(answer + `.includes('lab') && document.querySelector('table.views').innerText.includes('lab')`)
	})

	for _, records := range []string{"", "www A 192.0.2.2\n"} {
		loadZone(t, c, "gone.test", smallZone+records)
		run("zone delete gone.test --yes")
	}
	p.step("deleted zones of one name differ", "#/zones", func() {
		p.click("2 deleted zones")
		p.waitForText("3 records, serial")
		p.waitForText("4 records, serial")
		p.inspect("deleted-zones")
	})

	p.wantNoErrors("401", "404")
}

// signInElsewhere starts a session of another client.
func signInElsewhere(t *testing.T, n *eidertest.Node, body string) {
	t.Helper()
	response, err := http.Post("http://"+n.HTTP+"/eider/v1/session", "application/json", strings.NewReader(body))
	require.NoError(t, err)
	defer response.Body.Close()
	require.Equal(t, http.StatusOK, response.StatusCode)
}
