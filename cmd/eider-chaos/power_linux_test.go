package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store"
)

// Acknowledged changes survive if all nodes lose their unsynced writes at once.
func TestPowerCutOfAllNodesLosesNothing(t *testing.T) {
	requireMounts(t)
	t.Parallel()

	var out strings.Builder
	o := options{
		bin: buildBinary(t), dir: t.TempDir(), seed: chaosSeed, nodes: 3, duration: 4 * time.Second, light: true, out: &out,
		only: []string{"power-all"},
	}

	hasPassed, err := o.runOnce(t.Context())
	t.Log(out.String())

	require.NoError(t, err)
	require.True(t, hasPassed)
	require.Contains(t, out.String(), " power-all")
}

// A cluster hides most missing syncs: the log repairs the store, and a lost vote matters only in a
// close election. These tests therefore read the files of one node. Each has a mutant.

func TestPowerCutKeepsTheLog(t *testing.T) {
	n := startOnOwnDisk(t)
	before := n.change()

	n.cutPower()
	last := n.logFacts().Last
	assert.GreaterOrEqual(t, last, before.Applied, "the log ends at %d, but %d was acknowledged", last, before.Applied)
}

func TestPowerCutKeepsTheVote(t *testing.T) {
	n := startOnOwnDisk(t)
	before := n.change()

	n.cutPower()
	term := n.logFacts().Term
	assert.Equal(t, before.Term, term, "the disk has the term %d, but the node has voted in %d", term, before.Term)
}

func TestPowerCutKeepsTheCheckpoint(t *testing.T) {
	n := startOnOwnDisk(t)
	before := n.change()
	n.must(n.terminate()) // it writes a checkpoint

	n.cutPower()
	meta, err := store.Verify(filepath.Join(n.DataDir, datadir.StoreFile))
	n.must(err)
	assert.GreaterOrEqual(t, meta.Index, before.Applied, "the checkpoint has the index %d", meta.Index)
}

// requireMounts skips a test if it cannot mount disk images.
func requireMounts(t *testing.T) {
	t.Helper()
	probe := &node{Node: &eidertest.Node{DataDir: filepath.Join(t.TempDir(), "probe")}}
	require.NoError(t, os.Mkdir(probe.DataDir, 0o700))
	if err := formatImage(probe); err != nil {
		t.Skipf("cannot mount a disk image: %v", err)
	}
	require.NoError(t, runTool("umount", probe.DataDir))
}

// poweredNode is the only node of a cluster, on a disk image.
type poweredNode struct {
	*node
	t       *testing.T
	cluster *eidertest.Cluster
	disks   *disks
}

// startOnOwnDisk returns a node in its second term. All writes of the first have reached the disk.
func startOnOwnDisk(t *testing.T) *poweredNode {
	requireMounts(t)
	t.Parallel()
	c, err := eidertest.New(buildBinary(t), t.TempDir(), 1, nil)
	require.NoError(t, err)

	n := &poweredNode{node: &node{Node: c.Nodes[0]}, t: t, cluster: c}
	n.disks, err = mountDisks(&session{options: options{out: io.Discard}, nodes: []*node{n.node}})
	n.must(err)
	t.Cleanup(n.disks.unmount)
	t.Cleanup(c.StopAll)

	n.must(n.Start())
	n.run("cluster", "wait", "--all")
	n.run("zone", "create", "power.test")
	n.must(n.terminate())
	n.must(runTool("sync", "--file-system", n.DataDir))

	n.must(n.Start())
	n.run("cluster", "wait", "--all")
	return n
}

// raftPosition is a part of the status of a node.
type raftPosition struct{ Term, Applied uint64 }

// change adds a record, and returns the position of the node afterwards.
func (n *poweredNode) change() (position raftPosition) {
	n.t.Helper()
	n.run("record", "add", "www.power.test", "A", "192.0.2.1")
	n.must(n.Get("/v1/status", &position))
	require.NotZero(n.t, position.Term, "the status lacks the term or the index")
	require.NotZero(n.t, position.Applied, "the status lacks the term or the index")
	return position
}

// cutPower kills the node first: it was started without a session, so disks.cutPower cannot pause it.
func (n *poweredNode) cutPower() {
	n.t.Helper()
	n.kill()
	n.must(n.disks.cutPower(n.node))
}

func (n *poweredNode) logFacts() raftlog.Facts {
	n.t.Helper()
	facts, err := raftlog.ReadFacts(n.DataDir)
	n.must(err)
	return facts
}

func (n *poweredNode) run(args ...string) {
	n.t.Helper()
	out, err := n.cluster.Run(append(args, "-c", n.cluster.Config)...)
	require.NoError(n.t, err, "%v: %v\n%s", args, err, out)
}

func (n *poweredNode) must(err error) {
	n.t.Helper()
	require.NoError(n.t, err)
}
