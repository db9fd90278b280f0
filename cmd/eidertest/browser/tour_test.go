package browser_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/profiler"
	"github.com/chromedp/chromedp"
	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// stop is a page or a dialog in one of its states, to be looked at.
type stop struct {
	name  string
	hash  string // the page; empty: where the last stop ended
	does  func() // what leads to it from there
	shows string // what tells that it is there
}

// tour goes through stops, and looks at each of them.
func (p *tab) tour(state string, stops []stop) {
	p.Helper()
	t := p.T
	for _, s := range stops {
		t.Run(state+" "+s.name, func(t *testing.T) {
			p.T = t
			defer func() { p.T = nil }()
			if s.hash != "" {
				value[any](p, `void ((location.hash = '#/account') && dispatchEvent(new Event('hashchange')))`) // closes what is open
				p.wait(`document.querySelector('[aria-current][href="#/account"]') && !document.querySelector('dialog')`)
				p.to(s.hash)
				if s.hash != "#/account" {
					p.wait(`!document.querySelector('[aria-current][href="#/account"]')`) // it has buttons of the same names
				}
			}
			if s.does != nil {
				s.does()
			}
			p.shows(s.shows)
			p.inspect(state + "-" + s.name)
		})
	}
	p.T = t
}

// press clicks an element once it is there.
func (p *tab) press(selector string) {
	p.Helper()
	p.wait(fmt.Sprintf(`document.querySelector(%q)`, selector))
	value[any](p, fmt.Sprintf(`void document.querySelector(%q).click()`, selector))
}

// counting opens a page, and has the browser count from its first line on which parts of the
// modules run.
func counting(t *testing.T, browser context.Context, node *eidertest.Node, at string) *tab {
	t.Helper()
	p := visit(t, browser, node, "about:blank")
	_, err := chromedp.Call(p.ctx, profiler.Enable, cdp.Empty{})
	p.check(err)
	yes := true
	_, err = chromedp.Call(p.ctx, profiler.StartPreciseCoverage, profiler.StartPreciseCoverageParams{CallCount: &yes, Detailed: &yes})
	p.check(err)
	p.run(chromedp.Navigate(at))
	return p
}

// seen are the places in the modules that make something people look at, and whether one ran.
type seen struct {
	texts map[string]string // of the modules, as a node sends them
	ran   map[string]bool
}

// makes finds those places: each makes a page, a sheet, a table, a notice or an empty state.
var makes = regexp.MustCompile(`\b(sheet|confirm|top|table|notice|unread|empty)\(|'(div|p|details)\.notice`)

// add notes what ran in a tab since it was asked last.
func (s *seen) add(p *tab) {
	p.Helper()
	got, err := chromedp.Call(p.ctx, profiler.TakePreciseCoverage, cdp.Empty{})
	p.check(err)
	for _, script := range got.Result {
		_, name, ok := strings.Cut(script.URL, "/ui/")
		if !ok {
			continue
		}
		text, ok := s.texts[name]
		if !ok {
			text = value[string](p, fmt.Sprintf("fetch(%q).then((r) => r.text())", script.URL))
			s.texts[name] = text
		}
		for _, at := range makes.FindAllStringIndex(text, -1) {
			if strings.HasSuffix(text[:at[0]], "function ") {
				continue
			}
			line := strings.Count(text[:at[0]], "\n") + 1
			place := fmt.Sprintf("%s:%d: %s", name, line, text[at[0]:min(len(text), at[1]+40)])
			s.ran[place] = s.ran[place] || ran(script.Functions, int64(at[0]))
		}
	}
}

// ran tells whether the innermost range around an offset was run.
func ran(functions []*profiler.FunctionCoverage, at int64) bool {
	size, count := int64(1<<62), int64(0)
	for _, f := range functions {
		for _, r := range f.Ranges {
			if r.StartOffset <= at && at < r.EndOffset && r.EndOffset-r.StartOffset <= size {
				size, count = r.EndOffset-r.StartOffset, r.Count
			}
		}
	}
	return count > 0
}

