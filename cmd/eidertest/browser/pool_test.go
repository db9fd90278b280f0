package browser_test

import (
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// A pool is added like any other record and shown as one row with its current addresses.
func TestLongPools(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.navigate("#/zones/zone.test.")
	p.click("Add record")
	p.selectOption("[name=type]", "NS")
	p.waitForValue("[name=ttl]", "5m") // the TTL of the existing NS records
	p.selectOption("[name=type]", "POOL")
	p.waitForValue("[name=ttl]", "1m")
	p.typeInto("[name=name]", "pool")
	p.typeInto("[name=data]", "192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health")
	p.click("Stage")
	p.waitForText("1 change staged")
	p.click("Review")
	p.commit()
	p.waitServed(c.Nodes, "pool.zone.test.", "192.0.2.10", "192.0.2.11")
	p.waitForText("Currently served: 192.0.2.10 192.0.2.11")
	rows := eval[int](p, `[...document.querySelectorAll('table.records tbody th')].filter((th) => th.innerText.trim() === 'pool').length`)
	if rows != 1 {
		t.Errorf("the pool has %d rows", rows)
	}
	p.screenshot("pool")
	p.wantNoErrors()
}
