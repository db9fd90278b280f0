package browser_test

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// setVisibility makes the page see its tab as "hidden" or "visible".
func (p *browserPage) setVisibility(state string) {
	p.Helper()
	eval[any](p, fmt.Sprintf(`{
		Object.defineProperty(document, 'visibilityState', { value: %q, configurable: true });
		document.dispatchEvent(new Event('visibilitychange'));
	} null`, state))
}

// stageAddress stages a new A record in the open zone.
func (p *browserPage) stageAddress(name, address string) {
	p.Helper()
	p.click("Add record")
	p.typeInto("[name=name]", name)
	p.typeInto("[name=data]", address+"\n")
	p.waitForText("1 change staged")
}

// freeze makes a node hang until the returned function is called or the test ends.
func freeze(t *testing.T, n *eidertest.Node) (resume func()) {
	n.Signal(syscall.SIGSTOP)
	resume = func() { n.Signal(syscall.SIGCONT) }
	t.Cleanup(resume)
	return resume
}

func TestLongHiddenTabCatchesUp(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	alice := openSignedIn(t, b, c.Nodes[0], token)
	bob := openSignedIn(t, b, c.Nodes[1], token)
	const home = "#/zones/zone.test."

	for i, hiddenAfter := range []string{".nodes li", "h1"} { // with and without an event before
		alice.step("hidden after "+hiddenAfter, home, func() {
			alice.wait(fmt.Sprintf("document.querySelector(%q)", hiddenAfter))
			alice.setVisibility("hidden")
			alice.waitForText("192.0.2.80")

			name := fmt.Sprint("new", i)
			address := fmt.Sprint("198.51.100.", i)
			bob.open(home)
			bob.stageAddress(name, address)
			bob.click("Review")
			bob.commit()
			alice.waitServed(c.Nodes, name+".zone.test.", address)
			alice.wantNoText(address)

			alice.setVisibility("visible")
			alice.waitForText(address)
		})
	}

	alice.step("a comment changes no serial", home, func() {
		alice.wait(`document.querySelector('.nodes li')`)
		alice.setVisibility("hidden")
		runEider(alice.T, c, "record", "comment", "www.zone.test", "A", "while hidden")
		alice.setVisibility("visible")
		alice.waitForText("while hidden")
	})

	_, err := chromedp.Call(alice.ctx, page.AddScriptToEvaluateOnNewDocument,
		page.AddScriptToEvaluateOnNewDocumentParams{Source: delayFirstStream})
	alice.check(err)

	alice.step("a change before the event stream opens", home, func() {
		alice.waitForText("while hidden")
		runEider(alice.T, c, "record", "comment", "www.zone.test", "A", "before the stream")
		eval[any](alice, `void openStream()`)
		alice.waitForText("before the stream")
	})

	alice.wantNoErrors()
}

// delayFirstStream is a script that opens the first event stream of a page at a call of openStream.
const delayFirstStream = `{
	const Real = EventSource;
	window.EventSource = function (url) {
		window.EventSource = Real;
		const listeners = [];
		let source;
		window.openStream = () => {
			source = new Real(url);
			for (const [name, call] of listeners) source.addEventListener(name, call);
		};
		return { addEventListener: (...args) => listeners.push(args), close: () => source?.close() };
	};
}`