// Every page and every dialog is looked at: with nothing in it, with much, with a mistake, without
// a majority, and by somebody who may change one name. With PICTURES there is a picture of each. A
// page, a dialog or a notice that somebody adds and no stop comes to fails the test.
func TestLongTour(t *testing.T) {
	eidertest.Long(t)
	b := browser(t)
	c := emptyCluster(t, map[string]any{"secret_file": "secret.key", "second_factor": "admins"})
	run := func(args ...string) { t.Helper(); eiderRun(t, c, args...) }
	all := seen{texts: map[string]string{}, ran: map[string]bool{}}
	p := counting(t, b, c.Nodes[0], "http://"+c.Nodes[0].HTTP+"/")

	click := func(texts ...string) func() {
		return func() {
			p.Helper()
			for _, text := range texts {
				p.click(text)
			}
		}
	}
	// fill writes into fields, one after the other.
	fill := func(fields ...string) func() {
		return func() {
			p.Helper()
			for i := 0; i < len(fields); i += 2 {
				p.write(fields[i], fields[i+1])
			}
		}
	}

	p.shows("Or use a token")
	p.inspect("signin")
	p.write("input[name=name]", "alice")
	p.write("input[name=password]", "wrong password\n")
	p.wait(`document.querySelector('.bad')?.textContent`)
	p.inspect("signin-wrong")
	p.run(chromedp.Navigate("about:blank"), chromedp.Navigate(invite(t, c, "alice", "admin")))
	p.shows("Set password")
	p.inspect("signin-invited")
	p.arrive()
	p.tour("factor", []stop{
		{name: "required", shows: "Set up a second factor first."},
		{name: "setup", does: click("Set up a second factor"), shows: "Scan this"},
		{name: "paper", does: func() {
			secret := value[string](p, `document.querySelector('dialog code').textContent`)
			p.write("dialog [name=password]", password)
			p.write("dialog [name=code]", code(t, secret, "")+"\n")
		}, shows: "Save your recovery codes"},
	})
	p.click("I have saved my codes")

	p.tour("empty", []stop{
		{name: "overview", hash: "#/", shows: "Queries per second"},
		{name: "zones", hash: "#/zones", shows: "No zones yet"},
		{name: "views", hash: "#/views", shows: "No views yet"},
		{name: "history", hash: "#/history", shows: "No changes yet"},
		{name: "access", hash: "#/access", shows: "for API clients"},
		{name: "nodes", hash: "#/nodes", shows: "voter"},
	})

	all.add(p)

	load(t, c, "zone.test", zone+strings.Join([]string{
		`@ MX 10 mail`, `@ TXT "v=spf1 mx -all"`, `@ CAA 0 issue "letsencrypt.org"`, `mail A 192.0.2.25`, `mail AAAA 2001:db8::25`, `www AAAA 2001:db8::80`,
		`a-rather-long-name-of-a-host-in-a-building.floor-17.office AAAA 2001:db8:1234:5678:9abc:def0:1234:5678`,
		`_sip._tcp SRV 10 60 5060 sip.example.net.`, `mail._domainkey TXT "v=DKIM1; k=rsa; p=` + strings.Repeat("MIIBIjANBgkqhkiG9w0BAQ", 9) + `"`, `shop CNAME www`, "",
	}, "\n"))
	load(t, c, "xn--mnchen-sd-q9ah.example", "$TTL 1h\n@ SOA ns1.zone.test. host.zone.test. 1 3600 900 1209600 300\n@ NS ns1.zone.test.\n")
	load(t, c, "a-customer-with-a-very-long-name.and-a-branch-office.example", "$TTL 1h\n@ SOA ns1.zone.test. host.zone.test. 1 3600 900 1209600 300\n@ NS ns1.zone.test.\nwww A 192.0.2.80\n")
	for _, name := range []string{"old.test", "signed.test", "failed.test"} {
		load(t, c, name, "$TTL 1\n@ SOA ns1.zone.test. host.zone.test. 1 3600 900 1209600 1\n@ NS ns1.zone.test.\nwww A 192.0.2.80\n")
	}
	run("zone", "set", "signed.test", "dnssec=on,propagation=1s")
	run("zone", "delete", "old.test")
	run("zone", "create", "pulled.test", "primaries=127.0.0.1@1")
	run("zone", "set", "failed.test", "guard=www A")
	run("record", "set", "www.zone.test", "A", "192.0.2.80", "192.0.2.81")
	run("record", "set", "pool.zone.test", "POOL", "192.0.2.10 192.0.2.11 else 198.51.100.7")
	run("view", "set", "office", "10.0.0.0/8", "2001:db8:5::/48")
	run("view", "set", "europe", "continent=EU", "198.51.100.0/24")
	run("record", "set", "www.zone.test@office", "A", "10.0.0.10", "10.0.0.11")
	run("record", "set", "www.zone.test@europe", "POOL", "192.0.2.10 192.0.2.11 else 198.51.100.7")
	run("record", "set", "shop.zone.test@office", "NOTHING")
	run("template", "set", "web", writeFile(t, c, "web.template", "@ NS ns1.zone.test.\nwww A 192.0.2.80\n"))
	run("token", "add", "acme", "--role", "rules")
	run("key", "add", "ddns-key")
	run("acl", "add", "--zone", "zone.test", "--key", "ddns-key", "--allow", "update", "--owner", "subtree:dyn.zone.test", "--type", "A,AAAA")
	run("acl", "add", "--zone", "zone.test", "--token", "acme", "--allow", "update", "--owner", "subtree:_acme-challenge.zone.test", "--type", "TXT")
	carol := counting(t, b, c.Nodes[0], invite(t, c, "carol", "rules"))
	carol.arrive()
	carol.tour("nothing-allowed", []stop{
		{name: "overview", hash: "#/", shows: "You have no access to any zone yet"},
		{name: "zones", hash: "#/zones", shows: "You have no access to any zone yet"},
		{name: "history", hash: "#/history", shows: "No changes yet"},
	})
	run("acl", "add", "--zone", "zone.test", "--person", "carol", "--allow", "update", "--owner", "www.zone.test", "--type", "A,AAAA")

	const home = "#/zones/zone.test."
	pages := []stop{
		{name: "overview", hash: "#/", shows: "Latest changes"},
		{name: "zones", hash: "#/zones", shows: "6 zones"},
		{name: "zone", hash: home, shows: "2001:db8::80"},
		{name: "zone-history", hash: home + "/history", shows: "created or imported"},
		{name: "zone-queries", hash: home + "/queries", shows: "No queries yet"},
		{name: "zone-unsigned", hash: home + "/dnssec", shows: "This zone is not signed"},
		{name: "zone-signed", hash: "#/zones/signed.test./dnssec", shows: "DS record for the parent zone"},
		{name: "zone-settings", hash: home + "/settings", shows: "zonemd"},
		{name: "zone-pulled", hash: "#/zones/pulled.test.", shows: "This is a secondary zone"},
		{name: "views", hash: "#/views", shows: "for 2 names"},
		{name: "zone-bare", hash: "#/zones/xn--mnchen-sd-q9ah.example.", shows: "only has its SOA and NS records"},
		{name: "zone-missing", hash: "#/zones/nowhere.test.", shows: "does not exist"},
		{name: "history", hash: "#/history", shows: "created or imported"},
		{name: "access", hash: "#/access", shows: "ddns-key"},
		{name: "nodes", hash: "#/nodes", shows: "voter"},
		{name: "account", hash: "#/account", shows: "Change password"},
	}
	p.tour("full", pages)
	discard := func() {
		p.click("Discard")
		p.shows("The staged changes are lost")
		p.click("Discard")
		p.wait(`!document.querySelector('.tray') && !document.querySelector('dialog')`)
	}
	p.tour("zone", []stop{
		{name: "none-found", hash: home, does: fill(".search input", "nobody"), shows: "No matching records"},
		{name: "edit", hash: home, does: click("Edit www A"), shows: "Stage edit"},
		{name: "edit-wrong", does: fill("[name=data]", "192.0.2.300\n"), shows: "Enter a valid IPv4 address"},
		{name: "add", hash: home, does: func() { p.click("Add record"); p.choose("[name=type]", "SRV") }, shows: "Stage record"},
		{name: "add-caa", does: func() { p.choose("[name=type]", "CAA") }, shows: "CA that may issue"},
		{name: "add-in-view", hash: home, does: func() { p.click("Add record"); p.choose("[name=view]", "office") }, shows: "Stage record"},
		{name: "add-nothing", does: func() { p.choose("[name=type]", "NOTHING") }, shows: "no records for this view"},
		{name: "add-parts-in-view", does: func() { p.choose("[name=type]", "SRV") }, shows: "Port"},
		{name: "edit-for-view", hash: home, does: func() { p.click("Edit mail A"); p.choose("[name=view]", "office") }, shows: "All other clients lose this record"},
		{name: "of-view", hash: home, does: func() { p.choose(".filter + .filter select", "office") }, shows: "3 records"},
		{name: "selected", hash: home, does: func() {
			p.press(".records tbody input")
		}, shows: "1 selected"},
		{name: "as-text", hash: home, does: click("Edit as text"), shows: "Deleted lines remove records"},
		{name: "as-text-wrong", does: func() { p.write("dialog textarea", "www A"); p.click("Stage changes") }, shows: "Line 1:"},
		{name: "keys", hash: home, does: func() { p.wait(`document.querySelector('.records')`); p.run(chromedp.KeyEvent("?")) }, shows: "this list"},
		{name: "let-others", hash: home, does: click("Edit www A", "Grant access"), shows: "Default: all zones"},
		{name: "staged", hash: home, does: func() {
			p.click("Remove shop CNAME")
			p.click("Edit www A 192.0.2.80")
			p.write("[name=data]", "192.0.2.82\n")
			p.click("Add record")
			p.write("[name=name]", "new")
			p.write("[name=data]", "192.0.2.9\n")
		}, shows: "3 changes staged"},
		{name: "review", does: click("Review"), shows: "ready to commit"},
		{name: "discard", does: click("Close", "Discard"), shows: "The staged changes are lost"},
		{name: "conflict", does: func() {
			p.click("Cancel")
			run("record", "set", "www.zone.test", "A", "192.0.2.80", "192.0.2.99")
			p.click("Review")
		}, shows: "Someone else changed the same records"},
		{name: "committed", does: func() { p.click("Keep both"); p.shows("ready to commit"); p.commit() }, shows: "served by every node"},
		{name: "warned", hash: home, does: func() {
			p.click("Add record")
			p.choose("[name=type]", "MX")
			p.write("[name=data0]", "10 nowhere\n")
			p.click("Review")
		}, shows: "1 warning"},
	})
	p.click("Close")
	discard()
	p.tour("zone", []stop{
		{name: "faulty", hash: home, does: func() {
			p.write(".search input", "nobody")
			p.shows("0 records")
			p.click("Edit as text")
			p.write("dialog textarea", "x TLSA nonsense\ny SSHFP nonsense")
			p.click("Stage changes")
			p.click("Review")
		}, shows: "Not committed."},
	})
	p.click("Close")
	discard()
	p.tour("zone", []stop{
		{name: "refused", hash: home, does: func() {
			p.click("Add record")
			p.choose("[name=type]", "CNAME")
			p.write("[name=name]", "www")
			p.write("[name=data]", "mail\n")
			p.click("Review")
		}, shows: "Not committed."},
	})
	p.click("Close")
	discard()
	p.tour("zone", []stop{
		{name: "guarded", hash: "#/zones/failed.test.", does: func() { p.click("Remove www A"); p.click("Review") }, shows: "Override the guard"},
	})
	p.click("Close")
	discard()
	p.tour("zone", []stop{
		{name: "on-trial", hash: home, does: func() {
			p.click("Edit mail A 192")
			p.write("[name=data]", "192.0.2.26\n")
			p.click("Review")
			p.shows("ready to commit")
			p.press("dialog input[type=checkbox]")
			p.commit()
		}, shows: "needs confirmation"},
		{name: "queries", hash: home + "/queries", does: func() {
			p.check(eidertest.Until("a query is counted", func() bool {
				c.Nodes[0].Data("www.zone.test.", dns.TypeA)
				return value[bool](p, `Boolean(document.querySelector('.asked'))`)
			}))
		}, shows: "www.zone.test"},
	})
	p.click("Confirm")
	p.click("Close") // what is said of the commit
	p.tour("history", []stop{
		{name: "opened", hash: home + "/history", does: func() {
			p.press(".entry summary")
			p.wait(`document.querySelector('.what .plus')`)
		}, shows: "Undo this change"},
		{name: "go-back", does: click("Restore serial"), shows: "These records will change"},
		{name: "none", hash: home + "/history", does: fill(".narrow label:nth-child(3) input", "nobody"), shows: "No matching changes"},
		{name: "all", hash: "#/history", does: func() {
			p.press(".entry summary")
			p.wait(`document.querySelector('.what .plus')`)
		}, shows: "Undo this change"},
	})
	pickZones := func() {
		p.wait(`(() => { const e = document.querySelector('.zones thead input'); if (e && !e.checked) e.click(); return document.querySelector('.chosen'); })()`)
	}
	p.tour("zones", []stop{
		{name: "search", hash: "#/zones", does: fill(".search input", "192.0.2"), shows: "signed.test"},
		{name: "search-selected", does: func() {
			p.wait(`(() => { const e = document.querySelector('.found thead input'); if (e && !e.checked) e.click(); return document.querySelector('.everywhere'); })()`)
			p.write("[name=from]", "192.0.2.80")
			p.write("[name=to]", "198.51.100.7")
		}, shows: "4 zones"},
		{name: "search-none", does: fill(".search input", "nobody"), shows: "No matching zones or records"},
		{name: "selected", does: func() { p.write(".search input", "\b"); p.shows("6 zones"); pickZones() }, shows: "6 selected"},
		{name: "sign", does: func() { p.press(".chosen button") }, shows: "Eider creates keys"},
		{name: "add-record", does: func() { p.click("Cancel"); p.click("Add record") }, shows: "Zone file format"},
		{name: "add-record-wrong", does: fill("[name=record]", "www\n"), shows: "Expected name, TTL"},
		{name: "set", does: func() {
			p.click("Close")
			p.wait(`!document.querySelector('dialog')`)
			p.press(".chosen button:nth-of-type(3)")
		}, shows: "Value"},
		{name: "set-next", does: func() { p.write("dialog input", "count:100"); p.click("Next") }, shows: "Save settings"},
		{name: "delete", does: func() {
			p.click("Close")
			p.wait(`!document.querySelector('dialog')`)
			p.click("Delete")
		}, shows: "All nodes stop serving"},
		{name: "new", hash: "#/zones", does: click("Clear selection", "New zone"), shows: "Nameservers"},
		{name: "new-refused", does: fill("dialog input", "zone.test\n"), shows: "Not committed."},
		{name: "template", does: func() { p.choose("dialog select", "web"); p.click("Edit") }, shows: "Save template"},
		{name: "template-wrong", does: func() { p.write("dialog textarea", "www A 192.0.2.700\n@ NS"); p.click("Save template") }, shows: "Not committed."},
		{name: "import", hash: "#/zones", does: click("Import"), shows: "You can review the changes before"},
		{name: "import-preview", does: func() {
			p.write("dialog textarea", "$TTL 60\n@ SOA ns1 host 1 2 3 4 5\n@ NS ns1\nns1 A 192.0.2.1\nwww CNAME 192.0.2.7\n")
			p.write("dialog label:not(.grow) input.mono", "zone.test")
			p.click("Preview")
		}, shows: "removed"},
		{name: "import-refused", hash: "#/zones", does: func() {
			p.click("Import")
			p.write("dialog textarea", "$TTL 60\n@ SOA ns1 host 1 2 3 4 5\n@ NS ns1\nwww A 192.0.2.700\n")
			p.write("dialog label:not(.grow) input.mono", "zone.test")
			p.click("Preview")
		}, shows: "Not committed."},
		{name: "deleted", hash: "#/zones", does: click("1 deleted zone"), shows: "restorable until"},
		{name: "bring-back", does: click("Restore"), shows: "All nodes serve it again"},
	})
	p.tour("dnssec", []stop{
		{name: "sign", hash: home + "/dnssec", does: click("Enable DNSSEC"), shows: "Eider creates keys"},
		{name: "choices", hash: home + "/dnssec", does: click("Signing options"), shows: "Denial of existence"},
		{name: "checked", hash: "#/zones/signed.test./dnssec", does: click("Check now"), shows: "signatures are valid"},
		{name: "roll", does: click("Roll over keys"), shows: "so the zone always validates"},
		{name: "unsign", does: func() { p.click("Cancel"); p.click("Disable DNSSEC") }, shows: "The zone stays signed until"},
		{name: "parent-has", does: func() { p.click("Cancel"); p.click("DS record is published") }, shows: "Older keys are then removed from the zone"},
	})
	p.tour("views", []stop{
		{name: "explained", hash: "#/views", does: fill(".client [name=name]", "www.zone.test", ".client [name=from]", "198.51.100.9\n"), shows: "POOL, group 1 of 2"},
		{name: "explained-none", does: fill(".client [name=name]", "nobody.zone.test\n"), shows: "no such name"},
		{name: "explain-wrong", does: fill(".client [name=from]", "office\n"), shows: "nvalid address"},
		{name: "add", does: click("Add view"), shows: "The longest matching prefix wins"},
		{name: "add-wrong", does: fill("dialog [name=name]", "Home\n"), shows: "Up to 32 lower-case letters"},
		{name: "change", hash: "#/views", does: click("Edit view office"), shows: "Save view"},
		{name: "change-refused", does: func() { p.write("dialog [name=prefixes]", "10.0.0.0/8 198.51.100.0/24"); p.click("Save view") }, shows: "is already in view europe"},
		{name: "change-places", hash: "#/views", does: func() { p.click("Edit view europe"); p.write("dialog [name=countries]", "Germany, ja") }, shows: "No GeoIP database is installed"},
		{name: "country-wrong", does: func() { p.click("Save view") }, shows: "ja is not a country"},
		{name: "country-map", hash: "#/views", does: click("Upload database"), shows: "IPinfo or another vendor"},
		{name: "country-map-wrong", does: func() { p.picks(writeFile(t, c, "no.mmdb", "country,prefix")); p.click("Upload") }, shows: "not a MaxMind DB file"},
		{name: "country-map-there", does: func() { p.picks(smallMap(t, c.Dir)); p.click("Upload") }, shows: "4 countries"},
		{name: "country-map-remove", does: func() {
			p.wait(`(() => { const e = [...document.querySelectorAll('main .tools button')].find((e) => e.textContent === 'Remove'); e?.click(); return e; })()`)
		}, shows: "Countries and continents of views will have no effect"},
		{name: "remove", hash: "#/views", does: click("Remove view office"), shows: "A view with records cannot be removed"},
		{name: "remove-refused", does: click("Remove"), shows: "Not committed."},
		{name: "records", hash: "#/views", does: click("for 2 names"), shows: "3 in 1 zone"},
	})
	p.tour("settings", []stop{
		{name: "refused", hash: home + "/settings", does: func() { p.write("form.settings label input", "sometimes"); p.click("Save settings") }, shows: "Not committed."},
		{name: "template", does: click("Save as template"), shows: "Save template"},
		{name: "delete", does: func() { p.click("Close"); p.wait(`!document.querySelector('dialog')`); p.click("Delete") }, shows: "All nodes stop serving"},
	})
	p.tour("access", []stop{
		{name: "asked", hash: "#/access", does: fill(".may input", "www.zone.test\n"), shows: "By access rule:"},
		{name: "token", does: click("Add token"), shows: "The program that uses the token"},
		{name: "token-made", does: fill("dialog input", "dhcp\n"), shows: "It is not shown again"},
		{name: "person", does: func() { p.click("Close"); p.wait(`!document.querySelector('dialog')`); p.click("Add user") }, shows: "As shown in the history"},
		{name: "person-refused", does: fill("dialog input", "carol\n"), shows: "Not committed."},
		{name: "person-made", does: fill("dialog input", "dave\n"), shows: "Link for dave"},
		{name: "reset", does: func() {
			p.click("Close")
			p.wait(`!document.querySelector('dialog')`)
			p.click("Reset the password of carol")
		}, shows: "gets a link to set a new password"},
		{name: "key", hash: "#/access", does: click("Add key"), shows: "Must be the same on the other server"},
		{name: "key-secret", hash: "#/access", does: click("Show the secret of ddns-key"), shows: "in base64"},
		{name: "rule", hash: "#/access", does: click("Add rule"), shows: "Default: all zones"},
		{name: "remove-token", hash: "#/access", does: click("Remove acme"), shows: "All nodes refuse this token"},
		{name: "end-session", hash: "#/access", does: click("End the session of person carol"), shows: "on all nodes"},
	})
	p.tour("account", []stop{
		{name: "password", hash: "#/account", does: click("Change password"), shows: "Confirm password"},
		{name: "password-wrong", does: fill("[name=old]", "something else", "[name=fresh]", password, "[name=again]", password, "[name=code]", "123456\n"), shows: "Not committed."},
		{name: "factor-on", hash: "#/account", shows: "10 recovery codes left"},
		{name: "factor-remove", does: click("Remove the second factor"), shows: "with your password only"},
		{name: "factor-of-another", hash: "#/access", does: click("Remove the second factor of alice"), shows: "until a new second factor is set up"},
	})
	few := []stop{
		{name: "overview", hash: "#/", shows: "What you can change"},
		{name: "zones", hash: "#/zones", shows: "1 zone"},
		{name: "zone", hash: home, shows: "2001:db8::25"},
		{name: "zone-history", hash: home + "/history", shows: "created or imported"},
		{name: "history", hash: "#/history", shows: "created or imported"},
		{name: "views", hash: "#/views", shows: "Only administrators can see this"},
		{name: "access", hash: "#/access", shows: "Only administrators can see this"},
		{name: "account", hash: "#/account", shows: "Change password"},
	}
	carol.run(chromedp.Reload())
	carol.tour("one-name", few)

	more, err := c.Add("3", nil)
	must(t, err)
	must(t, more.Start("-s", "--join", c.Nodes[0].Raft))
	p.tour("asked", []stop{
		{name: "nodes", hash: "#/nodes", shows: "Node 3 at"},
		{name: "let-in", does: click("Admit"), shows: "when it is up to date"},
		{name: "add-node", hash: "#/nodes", does: click("Add node"), shows: "on the new host"},
	})
	more.Kill()
	all.add(p)

	// Neither bad signatures nor a disk that cannot be read are made here: answers say so.
	value[any](p, `{
		const ask = window.fetch;
		window.fetch = async (path, ...more) => (path.endsWith('/dnssec/check') ? Response.json({ signatures: 8, problems: ['www.signed.test. A: its signature has ended'] }) : ask(path, ...more));
	} null`)
	p.tour("bad", []stop{{name: "signatures", hash: "#/zones/signed.test./dnssec", does: click("Check now"), shows: "1 problem found"}})
	value[any](p, `void (window.fetch = async (path) => Response.json(path.startsWith('/eider/v1/cluster') ? {} : { error: 'reading the store: input/output error' }, { status: 500 }))`)
	broken := slices.Clone(pages[:len(pages)-1]) // the account is known already
	for i := range broken {
		broken[i].shows = "input/output error"
	}
	p.tour("broken", append(broken, stop{name: "search", hash: "#/zones", does: fill(".search input", "nobody"), shows: "Failed to load"}))
	all.add(p)
	p.run(chromedp.Reload())
	p.wait(`document.querySelector('nav.rail')`)

	c.Nodes[2].Kill()
	p.tour("one-away", []stop{
		{name: "overview", hash: "#/", shows: "Node 2 is not responding"},
		{name: "nodes", hash: "#/nodes", shows: "Replace"},
		{name: "replace", does: click("Replace"), shows: "on the new host"},
		{name: "let-in", does: fill("dialog input", "3\n"), shows: "Then node 2"},
		{name: "remove", hash: "#/nodes", does: click("Remove"), shows: "the node cannot join again"},
		{name: "take-vote", hash: "#/nodes", does: click("Make non-voter"), shows: "It still answers queries"},
	})
	c.Nodes[1].Kill()
	p.shows("No majority.")
	p.tour("no-majority", pages)
	p.tour("no-majority", []stop{
		{name: "review", hash: home, does: func() { p.click("Remove mail A"); p.click("Review") }, shows: "Changes are not possible until"},
		{name: "new-zone", hash: "#/zones", does: click("New zone"), shows: "Create zone"},
		{name: "token", hash: "#/access", does: click("Add token"), shows: "The program that uses the token"},
		{name: "remove-token", hash: "#/access", does: click("Remove acme"), shows: "All nodes refuse this token"},
		{name: "end-session", hash: "#/access", does: click("End the session of person carol"), shows: "on all nodes"},
		{name: "password", hash: "#/account", does: click("Change password"), shows: "Confirm password"},
		{name: "choices", hash: home + "/dnssec", does: click("Signing options"), shows: "Denial of existence"},
	})
	carol.tour("one-name-no-majority", few)
	c.Nodes[0].Kill()
	p.to("#/")
	p.shows("This node is not responding")
	silent := slices.Clone(pages)
	for i := range silent {
		silent[i].shows = "This node is not responding"
	}
	p.tour("silent", append(silent, stop{name: "new-zone", hash: "#/zones", does: click("New zone"), shows: "Create zone"}))

	all.add(p)
	all.add(carol)
	if len(all.ran) == 0 {
		t.Error("the browser counted nothing")
	}
	for place, ran := range all.ran {
		if !ran {
			t.Errorf("no stop shows %s", place)
		}
	}
}

// writeFile writes a file into the folder of a cluster, and gives its path.
func writeFile(t *testing.T, c *eidertest.Cluster, name, text string) string {
	t.Helper()
	file := filepath.Join(c.Dir, name)
	must(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}
