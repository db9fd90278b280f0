package browser_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// An address is replaced in 214 zones with one commit. A longer address with the same prefix is not
// changed.
func TestLongBulkChanges(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	const zones = 214
	load := []string{"zone", "load"}
	file := writeFile(t, c, "hosts.zone", zoneHead+"www A 192.0.2.10\nnext A 192.0.2.101\n")
	for i := range zones {
		load = append(load, fmt.Sprintf("z%d.test=%s", i, file))
	}
	runEider(t, c, load...)
	p := openSignedIn(t, b, c.Nodes[0], token)

	p.then("an address is replaced in all zones", func() {
		p.navigate("#/zones")
		p.typeInto(".search input", "192.0.2.10")
		p.waitForText("214 in 214 zones")
		p.selectAllRows(".found")
		p.typeInto("[name=to]", "198.51.100.7")
		p.waitForText("Stage 214 records in 214 zones")
		p.screenshot("everywhere")
		p.typeInto("[name=to]", "198.51.100.7\n") // Enter immediately follows the last digit
		p.waitForText("Review 214 changes")
		p.commit()

		for _, i := range []int{0, 77, zones - 1} {
			p.waitServed(c.Nodes[1:2], fmt.Sprintf("www.z%d.test.", i), "198.51.100.7")
			p.waitServed(c.Nodes[1:2], fmt.Sprintf("next.z%d.test.", i), "192.0.2.101")
		}
	})

	p.then("the selected zones are signed", func() {
		p.navigate("#/zones")
		p.typeInto(".search input", "z21")
		p.waitForText("5 zones") // z21, z210 to z213
		p.selectAllRows(".zones")
		p.screenshot("chosen")
		p.clickSelector(".chosen button")
		p.waitForText("Eider creates keys")
		p.clickSelector("dialog button.primary:enabled")

		p.check(eidertest.Until("all zones to be signed", func() bool {
			out, _ := c.Run("dnssec", "status", "-c", c.Config)
			return strings.Count(out, "  signed") == 5
		}))

		p.wait(noDialog) // it would take the keys
	})

	p.then("the list is filtered by signing", func() {
		p.typeInto(".search input", "z2")
		p.selectOption("[name=signing]", "signed")
		p.waitForTexts(".zones tbody th", "z21.test", "z210.test", "z211.test", "z212.test", "z213.test")
		p.selectOption("[name=signing]", "unsigned")
		p.waitForText("20 zones") // z2, z20, z22 to z29, and z200 to z209
		p.inspect("zone-filters")
		p.selectOption("[name=signing]", "")
	})

	p.then("the search and the filter find a deleted zone", func() {
		runEider(p.T, c, "zone", "delete", "z77.test")
		p.typeInto(".search input", "z77")
		p.waitForText("restorable until")
		p.typeInto(".search input", "z")
		p.selectOption("[name=role]", "deleted")
		p.waitForTexts("tbody th", "z77.test")
	})

	p.wantNoErrors()
}
