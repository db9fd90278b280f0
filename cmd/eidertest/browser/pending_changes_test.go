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
	for _, tt := range []struct{ button, message, want string }{
		{"Undo now", "Change undone", "192.0.2.80"},
		{"Confirm", "Change confirmed", "192.0.2.81"},
	} {
		p.waitForText("192.0.2.80")
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.81\n")
		p.click("Review")
		p.waitForText("ready to commit")
		eval[any](p, `document.querySelector('dialog input[type=checkbox]').click()`)
		p.commit()
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.81")
		p.waitForText("needs confirmation")
		p.screenshot("pending")
		p.click(tt.button)
		if tt.button == "Undo now" {
			p.undo()
		}
		p.waitForText(tt.message)
		p.waitServed(c.Nodes, "www.zone.test.", tt.want)
		p.wait(`!document.querySelector('main .notice .primary')`)
	}
	p.wantNoErrors()
}
