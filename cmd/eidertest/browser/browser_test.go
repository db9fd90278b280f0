package browser_test

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	cdplog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

var eider string // path of the binary

func TestMain(m *testing.M) {
	eidertest.SelectEndToEndTests()
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "eider-bin")
		if err == nil {
			defer os.RemoveAll(dir)
			eider, err = eidertest.Build(dir)
		}
		if err == nil {
			err = timelimit.Wrap(eider)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}

		return m.Run()
	}())
}

// startBrowser starts a browser, or skips the test if none is installed.
func startBrowser(t *testing.T) context.Context {
	t.Helper()
	path := ""

	// The headless shell needs less CPU time, since it has no windows.
	for _, name := range []string{"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && path == "" {
			path = found
		}
	}

	if path == "" {
		t.Skip("chromium is not installed; on Debian: apt-get install chromium")
	}

	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.WSURLReadTimeout(eidertest.Patience))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox)
	}

	allocator, cancel := chromedp.NewExecAllocator(context.Background(), options...) // canceled after the tabs are cleaned up
	t.Cleanup(cancel)
	ctx, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	require.NoError(t, chromedp.Do(ctx))
	return ctx
}

// browserPage is a page in its own tab. It records page errors and requests to other hosts. An uncaught
// error of a script always fails the test.
type browserPage struct {
	*testing.T
	ctx context.Context

	mu         sync.Mutex
	errors     []string
	exceptions []string
}

// openSignedIn opens the web interface of a node in an isolated tab and signs in.
func openSignedIn(t *testing.T, browser context.Context, node *eidertest.Node, token string) *browserPage {
	t.Helper()
	p := openTab(t, browser, node, "http://"+node.HTTP+"/")
	p.typeInto("input[name=token]", token+"\n")
	p.wait(`document.querySelector('nav.rail')`)
	return p
}

// openTab opens a URL in a tab that shares no cookies or storage with other tabs.
func openTab(t *testing.T, browser context.Context, node *eidertest.Node, pageURL string) *browserPage {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	p := &browserPage{T: t, ctx: ctx}
	require.NoError(t, chromedp.Do(ctx))
	t.Cleanup(func() { assert.Empty(t, p.takeExceptions(), "uncaught errors of scripts") })

	require.NoError(t, chromedp.Listen(ctx, func(event any) {
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			p.recordException(e.ExceptionDetails)
		case *cdplog.EventEntryAdded:
			// The header of a zone polls its states, also while a test deletes the zone or stops the node.
			if e.Entry.Level == cdplog.EntryLevelError && !strings.HasSuffix(e.Entry.URL, "?states=1") {
				p.recordError(fmt.Sprintf("%s: %s %s", e.Entry.Source, e.Entry.Text, e.Entry.URL))
			}

		case *page.EventJavascriptDialogOpening: // before a reload discards input
			go func() {
				_, _ = chromedp.Call(ctx, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{Accept: true})
			}()

		case *network.EventRequestWillBeSent:
			if isOtherHost(e.Request.URL, node.HTTP) {
				p.recordError("request to another host: " + e.Request.URL)
			}
		}
	}))

	_, err := chromedp.Call(ctx, network.Enable, network.EnableParams{})
	require.NoError(t, err)
	p.run(chromedp.EmulateViewport(1280, 1200), chromedp.Navigate(pageURL))
	return p
}

func isOtherHost(requestURL, ownHost string) bool {
	u, err := url.Parse(requestURL)
	if err != nil || u.Scheme == "data" || u.Scheme == "blob" {
		return false
	}
	return u.Host != ownHost
}

func (p *browserPage) recordError(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.errors = append(p.errors, text)
}

// recordException records an uncaught exception, or the rejection of a promise without a handler.
func (p *browserPage) recordException(details *runtime.ExceptionDetails) {
	text := details.Text
	if details.Exception != nil {
		text += " " + details.Exception.Description
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.exceptions = append(p.exceptions, text)
}

// takeExceptions returns the recorded exceptions, and clears them.
func (p *browserPage) takeExceptions() []string {
	p.mu.Lock()
	defer p.mu.Unlock()

	all := p.exceptions
	p.exceptions = nil
	return all
}

// wantNoErrors fails the test for each recorded error that contains none of the expected strings, and
// clears the errors. The browser logs every HTTP error response, including intended ones.
func (p *browserPage) wantNoErrors(expected ...string) {
	p.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, text := range p.errors {
		isExpected := slices.ContainsFunc(expected, func(part string) bool { return strings.Contains(text, part) })
		assert.True(p, isExpected, "page error: %s", text)
	}

	p.errors = nil
}

func (p *browserPage) run(steps ...chromedp.Action[chromedp.Void]) {
	p.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, eidertest.Patience)
	defer cancel()
	p.check(chromedp.Do(ctx, steps...))
}

