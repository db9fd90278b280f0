package browser_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// cpuTime returns the CPU time used by the page in milliseconds. Unlike wall time, it does not depend
// on the load of the host.
func (p *browserPage) cpuTime() float64 {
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
	require.NoError(t, os.Mkdir(many, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(many, "large.test.zone"), []byte(text.String()), 0o644))

	for i := range zones {
		require.NoError(t, os.WriteFile(filepath.Join(many, fmt.Sprintf("z%05d.test.zone", i)),
			fmt.Appendf(nil, "$ORIGIN z%05d.test.\n@ 300 SOA ns1.zone.test. host 1 3600 900 1209600 300\n@ 300 NS ns1.zone.test.\n", i),
			0o644))
	}

	runEider(t, c, "zone", "load", many)

	p := openSignedIn(t, b, c.Nodes[0], token)
	_, err := chromedp.Call(p.ctx, performance.Enable, performance.EnableParams{TimeDomain: performance.EnableTimeDomainThreadTicks})
	require.NoError(t, err)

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
	tests := []struct{ action, script, done string }{
		{action: "open the list of zones", script: `location.hash = '#/zones'`, done: `document.querySelector('table.zones')`},
		{action: "", script: ``, done: has("20,002 zones")}, // the count grows as pages are loaded
		{action: "find a zone", script: put(".search input", "z19999"), done: has("1 zone")},
		{action: "show all zones", script: put(".search input", ""), done: has("20,002 zones")},
		{
			action: "select all zones",
			script: `document.querySelector('.zones thead input').click()`,
			done:   `document.querySelector('.chosen')`,
		},
		{action: "go to the last zone", script: `scrollTo(0, 1e9)`, done: has("z19999")},
		{action: "open a zone", script: `location.hash = '#/zones/large.test.'`, done: has("host-000000")},
		{action: "", script: ``, done: has("100,003 records")},
		{action: "find a record", script: put(".search input", "10.1.134.159"), done: has("host-099999")},
		{action: "show all records", script: put(".search input", ""), done: has("host-000000")},
		{action: "sort by data", script: press("Sort by Data"), done: `document.querySelector('[aria-sort]').textContent === 'Data'`},
		{action: "sort by name", script: press("Sort by Name"), done: `document.querySelector('[aria-sort]').textContent === 'Name'`},
		{action: "go to the last record", script: `scrollTo(0, 1e9)`, done: has("host-099999")},
		{action: "edit a record", script: press("Edit host-09999"), done: `document.querySelector('[name=data]')`},
		{action: "type", script: put("[name=data]", "10.9.9.9"), done: `true`},
		{action: "cancel the edit", script: press("Cancel"), done: `!document.querySelector('[name=data]')`},
		{
			action: "select all records",
			script: `document.querySelector('.records thead input').click()`,
			done:   `document.querySelector('.bulk')`,
		},
		{action: "type a TTL", script: put(".bulk input", "10m"), done: `true`},
		{action: "set the TTL of all", script: press("Set TTL"), done: has(" of 100,0")}, // progress
		{action: "", script: ``, done: `document.querySelector('dialog')`},
		{action: "close the review", script: press("Close"), done: `!document.querySelector('dialog')`},
		{action: "open the review", script: press("Review"), done: `document.querySelector('dialog')`},
	}

	for _, tt := range tests {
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
		if !first.HasProgress {
			assert.LessOrEqual(t, took, float64(maxCPU), "%s has no progress bar", tt.action)
			assert.NotContains(t, slowActions, tt.action, "a slow action needs a progress bar")
		}
	}

	p.wantNoErrors("413", "422")
}
