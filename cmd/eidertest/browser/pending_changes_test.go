package browser_test

import (
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// A pending change is shown at the top of each page, where it can be confirmed or undone.
func TestLongPendingChanges(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.navigate("#/zones/zone.test.")

	const noNotice = `!document.querySelector('main .notice .primary')`
	commitPending := func() {
		p.waitForText("192.0.2.80")
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.81\n")
		p.click("Review")
		p.waitForText("ready to commit")
		p.clickSelector("dialog input[type=checkbox]")
		p.commit()

		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.81")
		p.waitForText("needs confirmation")
		p.screenshot("pending")
	}

	p.then("Undo now restores the record", func() {
		commitPending()

		p.click("Undo now")
		p.undo()

		p.waitForText("Change undone")
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")
		p.wait(noNotice)
	})

	p.then("Confirm keeps the change", func() {
		commitPending()

		p.click("Confirm")

		p.waitForText("Change confirmed")
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.81")
		p.wait(noNotice)
	})

	p.wantNoErrors()
}
