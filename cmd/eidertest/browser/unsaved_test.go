package browser_test

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The forms for rules, templates and settings show all that they replace, and ask before input or a secret is lost.
func TestLongFormsHideAndLoseNothing(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	p, c := startAsUser(t)
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line)...) }

	run("view set office 10.0.0.0/8")
	run("key add outside")
	run("acl add --zone zone.test --prefix 10.1.0.0/16 --except-key outside --allow transfer --view office --tls")
	p.step("the form of a rule shows its view and its excepted keys", "#/access", func() {
		p.click("Edit rule 1")
		p.waitForValue("dialog [name=view]", "office")
		p.waitForValue("dialog [name=except_keys]", "outside")
		p.wait(`document.querySelector('dialog [name=tls]').checked`)
		p.inspect("rule-options")

		p.typeInto("dialog [name=prefixes]", "10.1.2.0/24\n")
		p.wait(noDialog)
		for _, option := range []string{"10.1.2.0/24", "--except-key outside", "--view office", "--tls"} {
			p.wantOutput(c, "acl list", option, true)
		}
	})

	p.step("a new token is not closed without a question", "#/access", func() {
		p.click("Add token")
		p.typeInto("dialog [name=name]", "acme\n")
		p.waitForText("eider_")
		p.run(chromedp.KeyEvent(kb.Escape))
		p.click("Back")
		p.waitForText("eider_")
		p.click("I have saved it")
		p.wait(noDialog)
	})

	p.step("leaving a zone asks about unsaved settings", "#/zones/zone.test./settings", func() {
		p.typeInto("[name=removals]", "30")
		p.navigate("#/zones")
		p.click("Keep editing")
		p.waitForValue("[name=removals]", "30")

		p.navigate("#/zones")
		p.waitForText("Discard what you typed?")
		p.click("Discard")
		p.waitForText("New zone")
		p.wait(`dispatchEvent(new Event('beforeunload', { cancelable: true }))`)
	})

	p.step("a template replaces only one that the user has seen", "#/zones/zone.test./settings", func() {
		p.click("Save as template")
		run("template set zone.test " + writeFile(p.T, c, "template.zone", "@ NS theirs.example.\n"))
		p.click("Save template")
		p.waitForText("theirs.example")
		p.inspect("template-conflict")

		p.click("Replace template")
		p.wait(noDialog)
	})

	p.wantNoErrors("412")
}
