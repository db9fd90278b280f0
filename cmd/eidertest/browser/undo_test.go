package browser_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// undo confirms the preview of an undo, and waits for a complete result.
func (p *browserPage) undo() {
	p.Helper()
	p.submitDialog()
	p.wait(noDialog)
}

// submitDialog clicks the main button of the dialog once it is enabled.
func (p *browserPage) submitDialog() {
	p.Helper()
	p.clickSelector("dialog form footer button:last-child:enabled")
}

// openEntry opens the nth entry of the history, from 1, once its summary contains a text.
func (p *browserPage) openEntry(n int, summary string) {
	p.Helper()
	p.wait(fmt.Sprintf(`((e) => e.innerText.includes(%q) && (e.parentNode.open = true))(document.querySelectorAll('.entry > summary')[%d])`,
		summary, n-1))
}

// clickInEntry clicks a button of the opened entry.
func (p *browserPage) clickInEntry(text string) {
	p.Helper()
	p.wait(fmt.Sprintf(`((e) => (e?.click(), `+
		`e))([...document.querySelectorAll('.entry[open] button')].find((e) => e.textContent.includes(%q)))`,
		text))
}

// wantNoText fails the test if the page contains a text, also for screen readers.
func (p *browserPage) wantNoText(text string) {
	p.Helper()
	assert.NotContains(p, eval[string](p, `document.body.innerText`), text)
}

// Each Undo and Restore shows the preview of the server, and names what the server leaves alone.
func TestLongUndoAndRestore(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startCluster(t)
	p := openTab(t, b, c.Nodes[0], invite(t, c, "bob", "admin")) // tokens cannot override owners
	p.acceptInvite()
	const home, history = "#/zones/zone.test.", "#/zones/zone.test./history"
	record := func(line string) string { return runEider(p.T, c, strings.Fields("record "+line)...) }

	p.step("undo after adding a pool restores the address", home, func() {
		p.click("Add record")
		p.selectOption("[name=type]", "POOL")
		p.typeInto("[name=name]", "www")
		p.typeInto("[name=data]", "192.0.2.10 192.0.2.11")
		p.click("Stage")
		p.click("Review")
		p.commit()
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.10", "192.0.2.11")

		p.click("Undo")
		p.waitForText("www 5m A 192.0.2.80")
		p.inspect("undo-pool")
		p.undo()
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")
		p.wait(`!document.querySelector('.records').innerText.includes('POOL')`)
	})

	p.step("a saved comment is undone", home, func() {
		p.click("Edit www A")
		p.typeInto("[name=comments]", "front door")
		p.click("Save")
		p.waitForText("1 change committed")

		p.click("Undo")
		p.waitForText("www A ; front door")
		p.undo()
		p.wait(`!document.body.innerText.includes('front door')`)
	})

	p.step("a change that was overwritten is not undone", history, func() {
		for _, address := range []string{"50", "51", "52"} {
			record("set app.zone.test A 192.0.2." + address)
		}
		p.wait(`[...document.querySelectorAll('.entry .did')].filter((e) => e.innerText.includes('app A')).length === 3`)
		p.openEntry(2, "app A 192.0.2.50 → 192.0.2.51")
		p.waitForText("A 192.0.2.50")

		p.clickInEntry("Undo this change")
		p.waitForText("changed again")
		p.wait(`document.querySelector('dialog form footer button:last-child').disabled`)
		p.inspect("undo-refused")
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.52")
	})

	p.step("a change of the owner has no serial, and its undo needs an override", history, func() {
		runEider(p.T, c, "owner", "set", "git", "app.zone.test")
		p.openEntry(1, "attributes of app A")
		p.waitForText("app A 192.0.2.52 (owner git)")
		p.wantNoText("Restore serial")
		p.inspect("history-attributes")

		p.clickInEntry("Undo this change")
		p.click("Override the owner")
		p.waitForText("This overrides the owners")
		p.undo()
		p.wait(`document.querySelector('.entry[open] .badge')?.innerText === 'undone'`)
		p.wantNoText("Undo this change")
	})

	p.step("a pending change is partly undone", home, func() {
		p.click("Edit www A")
		p.typeInto("[name=data]", "192.0.2.81\n")
		p.click("Edit app A")
		p.typeInto("[name=data]", "192.0.2.53\n")
		p.click("Review")
		p.waitForText("ready to commit")
		p.clickSelector("dialog input[type=checkbox]")
		p.commit()

		record("set app.zone.test A 192.0.2.54")
		p.click("Undo now")
		p.waitForText("Changed again later: app.zone.test A")
		p.inspect("undo-pending")
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.81")

		p.submitDialog()
		p.waitForText("only partly undone")
		p.wantNoText("Change undone")
		p.inspect("undo-partial")
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")
		p.waitServed(c.Nodes, "app.zone.test.", "192.0.2.54")
	})

	p.then("the history and the overview show that, until the rest is confirmed", func() {
		p.navigate(history)
		p.wait(`document.querySelector('.entry .badge')?.innerText === 'partly undone'`)
		p.inspect("history-statuses")

		p.navigate("#/overview")
		p.waitForText("Needs attention")
		p.inspect("overview-partly-undone")
		p.click("Confirm what remains")
		p.wait(`!document.body.innerText.includes('Needs attention')`)
	})

	p.step("the preview of a rollback names what it leaves alone", history, func() {
		record("add --owner dhcp --expires 1s gone.zone.test A 192.0.2.29")
		p.waitServed(c.Nodes, "gone.zone.test.")
		p.clickSelector("[name=routine]")
		p.openEntry(1, "removed gone A 192.0.2.29")
		record("add oops.zone.test A 192.0.2.66")
		record("add --owner dhcp --expires 1h pc1.zone.test A 192.0.2.31")

		p.clickInEntry("Restore serial")
		p.waitForText("1 record of other owners")
		p.waitForText("1 removed record whose lease has ended")
		p.inspect("restore-omissions")
	})

	p.then("a further change needs a new preview", func() {
		record("add unseen.zone.test A 192.0.2.67")
		p.submitDialog()
		p.waitForText("Check the new preview")
		p.waitForText("A 192.0.2.67")
	})

	p.then("the rollback leaves the records of others alone", func() {
		record("add --owner dhcp pc2.zone.test A 192.0.2.32") // it does not alter the preview
		p.submitDialog()
		p.waitForText("only partly restored")
		p.waitForText("2 records of other owners")
		p.wantNoText("Zone restored")
		p.waitServed(c.Nodes, "oops.zone.test.")
		p.waitServed(c.Nodes, "pc1.zone.test.", "192.0.2.31")
		p.click("Close")
	})

	p.then("they can be included", func() {
		p.clickInEntry("Restore serial")
		p.waitForText("No records would change")
		p.click("Include records of other owners")
		p.waitForText("A 192.0.2.31 (owner dhcp, expires")
		p.inspect("restore-included")

		p.submitDialog()
		p.waitServed(c.Nodes, "pc1.zone.test.")
	})

	p.step("an RRset that cannot return is listed with the reason", history, func() {
		record("add old.zone.test DNAME example.net.")
		record("add old.zone.test TXT moved")
		record("remove --name old.zone.test")
		p.openEntry(1, "removed old DNAME example.net.")
		record("add a.old.zone.test A 192.0.2.28")

		p.clickInEntry("Undo this change")
		p.waitForText("Cannot be restored: old.zone.test DNAME")
		p.wait(`/Cannot be restored.*\. Cannot add /.test(document.querySelector('dialog .notice').innerText)`)
		p.wantNoText("Changed again later")

		p.submitDialog()
		p.waitForText("only partly undone")
		p.click("Close")
	})

	link := invite(t, c, "carol", "rules")
	p.step("a rule shares names and imposes a lease", "#/access", func() {
		p.click("Add rule")
		p.selectOption("dialog [name=who]", "person carol")
		p.typeInto("dialog [name=zone]", "zone.test")
		p.clickSelector("dialog [name=own]")
		p.clickSelector("dialog [name=shared]")
		p.typeInto("dialog [name=expires]", "12h")
		p.inspect("rule-shared")
		p.click("Add rule")
		p.waitForText("own records only, also next to records of others, expiring after 12 hours")
	})

	carol := openTab(t, b, c.Nodes[0], link)
	carol.acceptInvite()
	for _, pending := range []bool{false, true} {
		carol.step(fmt.Sprint("a limited user undoes a change, pending: ", pending), home, func() {
			carol.click("Add record")
			carol.typeInto("[name=name]", "www")
			carol.typeInto("[name=data]", "192.0.2.40\n")
			carol.click("Review")
			carol.waitForText("ready to commit")
			if pending {
				carol.clickSelector("dialog input[type=checkbox]")
			}

			carol.commit()
			carol.waitServed(c.Nodes, "www.zone.test.", "192.0.2.40", "192.0.2.80")

			carol.navigate(history)
			carol.openEntry(1, "added www A 192.0.2.40")
			carol.waitForText("A 192.0.2.40 (owner carol, expires")
			carol.clickInEntry("Undo this change")
			carol.undo()
			carol.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")
		})
	}

	carol.wantNoErrors()
	p.wantNoErrors("409", "412")
}

