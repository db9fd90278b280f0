package migration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// If the NS records of a zone still contain a node that left or was removed, that command and
// cluster status list the zone and the command that fixes it.
func TestFormerNodeInNSRecords(t *testing.T) {
	t.Parallel()
	for i, tt := range []struct {
		rule   string
		remove func(t *testing.T, c *eidertest.Cluster, n *eidertest.Node) (reply string)
	}{
		{"leave", func(t *testing.T, c *eidertest.Cluster, n *eidertest.Node) string {
			return RunEider(t, c, "cluster", "leave", SocketOption(n))
		}},
		{"remove", func(t *testing.T, c *eidertest.Cluster, n *eidertest.Node) string {
			n.Kill()
			return RunEider(t, c, "cluster", "remove", n.ID, SocketOption(c.Nodes[0]))
		}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, 3, nil)
			ports, err := eidertest.FreePorts(1)
			require.NoError(t, err)
			host := fmt.Sprintf("127.0.0.%d", 40+i)
			fourth := AddNode(t, c, "3", map[string]any{"raft_loc": fmt.Sprintf("%s:%d", host, ports[0])}, c.Nodes[0])
			RunEider(t, c, "cluster", "admit", "3", SocketOption(c.Nodes[0]))
			WaitVoters(t, c.Nodes[0], "0 1 2 3")
			RunEider(t, c, "zone", "create", "former.test", "--ns", "ns1.former.test=127.0.0.1",
				"--ns", "ns3.former.test="+host, SocketOption(c.Nodes[0]))
			const fix = "eider record remove former.test NS ns3.former.test"
			reply := tt.remove(t, c, fourth)
			assert.Contains(t, reply, fix, "cluster %s printed", tt.rule)
			assert.NotContains(t, reply, "ns1", "cluster %s printed", tt.rule)
			c.Nodes = c.Nodes[:3]
			status := func() string { return RunEider(t, c, "cluster", "status", SocketOption(c.Nodes[0])) }
			testenv.Until(t, "cluster status names the zone", func() bool { return strings.Contains(status(), fix) })
			RunEider(t, c, append(strings.Fields(fix)[1:], SocketOption(c.Nodes[0]))...)
			testenv.Until(t, "cluster status no longer names the zone", func() bool { return !strings.Contains(status(), fix) })
		})
	}
}
