package browser_test

import (
	"os/user"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The history of a record can be opened from its row, and a change can be undone from there.
func TestLongRecordHistory(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	for _, args := range [][]string{
		{"record", "set", "www.zone.test", "A", "192.0.2.81"},
		{"record", "add", "other.zone.test", "A", "192.0.2.9"},
		{"record", "add", "www.zone.test", "TXT", "mine"},
	} {
		if out, err := c.Run(append(args, "-c", c.Config)...); err != nil {
			t.Fatalf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.navigate("#/zones/zone.test.")
	p.click("Who changed www A")
	p.wait(`document.querySelectorAll('.history .entry').length === 2`) // the change and the initial load
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	p.waitForText("user " + me.Username)
	p.screenshot("record-history")
	p.click("changed www A")
	p.click("Undo this change")
	p.waitForText("1 record added, 1 removed")
	p.click("Close")
	p.typeInto(".narrow input", "other")
	p.wait(`document.querySelector('.history').innerText.includes('other') && document.querySelectorAll('.history .entry').length === 2`)
	p.navigate("#/zones/zone.test.")

	// Granting access to one name takes three clicks from its record.
	if out, err := c.Run("token", "add", "cert", "--role", "rules", "-c", c.Config); err != nil {
		t.Fatalf("token add failed: %v\n%s", err, out)
	}
	p.click("Edit other A")
	p.click("Grant access")
	p.wait(`document.querySelector('dialog select')?.options.length > 1`)
	p.selectOption("dialog [name=who]", "token cert")
	p.click("Grant access")
	p.wait(`!document.querySelector('dialog')`)
	if out, err := c.Run("acl", "list", "-c", c.Config); err != nil || !strings.Contains(out, "other.zone.test") {
		t.Errorf("no rule for the name: %v\n%s", err, out)
	}
	p.click("Grant access")
	p.selectOption("dialog [name=who]", "token cert")
	p.click("More options")
	p.waitForText("All zones, including new ones")
	p.selectOption("dialog [name=scope]", "wildcard")
	p.click("Add rule")
	p.wait(`!document.querySelector('dialog')`)
	if out := runEider(t, c, "acl", "list"); !strings.Contains(out, "*.other.zone.test") {
		t.Errorf("no rule for the names below: %s", out)
	}
	p.navigate("#/history")
	p.wait(`document.querySelectorAll('.history .entry').length > 3`)
	p.typeInto(".narrow label:nth-child(3) input", "nomatch")
	p.waitForText("No matching changes")
	p.wantNoErrors()
}
