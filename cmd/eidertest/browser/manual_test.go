package browser_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"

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

	tests := []struct {
		page, scheme string
		width        int64
	}{
		{page: "web.md", scheme: "light", width: 1280},
		{page: "reference/configuration.md#join", scheme: "dark", width: 1280},
		{page: "problems.md#secret_missing", scheme: "light", width: 390},
		{page: "README.md", scheme: "dark", width: 390},
		{page: "reference/configuration.md#external_url", scheme: "dark", width: 390},
		{page: "project/performance.md", scheme: "dark", width: 1280},
		{page: "project/performance.md", scheme: "light", width: 390},
		{page: "search.md?q=key+rollover", scheme: "light", width: 1280},
		{page: "search.md?q=%3Cb%3Enomatch", scheme: "dark", width: 390},
	}

	for i, tt := range tests {
		p.emulate(tt.scheme, tt.width, 860)
		p.run(chromedp.Navigate(manual + "/" + tt.page))
		p.wait(`location.pathname.endsWith('search.md') === Boolean(document.querySelector('main [role=status]'))`)
		p.wait(`[...document.images].every((image) => image.naturalWidth > 0)`)
		p.screenshot(fmt.Sprint("manual-", i))

		eval[any](p, string(axe)+"; null")
		assert.Empty(t, p.violations(), "%v", tt)
		assert.False(t, eval[bool](p, `document.documentElement.scrollWidth > innerWidth`), "%s is wider than %d px", tt.page, tt.width)
		if tt.width < 400 {
			scrolls := eval[bool](p, `[...document.querySelectorAll('.manual-table')].some((e) => e.scrollWidth > e.clientWidth)`)
			assert.False(t, scrolls, "%s has a table that scrolls at %d px", tt.page, tt.width)
		}
	}

	p.then("the search ignores case", func() {
		p.waitForText("No section contains all of these words")
		p.typeInto("[name=q]", "Secret_Missing\n")
		p.waitAfterRedirects(`document.querySelector('main a')?.getAttribute('href') === 'problems.md#secret_missing'`)
	})

	p.then("a word that the manual lacks does not hide the sections with the other words", func() {
		p.run(chromedp.Navigate(manual + "/search.md?q=forgot+password+nomatch"))
		p.waitForText("No section contains all of these words")
		p.wait(`document.querySelector('main a')?.getAttribute('href') === 'access.md#forgotten-password'`)
	})

	p.then("other forms of a word, and its synonyms, match too", func() {
		p.run(chromedp.Navigate(manual + "/search.md?q=how+do+I+revert+bulk+changes"))
		p.wait(`document.querySelector('main a')?.getAttribute('href') === 'history.md#undo-many-changes'`)
	})

	p.then("the section for a common task is among the first results", func() {
		for query, link := range map[string]string{
			"restore+a+backup":   "recovery.md#back-up-and-restore-all-zones",
			"email+notification": "alerts.md#email-notifications",
		} {
			p.run(chromedp.Navigate(manual + "/search.md?q=" + query))
			p.wait(fmt.Sprintf(`[...document.querySelectorAll('main a')].slice(0, 3).some((a) => a.getAttribute('href') === %q)`, link))
		}
	})

	p.wantNoErrors()
}
