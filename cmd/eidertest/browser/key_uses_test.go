package browser_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestLongKeyOfPrimariesIsShownAsUsed(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	runEider(t, c, "key", "add", "upstream")
	runEider(t, c, "zone", "create", "copy.test", "primaries="+strings.Replace(c.Nodes[0].Query, ":", "@", 1)+"%upstream")

	p := openSignedIn(t, b, c.Nodes[0], token)
	p.step("the key has no rule, but a use", "#/access", func() {
		p.waitForText("Used by 1 zone setting")
		p.wantNoText("no permissions")
	})
}
