package browser_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// later is a time for enterSubmits that is long after each dialog has opened.
const later = 1e9

// enterSubmits presses Enter in a confirmation, and reports whether that submits it. The event has a
// made-up time, in ms since the page was loaded, so that the speed of the computer does not matter.
func (p *browserPage) enterSubmits(at int, isHeld bool) bool {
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

	p.then("Enter in the TTL field sets only the TTL, and commits only after a pause", func() {
		p.navigate("#/zones")
		p.typeInto(".search input", "192.0.2.231")
		p.waitForText("1 in 1 zone")
		p.clickSelector(".found thead input")
		p.typeInto("[name=to]", "192.0.2.232")
		p.inspect("bulk-forms")
		p.typeInto("[name=ttl]", "5m\n")

		require.False(p, p.enterSubmits(0, false), "an early key")
		require.False(p, p.enterSubmits(later, true), "a held key")
		require.False(p, p.enterSubmits(later+100, false), "a repeated key")
		require.True(p, p.enterSubmits(later+1000, false), "a key after a pause")

		p.wait(noDialog)
		p.wait(`/5m\s+192.0.2.231/.test(document.querySelector('.found').innerText)`)
	})

	p.then("Enter does not commit a removal", func() {
		p.clickSelector(".found thead input")
		p.clickSelector(".everywhere .danger")
		require.False(p, p.enterSubmits(later, false))
		p.inspect("review-removal")
	})

	p.then("Enter confirms a harmless action", func() {
		p.navigate("#/nodes")
		p.click("Make leader")
		assert.True(p, p.enterSubmits(later, false))
	})
}
