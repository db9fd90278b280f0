package browser_test

import (
	"fmt"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// later is a time for enterSubmits that is long after each dialog has opened.
const later = 1e9

// enterSubmits presses Enter in a confirmation, and reports whether that submits it. The event has a
// made-up time, in ms since the page was loaded, so that the speed of the computer does not matter.
func (p *tab) enterSubmits(at int, isHeld bool) bool {
	p.Helper()
	p.wait(fmt.Sprintf(`(() => {
		const form = document.querySelector('#commit');
		if (form.querySelector('footer button:disabled')) return false;
		window.submitted = false;
		form.addEventListener('submit', () => (window.submitted = true));
		const event = new KeyboardEvent('keydown', { key: 'Enter', repeat: %t, bubbles: true });
		document.activeElement.dispatchEvent(Object.defineProperty(event, 'timeStamp', { value: %d }));
		return true;
	})()`, isHeld, at))
	return eval[bool](p, `window.submitted`)
}

func TestLongEnterRunsOnlyTheIntendedAction(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c, token := startCluster(t)
	loadZone(t, c, "enter.test", "@ 60 SOA ns h 1 2 3 4 5\n@ 60 NS ns.example.\nwww 60 A 192.0.2.231\n")
	p := openSignedIn(t, startBrowser(t), c.Nodes[0], token)
	p.navigate("#/zones")
	p.typeInto(".search input", "192.0.2.231")
	p.waitForText("1 in 1 zone")
	p.clickSelector(".found thead input")
	p.typeInto("[name=to]", "192.0.2.232")
	p.inspect("bulk-forms")
	p.typeInto("[name=ttl]", "5m\n")

	if p.enterSubmits(0, false) || p.enterSubmits(later, true) || p.enterSubmits(later+100, false) {
		t.Fatal("an early, held or repeated Enter has committed the review")
	}
	if !p.enterSubmits(later+1000, false) {
		t.Fatal("Enter after a pause has not committed the review")
	}
	p.wait(noDialog)
	p.wait(`/5m\s+192.0.2.231/.test(document.querySelector('.found').innerText)`)

	p.clickSelector(".found thead input")
	p.clickSelector(".everywhere .danger")
	if p.enterSubmits(later, false) {
		t.Fatal("Enter has committed a removal")
	}
	p.inspect("review-removal")

	p.navigate("#/nodes")
	p.click("Make leader")
	if !p.enterSubmits(later, false) {
		t.Error("Enter has not confirmed the new leader")
	}
}
