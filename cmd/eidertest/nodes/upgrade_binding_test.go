package nodes_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/clustertest/testenv"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Clusters of the last release without bound disks are upgraded under load. Nodes fail as soon as the
// leader has raised the level. The binding may be faster than that, so package consensus also tests a
// fault at each of its entries.
func TestLongUpgradeBindsVotesToDisks(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	for _, tt := range []struct {
		name   string
		voters int

		returnsFirst                                bool
		killsLeader, killsFollower, emptiesFollower bool
	}{
		{name: "one voter is killed", voters: 1, killsLeader: true},
		{name: "three voters return, and one fails", voters: 3, returnsFirst: true, killsFollower: true},
		{name: "five voters lose the leader and a disk", voters: 5, killsLeader: true, killsFollower: true, emptiesFollower: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			old := ReleasedBinary(t, record.Release(record.BoundDiskLevel-1))
			c := startReleasedCluster(t, tt.voters, old)
			load := StartWorkloadAt(t, WorkloadRates{Changes: 10}, c.Nodes...)

			binaries := []string{Binary}
			if tt.returnsFirst {
				binaries = []string{Binary, old, Binary}
			}
			for _, bin := range binaries {
				for _, node := range c.Nodes {
					RestartWithBinary(t, c, node, bin)
				}
			}

			leader, follower := finishUpgradeUntilRaised(t, c)
			if tt.killsLeader {
				leader.Kill()
			}
			if tt.killsFollower {
				follower.Kill()
			}
			if tt.emptiesFollower {
				require.NoError(t, os.RemoveAll(follower.DataDir))
				require.NoError(t, follower.Start())
			}
			if tt.voters > 1 {
				load.WaitProgress()
			}

			startStoppedNodes(t, c)
			load.WaitProgress()
			load.StopAndVerify(c.Nodes...)
			waitDisksBound(t, c)
		})
	}
}

func startReleasedCluster(t *testing.T, voters int, bin string) *eidertest.Cluster {
	c := NewCluster(t, voters, nil)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	for _, node := range c.Nodes {
		node.Bin = bin
		require.NoError(t, node.Start())
	}
	Run(t, c, "cluster", "wait", "--all")
	Run(t, c, "zone", "load", ZoneFile(c))
	testenv.Until(t, "all nodes vote", func() bool { return len(strings.Fields(VoterIDs(c.Nodes[0]))) == voters })
	return c
}

// finishUpgradeUntilRaised returns the node that has just raised the feature level, and the next one.
func finishUpgradeUntilRaised(t *testing.T, c *eidertest.Cluster) (leader, next *eidertest.Node) {
	const message = `msg="feature level raised"`
	before := make([]int, len(c.Nodes)) // the first leader has logged it, too
	for i, node := range c.Nodes {
		before[i] = strings.Count(node.Log(), message)
	}

	isRaised := make(chan struct{})
	finished := make(chan struct{})
	t.Cleanup(func() { <-finished })
	defer close(isRaised)
	go func() {
		defer close(finished)
		for {
			_, _ = c.Run("cluster", "upgrade", "finish", SocketOption(c.Nodes[0])) // it fails if its node is killed
			select {
			case <-isRaised:
				return
			case <-time.After(time.Second):
			}
		}
	}()

	// eidertest.Until pauses for longer than a binding takes.
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(eidertest.Patience); time.Now().Before(deadline); <-ticker.C {
		for i, node := range c.Nodes {
			if strings.Count(node.Log(), message) > before[i] {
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
	testenv.Until(t, "the servers are bound", func() bool {
		startStoppedNodes(t, c)
		RequireSameStores(t, c)

		var disks [][]byte
		for _, node := range c.Nodes {
			_, err := node.Stop()
			require.NoError(t, err)
			id, err := datadir.ReadIdentity(filepath.Join(node.DataDir, datadir.IdentityFile))
			require.NoError(t, err)
			disks = append(disks, []byte(node.Raft+"/"+id.Incarnation.String()))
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
