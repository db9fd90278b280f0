package browser_test

import (
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// New users get no more access than the administrator chooses.
func TestLongInviteAndGrantAccess(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	admin := openSignedIn(t, b, c.Nodes[0], token)

	acceptLink := func(name string) *browserPage {
		admin.waitForText("Link for " + name)
		user := openTab(admin.T, b, c.Nodes[0], eval[string](admin, `document.querySelector('dialog pre').innerText`))
		user.acceptInvite()
		return user
	}

	admin.step("Add user grants nothing", "#/access", func() {
		admin.click("Add user")
		admin.inspect("add-user")
		admin.typeInto("dialog input", "bob+dns@example.org\n")

		bob := acceptLink("bob+dns@example.org")
		bob.waitForText("You have no access to any zone yet")

		bob.signOut()
		bob.typeInto("[name=password]", password)
		bob.wantNoText("Your session has ended")
		bob.typeInto("[name=name]", "bob+dns@example.org\n")
		bob.waitForText("You have no access to any zone yet")
	})

	admin.step("Grant access invites a user", "#/zones/zone.test.", func() {
		admin.click("Edit www A")
		admin.click("Grant access")
		admin.typeInto("dialog [name=name]", "bob+dns@example.org\n")
		admin.waitForText("already exists")
		admin.wantOutput(c, "acl list", "bob", false) // the existing user gets no access

		admin.selectOption("dialog [name=scope]", "subtree")
		admin.inspect("grant-access")
		admin.typeInto("dialog [name=name]", "carol@example.org\n")

		carol := acceptLink("carol@example.org")
		carol.waitForText("www.zone.test and all names below it (A)")
		carol.navigate("#/zones/zone.test.")
		carol.stageAddress("a.www", "192.0.2.7")
		carol.click("Review")
		carol.commit()
		carol.waitServed(c.Nodes, "a.www.zone.test.", "192.0.2.7")
		carol.wantNoErrors()
	})

	admin.wantNoErrors("409", "422")
}
