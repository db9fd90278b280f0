package nodes_test

import (
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// recoveredTwice returns a stopped cluster of three whose nodes 0 and 1 were recovered
// independently.
func recoveredTwice(t *testing.T) (c *eidertest.Cluster) {
	t.Helper()
	c = StartCluster(t, 3, nil)
	WantLine(t, c.Nodes[0], "ADD: before.zone.test A 192.0.2.1", "OK")
	for _, n := range c.Nodes {
		WaitData(t, n, "before.zone.test.", dns.TypeA, "192.0.2.1")
		_, err := n.Stop()
		require.NoError(t, err)
	}
	for _, n := range c.Nodes[:2] {
		RunEider(t, c, "cluster", "recover", "--yes", n.DataDir)
	}
	return c
}

// waitYielded waits until a node reports on every interface that it yielded to another recovery,
// and checks that it still answers queries.
func waitYielded(t *testing.T, c *eidertest.Cluster, n *eidertest.Node) {
	t.Helper()
	testenv.Until(t, "node "+n.ID+" yields", func() bool {
		code, text := Readiness(n)
		return code == http.StatusServiceUnavailable && strings.Contains(text, "recovered twice")
	})

	got, err := n.Line("ADD: late.zone.test A 192.0.2.9")
	require.NoError(t, err)
	assert.Regexp(t, "^UNAVAILABLE", got, "change on the node that yielded")
	assert.Contains(t, got, "recovered twice")
	assert.Contains(t, got, "eider cluster recover --yes "+n.DataDir)

	out, _ := c.Run("cluster", "status", "--socket", n.Socket)
	assert.Contains(t, out, "recovered twice", "cluster status does not report the double recovery")
	assert.Equal(t, 1, MetricValue(t, n, "eider_left_behind"), "eider_left_behind is not 1")

	WaitData(t, n, "before.zone.test.", dns.TypeA, "192.0.2.1")
}

// An operator recovers the cluster on two nodes that cannot reach each other. When they connect,
// one yields and prints instructions. Their data is never mixed.
func TestRecoveredTwice(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name    string
		row     string                                   // of the manual; selects the cluster to keep
		diverge func(t *testing.T, a, b *eidertest.Node) // starts both nodes, with one change each
	}{
		{
			name: "one starts while the other runs",
			row:  "on the other cluster",
			diverge: func(t *testing.T, a, b *eidertest.Node) {
				require.NoError(t, a.Start())
				WaitLeader(t, a)
				WantLine(t, a, "ADD: a.zone.test A 192.0.2.2", "OK")
				_, err := a.Stop()
				require.NoError(t, err)
				require.NoError(t, b.Start())
				WaitLeader(t, b)
				WantLine(t, b, "ADD: b.zone.test A 192.0.2.3", "OK")
				require.NoError(t, a.Start())
			},
		},
		{
			name: "both are running when they connect",
			row:  "on this cluster",
			diverge: func(t *testing.T, a, b *eidertest.Node) {
				require.NoError(t, a.Start())
				WaitLeader(t, a)
				WantLine(t, a, "ADD: a.zone.test A 192.0.2.2", "OK")
				a.Signal(syscall.SIGSTOP)
				require.NoError(t, b.Start())
				WaitLeader(t, b)
				WantLine(t, b, "ADD: b.zone.test A 192.0.2.3", "OK")
				a.Signal(syscall.SIGCONT)
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := recoveredTwice(t)
			a := c.Nodes[0]
			b := c.Nodes[1]
			MustFail(t, c, "were recovered independently", "cluster", "recover", "--yes", a.DataDir, b.DataDir)

			tt.diverge(t, a, b)
			loser := a
			winner := b

			testenv.Until(t, "one node yields", func() bool {
				for i, n := range []*eidertest.Node{a, b} {
					// The winner may also be unready, for another reason.
					if code, text := Readiness(n); code == http.StatusServiceUnavailable && strings.Contains(text, "recovered twice") {
						loser = n
						winner = []*eidertest.Node{b, a}[i]
						return true
					}
				}

				return false
			})

			waitYielded(t, c, loser)
			waitWarning := func(when string) {
				t.Helper()
				testenv.Until(t, "the winner reports the double recovery "+when, func() bool {
					code, text := Readiness(winner)
					return code == http.StatusOK && strings.Contains(text, "was recovered independently")
				})
			}

			waitWarning("when they connect")
			WantLine(t, winner, "ADD: goes-on.zone.test A 192.0.2.4", "OK")

			// The outcome survives a restart of both.
			loser.Kill()
			winner.Kill()
			require.NoError(t, loser.Start()) // it must stay yielded, even alone
			waitYielded(t, c, loser)
			require.NoError(t, winner.Start())
			WaitLeader(t, winner)
			waitWarning("after a restart")

			// The operator follows the manual.
			fix := ManualRow(t, "reference/faults", tt.row)
			if tt.row == "on this cluster" {
				for _, n := range []*eidertest.Node{winner, loser} {
					_, err := n.Stop()
					require.NoError(t, err)
				}

				RunEider(t, c, strings.Fields(strings.Replace(CommandsIn(fix)[0], "DIR", loser.DataDir, 1))[1:]...)
				winner, loser = loser, winner
				require.NoError(t, winner.Start())
				WaitLeader(t, winner)
				WantLine(t, winner, "ADD: goes-on.zone.test A 192.0.2.4", "OK")
			} else {
				out := Run(t, c, append(strings.Fields(strings.Replace(CommandsIn(fix)[0], "ZONE", "zone.test", 1))[1:],
					SocketOption(loser))...)
				assert.Contains(t, out, "before", "the loser's data was not saved")
				loser.Kill()
				require.NoError(t, os.Rename(loser.DataDir, loser.DataDir+".away"))
			}

			require.NoError(t, loser.Start())
			require.NoError(t, os.RemoveAll(c.Nodes[2].DataDir))
			require.NoError(t, c.Nodes[2].Start())
			testenv.Until(t, "three voters again", func() bool { return VoterIDs(winner) == "0 1 2" })

			// All nodes have the data of one cluster only.
			winnerName := "b.zone.test."
			loserName := "a.zone.test."
			if winner == a {
				winnerName, loserName = loserName, winnerName
			}

			for _, n := range c.Nodes {
				WaitData(t, n, "goes-on.zone.test.", dns.TypeA, "192.0.2.4")
				assert.Len(t, n.Data(winnerName, dns.TypeA), 1, "node %s mixes the data of both clusters", n.ID)
				assert.Empty(t, n.Data(loserName, dns.TypeA), "node %s mixes the data of both clusters", n.ID)
			}
		})
	}
}
