package browser_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// cpuTime returns the CPU time used by the page in milliseconds. Unlike wall time, it does not depend
// on the load of the host.
func (p *tab) cpuTime() float64 {
	p.Helper()
	got, err := chromedp.Call(p.ctx, performance.GetMetrics, cdp.Empty{})
	p.check(err)
	for _, m := range got.Metrics {
		if m.Name == "TaskDuration" {
			return m.Value * 1000
		}
	}
	p.Fatal("the browser reports no TaskDuration metric")
	return 0
}

// frame describes the first frame after an action that shows its result or the progress bar.
type frame struct {
	HasProgress bool
	Time        float64 // ms, including the layout
}

// slowActions process all rows or wait for the server, so they must show the progress bar.
var slowActions = []string{
	"open the list of zones", "find a zone", "show all zones", "select all zones", "open a zone", "find a record",
	"show all records", "sort by data", "sort by name", "select all records",
}

// With 100,000 records in one zone and 20,000 zones, every action completes immediately or shows
// its progress.
func TestMeasureManyRecordsAndZones(t *testing.T) {
	eidertest.Measurement(t)
	const zones, maxCPU = 20_000, 400 // ms of CPU time; an idle host needs a quarter of it
	b := startBrowser(t)
	c, token := startCluster(t)
	text := strings.Builder{}
	text.WriteString("$ORIGIN large.test.\n$TTL 300\n@ SOA ns1 host 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n")
	for i := range 100_000 {
		fmt.Fprintf(&text, "host-%06d A 10.%d.%d.%d\n", i, i>>16, i>>8&255, i&255)
	}
	many := filepath.Join(c.Dir, "many")
	must(t, os.Mkdir(many, 0o755))
	must(t, os.WriteFile(filepath.Join(many, "large.test.zone"), []byte(text.String()), 0o644))
	for i := range zones {
		must(t, os.WriteFile(filepath.Join(many, fmt.Sprintf("z%05d.test.zone", i)),
			fmt.Appendf(nil, "$ORIGIN z%05d.test.\n@ 300 SOA ns1.zone.test. host 1 3600 900 1209600 300\n@ 300 NS ns1.zone.test.\n", i),
			0o644))
	}
	if out, err := c.Run("zone", "load", many, "-c", c.Config); err != nil {
		t.Fatalf("zone load failed: %v\n%.1000s", err, out)
	}
	p := openSignedIn(t, b, c.Nodes[0], token)
	_, err := chromedp.Call(p.ctx, performance.Enable, performance.EnableParams{TimeDomain: performance.EnableTimeDomainThreadTicks})
	must(t, err)

	press := func(text string) string {
		return fmt.Sprintf(`[...(document.querySelector('dialog') ?? document).querySelectorAll('button')].find((e) `+
			`=> !e.disabled && (e.textContent.includes(%[1]q) || e.title.startsWith(%[1]q))).click()`,
			text)
	}
	put := func(selector, text string) string {
		return fmt.Sprintf(`{ const e = document.querySelector(%q); e.value = %q; `+
			`e.dispatchEvent(new Event('input', { bubbles: true })); }`,
			selector, text)
	}
	has := func(text string) string { return fmt.Sprintf(`document.body.innerText.includes(%q)`, text) }
	const progress = `document.querySelector('[data-busy]')`
	for _, tt := range []struct{ action, script, done string }{
		{"open the list of zones", `location.hash = '#/zones'`, `document.querySelector('table.zones')`},
		{"", ``, has("20,002 zones")}, // the count grows as pages are loaded
		{"find a zone", put(".search input", "z19999"), has("1 zone")},
		{"show all zones", put(".search input", ""), has("20,002 zones")},
		{"select all zones", `document.querySelector('.zones thead input').click()`, `document.querySelector('.chosen')`},
		{"go to the last zone", `scrollTo(0, 1e9)`, has("z19999")},
		{"open a zone", `location.hash = '#/zones/large.test.'`, has("host-000000")},
		{"", ``, has("100,003 records")},
		{"find a record", put(".search input", "10.1.134.159"), has("host-099999")},
		{"show all records", put(".search input", ""), has("host-000000")},
		{"sort by data", press("Sort by Data"), `document.querySelector('[aria-sort]').textContent === 'Data'`},
		{"sort by name", press("Sort by Name"), `document.querySelector('[aria-sort]').textContent === 'Name'`},
		{"go to the last record", `scrollTo(0, 1e9)`, has("host-099999")},
		{"edit a record", press("Edit host-09999"), `document.querySelector('[name=data]')`},
		{"type", put("[name=data]", "10.9.9.9"), `true`},
		{"cancel the edit", press("Cancel"), `!document.querySelector('[name=data]')`},
		{"select all records", `document.querySelector('.records thead input').click()`, `document.querySelector('.bulk')`},
		{"type a TTL", put(".bulk input", "10m"), `true`},
		{"set the TTL of all", press("Set TTL"), has(" of 100,0")}, // progress
		{"", ``, `document.querySelector('dialog')`},
		{"close the review", press("Close"), `!document.querySelector('dialog')`},
		{"open the review", press("Review"), `document.querySelector('dialog')`},
	} {
		p.wait("!" + progress)
		before := p.cpuTime()
		first := eval[frame](p, fmt.Sprintf(`(async () => {
			const start = performance.now();
			%[1]s;
			do await new Promise(requestAnimationFrame); while (!(%[3]s || %[2]s));
			const first = { HasProgress: Boolean(%[3]s), Height: document.body.offsetHeight, Time: performance.now() - start };
			while (!(%[2]s)) await new Promise(requestAnimationFrame);
			return first;
		})()`, tt.script, tt.done, progress))
		took := p.cpuTime() - before
		if tt.action == "" {
			continue
		}
		t.Logf("%-22s first frame after %3.0f ms, progress bar: %-5v, result after %3.0f ms of CPU time",
			tt.action, first.Time, first.HasProgress, took)
		if !first.HasProgress && (took > maxCPU || slices.Contains(slowActions, tt.action)) {
			t.Errorf("%s took %.0f ms of CPU time without a progress bar", tt.action, took)
		}
	}
	p.wantNoErrors("413", "422")
}
