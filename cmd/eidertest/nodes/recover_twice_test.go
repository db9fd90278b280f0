package nodes_test

import (
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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
		Must(t, err)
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
	Must(t, eidertest.Until("node "+n.ID+" yields", func() bool {
		code, text := Readiness(n)
		return code == http.StatusServiceUnavailable && strings.Contains(text, "recovered twice")
	}))
	got, err := n.Line("ADD: late.zone.test A 192.0.2.9")
	Must(t, err)
	if !strings.HasPrefix(got, "UNAVAILABLE") || !strings.Contains(got, "recovered twice") ||
		!strings.Contains(got, "eider cluster recover --yes "+n.DataDir) {
		t.Errorf("change on the node that yielded: %s", got)
	}
	if out, _ := c.Run("cluster", "status", "--socket", n.Socket); !strings.Contains(out, "recovered twice") {
		t.Errorf("cluster status does not report the double recovery:\n%s", out)
	}
	if MetricValue(t, n, "eider_left_behind") != 1 {
		t.Error("eider_left_behind is not 1")
	}
	WaitData(t, n, "before.zone.test.", dns.TypeA, "192.0.2.1")
}

// An operator recovers the cluster on two nodes that cannot reach each other. When they connect,
// one yields and prints instructions. Their data is never mixed.
func TestRecoveredTwice(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		row     string                                   // of the manual; selects the cluster to keep
		diverge func(t *testing.T, a, b *eidertest.Node) // starts both nodes, with one change each
	}{
		{"one starts while the other runs", "on the other cluster", func(t *testing.T, a, b *eidertest.Node) {
			Must(t, a.Start())
			WaitLeader(t, a)
			WantLine(t, a, "ADD: a.zone.test A 192.0.2.2", "OK")
			_, err := a.Stop()
			Must(t, err)
			Must(t, b.Start())
			WaitLeader(t, b)
			WantLine(t, b, "ADD: b.zone.test A 192.0.2.3", "OK")
			Must(t, a.Start())
		}},
		{"both are running when they connect", "on this cluster", func(t *testing.T, a, b *eidertest.Node) {
			Must(t, a.Start())
			WaitLeader(t, a)
			WantLine(t, a, "ADD: a.zone.test A 192.0.2.2", "OK")
			a.Signal(syscall.SIGSTOP)
			Must(t, b.Start())
			WaitLeader(t, b)
			WantLine(t, b, "ADD: b.zone.test A 192.0.2.3", "OK")
			a.Signal(syscall.SIGCONT)
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := recoveredTwice(t)
			a := c.Nodes[0]
			b := c.Nodes[1]
			MustFail(t, c, "were recovered independently", "cluster", "recover", "--yes", a.DataDir, b.DataDir)
			tt.diverge(t, a, b)
			loser := a
			winner := b
			Must(t, eidertest.Until("one node yields", func() bool {
				for i, n := range []*eidertest.Node{a, b} {
					// The winner may also be unready, for another reason.
					if code, text := Readiness(n); code == http.StatusServiceUnavailable && strings.Contains(text, "recovered twice") {
						loser, winner = n, []*eidertest.Node{b, a}[i]
						return true
					}
				}
				return false
			}))
			waitYielded(t, c, loser)
			waitWarning := func(when string) {
				t.Helper()
				Must(t, eidertest.Until("the winner reports the double recovery "+when, func() bool {
					code, text := Readiness(winner)
					return code == http.StatusOK && strings.Contains(text, "was recovered independently")
				}))
			}
			waitWarning("when they connect")
			WantLine(t, winner, "ADD: goes-on.zone.test A 192.0.2.4", "OK")
			loser.Kill()
			winner.Kill()
			Must(t, loser.Start()) // it must stay yielded, even alone
			waitYielded(t, c, loser)
			Must(t, winner.Start())
			WaitLeader(t, winner)
			waitWarning("after a restart")
			fix := ManualRow(t, "reference/faults", tt.row)
			if tt.row == "on this cluster" {
				for _, n := range []*eidertest.Node{winner, loser} {
					_, err := n.Stop()
					Must(t, err)
				}
				RunEider(t, c, strings.Fields(strings.Replace(CommandsIn(fix)[0], "DIR", loser.DataDir, 1))[1:]...)
				winner, loser = loser, winner
				Must(t, winner.Start())
				WaitLeader(t, winner)
				WantLine(t, winner, "ADD: goes-on.zone.test A 192.0.2.4", "OK")
			} else {
				out := Run(t, c, append(strings.Fields(strings.Replace(CommandsIn(fix)[0], "ZONE", "zone.test", 1))[1:],
					SocketOption(loser))...)
				if !strings.Contains(out, "before") {
					t.Errorf("the loser's data was not saved: %s", out)
				}
				loser.Kill()
				Must(t, os.Rename(loser.DataDir, loser.DataDir+".away"))
			}
			Must(t, loser.Start())
			Must(t, os.RemoveAll(c.Nodes[2].DataDir))
			Must(t, c.Nodes[2].Start())
			Must(t, eidertest.Until("three voters again", func() bool { return VoterIDs(winner) == "0 1 2" }))
			winnerName := "b.zone.test."
			loserName := "a.zone.test."
			if winner == a {
				winnerName, loserName = loserName, winnerName
			}
			for _, n := range c.Nodes {
				WaitData(t, n, "goes-on.zone.test.", dns.TypeA, "192.0.2.4")
				if len(n.Data(winnerName, dns.TypeA)) != 1 || len(n.Data(loserName, dns.TypeA)) != 0 {
					t.Errorf("node %s mixes the data of both clusters", n.ID)
				}
			}
		})
	}
}
