package browser_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// rows are the records that the table shows, as "type data [view]".
func (p *tab) rows(name string) []string {
	p.Helper()
	return value[[]string](p, fmt.Sprintf(`[...document.querySelectorAll('table.records tbody tr[data-row]')].filter((tr) => tr.querySelector('th')?.textContent === %q).map((tr) => {
		const data = tr.querySelector('.data').cloneNode(true);
		const view = data.querySelector('.view')?.textContent;
		data.querySelectorAll('.view, em, del, small').forEach((e) => e.remove());
		return [tr.querySelector('.type').textContent, data.textContent.trim(), view && '[' + view + ']'].filter(Boolean).join(' ');
	})`, name))
}

// wantRows waits until the table shows these records of a name.
func (p *tab) wantRows(name string, want ...string) {
	p.Helper()
	var got []string
	if err := eidertest.Until("the rows of "+name, func() bool { got = p.rows(name); return slices.Equal(got, want) }); err != nil {
		p.Fatalf("%s has %q, want %q", name, got, want)
	}
}

// Views are made in the browser, and their records go the way of all others. The test asks from
// 127.0.0.1, which is in the view office.
func TestLongViews(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, token := cluster(t)
	p := open(t, b, c.Nodes[0], token)
	list := func() string { t.Helper(); return eiderRun(t, c, "view", "list") }
	step := func(name string, does func(t *testing.T)) {
		t.Helper()
		if !t.Run(name, does) {
			t.FailNow() // the next goes on from there
		}
	}
	makes := func() {
		p.Helper()
		p.click("Review")
		p.shows("ready to commit")
		p.commit()
	}

	step("a mistake is said at its field", func(t *testing.T) {
		p.T = t
		p.click("Views")
		p.shows("No views yet")
		p.click("Add view")
		p.write("dialog [name=name]", "Office\n")
		p.wait(`document.activeElement.matches('[name=name][aria-invalid]') && document.querySelector('dialog .bad').innerText.includes('lower-case')`)
		p.write("dialog [name=name]", "office")
		p.write("dialog [name=prefixes]", "127.0.0.1 10.0.0.0/33")
		p.click("Add view")
		p.wait(`document.activeElement.matches('[name=prefixes][aria-invalid]') && document.querySelector('dialog .bad').innerText.includes('10.0.0.0/33 is not a valid prefix')`)
		p.write("dialog [name=prefixes]", "127.0.0.1 10.0.0.0/8")
		p.click("Add view")
		p.wait(`!document.querySelector('dialog') && document.querySelector('.views')`)
		p.click("Add view")
		p.write("dialog [name=name]", "home")
		p.write("dialog [name=prefixes]", "10.0.0.0/8")
		p.click("Add view")
		p.shows("10.0.0.0/8 is already in view office")
		p.write("dialog [name=prefixes]", "192.0.2.0/24")
		p.click("Add view")
		p.shows("192.0.2.0/24")
		if got := list(); got != "home\t192.0.2.0/24\noffice\t10.0.0.0/8 127.0.0.1/32\n" {
			t.Errorf("the views are\n%s", got)
		}
		p.clean("422", noMap)
	})
	step("what the page does not know of a view stays", func(t *testing.T) {
		p.T = t
		value[any](p, `{
			const ask = window.fetch;
			window.fetch = async (path, how) => {
				if (path !== '/eider/v1/views') return ask(path, how);
				if (how.method === 'GET') return Response.json((await (await ask(path, how)).json()).map((v) => ({ ...v, newer: [v.name] })));
				const { newer, ...view } = JSON.parse(how.body);
				window.sent = newer;
				window.fetch = ask;
				return ask(path, { ...how, body: JSON.stringify(view) });
			};
		} null`)
		p.click("Edit view home")
		p.field("dialog [name=prefixes]", "192.0.2.0/24")
		p.write("dialog [name=prefixes]", "198.51.100.0/24")
		p.click("Save view")
		p.shows("198.51.100.0/24")
		if got := value[[]string](p, "window.sent"); !slices.Equal(got, []string{"home"}) {
			t.Errorf("the page sent %q back", got)
		}
	})
	step("records of a view are edited as all others", func(t *testing.T) {
		p.T = t
		p.to("#/zones/zone.test.")
		p.click("Add record")
		p.write("[name=name]", "www")
		p.choose("[name=view]", "office")
		p.write("[name=data]", "10.0.0.10\n")
		p.click("Add record")
		p.paste("[name=data]", ";$ www@office 60 IN A 10.0.0.11")
		p.field("[name=view]", "office")
		p.write("[name=data]", "10.0.0.11\n")
		p.shows("2 changes staged")
		p.wantRows("www", "A 192.0.2.80", "A 10.0.0.10 [view office]", "A 10.0.0.11 [view office]")
		p.click("Review")
		p.shows("www@office 1m A 10.0.0.10") // the two have one TTL
		p.shows("ready to commit")
		p.commit()
		p.served(c.Nodes, "www.zone.test.", "10.0.0.10", "10.0.0.11")
		p.click("Edit www A 10.0.0.10, view office")
		p.write("[name=data]", "10.0.0.11\n")
		p.shows("This record already exists")
		p.write("[name=data]", "10.0.0.12\n")
		p.click("Remove www A 10.0.0.11, view office")
		makes()
		p.served(c.Nodes, "www.zone.test.", "10.0.0.12")
		p.click("Undo")
		makes()
		p.served(c.Nodes, "www.zone.test.", "10.0.0.10", "10.0.0.11")
		p.clean(noMap)
	})
	step("NOTHING, POOL and ALIAS", func(t *testing.T) {
		p.T = t
		for _, one := range [][3]string{{"ns1", "NOTHING", ""}, {"pool", "POOL", "192.0.2.10 192.0.2.11"}, {"alias", "ALIAS", "www"}} {
			p.click("Add record")
			p.write("[name=name]", one[0])
			p.choose("[name=view]", "office")
			p.choose("[name=type]", one[1])
			if one[2] != "" {
				p.write("[name=data]", one[2])
			}
			p.click("Stage record")
			p.wait(`!document.querySelector('.fields')`)
		}
		makes()
		p.served(c.Nodes, "pool.zone.test.", "192.0.2.10", "192.0.2.11")
		p.served(c.Nodes, "alias.zone.test.", "192.0.2.80") // an ALIAS has what everybody gets at its target
		p.served(c.Nodes, "ns1.zone.test.")
		p.wantRows("ns1", "A 192.0.2.1", "NOTHING no records for this view [view office]")
		p.wantRows("alias", "ALIAS www.zone.test. [view office]")
		p.clean(noMap)
	})
	step("the table shows those of a view, or of none", func(t *testing.T) {
		p.T = t
		p.choose(".filter + .filter select", "office")
		p.shows("5 records")
		p.wantRows("www", "A 10.0.0.10 [view office]", "A 10.0.0.11 [view office]")
		p.click("Edit as text")
		p.wait(`document.querySelector('dialog textarea')?.value.includes('ns1@office')`)
		text := value[string](p, `document.querySelector('dialog textarea').value`)
		p.write("dialog textarea", strings.NewReplacer("10.0.0.11", "10.0.0.13").Replace(text)+"www@home A 10.9.9.9\n")
		p.click("Stage changes")
		p.shows("2 changes staged")
		p.choose(".filter + .filter select", "@")
		p.wantRows("www", "A 192.0.2.80")
		p.choose(".filter + .filter select", "")
		p.wantRows("www", "A 192.0.2.80", "A 10.0.0.10 [view office]", "A 10.0.0.13 [view office]", "A 10.9.9.9 [view home]")
	})
	step("two people change records of views", func(t *testing.T) {
		p.T = t
		eiderRun(t, c, "record", "add", "www.zone.test@office", "AAAA", "2001:db8:5::10")
		p.click("Review")
		p.shows("Someone else changed the same records")
		p.shows("@office 1h AAAA 2001:db8:5::10")
		p.shot("views-conflict")
		p.click("Keep both")
		p.shows("ready to commit")
		p.commit()
		p.served(c.Nodes, "www.zone.test.", "10.0.0.10", "10.0.0.13")
		if got := eiderRun(t, c, "view", "list", "office"); !strings.Contains(got, "2001:db8:5::10") {
			t.Errorf("what the other one made is gone:\n%s", got)
		}
		p.clean("412", noMap)
	})
	step("a change of them is undone from the history", func(t *testing.T) {
		p.T = t
		p.click("Who changed www A 10.0.0.10")
		p.wait(`document.querySelector('.entry summary')?.innerText.includes('www.zone.test@')`)
		p.press(".entry summary")
		p.shows("www@home 1h A 10.9.9.9")
		p.click("Undo this change")
		makes()
		p.served(c.Nodes, "www.zone.test.", "10.0.0.10", "10.0.0.11")
	})
	step("what a client gets, and why", func(t *testing.T) {
		p.T = t
		p.to("#/views")
		for from, want := range map[string]string{"10.1.2.3": "10.1.2.3 matches view office (10.0.0.0/8).", "203.0.113.9": "203.0.113.9 matches no view."} {
			p.write(".client [name=name]", "www.zone.test")
			p.write(".client [name=from]", from+"\n")
			p.shows(want)
		}
		p.write(".client [name=name]", "nobody.zone.test\n")
		p.shows("no such name")
		p.write(".client [name=from]", "office\n")
		p.wait(`document.querySelector('.client [name=from][aria-invalid]')`)
		p.clean("422", noMap)
	})
	step("who has a rule for VIEW writes such records, and no others", func(t *testing.T) {
		carol := visit(t, b, c.Nodes[0], invite(t, c, "carol", "rules"))
		carol.arrive()
		eiderRun(t, c, "acl", "add", "--zone", "zone.test", "--person", "carol", "--allow", "update", "--owner", "www.zone.test", "--type", "VIEW")
		carol.run(chromedp.Reload())
		carol.to("#/zones/zone.test.")
		carol.click("Edit www A 10.0.0.10, view office")
		carol.choose("[name=view]", "home")
		carol.write("[name=data]", "10.0.0.14\n")
		carol.click("Review")
		carol.shows("www@home 1m A 10.0.0.14")
		carol.shows("ready to commit")
		carol.commit()
		if got := value[[]string](carol, `[...document.querySelectorAll('[data-edit]')].map((e) => e.title)`); len(got) != 3 || slices.ContainsFunc(got, func(s string) bool { return !strings.Contains(s, ", view ") }) {
			t.Errorf("pencils: %q", got)
		}
		carol.clean()
	})
	step("a view in use stays, and leads to its records in all zones", func(t *testing.T) {
		p.T = t
		p.click("Remove view office")
		p.shows("A view with records cannot be removed")
		p.click("Remove")
		p.shows("view office still has records")
		p.click("Cancel")
		p.click("for 4 names")
		p.shows("5 in 1 zone")
		p.wait(`(() => { const e = document.querySelector('.found thead input'); if (e && !e.checked) e.click(); return document.querySelector('.everywhere'); })()`)
		p.click("Remove")
		makes()
		for _, n := range c.Nodes {
			p.check(eidertest.Until("everybody's answer at node "+n.ID, func() bool { return slices.Equal(n.Data("www.zone.test.", dns.TypeA), []string{"192.0.2.80"}) }))
		}
		p.to("#/views")
		p.click("Remove view office")
		p.shows("A view with records cannot be removed")
		p.click("Remove")
		p.wait(`!document.querySelector('dialog') && !document.querySelector('.views').innerText.includes('office')`)
		if got := list(); strings.Contains(got, "office") {
			t.Errorf("the views are\n%s", got)
		}
		p.clean("422", noMap)
	})
}
