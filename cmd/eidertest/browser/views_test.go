package browser_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// rows returns the records of a name in the table, as "type data [view]".
func (p *browserPage) rows(name string) []string {
	p.Helper()
	return eval[[]string](p,
		fmt.Sprintf(`[...document.querySelectorAll('table.records tbody tr[data-row]')]
			.filter((tr) => tr.querySelector('th')?.textContent === %q).map((tr) => {
		const data = tr.querySelector('.data').cloneNode(true);
		const view = data.querySelector('.view')?.textContent;
		data.querySelectorAll('.view, em, del, small').forEach((e) => e.remove());
		return [tr.querySelector('.type').textContent, data.textContent.trim(), view && '[' + view + ']'].filter(Boolean).join(' ');
	})`, name))
}

// wantRows waits until the table shows these records of a name.
func (p *browserPage) wantRows(name string, want ...string) {
	p.Helper()
	var got []string
	err := eidertest.Until("the rows of "+name, func() bool {
		got = p.rows(name)
		return slices.Equal(got, want)
	})
	require.NoError(p, err, "%s has %q, want %q", name, got, want)
}

// Views are created in the browser, and their records are edited like all others. The test queries
// from 127.0.0.1, which matches the view office.
func TestLongViews(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)

	reviewAndCommit := func() {
		p.Helper()
		p.click("Review")
		p.waitForText("ready to commit")
		p.commit()
	}

	p.then("invalid input is reported at its field", func() {
		p.click("Views")
		p.waitForText("No views yet")
		p.click("Add view")
		p.typeInto("dialog [name=name]", "Office\n")
		p.wait(`document.activeElement.matches('[name=name][aria-invalid]') && ` +
			`document.querySelector('dialog .bad').innerText.includes('lower-case')`)

		p.typeInto("dialog [name=name]", "office")
		p.typeInto("dialog [name=prefixes]", "127.0.0.1 10.0.0.0/33")
		p.click("Add view")
		p.wait(`document.activeElement.matches('[name=prefixes][aria-invalid]') && ` +
			`document.querySelector('dialog .bad').innerText.includes('10.0.0.0/33 is not a valid prefix')`)

		p.typeInto("dialog [name=prefixes]", "127.0.0.1 10.0.0.0/8")
		p.click("Add view")
		p.wait(`!document.querySelector('dialog') && document.querySelector('.views')`)
	})

	p.then("a prefix belongs to one view", func() {
		p.click("Add view")
		p.typeInto("dialog [name=name]", "home")
		p.typeInto("dialog [name=prefixes]", "10.0.0.0/8")
		p.click("Add view")
		p.waitForText("10.0.0.0/8 is already in view office")

		p.typeInto("dialog [name=prefixes]", "192.0.2.0/24")
		p.click("Add view")
		p.waitForText("192.0.2.0/24")
		assert.Equal(p, "home\t192.0.2.0/24\noffice\t10.0.0.0/8 127.0.0.1/32\n", runEider(p.T, c, "view", "list"))
		p.wantNoErrors("422", noGeoIP)
	})

	p.then("a view names only existing keys", func() {
		p.click("Edit view home")
		p.typeInto("dialog [name=keys]", "absent")
		p.click("Save view")
		p.wait(`document.activeElement.matches('[name=keys][aria-invalid]') && ` +
			`document.querySelector('dialog .bad').innerText.includes('absent. does not exist')`)

		p.click("Cancel")
		p.wait(`!document.querySelector('dialog')`)
		p.wantNoErrors("422", noGeoIP)
	})

	p.then("unknown fields of a view are preserved", func() {
		eval[any](p, `{
			const realFetch = window.fetch;
			window.fetch = async (path, init) => {
				if (!path.startsWith('/eider/v1/views')) return realFetch(path, init);
				if (init.method === 'GET')
					return Response.json((await (await realFetch(path, init)).json()).map((v) => ({ ...v, newer: [v.name] })));
				const { newer, ...view } = JSON.parse(init.body);
				delete view.expect.newer;
				window.sent = newer;
				if (!path.includes('dry_run')) window.fetch = realFetch;
				return realFetch(path, { ...init, body: JSON.stringify(view) });
			};
		} null`)

		p.click("Edit view home")
		p.waitForValue("dialog [name=prefixes]", "192.0.2.0/24")
		p.typeInto("dialog [name=prefixes]", "198.51.100.0/24")
		p.click("Save view")
		p.waitForText("198.51.100.0/24")
		assert.Equal(p, []string{"home"}, eval[[]string](p, "window.sent"))
	})

	p.then("records of a view are added like all others", func() {
		p.navigate("#/zones/zone.test.")
		p.click("Add record")
		p.typeInto("[name=name]", "www")
		p.selectOption("[name=view]", "office")
		p.typeInto("[name=data]", "10.0.0.10\n")

		p.click("Add record")
		p.paste("[name=data]", ";$ www@office 60 IN A 10.0.0.11")
		p.waitForValue("[name=view]", "office")
		p.typeInto("[name=data]", "10.0.0.11\n")
		p.waitForText("2 changes staged")
		p.wantRows("www", "A 192.0.2.80", "A 10.0.0.10 [view office]", "A 10.0.0.11 [view office]")

		p.click("Review")
		p.waitForText("1m A 10.0.0.10 view office") // both records share one TTL
		p.waitForText("ready to commit")
		p.commit()
		p.waitServed(c.Nodes, "www.zone.test.", "10.0.0.10", "10.0.0.11")
	})

	p.then("they are edited and removed, and that is undone", func() {
		p.click("Edit www A 10.0.0.10, view office")
		p.typeInto("[name=data]", "10.0.0.11\n")
		p.waitForText("This record already exists")

		p.typeInto("[name=data]", "10.0.0.12\n")
		p.click("Remove www A 10.0.0.11, view office")
		reviewAndCommit()
		p.waitServed(c.Nodes, "www.zone.test.", "10.0.0.12")

		p.click("Undo")
		p.undo()
		p.waitServed(c.Nodes, "www.zone.test.", "10.0.0.10", "10.0.0.11")
		p.wantNoErrors(noGeoIP)
	})

	p.then("NOTHING, POOL and ALIAS", func() {
		records := []struct{ name, rrType, data string }{
			{name: "ns1", rrType: "NOTHING"},
			{name: "pool", rrType: "POOL", data: "192.0.2.10 192.0.2.11"},
			{name: "alias", rrType: "ALIAS", data: "www"},
		}
		for _, rec := range records {
			p.click("Add record")
			p.typeInto("[name=name]", rec.name)
			p.selectOption("[name=view]", "office")
			p.selectOption("[name=type]", rec.rrType)
			if rec.data != "" {
				p.typeInto("[name=data]", rec.data)
			}
			p.click("Stage record")
			p.wait(`!document.querySelector('.fields')`)
		}

		reviewAndCommit()
		p.waitServed(c.Nodes, "pool.zone.test.", "192.0.2.10", "192.0.2.11")
		p.waitServed(c.Nodes, "alias.zone.test.", "10.0.0.10", "10.0.0.11") // the addresses of the target in the same view
		p.waitServed(c.Nodes, "ns1.zone.test.")
		p.wantRows("ns1", "A 192.0.2.1", "NOTHING no records for this view [view office]")
		p.wantRows("alias", "ALIAS www.zone.test. [view office]")
		p.wantNoErrors(noGeoIP)
	})

	p.then("the table filters by view", func() {
		p.selectOption(".filter + .filter select", "office")
		p.waitForText("5 records")
		p.wantRows("www", "A 10.0.0.10 [view office]", "A 10.0.0.11 [view office]")

		p.click("Edit as text")
		p.wait(`document.querySelector('dialog textarea')?.value.includes('ns1@office')`)
		text := eval[string](p, `document.querySelector('dialog textarea').value`)
		p.typeInto("dialog textarea", strings.NewReplacer("10.0.0.11", "10.0.0.13").Replace(text)+"www@home A 10.9.9.9\n")
		p.click("Stage changes")
		p.waitForText("2 changes staged")

		p.selectOption(".filter + .filter select", "@")
		p.wantRows("www", "A 192.0.2.80")
		p.selectOption(".filter + .filter select", "")
		p.wantRows("www", "A 192.0.2.80", "A 10.0.0.10 [view office]", "A 10.0.0.13 [view office]", "A 10.9.9.9 [view home]")
	})

	p.then("two users change records of views", func() {
		runEider(p.T, c, "record", "add", "www.zone.test@office", "AAAA", "2001:db8:5::10")
		p.click("Review")
		p.waitForText("Someone else changed the same records")
		p.waitForText("@office 1h AAAA 2001:db8:5::10")
		p.screenshot("views-conflict")

		p.click("Keep both")
		p.waitForText("ready to commit")
		p.commit()
		p.waitServed(c.Nodes, "www.zone.test.", "10.0.0.10", "10.0.0.13")
		p.wantOutput(c, "view list office", "2001:db8:5::10", true) // the change of the other user
		p.wantNoErrors("412", noGeoIP)
	})

	p.then("a change of view records is undone from the history", func() {
		p.click("Who changed www A 10.0.0.10")
		p.wait(`document.querySelector('.entry summary')?.innerText.includes('www@')`)
		p.clickSelector(".entry summary")
		p.waitForText("www@home 1h A 10.9.9.9")
		p.click("Undo this change")
		p.undo()
		p.waitServed(c.Nodes, "www.zone.test.", "10.0.0.10", "10.0.0.11")
	})

	p.then("explain the answer for a client", func() {
		p.navigate("#/views")
		for from, want := range map[string]string{
			"10.1.2.3":    "10.1.2.3 matches view office (10.0.0.0/8).",
			"203.0.113.9": "203.0.113.9 matches no view.",
		} {
			p.typeInto(".client [name=name]", "www.zone.test")
			p.typeInto(".client [name=from]", from+"\n")
			p.waitForText(want)
		}

		p.typeInto(".client [name=name]", "missing.zone.test\n")
		p.waitForText("no such name")
		p.typeInto(".client [name=from]", "office\n")
		p.wait(`document.querySelector('.client [name=from][aria-invalid]')`)
		p.wantNoErrors("422", noGeoIP)
	})

	p.then("an access rule for VIEW only allows view records", func() {
		carol := openTab(p.T, b, c.Nodes[0], invite(p.T, c, "carol", "rules"))
		carol.acceptInvite()
		runEider(p.T, c, "acl", "add", "--zone", "zone.test", "--user", "carol", "--allow", "update",
			"--name", "www.zone.test", "--type", "VIEW")
		carol.run(chromedp.Reload())

		carol.navigate("#/zones/zone.test.")
		carol.click("Edit www A 10.0.0.10, view office")
		carol.selectOption("[name=view]", "home")
		carol.typeInto("[name=data]", "10.0.0.14\n")
		carol.click("Review")
		carol.waitForText("1m A 10.0.0.14 view home")
		carol.waitForText("ready to commit")
		carol.commit()
		buttons := eval[[]string](carol, `[...document.querySelectorAll('[data-edit]')].map((e) => e.title)`)
		assert.Len(p, buttons, 3)
		for _, title := range buttons {
			assert.Contains(p, title, ", view ")
		}

		carol.wantNoErrors()
	})

	p.then("a view in use cannot be removed", func() {
		p.click("Remove view office")
		p.waitForText("View office still has records")
		p.click("Cancel")
	})

	p.then("it links to its records in all zones", func() {
		p.click("for 4 names")
		p.waitForText("5 in 1 zone")
		p.selectAllRows(".found")
		p.click("Remove")
		p.commit()
		p.waitServed(c.Nodes, "www.zone.test.", "192.0.2.80")
	})

	p.then("without records, it is removed", func() {
		p.navigate("#/views")
		p.click("Remove view office")
		p.waitForText("A view with records cannot be removed")
		p.click("Remove")
		p.wait(`!document.querySelector('dialog') && !document.querySelector('.views').innerText.includes('office')`)
		p.wantOutput(c, "view list", "office", false)
		p.wantNoErrors("422", noGeoIP)
	})
}
