package browser_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The pages say who can read a zone, and what a change of access does.
func TestLongAccessIsStatedTruly(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, c := startAsUser(t)
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line)...) }
	const home = "#/zones/zone.test."

	p.step("a prefix with bits beyond its length", "#/views", func() {
		p.click("Add view")
		p.typeInto("dialog [name=name]", "office")
		p.typeInto("dialog [name=prefixes]", "203.0.113.0/2")
		p.submitDialog()
		p.waitForText("would be the network 192.0.0.0/2")
		p.inspect("prefix-bits")
	})

	private := []string{"one.test", "two.test", "three.test", "four.test"}
	for _, zone := range private {
		run("zone create " + zone + " notify=off")
	}
	run("acl add --allow query --prefix 10.1.0.0/16 --zone " + strings.Join(private, " --zone "))
	p.step("a private zone is marked, and leads to its rules", "#/zones", func() {
		p.wait(`document.querySelectorAll('.zones a[href^="#/access"]').length === 4`)
		p.inspect("private-zones")

		p.navigate("#/zones/two.test.")
		p.wait(`document.querySelector('.top .privacy')`)
		p.inspect("private-zone")
		p.click("Private")
		p.waitForValue(".search input", "two.test")
		p.waitForText("10.1.0.0/16")
		p.inspect("private-rules")
	})

	p.step("a hazard names each zone", "#/access", func() {
		p.click("Remove rule 1 of")
		p.waitForText("Widen access anyway")
		for _, zone := range private {
			assert.Contains(p, eval[string](p, `document.querySelector('dialog .rules').innerText`), zone)
		}
		p.inspect("hazard-zones")
	})

	p.step("the page follows others, and names what they have removed", "#/access", func() {
		p.waitForText("10.1.0.0/16")
		run("key add late")

		p.click("Remove late")
		p.wait(`document.querySelector('#commit button.danger:enabled')`)
		run("key remove late")
		p.submitDialog()
		p.waitForText("late. does not exist")
		p.inspect("removed-key")
	})

	p.step("a grant includes reading", home, func() {
		p.click("Edit ns1 A")
		p.click("Grant access")
		p.waitForText("also shows all other records of zone.test, and the history")
		p.inspect("grant-reading")
	})

	p.step("so does a connected colleague", "#/access", func() {
		p.click("Connect a client")
		p.selectOption("dialog [name=client]", "colleague")
		p.waitForText("This includes reading the whole zone")
		p.inspect("connect-reading")
	})

	run("connect bind zone.test --address 127.0.0.1@9 --credential outside")
	p.step("a secondary is disconnected with its key", home+"/secondaries", func() {
		p.waitForText("key outside")
		p.inspect("secondaries-disconnect")
		p.click("Disconnect")
		p.waitForText("This removes the key outside")
		p.inspect("secondaries-disconnect-dialog")
		p.submitDialog()
		p.wait(noDialog)
		p.wantOutput(c, "acl list", "outside", false)
		p.wantOutput(c, "key list", "outside", false)
	})

	p.wantNoErrors("400", "404", "409", "422")
}

// A change that ends the own session still shows the secret that is needed for the next one.
func TestLongOwnSecretIsShown(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	const signedOut = `document.querySelector('main.signin') && `

	p := openTab(t, b, c.Nodes[0], invite(t, c, "alice", "admin"))
	p.acceptInvite()
	p.step("a reset of the own password", "#/access", func() {
		p.click("Reset password of alice")
		p.submitDialog()
		p.wait(signedOut + `document.querySelector('dialog[open] pre').textContent.includes('#invite=')`)
		p.inspect("own-reset")
	})

	p = openSignedIn(t, b, c.Nodes[0], token)
	p.step("a rotation of the own token", "#/access", func() {
		p.click("Rotate the token")
		p.selectOption("dialog [name=keep]", "0s")
		p.submitDialog()
		p.wait(signedOut + `document.querySelector('dialog[open] pre').textContent.startsWith('eider_')`)
		rotated := eval[string](p, `document.querySelector('dialog pre').textContent`)

		p.click("I have saved it")
		p.wait(noDialog)
		p.typeInto("input[name=token]", rotated+"\n")
		p.wait(`document.querySelector('nav.rail')`)
	})
}
