package browser_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestLongPageSaysWhereTheHistoryStarts(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token, dhcp := startClusterWithDHCP(t)
	runEider(t, c, "record", "add", "nas.zone.test", "A", "192.0.2.5")
	require.NoError(t, dhcp.FillJournal())
	runEider(t, c, "record", "add", "printer.zone.test", "A", "192.0.2.6")
	p := openSignedIn(t, b, c.Nodes[0], token)

	p.step("history", "#/zones/zone.test./history", func() {
		p.waitForText("The history of zone.test is complete since")
		p.openEntry(2, "added nas A 192.0.2.5")
		p.waitForText("Too old for undo")
		p.wait(`document.querySelector('.entry[open]').innerText.split('192.0.2.5').length > 2`) // in the summary and the records
		assert.False(p, eval[bool](p, `Boolean(document.querySelector('.entry[open] button'))`), "the entry offers an undo or a restore")
		p.inspect("history-start")
	})

	p.step("settings", "#/zones/zone.test./settings", func() {
		p.waitForText("The journal is limited to the larger of count:1000,bytes:1M and its share of memory")
		p.waitForText("The history of the zone is complete since")
		p.inspect("journal-limits")
	})

	p.wantNoErrors()
}

func TestLongRequestsOfAPageDoNotFollowTheChanges(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token, dhcp := startClusterWithDHCP(t)
	runEider(t, c, "record", "add", "mark0.zone.test", "A", "192.0.2.5")
	p := openSignedIn(t, b, c.Nodes[0], token)

	for i, hash := range []string{"#/zones/zone.test.", "#/zones/zone.test./history", "#/overview"} {
		p.step(hash, hash, func() {
			p.waitForText(fmt.Sprint("mark", i))
			start := time.Now()
			eval[bool](p, `performance.clearResourceTimings(), performance.setResourceTimingBufferSize(100000), true`)

			for n := range 100 {
				p.check(dhcp.Renew(n % 10))
			}
			last := fmt.Sprint("mark", i+1)
			runEider(t, c, "record", "add", last+".zone.test", "A", "192.0.2.5")
			p.waitForText(last)

			const perSecond, firstRound = 10, 20
			requests := eval[int](p, `performance.getEntriesByType('resource').length`)
			assert.LessOrEqual(p, requests, firstRound+int(perSecond*time.Since(start).Seconds()))
		})
	}
}
