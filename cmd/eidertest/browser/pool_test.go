package browser_test

import (
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// A pool is one row, with the addresses that are answered now, and is made like any record.
func TestLongPools(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := browser(t)
	c, token := cluster(t)
	p := open(t, b, c.Nodes[0], token)
	p.to("#/zones/zone.test.")
	p.click("Add record")
	p.choose("[name=type]", "NS")
	p.field("[name=ttl]", "5m") // as those there have
	p.choose("[name=type]", "POOL")
	p.field("[name=ttl]", "1m")
	p.write("[name=name]", "pool")
	p.write("[name=data]", "192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health")
	p.click("Stage")
	p.shows("1 change staged")
	p.click("Review")
	p.commit()
	p.served(c.Nodes, "pool.zone.test.", "192.0.2.10", "192.0.2.11")
	p.shows("Currently served: 192.0.2.10 192.0.2.11")
	if rows := value[int](p, `[...document.querySelectorAll('table.records tbody th')].filter((th) => th.innerText.trim() === 'pool').length`); rows != 1 {
		t.Errorf("the pool has %d rows", rows)
	}
	p.shot("pool")
	p.clean()
}
