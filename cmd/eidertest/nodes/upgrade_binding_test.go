package nodes_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Clusters of the last release without bound disks are started with this one. Nodes fail as soon as the
// leader has raised the level. The binding may be faster than that, so package consensus also tests a
// fault at each of its entries.
func TestLongUpgradeBindsVotesToDisks(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	for _, tt := range []struct {
		name                                        string
		killsLeader, killsFollower, emptiesFollower bool
	}{
		{name: "the leader is killed", killsLeader: true},
		{name: "a follower is killed", killsFollower: true},
		{name: "the leader is killed, and a disk is lost", killsLeader: true, killsFollower: true, emptiesFollower: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := newKilledCluster(t, record.BoundDiskLevel-1)
			for _, node := range c.Nodes {
				require.NoError(t, node.Start())
			}

			leader, follower := waitLevelRaised(t, c)
			if tt.killsLeader {
				leader.Kill()
			}
			if tt.killsFollower {
				follower.Kill()
			}
			if tt.emptiesFollower {
				require.NoError(t, os.RemoveAll(follower.DataDir))
			}

			startStoppedNodes(t, c)
			Run(t, c, "record", "add", "next.last.test", "A", "192.0.2.100")
			for _, node := range c.Nodes {
				WaitData(t, node, lastRecord, dns.TypeA, lastAddress)
			}
			waitDisksBound(t, c)
		})
	}
}

// waitLevelRaised returns the node that has just raised the feature level, and the next one.
func waitLevelRaised(t *testing.T, c *eidertest.Cluster) (leader, next *eidertest.Node) {
	// eidertest.Until pauses for longer than a binding takes.
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(eidertest.Patience); time.Now().Before(deadline); <-ticker.C {
		for i, node := range c.Nodes {
			if strings.Contains(node.Log(), `msg="feature level raised"`) {
				return node, c.Nodes[(i+1)%len(c.Nodes)]
			}
		}
	}
	require.FailNow(t, "no leader has raised the feature level")
	return nil, nil
}

func startStoppedNodes(t *testing.T, c *eidertest.Cluster) {
	for _, node := range c.Nodes {
		if !node.Running() {
			require.NoError(t, node.Start())
		}
	}
	Run(t, c, "cluster", "wait", "--all")
}

// waitDisksBound stops the nodes, and repeats that until each checkpoint names the current disks of all.
func waitDisksBound(t *testing.T, c *eidertest.Cluster) {
	hasBound := func(node *eidertest.Node) bool {
		return strings.Contains(node.Log(), `msg="members bound to their disks"`)
	}
	isRepeated := false
	testenv.Until(t, "the servers are bound", func() bool {
		startStoppedNodes(t, c)
		if isRepeated { // a new leader continues the binding at its next poll
			testenv.Until(t, "a leader has finished the binding", func() bool { return slices.ContainsFunc(c.Nodes, hasBound) })
		}
		isRepeated = true
		RequireSameStores(t, c)

		var disks [][]byte
		for _, node := range c.Nodes {
			_, err := node.Stop()
			require.NoError(t, err)
			id, err := datadir.ReadIdentity(filepath.Join(node.DataDir, datadir.IdentityFile))
			require.NoError(t, err)
			disks = append(disks, []byte("/"+id.Incarnation.String())) // the address may still be that of the recording
		}

		for _, node := range c.Nodes {
			s, err := store.Open(filepath.Join(node.DataDir, "store.db"), store.Options{})
			require.NoError(t, err)
			configuration := s.Durable().Config
			require.NoError(t, s.Close())
			if slices.ContainsFunc(disks, func(disk []byte) bool { return !bytes.Contains(configuration, disk) }) {
				return false
			}
		}
		return true
	})
}
