package browser_test

import (
	"os/user"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The history of a record can be opened from its row, and a change can be undone from there.
func TestLongRecordHistory(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)

	runEider(t, c, "record", "set", "www.zone.test", "A", "192.0.2.81")
	runEider(t, c, "record", "add", "other.zone.test", "A", "192.0.2.9")
	runEider(t, c, "record", "add", "www.zone.test", "TXT", "mine")
	me, err := user.Current()
	require.NoError(t, err)

	p := openSignedIn(t, b, c.Nodes[0], token)

	p.then("a row leads to its history, which offers an undo", func() {
		p.navigate("#/zones/zone.test.")
		p.click("Who changed www A")
		p.wait(`document.querySelectorAll('.history .entry').length === 2`) // the change and the initial load
		p.waitForText("user " + me.Username)
		p.screenshot("record-history")

		p.click("changed www A")
		p.click("Undo this change")
		p.waitForText("1 record added, 1 removed")
		p.click("Close")
	})

	p.then("the history is filtered by name", func() {
		p.typeInto(".narrow input", "other")
		p.wait(`document.querySelector('.history').innerText.includes('other') &&
			document.querySelectorAll('.history .entry').length === 2`)
	})

	p.then("access to one name takes three clicks from its record", func() {
		p.navigate("#/zones/zone.test.")
		runEider(p.T, c, "token", "add", "cert", "--role", "rules")

		p.click("Edit other A")
		p.click("Grant access")
		p.wait(`document.querySelector('dialog select')?.options.length > 1`)
		p.selectOption("dialog [name=who]", "token cert")
		p.click("Grant access")
		p.wait(noDialog)
		p.wantOutput(c, "acl list", "other.zone.test", true)
	})

	p.then("More options continues with that name", func() {
		p.click("Grant access")
		p.selectOption("dialog [name=who]", "token cert")
		p.click("More options")
		p.waitForText("All zones, including new ones")
		p.selectOption("dialog [name=scope]", "wildcard")
		p.click("Add rule")
		p.wait(noDialog)
		p.wantOutput(c, "acl list", "*.other.zone.test", true)
	})

	p.then("the history of all zones is filtered by author", func() {
		p.navigate("#/history")
		p.wait(`document.querySelectorAll('.history .entry').length > 3`)
		p.typeInto(".narrow label:nth-child(3) input", "nomatch")
		p.waitForText("No matching changes")
	})

	p.wantNoErrors()
}
