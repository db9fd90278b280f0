package browser_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/profiler"
	"github.com/chromedp/chromedp"
	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// stop is a state of a page or dialog that the tour inspects.
type stop struct {
	name   string
	hash   string // page to open; if empty, continue from the previous stop
	action func() // actions that lead to the state
	want   string // text that appears in the state
}

// Expressions for tab.wait. discardInput confirms the question whether to discard input, if it is shown.
const (
	discardInput = `document.querySelector('dialog')?.innerText.includes('Discard what you typed?') && ` +
		`document.querySelector('dialog .danger').click()`
	noDialog = `!document.querySelector('dialog')`
)

// tour visits and inspects each stop.
func (p *browserPage) tour(state string, stops []stop) {
	p.Helper()
	t := p.T
	for _, s := range stops {
		t.Run(state+" "+s.name, func(t *testing.T) {
			p.T = t
			defer func() { p.T = nil }()
			if s.hash != "" {
				// Closes any open dialog or editor.
				eval[any](p, `void ((location.hash = '#/account') && dispatchEvent(new Event('hashchange')))`)
				p.wait(`(` + discardInput + `, document.querySelector('[aria-current][href="#/account"]') && ` + noDialog + `)`)
				p.navigate(s.hash)
				if s.hash != "#/account" {
					// The Account page has buttons with the same names.
					p.wait(`!document.querySelector('[aria-current][href="#/account"]')`)
				}
			}

			if s.action != nil {
				s.action()
			}
			p.waitForText(s.want)
			p.inspect(state + "-" + s.name)
		})
	}

	p.T = t
}

// clickSelector waits for an element and clicks it, in one step, since a redraw may disable it.
func (p *browserPage) clickSelector(selector string) {
	p.Helper()
	p.wait(fmt.Sprintf(`((e) => (e?.click(), e))(document.querySelector(%q))`, selector))
}

// openWithCoverage opens a URL with JavaScript coverage enabled from the start.
func openWithCoverage(t *testing.T, browser context.Context, node *eidertest.Node, pageURL string) *browserPage {
	t.Helper()
	p := openTab(t, browser, node, "about:blank")
	_, err := chromedp.Call(p.ctx, profiler.Enable, cdp.Empty{})
	p.check(err)
	yes := true
	_, err = chromedp.Call(p.ctx, profiler.StartPreciseCoverage, profiler.StartPreciseCoverageParams{CallCount: &yes, Detailed: &yes})
	p.check(err)
	p.run(chromedp.Navigate(pageURL))
	return p
}

// coverage records which of the call sites that render a component have run.
type coverage struct {
	sources map[string]string // module sources as served, by file name
	ran     map[string]bool
}

// componentRegexp matches the call sites that render a page, dialog, table, notice or empty state.
var componentRegexp = regexp.MustCompile(`\b(dialog|confirmAction|pageHeader|table|notice|loadError|emptyState)\(|'(div|p|details)\.notice`)

// inspectedElsewhere lists the modules whose states need special nodes or a parent zone. The tests in
// inspection_test.go, observed_test.go, undo_test.go and connection_test.go inspect them.
var inspectedElsewhere = []string{
	"cluster_settings.js", "secondaries.js",
	"statistics.js", "lookup.js", "delegation.js", "user_role.js", "undo.js", "omissions.js", "other_nodes.js",
}

// add adds the coverage of a tab since the previous call.
func (c *coverage) add(p *browserPage) {
	p.Helper()
	got, err := chromedp.Call(p.ctx, profiler.TakePreciseCoverage, cdp.Empty{})
	p.check(err)

	for _, script := range got.Result {
		_, name, ok := strings.Cut(script.URL, "/ui/")
		if !ok || slices.Contains(inspectedElsewhere, filepath.Base(name)) {
			continue
		}
		text, ok := c.sources[name]
		if !ok {
			text = eval[string](p, fmt.Sprintf("fetch(%q).then((r) => r.text())", script.URL))
			c.sources[name] = text
		}

		for _, at := range componentRegexp.FindAllStringIndex(text, -1) {
			if strings.HasSuffix(text[:at[0]], "function ") {
				continue
			}
			line := strings.Count(text[:at[0]], "\n") + 1
			site := fmt.Sprintf("%s:%d: %s", name, line, text[at[0]:min(len(text), at[1]+40)])
			c.ran[site] = c.ran[site] || hasRun(script.Functions, int64(at[0]))
		}
	}
}