// check fails the test if err is not nil, and prints the text of the page.
func (p *browserPage) check(err error) {
	p.Helper()
	if err != nil {
		text, _ := chromedp.Run(p.ctx, chromedp.Evaluate[string]("document.body.innerText")) // best effort
		p.mu.Lock()
		defer p.mu.Unlock()
		p.Fatalf("%v; page errors: %q; page text:\n%s", err, slices.Concat(p.exceptions, p.errors), text)
	}
}

// eval evaluates a JavaScript expression in the page. It awaits promises.
func eval[T any](p *browserPage, js string) T {
	p.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, eidertest.Patience)
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](js, chromedp.EvalAwaitPromise))
	p.check(err)
	return v
}

// wait waits until an expression is true in the page. It may refer to elements that do not exist yet.
func (p *browserPage) wait(js string) {
	p.Helper()
	condition := "(() => { try { return Boolean(" + js + "); } catch (e) { if (e instanceof TypeError) return false; throw e; } })()"
	ctx, cancel := context.WithTimeout(p.ctx, 2*eidertest.Patience) // the timeout of the poll needs a page that still runs
	defer cancel()
	_, err := chromedp.Run(ctx, chromedp.Poll[bool](condition, chromedp.WithPollingTimeout(eidertest.Patience)))
	if err != nil {
		err = fmt.Errorf("%s: %w", js, err)
	}
	p.check(err)
}

// waitForText waits until the page contains a text.
func (p *browserPage) waitForText(text string) {
	p.Helper()
	p.wait(fmt.Sprintf("document.body.innerText.includes(%q)", text))
}

// click waits for an enabled button or link with a text or title and clicks the first one. It finds
// and clicks in one step, since content that is still loading may move the element.
func (p *browserPage) click(text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`(() => {
		if (document.querySelector('form[aria-busy]')) return null;
		const dialog = document.querySelector('dialog');
		const control = [...(dialog ?? document).querySelectorAll('button, a, summary')]
			.find((e) => !e.disabled && (e.textContent.includes(%[1]q) || e.title.startsWith(%[1]q)));
		control?.click();
		return control;
	})()`, text))
}

// typeInto replaces the content of a field by typing.
func (p *browserPage) typeInto(selector, text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`!document.querySelector('form[aria-busy]') && ((e) => (e.focus(), e.select?.(), e))(document.querySelector(%q))`,
		selector))
	p.run(chromedp.KeyEvent(text))
}

// selectAllRows ticks the checkbox in the head of a table, and waits for the actions for a selection.
func (p *browserPage) selectAllRows(table string) {
	p.Helper()
	p.wait(fmt.Sprintf(`(document.querySelector('%s thead input:not(:checked)')?.click(), `+
		`document.querySelector('.everywhere, .chosen, .bulk'))`, table))
}

// discardStaged discards all staged changes.
func (p *browserPage) discardStaged() {
	p.Helper()
	p.click("Discard")
	p.waitForText("The staged changes are lost")
	p.click("Discard")
	p.wait(`!document.querySelector('.tray, dialog')`)
}

// importFromZones opens the import on the Zones page. The file keeps its name servers.
func (p *browserPage) importFromZones() {
	p.Helper()
	p.click("New zone")
	p.clickSelector("dialog [value=import]")
	p.click("Next")
	p.wait(`document.querySelector('dialog [name=replacesServers]:not(:checked)') !== null`)
}

// commit commits the changes in the review dialog. It focuses the result, which otherwise expires.
func (p *browserPage) commit() {
	p.Helper()
	p.click("Commit to")
	p.wait(`!document.querySelector('dialog') && document.querySelector('.tray').innerText.includes('committed')`)
	eval[any](p, `document.querySelector('.tray button').focus()`)
}

// navigate changes the URL, and waits until the page has noticed that.
func (p *browserPage) navigate(hash string) {
	p.Helper()
	eval[any](p, fmt.Sprintf(`new Promise((done) => {
		const before = location.href;
		location.hash = %q;
		if (location.href === before) done(null);
		else addEventListener('hashchange', () => done(null), { once: true });
	})`, hash))
}

// emulate sets the color scheme and the viewport size.
func (p *browserPage) emulate(scheme string, width, height int64) {
	p.Helper()
	_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia,
		emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
	p.check(err)
	p.run(chromedp.EmulateViewport(width, height))
}

// screenshot saves a screenshot in the directory $PICTURES, if that is set.
func (p *browserPage) screenshot(name string) {
	p.Helper()
	dir := os.Getenv("PICTURES")
	if dir == "" {
		return
	}
	picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	p.check(err)
	p.check(os.WriteFile(filepath.Join(dir, name+".png"), picture, 0o644))
}
