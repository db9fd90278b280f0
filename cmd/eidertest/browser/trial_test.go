package browser_test

import (
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// A change on trial is at the top of each page, to be confirmed or undone.
func TestLongTrials(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, token := cluster(t)
	p := open(t, b, c.Nodes[0], token)
	p.to("#/zones/zone.test.")
	for _, tt := range []struct{ press, says, want string }{
		{"Undo now", "Change undone", "192.0.2.80"},
		{"Confirm", "Change confirmed", "192.0.2.81"},
	} {
		p.shows("192.0.2.80")
		p.click("Edit www A")
		p.write("[name=data]", "192.0.2.81\n")
		p.click("Review")
		p.shows("ready to commit")
		value[any](p, `document.querySelector('dialog input[type=checkbox]').click()`)
		p.commit()
		p.served(c.Nodes, "www.zone.test.", "192.0.2.81")
		p.shows("needs confirmation")
		p.shot("trial")
		p.click(tt.press)
		p.shows(tt.says)
		p.served(c.Nodes, "www.zone.test.", tt.want)
		p.wait(`!document.querySelector('main .notice .primary')`)
	}
	p.clean()
}