// hasRun reports whether the innermost range around an offset has run.
func hasRun(functions []*profiler.FunctionCoverage, at int64) bool {
	size := int64(1 << 62)
	count := int64(0)
	for _, f := range functions {
		for _, r := range f.Ranges {
			if r.StartOffset <= at && at < r.EndOffset && r.EndOffset-r.StartOffset <= size {
				size = r.EndOffset - r.StartOffset
				count = r.Count
			}
		}
	}

	return count > 0
}

// fillClusterForTour adds zones, views and credentials of each kind that the pages show.
func fillClusterForTour(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	run := func(args ...string) { t.Helper(); runEider(t, c, args...) }

	loadZone(t, c, "zone.test", zone+strings.Join([]string{
		`@ MX 10 mail`,
		`@ TXT "v=spf1 mx -all"`,
		`@ CAA 0 issue "letsencrypt.org"`,
		`mail A 192.0.2.25`,
		`mail AAAA 2001:db8::25`,
		`www AAAA 2001:db8::80`,
		`a-rather-long-name-of-a-host-in-a-building.floor-17.office AAAA 2001:db8:1234:5678:9abc:def0:1234:5678`,
		`_sip._tcp SRV 10 60 5060 sip.example.net.`,
		`mail._domainkey TXT "v=DKIM1; k=rsa; p=` + strings.Repeat("MIIBIjANBgkqhkiG9w0BAQ", 9) + `"`,
		`shop CNAME www`,
		"",
	}, "\n"))

	loadZone(t, c, "xn--mnchen-sd-q9ah.example",
		"$TTL 1h\n@ SOA ns1.zone.test. host.zone.test. 1 3600 900 1209600 300\n@ NS ns1.zone.test.\n")
	loadZone(t, c, "a-customer-with-a-very-long-name.and-a-branch-office.example",
		"$TTL 1h\n@ SOA ns1.zone.test. host.zone.test. 1 3600 900 1209600 300\n@ NS ns1.zone.test.\nwww A 192.0.2.80\n")
	for _, name := range []string{"old.test", "signed.test", "failed.test"} {
		loadZone(t, c, name, "$TTL 1\n@ SOA ns1.zone.test. host.zone.test. 1 3600 900 1209600 1\n@ NS ns1.zone.test.\nwww A 192.0.2.80\n")
	}

	run("zone", "set", "signed.test", "dnssec=on,propagation=1s")
	run("zone", "delete", "old.test")
	run("zone", "create", "secondary.test", "primaries=127.0.0.1@1")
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
	run("acl", "add", "--zone", "zone.test", "--key", "ddns-key", "--allow", "update",
		"--name", "subtree:dyn.zone.test", "--type", "A,AAAA")
	run("acl", "add", "--zone", "zone.test", "--token", "acme", "--allow", "update",
		"--name", "subtree:_acme-challenge.zone.test", "--type", "TXT")
}

