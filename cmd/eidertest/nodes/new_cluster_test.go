package nodes_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func waitFeatureLevel(t *testing.T, node *eidertest.Node, want uint16) {
	t.Helper()
	conn := client.New(node.Socket)
	defer conn.Close()
	testenv.Until(t, "node "+node.ID+" has the feature level", func() bool {
		status, err := conn.Status(t.Context())
		return err == nil && status.ClusterLevel == want
	})
}

func TestMajorityOfANewClusterHasAllFeatures(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	for _, node := range c.Nodes[:2] {
		require.NoError(t, node.Start("-z", ZoneFile(c)))
	}

	first := SocketOption(c.Nodes[0])
	testenv.Until(t, "the zone is imported", func() bool { return ServedSerial(c.Nodes[0], "zone.test.") != 0 })
	RunEider(t, c, "zone", "delete", first, "zone.test")
	RunEider(t, c, "zone", "undelete", first, "zone.test")

	require.NoError(t, c.Nodes[2].Start())
	Run(t, c, "cluster", "wait", "--all")
	RequireSameStores(t, c)
}

func TestNewClusterStartsAtTheCommonLevelOfItsFounders(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil)
	c.Nodes[1].Bin = ReleasedBinary(t)
	require.NoError(t, c.Nodes[0].Start())
	require.NoError(t, c.Nodes[1].Start())

	waitFeatureLevel(t, c.Nodes[0], LatestRelease().Level)
	RunEider(t, c, "zone", "create", SocketOption(c.Nodes[0]), "zone.test")
}

func TestLongOlderNodeThatMissesTheFirstLevelMustBeUpgraded(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	for _, tt := range []struct {
		name    string
		isBound bool
		logs    string
	}{
		{name: "a latecomer is refused", logs: "install the release of the other nodes"},
		{name: "a bound founder halts", isBound: true, logs: "state machine stopped"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := NewCluster(t, 3, nil)
			older := c.Nodes[2]
			older.Bin = BinaryOfLevel(t, consensus.FeatureLevel-1)
			if tt.isBound {
				introduceFounder(t, older, c.Nodes[:2])
			}

			require.NoError(t, c.Nodes[0].Start())
			require.NoError(t, c.Nodes[1].Start())
			waitFeatureLevel(t, c.Nodes[0], consensus.FeatureLevel)
			require.NoError(t, older.Start())
			WaitLog(t, older, tt.logs)

			RestartWithBinary(t, c, older, Binary)
			waitFeatureLevel(t, older, consensus.FeatureLevel)
			RequireSameStores(t, c)
		})
	}
}

// introduceFounder leaves the identities as if a node had met the others at the bootstrap, and had
// stopped before the first poll. No timing of processes achieves that reliably.
func introduceFounder(t *testing.T, founder *eidertest.Node, others []*eidertest.Node) {
	createIdentity := func(node *eidertest.Node, change func(*datadir.Identity)) datadir.Identity {
		require.NoError(t, node.Start())
		WaitLog(t, node, "looking for the cluster")
		_, err := node.Stop()
		require.NoError(t, err)

		path := filepath.Join(node.DataDir, datadir.IdentityFile)
		id, err := datadir.ReadIdentity(path)
		require.NoError(t, err)
		change(&id)
		require.NoError(t, id.Write(path))
		return id
	}

	disk := createIdentity(founder, func(id *datadir.Identity) { id.Admitted = true }).Incarnation
	for _, node := range others {
		createIdentity(node, func(id *datadir.Identity) { id.SetPeer(founder.ID, disk, 0) })
	}
}
