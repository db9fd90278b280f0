package browser_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// One jump reaches the last row, although rows are higher than the table has estimated.
func TestLongJumpToTheEnd(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	text := strings.Repeat("x", 200)
	loadZone(t, c, "two.test", smallZone+"$GENERATE 1000-1999 t$ TXT "+text+"\nzz A 192.0.2.99\n")
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.navigate("#/zones/two.test.")
	p.waitForText("1,004 records")
	eval[any](p, `void scrollTo(0, document.documentElement.scrollHeight)`)
	p.wait(`document.querySelector('tr[data-row="1003"]')?.getBoundingClientRect().bottom <= innerHeight`)
	p.wantNoErrors()
}
