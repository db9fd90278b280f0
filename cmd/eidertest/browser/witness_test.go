package browser_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// A witness is labeled, and is not shown as a node that serves a zone or can become the leader.
func TestLongWitnessIsLabeled(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	b := startBrowser(t)
	c, token := startCluster(t)
	c.Nodes[2].Kill()
	require.NoError(t, c.Nodes[2].Start("-s", "--witness"))
	runEider(t, c, "cluster", "wait", "--all")
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.waitForText("witness, answers no queries")
	p.navigate("#/nodes")
	p.wait(`((text) => /witness.*Make non-voter/s.test(text) && ` +
		`!text.includes('Make leader'))(document.querySelector('.members tr:nth-child(3)')?.innerText)`)
	p.inspect("witness")
	p.navigate("#/zones/zone.test.")
	p.wait(`document.querySelectorAll('.nodes li').length === 2`)
	p.wantNoErrors()
}