// A node that hangs gets a banner that stays in view, and a commit to it is applied once.
func TestLongHangingNode(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	loadZone(t, c, "many.test", hostsZone(100))
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.emulate("light", 1280, 860)

	p.step("the banner stays in view", "#/zones/many.test.", func() {
		p.wait(`document.querySelectorAll('.nodes .has').length === 3`)
		resume := freeze(p.T, c.Nodes[0])
		p.waitForText("This node is not responding")
		p.wait(`!document.querySelector('.nodes .has') && document.querySelectorAll('.banner a').length === 2`)
		eval[any](p, `scrollTo(0, 1500)`)
		for _, selector := range []string{".banner a", ".search input", ".sort"} {
			p.waitUncovered(selector)
		}

		p.screenshot("hanging-scrolled")
		p.inspect("hanging")

		resume()
		p.wait(`!document.querySelector('.banner') && document.querySelectorAll('.nodes .has').length === 3`)
	})

	p.step("a commit without a response is repeated with the same key", "#/zones/zone.test.", func() {
		p.stageAddress("once", "192.0.2.90")
		p.click("Review")
		p.waitForText("ready to commit")

		eval[any](p, `{
			const realFetch = window.fetch;
			window.keys = [];
			window.fetch = async (path, init) => {
				const key = init.headers?.['Idempotency-Key'];
				if (key && window.keys.push(key) === 1) await new Promise((resolve) => (window.sendCommit = resolve));
				return realFetch(path, init);
			};
		} null`)

		p.click("Commit to")
		p.wait(`window.sendCommit`) // after the last dry run
		resume := freeze(p.T, c.Nodes[0])
		eval[any](p, `void sendCommit()`)
		p.wait(`window.keys.length > 1`)
		p.waitForText("Retrying")

		resume()
		p.waitForText("1 change committed")
		p.wait(`new Set(window.keys).size === 1`)
		p.waitServed(c.Nodes, "once.zone.test.", "192.0.2.90")
		assert.Equal(p, 1, timesChanged(p.T, c.Nodes[1], token, "once.zone.test. A"))
	})

	p.step("a commit whose responses are all lost has an unknown outcome", "#/zones/zone.test.", func() {
		p.stageAddress("lost", "192.0.2.93")
		p.click("Review")
		p.waitForText("ready to commit")

		eval[any](p, `{
			window.realFetch = window.fetch;
			window.fetch = async (path, init) => {
				const response = await realFetch(path, init);
				return init.headers?.['Idempotency-Key'] ? new Response('Bad Gateway', { status: 502 }) : response;
			};
		} null`)

		p.click("Commit to")
		p.waitForText("Outcome unknown")

		eval[any](p, `void (window.fetch = realFetch)`)
		p.commit()
		assert.Equal(p, 1, timesChanged(p.T, c.Nodes[0], token, "lost.zone.test. A"))
	})

	p.step("a form says that its outcome is unknown", "#/views", func() {
		p.click("Add view")
		p.typeInto("dialog [name=prefixes]", "10.0.0.0/8")

		// The form sends a dry run first. The node freezes between that and the change.
		eval[any](p, `{
			const realFetch = window.fetch;
			window.fetch = async (path, init) => {
				if (init.method === 'POST' && !path.includes('dry_run')) await new Promise((resolve) => (window.sendChange = resolve));
				return realFetch(path, init);
			};
		} null`)
		p.typeInto("dialog input", "late\n")
		p.wait(`Boolean(window.sendChange)`)
		freeze(p.T, c.Nodes[0])
		eval[any](p, `void window.sendChange()`)

		p.waitForText("Outcome unknown")
		p.wantNoText("Not committed")
		p.inspect("hanging-form")
	})
}

// Staged changes move to another node with the user, and survive the end of a session.
func TestLongContinueElsewhere(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startCluster(t)
	p := openTab(t, b, c.Nodes[0], invite(t, c, "bob", "admin"))
	p.acceptInvite()
	const home = "#/zones/zone.test."

	p.step("on another node", home, func() {
		p.stageAddress("moved", "192.0.2.91")
		p.wait(`document.querySelectorAll('.nodes .has').length === 3`)
		resume := freeze(p.T, c.Nodes[0])
		p.clickSelector(".banner a")
		p.waitAfterRedirects(fmt.Sprintf(`location.host === %q && document.querySelector('tr.added')`, c.Nodes[1].HTTP))
		resume()

		p.run(chromedp.Reload())
		p.click("Review")
		p.commit()
		p.waitServed(c.Nodes, "moved.zone.test.", "192.0.2.91")

		p.run(chromedp.Navigate("http://" + c.Nodes[0].HTTP + "/ui/" + home))
		p.waitForText("You left for node 1 with 1 staged change")
		p.waitForText("192.0.2.91")
		p.wantNoText("staged, not committed")
		p.inspect("moved")
		p.click("Stage here again")
		p.waitForText("1 change staged")
	})

	p.step("not at an address that all nodes have", home, func() {
		const links = `import('./shared/state.js').then(async ({ state }) => {
			const { otherNodeLinks } = await import('./shared/other_nodes.js');
			const cluster = state.cluster;
			state.cluster = { nodes: ['0', '1', '2'].map((id) => ({ id, role: 'follower', web: %s })) };
			const offered = Boolean(otherNodeLinks());
			state.cluster = cluster;
			return offered;
		})`

		offersLinks := func(urlOfNode string) bool { return eval[bool](p, fmt.Sprintf(links, urlOfNode)) }

		assert.True(p, offersLinks(`'http://127.0.0.1:808' + id`), "distinct addresses")
		assert.False(p, offersLinks(`'http://127.0.0.1:8080'`), "one loopback address")
		assert.False(p, offersLinks(`'https://dns.zone.test'`), "one name")
		assert.False(p, offersLinks(`id === '1' ? location.origin : ''`), "the address of this page")
	})

	p.step("after the session has ended", home, func() {
		p.stageAddress("kept", "192.0.2.92")
		runEider(p.T, c, "session", "end", eval[string](p, `fetch('/eider/v1/sessions').then((r) => r.json()).then((all) => all[0].id)`))
		p.waitForText("Your session has ended. This tab keeps your 1 staged change")
		p.run(chromedp.Reload())
		p.waitForText("Your session has ended. This tab keeps your 1 staged change")
		p.inspect("session-ended")

		p.typeInto("[name=name]", "bob")
		p.typeInto("[name=password]", password+"\n")
		p.wait(`document.querySelector('tr.added')?.innerText.includes('192.0.2.92')`)
	})
}
