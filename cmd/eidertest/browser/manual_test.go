package browser_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The manual needs no sign-in, fits the screen, and violates neither WCAG nor the Content-Security-Policy.
func TestLongManualIsReadable(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	axe, err := os.ReadFile("../../../bin/node_modules/axe-core/axe.min.js")
	if err != nil {
		t.Skip("axe-core is not installed; run make bin/node_modules")
	}
	b := startBrowser(t)
	c, _ := startCluster(t)
	manual := "http://" + c.Nodes[0].HTTP + "/ui/manual"
	p := openTab(t, b, c.Nodes[0], manual)
	p.waitForText("Troubleshooting")
	for i, tt := range []struct {
		page, scheme string
		width        int64
	}{
		{"web.md", "light", 1280},
		{"reference/configuration.md#join", "dark", 1280},
		{"problems.md#secret_missing", "light", 390},
		{"README.md", "dark", 390},
		{"reference/configuration.md#external_url", "dark", 390},
		{"search.md?q=key+rollover", "light", 1280},
		{"search.md?q=%3Cb%3Enomatch", "dark", 390},
	} {
		p.emulate(tt.scheme, tt.width, 860)
		p.run(chromedp.Navigate(manual + "/" + tt.page))
		p.wait(`location.pathname.endsWith('search.md') === Boolean(document.querySelector('main [role=status]'))`)
		p.screenshot(fmt.Sprint("manual-", i))
		eval[any](p, string(axe)+"; null")
		if found := p.violations(); len(found) > 0 {
			t.Errorf("%v: want no accessibility violations, got %q", tt, found)
		}
		if eval[bool](p, `document.documentElement.scrollWidth > innerWidth`) {
			t.Errorf("%s is wider than %d px", tt.page, tt.width)
		}
		if tt.width < 400 && eval[bool](p, `[...document.querySelectorAll('.manual-table')].some((e) => e.scrollWidth > e.clientWidth)`) {
			t.Errorf("%s has a table that scrolls at %d px", tt.page, tt.width)
		}
	}
	p.waitForText("No section contains all of these words")
	p.typeInto("[name=q]", "Secret_Missing\n")
	p.waitAfterRedirects(`document.querySelector('main a')?.getAttribute('href') === 'problems.md#secret_missing'`)

	// A word that the manual lacks does not hide the sections with the other words.
	p.run(chromedp.Navigate(manual + "/search.md?q=forgot+password+nomatch"))
	p.waitForText("No section contains all of these words")
	p.wait(`document.querySelector('main a')?.getAttribute('href') === 'access.md#forgotten-password'`)

	// Other forms of a word, and its synonyms, match too.
	p.run(chromedp.Navigate(manual + "/search.md?q=how+do+I+revert+bulk+changes"))
	p.wait(`document.querySelector('main a')?.getAttribute('href') === 'history.md#undo-many-changes'`)

	for query, link := range map[string]string{
		"restore+a+backup":   "recovery.md#back-up-and-restore-all-zones",
		"email+notification": "alerts.md#email-notifications",
	} {
		p.run(chromedp.Navigate(manual + "/search.md?q=" + query))
		p.wait(fmt.Sprintf(`[...document.querySelectorAll('main a')].slice(0, 3).some((a) => a.getAttribute('href') === %q)`, link))
	}
	p.wantNoErrors()
}