// A user with the role read sees the conflicts of writers, and counts queries without their names.
func TestLongReadOnlyUser(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startCluster(t)
	token := regexp.MustCompile(`eider_\S+`).FindString(runEider(t, c, "token", "add", "k8s", "--role", "rules"))
	runEider(t, c, "acl", "add", "--zone", "zone.test", "--token", "k8s", "--allow", "update", "--own")

	body := strings.NewReader(`{"ops":[{"do":"add","name":"www.zone.test.","type":"A","records":["192.0.2.9"]}]}`)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+c.Nodes[0].HTTP+"/eider/v1/changes", body)
	require.NoError(t, err)
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	response.Body.Close()

	p := openTab(t, b, c.Nodes[0], invite(t, c, "dave", "read"))
	p.acceptInvite()
	p.waitForText("two writers")
	p.clickSelector(".problems li[title=writer_conflict] summary")
	p.waitForText("cannot change www.zone.test")
	p.inspect("overview-conflict")

	p.navigate("#/zones/zone.test./queries")
	p.waitForText("Only administrators can see the queried names")

	p.check(eidertest.Until("a counted query", func() bool {
		c.Nodes[0].Data("www.zone.test.", dns.TypeA)
		return eval[bool](p, `/[1-9]/.test(document.querySelector('.chart b').innerText)`)
	}))

	p.inspect("queries-read")
	p.wantNoErrors()
}
