package browser_test

import (
	"fmt"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// operator operates the page with the mouse or only the keyboard.
//
// With the mouse, it clicks every button, link and checkbox, and never submits a form with Enter. It
// clicks into a field unless Tab leads there from another field of the same form. The page counts
// the clicks that it receives.
type operator struct {
	*browserPage
	useKeyboard bool
}

// countClicks counts the clicks on window.target. It cancels those that miss, because content that is
// still loading can move the target.
const countClicks = `{
	window.clicks = 0;
	for (const name of ['mousedown', 'click']) addEventListener(name, (e) => {
		if (!e.isTrusted || !e.detail) return;
		if (window.target?.contains(e.target)) window.clicks += name === 'click';
		else { e.preventDefault(); e.stopImmediatePropagation(); }
	}, true);
} null`

func newOperator(p *browserPage, useKeyboard bool) *operator {
	eval[any](p, countClicks)
	return &operator{p, useKeyboard}
}

// clicks returns the number of clicks so far.
func (o *operator) clicks() int { return eval[int](o.browserPage, "window.clicks") }

// addClicks counts clicks in windows of the browser, which the page does not see.
func (o *operator) addClicks(n int) { eval[int](o.browserPage, fmt.Sprintf("window.clicks += %d", n)) }

// clickOn scrolls to the element that an expression returns, and clicks it with the mouse.
func (o *operator) clickOn(find string) {
	o.Helper()
	before := o.clicks()
	o.check(eidertest.Until("a click on "+find, func() bool {
		at := eval[[]float64](o.browserPage, fmt.Sprintf(`((e) => {
			window.target = e;
			e?.scrollIntoView({ block: 'nearest' });
			const box = e?.getBoundingClientRect();
			return box ? [box.x + box.width / 2, box.y + box.height / 2] : [];
		})(%s)`, find))
		if len(at) == 2 {
			o.run(chromedp.MouseClickXY(at[0], at[1]))
		}
		return o.clicks() > before
	}))
}

// tabTo presses Tab until the element that an expression returns has the focus.
func (o *operator) tabTo(find string) {
	o.Helper()
	o.wait(find)
	for range 400 {
		if eval[bool](o.browserPage, "document.activeElement === "+find) {
			return
		}
		o.run(chromedp.KeyEvent("\t"))
	}
	o.Fatalf("Tab never reaches %s", find)
}

// press activates the first enabled button, link or checkbox with a text or label.
func (o *operator) press(text string) {
	o.Helper()
	find := fmt.Sprintf(`[...(document.querySelector('dialog') ?? document).querySelectorAll('button, a, summary, input[type=checkbox]')]
		.find((e) => !e.disabled && (e.textContent.includes(%[1]q) || e.title.startsWith(%[1]q) || e.ariaLabel?.startsWith(%[1]q)))`, text)
	if !o.useKeyboard {
		o.clickOn(find)
		return
	}
	o.tabTo(find)
	if eval[bool](o.browserPage, "document.activeElement.matches('input')") {
		o.run(chromedp.KeyEvent(" "))
	} else {
		o.run(chromedp.KeyEvent("\r"))
	}
}

// focus moves the focus to a field.
func (o *operator) focus(selector string) {
	o.Helper()
	find := fmt.Sprintf("document.querySelector(%q)", selector)
	o.wait(find)
	isNext := fmt.Sprintf(`((from, to) => from === to || Boolean(to.form && from.form === to.form && `+
		`from.compareDocumentPosition(to) & Node.DOCUMENT_POSITION_FOLLOWING))(document.activeElement, %s)`,
		find)
	if o.useKeyboard || eval[bool](o.browserPage, isNext) {
		o.tabTo(find)
	} else {
		o.clickOn(find)
	}
}

// fill replaces the text of a field.
func (o *operator) fill(selector, text string) {
	o.Helper()
	o.focus(selector)
	o.run(chromedp.KeyEvent("a", chromedp.KeyModifiers(chromedp.ModifierCtrl)), chromedp.KeyEvent(text))
}

// choose selects an option. With the mouse, one click opens the list and one selects the option.
func (o *operator) choose(selector, name string) {
	o.Helper()
	find := fmt.Sprintf("document.querySelector(%q)", selector)
	o.wait(fmt.Sprintf("[...%s?.options ?? []].some((e) => e.textContent === %q)", find, name))
	o.tabTo(find)
	for !eval[bool](o.browserPage, fmt.Sprintf("%s.selectedOptions[0].textContent === %q", find, name)) {
		o.run(chromedp.KeyEvent(kb.ArrowDown))
	}
	o.addClicks(2)
}

// chooseFile selects a file. That counts as one click; the dialog of the operating system does not.
func (o *operator) chooseFile(path string) {
	o.Helper()
	o.selectFile(path)
	o.addClicks(1)
}

// commit commits the changes in the review dialog.
func (o *operator) commit() {
	o.Helper()
	o.press("Commit to")
	o.waitCommitted()
}

func (o *operator) waitCommitted() {
	o.Helper()
	o.wait(`!document.querySelector('dialog') && document.querySelector('.tray')?.innerText.includes(' committed to')`)
}
