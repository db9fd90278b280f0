package browser_test

import (
	"slices"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Each click takes effect before the next one, even if the browser renders no frame in between.
func TestLongRapidClicks(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	for _, name := range []string{"one.test", "two.test"} {
		loadZone(t, c, name, "$TTL 300\n@ SOA ns1 host 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n")
	}
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.navigate("#/zones")
	p.clickSelector(`[aria-label="Select one.test"]`)
	p.waitForText("1 selected")
	eval[any](p, `{
		const click = (text) => [...document.querySelectorAll('button, input')]
			.find((e) => e.textContent === text || e.ariaLabel === text).click();
		for (const text of ['Select two.test', 'Select zone.test', 'Add record']) click(text);
	} null`)
	p.waitForText("Add a record to 3 zones")
	p.typeInto("[name=record]", "@ MX 10 mail\n")
	p.waitForText("3 changes staged")

	// Submitting a form twice sends one request.
	p.navigate("#/views")
	p.click("Add view")
	p.typeInto("dialog [name=name]", "office")
	p.typeInto("dialog [name=prefixes]", "10.0.0.0/8")
	sent := eval[int](p, `(() => {
		const realFetch = window.fetch;
		let sent = 0;
		window.fetch = (path, init) => {
			if (init?.method === 'POST') sent++;
			return realFetch(path, init);
		};
		const button = document.querySelector('dialog footer button.primary');
		button.click();
		button.click();
		window.fetch = realFetch;
		return sent;
	})()`)
	if sent != 1 {
		t.Errorf("two clicks on a button sent %d requests", sent)
	}
	p.wait(`!document.querySelector('dialog') && document.querySelector('.views')`)

	// A keyboard user who moves the focus right after navigating keeps it.
	focused := eval[[]string](p, `new Promise((done) => {
		addEventListener('hashchange', () => {
			const title = document.activeElement.textContent;
			document.querySelector('.zones tbody a').focus();
			requestAnimationFrame(() => requestAnimationFrame(() => done([title, document.activeElement.textContent])));
		}, { once: true });
		location.hash = '#/zones';
	})`)
	if want := []string{"Zones", "one.test"}; !slices.Equal(focused, want) {
		t.Errorf("focused elements: %q, want %q", focused, want)
	}
	p.wantNoErrors(noGeoIP)
}
