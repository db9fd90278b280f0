package nodes_test

import (
	"regexp"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestRestartsLogNoWarningOfTheRaftLibrary(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	for i, node := range c.Nodes {
		_, err := node.Stop()
		require.NoError(t, err)

		other := c.Nodes[(i+1)%len(c.Nodes)]
		WantLine(t, other, "ADD: without"+node.ID+".zone.test A 192.0.2.1", "OK")
		if i == 2 {
			WaitLog(t, other, `level=WARN msg="node is unreachable" node=0 peer=2`)
		}

		require.NoError(t, node.Start())
		WaitData(t, node, "without"+node.ID+".zone.test.", dns.TypeA, "192.0.2.1")
		WantLine(t, node, "ADD: with"+node.ID+".zone.test A 192.0.2.1", "OK")
	}
	WaitLog(t, c.Nodes[0], `level=INFO msg="node is reachable again" node=0 peer=2`)

	for _, node := range c.Nodes {
		lines := regexp.MustCompile(`.*part=raft.*`).FindAllString(node.Log(), -1)
		assert.Empty(t, lines, "node %s has logged %q", node.ID, lines)
	}
}