// The tour inspects every page and dialog: empty, with data, with invalid input, without a quorum,
// and as a user who may change one name. With PICTURES set, it saves a screenshot of each. The test
// fails if no stop shows a page, dialog or notice.
func TestLongTour(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c := startEmptyCluster(t, map[string]any{"secret_file": "secret.key", "second_factor": "admins"})
	run := func(args ...string) { t.Helper(); runEider(t, c, args...) }
	covered := coverage{sources: map[string]string{}, ran: map[string]bool{}}
	p := openWithCoverage(t, b, c.Nodes[0], "http://"+c.Nodes[0].HTTP+"/")

	click := func(texts ...string) func() {
		return func() {
			p.Helper()
			for _, text := range texts {
				p.click(text)
			}
		}
	}

	// fill types into fields; the arguments are pairs of selector and text.
	fill := func(fields ...string) func() {
		return func() {
			p.Helper()
			for i := 0; i < len(fields); i += 2 {
				p.typeInto(fields[i], fields[i+1])
			}
		}
	}

	p.waitForText("Or use a token")
	p.inspect("signin")

	p.typeInto("input[name=name]", "alice")
	p.typeInto("input[name=password]", "wrong password\n")
	p.wait(`document.querySelector('.bad')?.textContent`)
	p.inspect("signin-wrong")

	p.run(chromedp.Navigate("about:blank"), chromedp.Navigate(invite(t, c, "alice", "admin")))
	p.waitForText("Set password")
	p.inspect("signin-invited")
	p.acceptInvite()

	p.tour("factor", []stop{
		{name: "required", want: "Set up a second factor first."},
		{name: "setup", action: click("Set up a second factor"), want: "Scan this"},
		{name: "recovery-codes", action: func() {
			secret := eval[string](p, `document.querySelector('dialog code').textContent`)
			p.typeInto("dialog [name=password]", password)
			p.typeInto("dialog [name=code]", nextCode(t, secret, "")+"\n")
		}, want: "Save your recovery codes"},
	})

	p.click("I have saved my codes")

	p.tour("empty", []stop{
		{name: "overview", hash: "#/", want: "Queries per second"},
		{name: "zones", hash: "#/zones", want: "No zones yet"},
		{name: "migrate", action: click("Migrate from another server"), want: "eider import /etc/bind/named.conf --dry-run"},
		{name: "views", hash: "#/views", want: "No views yet"},
		{name: "history", hash: "#/history", want: "invited alice (administrator)"},
		{name: "access", hash: "#/access", want: "for API clients"},
		{name: "nodes", hash: "#/nodes", want: "voter"},
	})

	p.wait(`/, v\d+\.\d+\.\d+/.test(document.querySelector('.members').innerText)`) // the version of a node
	covered.add(p)

	reader := openWithCoverage(t, b, c.Nodes[0], invite(t, c, "erin", "read"))
	reader.acceptInvite()

	reader.tour("read-only-empty", []stop{
		{name: "alerts", hash: "#/alerts", want: "Only administrators can see and change alerts"},
		{name: "zones", hash: "#/zones", want: "An administrator can create or import zones"},
	})

	reader.wait(`document.querySelector('.rail [href="#/nodes"]') && !document.querySelector('[href="#/access"]')`)
	run("user", "remove", "erin")
	reader.tour("session", []stop{{name: "ended", want: "Your session has ended"}})
	covered.add(reader)

	_, err := chromedp.Call(reader.ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `{
			const realFetch = window.fetch;
			window.fetch = (path, init) => (path === '/eider/v1/session' ? Promise.reject(new Error()) : realFetch(path, init));
		}`,
	})

	require.NoError(t, err)
	reader.run(chromedp.Reload())
	reader.tour("session", []stop{{name: "no-response", want: "This node is not responding"}})
	covered.add(reader)
	reader.run(chromedp.Navigate("about:blank"))

	fillClusterForTour(t, c)
	carol := openWithCoverage(t, b, c.Nodes[0], invite(t, c, "carol", "rules"))
	carol.acceptInvite()

	carol.tour("no-access", []stop{
		{name: "overview", hash: "#/", want: "You have no access to any zone yet"},
		{name: "zones", hash: "#/zones", want: "You have no access to any zone yet"},
		{name: "history", hash: "#/history", want: "No changes to show"},
	})

	run("acl", "add", "--zone", "zone.test", "--user", "carol", "--allow", "update", "--name", "www.zone.test", "--type", "A,AAAA")

	const home = "#/zones/zone.test."
	pages := []stop{
		{name: "overview", hash: "#/", want: "Latest changes"},
		{name: "zones", hash: "#/zones", want: "6 zones"},
		{name: "zone", hash: home, want: "2001:db8::80"},
		{name: "zone-history", hash: home + "/history", want: "created or imported"},
		{name: "zone-pools", hash: home + "/pools", want: "Standby 1"},
		{name: "zone-queries", hash: home + "/queries", want: "No queries yet"},
		{name: "zone-unsigned", hash: home + "/dnssec", want: "This zone is not signed"},
		{name: "zone-signed", hash: "#/zones/signed.test./dnssec", want: "DS record for the parent zone"},
		{name: "zone-delegation", hash: home + "/delegation", want: "at least two name servers"},
		{name: "zone-secondaries", hash: home + "/secondaries", want: "No secondaries yet"},
		{name: "zone-settings", hash: home + "/settings", want: "zonemd"},
		{name: "zone-secondary", hash: "#/zones/secondary.test.", want: "This is a secondary zone"},
		{name: "views", hash: "#/views", want: "for 2 names"},
		{name: "zone-bare", hash: "#/zones/xn--mnchen-sd-q9ah.example.", want: "only has its SOA and NS records"},
		{name: "zone-missing", hash: "#/zones/nowhere.test.", want: "does not exist"},
		{name: "history", hash: "#/history", want: "created or imported"},
		{name: "access", hash: "#/access", want: "ddns-key"},
		{name: "nodes", hash: "#/nodes", want: "voter"},
		{name: "statistics", hash: "#/statistics", want: "Top names and clients"},
		{name: "lookup", hash: "#/lookup", action: fill("[name=name]", "www.zone.test\n"), want: "NOERROR"},
		{name: "account", hash: "#/account", want: "Change password"},
	}

	p.tour("full", pages)

	p.tour("zone", []stop{
		{name: "no-matches", hash: home, action: fill(".search input", "nomatch"), want: "No matching records"},
		{name: "menu", hash: home, action: click("Actions"), want: "Clone zone"},
		{name: "edit", hash: home, action: click("Edit www A"), want: "Stage edit"},
		{name: "edit-invalid", action: fill("[name=data]", "192.0.2.300\n"), want: "Expected an IPv4 address"},
		{name: "add", hash: home, action: func() { p.click("Add record"); p.selectOption("[name=type]", "SRV") }, want: "Stage record"},
		{name: "add-caa", action: func() { p.selectOption("[name=type]", "CAA") }, want: "CA that may issue"},
		{
			name: "add-in-view", hash: home,
			action: func() { p.click("Add record"); p.selectOption("[name=view]", "office") }, want: "Stage record",
		},
		{name: "add-nothing", action: func() { p.selectOption("[name=type]", "NOTHING") }, want: "no records for this view"},
		{name: "add-fields-in-view", action: func() { p.selectOption("[name=type]", "SRV") }, want: "Port"},
		{
			name: "edit-for-view", hash: home, action: func() { p.click("Edit mail A"); p.selectOption("[name=view]", "office") },
			want: "All other clients lose this record",
		},
		{name: "view-filter", hash: home, action: func() { p.selectOption(".filter + .filter select", "office") }, want: "3 records"},
	})

	p.tour("zone", []stop{
		{name: "selected", hash: home, action: func() {
			p.clickSelector(".records tbody input")
		}, want: "1 selected"},
		{name: "as-text", hash: home, action: click("Edit as text"), want: "Deleted lines remove records"},
		{name: "as-text-invalid", action: func() { p.typeInto("dialog textarea", "www A\n"); p.click("Stage changes") }, want: "Line 1:"},
		{
			name: "shortcuts", hash: home,
			action: func() { p.wait(`document.querySelector('.records')`); p.run(chromedp.KeyEvent("?")) }, want: "this list",
		},
		{name: "disable", hash: home, action: click("Edit mail AAAA", "Disable"), want: "All nodes stop serving this record"},
		{name: "disabled", action: func() { p.click("Disable"); p.wait(`document.querySelector('tr.disabled')`) }, want: "Enable"},
		{name: "enable", action: click("Enable"), want: "All nodes serve this record again"},
		{
			name: "enabled", action: func() { p.click("Enable"); p.wait(`!document.querySelector('.disabled, dialog')`) },
			want: "2001:db8::25",
		},
		{name: "grant-access", hash: home, action: click("Edit www A", "Grant access"), want: "Which names"},
	})

	p.tour("zone", []stop{
		{name: "staged", hash: home, action: func() {
			p.click("Remove shop CNAME")
			p.click("Edit www A 192.0.2.80")
			p.typeInto("[name=data]", "192.0.2.82\n")
			p.click("Add record")
			p.typeInto("[name=name]", "new")
			p.typeInto("[name=data]", "192.0.2.9\n")
		}, want: "3 changes staged"},
		{name: "review", action: click("Review"), want: "ready to commit"},
		{name: "discard", action: click("Close", "Discard"), want: "The staged changes are lost"},
		{name: "conflict", action: func() {
			p.click("Cancel")
			run("record", "set", "www.zone.test", "A", "192.0.2.80", "192.0.2.99")
			p.click("Review")
		}, want: "Someone else changed the same records"},
		{
			name: "committed", action: func() { p.click("Keep both"); p.waitForText("ready to commit"); p.commit() },
			want: "served by every node",
		},
		{name: "warning", hash: home, action: func() {
			p.click("Add record")
			p.selectOption("[name=type]", "MX")
			p.typeInto("[name=data0]", "10 nowhere\n")
			p.click("Review")
		}, want: "1 warning"},
	})

	p.click("Close")
	p.discardStaged()
	p.tour("zone", []stop{
		{name: "address-as-host", hash: home, action: func() {
			p.stageText("x CNAME 192.0.2.7")
			p.click("Review")
		}, want: "not an address"},
	})

	p.click("Close")
	p.discardStaged()
	p.tour("zone", []stop{
		{name: "invalid-rdata", hash: home, action: func() { p.stageText("x TLSA nonsense\ny SSHFP nonsense") }, want: "Line 2:"},
		{name: "discard-input", action: click("Close"), want: "Discard what you typed?"},
		{name: "refused", hash: home, action: func() {
			p.click("Add record")
			p.selectOption("[name=type]", "CNAME")
			p.typeInto("[name=name]", "www")
			p.typeInto("[name=data]", "mail\n")
			p.click("Review")
		}, want: "Not committed."},
	})

	p.click("Close")
	p.discardStaged()
	p.tour("zone", []stop{
		{
			name: "guarded", hash: "#/zones/failed.test.",
			action: func() { p.click("Remove www A"); p.click("Review") }, want: "Override the guard",
		},
	})

	p.click("Close")
	p.discardStaged()
	p.tour("zone", []stop{
		{name: "pending", hash: home, action: func() {
			p.click("Edit mail A 192")
			p.typeInto("[name=data]", "192.0.2.26\n")
			p.click("Review")
			p.waitForText("ready to commit")
			p.clickSelector("dialog input[type=checkbox]")
			p.commit()
		}, want: "needs confirmation"},
		{name: "queries", hash: home + "/queries", action: func() {
			p.check(eidertest.Until("a query is counted", func() bool {
				c.Nodes[0].Data("www.zone.test.", dns.TypeA)
				return eval[bool](p, `Boolean(document.querySelector('.asked'))`)
			}))
		}, want: "www.zone.test"},
	})

	p.click("Confirm")
	p.tour("history", []stop{
		{name: "opened", hash: home + "/history", action: func() {
			p.clickSelector(".entry summary")
			p.wait(`document.querySelector('.what .plus')`)
		}, want: "Undo this change"},
		{name: "restore-serial", action: click("Restore serial"), want: "These records will change"},
		{name: "none", hash: home + "/history", action: fill(".narrow label:nth-child(3) input", "nomatch"), want: "No matching changes"},
		{name: "all", hash: "#/history", action: func() {
			p.clickSelector(".entry summary")
			p.wait(`document.querySelector('.what .plus')`)
		}, want: "Undo this change"},
	})

	p.tour("zones", []stop{
		{name: "search", hash: "#/zones", action: fill(".search input", "192.0.2"), want: "signed.test"},
		{name: "search-selected", action: func() {
			p.selectAllRows(".found")
			p.typeInto("[name=from]", "192.0.2.80")
			p.typeInto("[name=to]", "198.51.100.7")
		}, want: "4 zones"},
		{name: "search-none", action: fill(".search input", "nomatch"), want: "No matching zones or records"},
		{
			name:   "selected",
			action: func() { p.typeInto(".search input", "\b"); p.waitForText("6 zones"); p.selectAllRows(".zones") },
			want:   "6 selected",
		},
		{name: "sign", action: func() { p.clickSelector(".chosen button") }, want: "Eider creates keys"},
		{name: "add-record", action: func() { p.click("Cancel"); p.click("Add record") }, want: "Zone file format"},
		{name: "add-record-invalid", action: fill("[name=record]", "www\n"), want: "Expected a type"},
		{name: "set", action: func() {
			p.click("Close")
			p.wait(`(` + discardInput + `, ` + noDialog + `)`)
			p.clickSelector(".chosen button:nth-of-type(3)")
		}, want: "This replaces the current value"},
		{name: "set-next", action: func() { p.selectOption("dialog [name=value]", "unixtime"); p.click("Next") }, want: "Save settings"},
		{name: "delete", action: func() {
			p.click("Close")
			p.wait(`(` + discardInput + `, ` + noDialog + `)`)
			p.click("Delete")
		}, want: "All nodes stop serving"},
	})

	p.tour("zones", []stop{
		{name: "new", hash: "#/zones", action: click("Clear selection", "New zone"), want: "Name servers"},
		{name: "new-refused", action: fill("dialog input", "zone.test\n"), want: "Not committed."},
		{name: "template", action: func() { p.selectOption("dialog select", "web"); p.click("Edit") }, want: "Save template"},
		{
			name:   "template-invalid",
			action: func() { p.typeInto("dialog textarea", "www A 192.0.2.700\n@ NS"); p.click("Save template") }, want: "Not committed.",
		},
		{name: "import", hash: "#/zones", action: p.importFromZones, want: "You can review the changes before"},
		{name: "import-preview", action: func() {
			p.typeInto("dialog textarea", "$TTL 60\n@ SOA ns1 host 1 2 3 4 5\n@ NS ns1\nns1 A 192.0.2.1\nwww CNAME 192.0.2.7\n")
			p.typeInto("dialog label:not(.grow) input.mono", "zone.test")
			p.click("Preview")
		}, want: "removed"},
		{name: "import-refused", hash: "#/zones", action: func() {
			p.importFromZones()
			p.typeInto("dialog textarea", "$TTL 60\n@ SOA ns1 host 1 2 3 4 5\n@ NS ns1\nwww A 192.0.2.700\n")
			p.typeInto("dialog label:not(.grow) input.mono", "zone.test")
			p.click("Preview")
		}, want: "Not committed."},
		{name: "deleted", hash: "#/zones", action: click("1 deleted zone"), want: "restorable until"},
		{name: "undelete", action: click("Restore"), want: "All nodes serve it again"},
	})

	p.tour("dnssec", []stop{
		{name: "sign", hash: home + "/dnssec", action: click("Enable DNSSEC"), want: "Eider creates keys"},
		{name: "options", hash: home + "/dnssec", action: click("Signing options"), want: "Denial of existence"},
		{name: "checked", hash: "#/zones/signed.test./dnssec", action: click("Check signatures"), want: "signatures are valid"},
		{name: "roll", action: click("Roll over keys"), want: "so the zone always validates"},
		{name: "unsign", action: func() { p.click("Cancel"); p.click("Disable DNSSEC") }, want: "The zone stays signed until"},
		{
			name: "ds-published", action: func() { p.click("Cancel"); p.click("DS record is published") },
			want: "Older keys are then removed from the zone",
		},
	})

	p.tour("views", []stop{
		{
			name: "explained", hash: "#/views",
			action: fill(".client [name=name]", "www.zone.test", ".client [name=from]", "198.51.100.9\n"), want: "POOL, group 1 of 2",
		},
		{name: "explained-none", action: fill(".client [name=name]", "missing.zone.test\n"), want: "no such name"},
		{name: "explain-invalid", action: fill(".client [name=from]", "office\n"), want: "nvalid address"},
		{name: "add", action: click("Add view"), want: "The longest matching prefix wins"},
		{name: "add-invalid", action: fill("dialog [name=name]", "Home\n"), want: "Up to 32 lower-case letters"},
		{name: "change", hash: "#/views", action: click("Edit view office"), want: "Save view"},
		{
			name:   "change-refused",
			action: func() { p.typeInto("dialog [name=prefixes]", "10.0.0.0/8 198.51.100.0/24"); p.click("Save view") },
			want:   "is already in view europe",
		},
		{
			name: "edit-countries", hash: "#/views",
			action: func() { p.click("Edit view europe"); p.typeInto("dialog [name=countries]", "Germany, ja") },
			want:   "No GeoIP database is installed",
		},
		{name: "country-invalid", action: func() { p.click("Save view") }, want: "ja is not a country"},
	})

	p.tour("views", []stop{
		{name: "geoip", hash: "#/views", action: click("Upload database"), want: "IPinfo or another vendor"},
		{
			name: "geoip-invalid", action: func() { p.selectFile(writeFile(t, c, "no.mmdb", "country,prefix")); p.click("Upload") },
			want: "Not a MaxMind DB file",
		},
		{name: "geoip-installed", action: func() { p.selectFile(writeGeoIP(t, c.Dir)); p.click("Upload") }, want: "4 countries"},
		{name: "geoip-remove", action: func() {
			p.wait(`(() => { const e = [...document.querySelectorAll('main .tools button')].find((e) => e.textContent === 'Remove'); ` +
				`e?.click(); return e; })()`)
		}, want: "Countries and continents of views will have no effect"},
		{name: "remove", hash: "#/views", action: click("Remove view office"), want: "View office still has records"},
		{name: "records", hash: "#/views", action: click("for 2 names"), want: "3 in 1 zone"},
	})

	p.tour("pools", []stop{
		{name: "none", hash: "#/zones/signed.test./pools", want: "No pools yet"},
		{name: "add", action: click("Add pool"), want: "Health check"},
		{name: "edit", hash: home + "/pools", action: click("Edit pool", "Equivalent command"), want: "eider record set"},
		{name: "drain", hash: home + "/pools", action: click("Drain"), want: "Wait for the TTL"},
	})

	p.tour("settings", []stop{
		{
			name: "refused", hash: home + "/settings",
			action: func() { p.typeInto("[data-setting=guard] [name=removals]", "300"); p.click("Save settings") }, want: "Not committed.",
		},
		{name: "template", action: click("Save as template"), want: "Save template"},
		{name: "clone", action: click("Close", "Clone zone"), want: "Name of the new zone"},
		{name: "clone-preview", action: fill("dialog [name=name]", "copy.test\n"), want: "records added"},
		{
			name: "delete", action: func() { p.click("Close"); p.click("Discard"); p.wait(noDialog); p.click("Delete") },
			want: "All nodes stop serving",
		},
	})

	p.tour("access", []stop{
		{name: "who-can-change", hash: "#/access", action: fill(".may input", "www.zone.test\n"), want: "By access rule:"},
		{name: "token", action: click("Add token"), want: "The program that uses the token"},
		{name: "token-created", action: fill("dialog input", "dhcp\n"), want: "It is not shown again"},
		{
			name: "user", action: func() { p.click("I have saved it"); p.wait(noDialog); p.click("Add user") },
			want: "As shown in the history",
		},
		{name: "user-refused", action: fill("dialog input", "carol\n"), want: "Not committed."},
		{name: "user-created", action: fill("dialog input", "dave\n"), want: "Link for dave"},
		{name: "reset", action: func() {
			p.click("I have saved it")
			p.wait(noDialog)
			p.click("Reset password of carol")
		}, want: "gets a link to set a new password"},
	})

	p.tour("access", []stop{
		{name: "connect", hash: "#/access", action: click("Connect a client"), want: "Names of the certificate"},
		{name: "disconnect", hash: "#/access", action: click("Disconnect acme"), want: "The records of the client remain"},
		{name: "key", hash: "#/access", action: click("Add key"), want: "Must be the same on the other server"},
		{name: "key-secret", hash: "#/access", action: click("Show the secret of ddns-key"), want: "in base64"},
		{name: "rule", hash: "#/access", action: click("Add rule"), want: "All zones, including new ones"},
		{name: "rule-warning", action: func() {
			p.selectOption("dialog [name=who]", "any")
			p.typeInto("dialog [name=prefixes]", "192.0.2.0/24")
			p.selectOption("dialog [name=allow]", "query")
			p.typeInto("dialog [name=zone]", "mistyped.test\n")
		}, want: "Nothing is committed yet"},
		{name: "remove-token", hash: "#/access", action: click("Remove acme"), want: "All nodes refuse this token"},
		{name: "end-session", hash: "#/access", action: click("End the session of carol"), want: "on all nodes"},
	})

	webhook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer webhook.Close()
	p.tour("operations", []stop{
		{name: "backups", hash: "#/backups", want: "Back up now"},
		{name: "alerts-none", hash: "#/alerts", want: "No alerts yet"},
		{name: "alert-add", action: click("Add alert"), want: "The cluster stores it encrypted"},
		{name: "alerts", action: fill("dialog [name=url]", webhook.URL+"\n"), want: "Remove"},
		{name: "alert-replaced", want: "already has this URL", action: func() {
			p.click("Add alert")
			p.selectOption("[name=format]", "text")
			p.typeInto("dialog [name=url]", webhook.URL+"\n")
		}},
		{name: "alert-remove", action: click("Remove"), want: "The cluster stops sending to this target"},
		{name: "alert-removed", action: func() { p.clickSelector("dialog button.danger") }, want: "No alerts yet"},
	})

	p.tour("account", []stop{
		{name: "password", hash: "#/account", action: click("Change password"), want: "Confirm password"},
		{
			name:   "password-invalid",
			action: fill("[name=old]", "something else", "[name=fresh]", password, "[name=again]", password, "[name=code]", "123456\n"),
			want:   "Not committed.",
		},
		{name: "factor-on", hash: "#/account", want: "10 recovery codes left"},
		{name: "factor-remove", action: click("Remove the second factor"), want: "with your password only"},
		{
			name: "factor-remove-other", hash: "#/access", action: click("Remove the second factor of alice"),
			want: "until a new second factor is set up",
		},
	})

	restricted := []stop{
		{name: "overview", hash: "#/", want: "What you can change"},
		{name: "zones", hash: "#/zones", want: "1 zone"},
		{name: "zone", hash: home, want: "2001:db8::25"},
		{name: "zone-history", hash: home + "/history", want: "created or imported"},
		{name: "history", hash: "#/history", want: "created or imported"},
		{name: "lookup", hash: "#/lookup", action: func() { carol.typeInto("[name=name]", "www.zone.test\n") }, want: "NOERROR"},
		{name: "views", hash: "#/views", want: "Only administrators can see this"},
		{name: "access", hash: "#/access", want: "Only administrators can see this"},
		{name: "account", hash: "#/account", want: "Change password"},
	}

	carol.run(chromedp.Reload())
	carol.tour("one-name", restricted)

	joiner, err := c.Add("3", nil)
	require.NoError(t, err)
	require.NoError(t, joiner.Start("-s", "--join", c.Nodes[0].Raft))

	p.tour("joining", []stop{
		{name: "nodes", hash: "#/nodes", want: "Node 3 at"},
		{name: "admit", action: click("Admit"), want: "when it is up to date"},
		{name: "add-node", hash: "#/nodes", action: click("Add node"), want: "on the new host"},
	})

	joiner.Kill()
	covered.add(p)

	// Invalid signatures and disk errors are simulated with mocked responses.
	eval[any](p, `{
		const realFetch = window.fetch;
		window.fetch = async (path, ...more) => (path.endsWith('/dnssec/check')
			? Response.json({ signatures: 8, problems: ['www.signed.test. A: signature expired'] })
			: realFetch(path, ...more));
	} null`)

	p.tour("bad", []stop{
		{name: "signatures", hash: "#/zones/signed.test./dnssec", action: click("Check signatures"), want: "1 problem found"},
	})
	eval[any](p, `void (window.fetch = async (path) => Response.json(path.startsWith('/eider/v1/cluster') ? {} `+
		`: { error: 'reading the store: input/output error' }, { status: 500 }))`)
	broken := slices.Clone(pages[:len(pages)-1]) // the Account page needs no request
	for i := range broken {
		broken[i].want = "input/output error"
	}

	p.tour("broken",
		append(broken, stop{name: "search", hash: "#/zones", action: fill(".search input", "nomatch"), want: "Failed to load"}))
	covered.add(p)
	p.run(chromedp.Reload())
	p.wait(`document.querySelector('nav.rail')`)

	c.Nodes[2].Kill()
	p.tour("one-down", []stop{
		{name: "overview", hash: "#/", want: "Node 2 is not responding"},
		{name: "nodes", hash: "#/nodes", want: "Replace"},
		{name: "replace", action: click("Replace"), want: "on the new host"},
		{name: "admit", action: fill("dialog input", "3"), want: "eider cluster replace 2 3"},
		{name: "remove", hash: "#/nodes", action: click("Remove"), want: "the node cannot join again"},
		{name: "demote", hash: "#/nodes", action: click("Make non-voter"), want: "It still answers queries"},
	})

	c.Nodes[1].Kill()
	p.waitForText("No majority.")
	p.tour("no-majority", pages)

	p.tour("no-majority", []stop{
		{
			name: "review", hash: home, action: func() { p.click("Remove mail A"); p.click("Review") },
			want: "Changes are not possible until",
		},
		{name: "new-zone", hash: "#/zones", action: click("New zone"), want: "Create zone"},
		{name: "token", hash: "#/access", action: click("Add token"), want: "The program that uses the token"},
		{name: "remove-token", hash: "#/access", action: click("Remove acme"), want: "All nodes refuse this token"},
		{name: "end-session", hash: "#/access", action: click("End the session of carol"), want: "on all nodes"},
		{name: "password", hash: "#/account", action: click("Change password"), want: "Confirm password"},
		{name: "options", hash: home + "/dnssec", action: click("Signing options"), want: "Denial of existence"},
	})

	carol.tour("one-name-no-majority", restricted)

	c.Nodes[0].Kill()
	p.navigate("#/")
	p.waitForText("This node is not responding")
	offline := slices.Clone(pages)
	for i := range offline {
		offline[i].want = "This node is not responding"
	}

	p.tour("offline", append(offline, stop{name: "new-zone", hash: "#/zones", action: click("New zone"), want: "Create zone"}))
	p.tour("offline", []stop{{name: "sign-out", hash: "#/zones", action: click("Sign out", "Discard"), want: "may still be valid"}})

	covered.add(p)
	covered.add(carol)
	assert.NotEmpty(t, covered.ran, "the browser reported no coverage")

	for site, ran := range covered.ran {
		assert.True(t, ran, "no stop shows %s", site)
	}
}

// writeFile writes a file into the directory of a cluster and returns its path.
func writeFile(t *testing.T, c *eidertest.Cluster, name, text string) string {
	t.Helper()
	file := filepath.Join(c.Dir, name)
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}
