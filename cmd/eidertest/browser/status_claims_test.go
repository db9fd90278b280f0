package browser_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The pages claim no more than the cluster has measured, and each feature can be taken back.
func TestLongStatusIsStatedTruly(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	run := func(line string) string { return runEider(p.T, c, strings.Fields(line)...) }
	const home = "#/zones/zone.test."

	run("record set app.zone.test POOL 192.0.2.10 check=tcp:80") // addresses for documentation get no probe
	p.step("an address that was not reached is not healthy, and its pool can be removed", home+"/pools", func() {
		p.waitForText("Not checked")
		p.wantNoText("Healthy")
		p.inspect("pool-unchecked")

		p.click("Remove pool")
		p.commit()
		p.waitForText("No pools yet")
	})

	p.step("the queries of a zone are those of one node", home+"/queries", func() {
		p.check(eidertest.Until("a counted query", func() bool {
			p.waitServed(c.Nodes[:1], "www.zone.test.", "192.0.2.80")
			return eval[bool](p, `document.querySelector('table.asked') !== null`)
		}))
		p.waitForText("Only queries to node 0 are counted")
		p.inspect("zone-queries")
	})

	run("zone set zone.test dnssec=on,nsec3,validity=40d")
	p.step("DNSSEC can be kept while it is being disabled", home+"/dnssec", func() {
		p.waitForText("DS record for the parent zone")
		p.click("Disable DNSSEC")
		p.submitDialog()
		p.waitForText("Keep DNSSEC")
		p.inspect("dnssec-leaving")

		p.click("Keep DNSSEC")
		p.submitDialog()
		p.waitForText("Disable DNSSEC")
		p.wantOutput(c, "zone show zone.test", "on,nsec3,validity=40d", true)
	})

	c.Nodes[2].Kill()
	p.step("with a node down", "#/", func() {
		p.waitForText("The other nodes still answer queries and accept changes")
		p.inspect("overview-node-down")

		p.navigate("#/backups")
		p.wait(`document.querySelector('table.backups')`)
		assert.Contains(p, eval[string](p, `document.querySelector('table.backups tbody tr:last-child').innerText`), "not responding")
		p.inspect("backups-node-down")
	})

	p.wantNoErrors("503")
}
