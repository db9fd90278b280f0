package browser_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Overview and Zones show the problems that `eider cluster status` prints.
func TestLongNeedsAttention(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	port := startWebServers(t)
	c, token := startClusterWith(t, map[string]any{"secret_file": "secret.key", "check_allow": []string{"127.0.0.2/32"}})
	runEider(t, c, "record", "set", "app.zone.test", "POOL", "127.0.0.2 check=http:"+port+"/ every=2s")
	runEider(t, c, "zone", "create", "secondary.test", "primaries=127.0.0.1@"+port, "notify=127.0.0.1@"+port)
	p := openSignedIn(t, b, c.Nodes[0], token)

	const problem = "app.zone.test has no healthy address"
	p.waitForText(problem)
	if out := runEider(t, c, "cluster", "status"); strings.Count(out, "app.zone.test. has no healthy address") != 1 {
		t.Errorf("want the pool once in the status:\n%s", out)
	}
	p.click("secondary.test lacks a transfer") // one row, which includes the cause
	p.waitForText("transfer of zone secondary.test. failed")
	p.wait(`document.querySelector('[title=pool_down] .badge')?.innerText === 'critical'`)
	p.inspect("attention-overview")
	p.navigate("#/zones/secondary.test.")
	p.wait(`document.querySelector('.notice')?.innerText.includes('transfer of zone secondary.test. failed')`)
	p.inspect("attention-secondary")
	p.navigate("#/zones")
	p.wait(`document.querySelectorAll('.zones .state.stop').length === 2`)
	p.waitForText(problem)
	p.inspect("attention-zones")
	p.click("All down")
	p.waitForText("Unhealthy")

	p.navigate("#/zones/secondary.test./secondaries")
	p.waitForState("secondaries", "Out of date")
	p.navigate("#/zones")
	p.waitForTexts(`.zones tr:has([href$="secondary.test."]) a.state`, "Needs", "Secondaries:")
	p.clickSelector(`.zones .state.stop[title*="returns SERVFAIL"]`)
	p.wait(`document.querySelector('section.problems').innerText.includes('secondary.test lacks a transfer')`)

	p.navigate("#/zones")
	p.waitForText(problem)
	runEider(t, c, "record", "remove", "app.zone.test", "POOL")
	runEider(t, c, "zone", "delete", "secondary.test")
	p.wait(`!document.querySelector('.problems, .state.stop')`)
	p.wantNoErrors()
}
