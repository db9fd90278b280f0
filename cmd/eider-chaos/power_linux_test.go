package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/raftlog"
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
	if last := n.logFacts().Last; last < before.Applied {
		t.Errorf("the log ends at %d, but %d was acknowledged", last, before.Applied)
	}
}

func TestPowerCutKeepsTheVote(t *testing.T) {
	n := startOnOwnDisk(t)
	before := n.change()

	n.cutPower()
	if term := n.logFacts().Term; term != before.Term {
		t.Errorf("the disk has the term %d, but the node has voted in %d", term, before.Term)
	}
}

func TestPowerCutKeepsTheCheckpoint(t *testing.T) {
	n := startOnOwnDisk(t)
	before := n.change()
	n.must(n.terminate()) // it writes a checkpoint

	n.cutPower()
	meta, err := store.Verify(filepath.Join(n.DataDir, datadir.StoreFile))
	n.must(err)
	if meta.Index < before.Applied {
		t.Errorf("the checkpoint has the index %d, but was written at %d", meta.Index, before.Applied)
	}
}

// requireMounts skips a test if it cannot mount disk images.
func requireMounts(t *testing.T) {
	t.Helper()
	probe := &node{Node: &eidertest.Node{DataDir: filepath.Join(t.TempDir(), "probe")}}
	if err := os.Mkdir(probe.DataDir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := formatImage(probe); err != nil {
		t.Skipf("cannot mount a disk image: %v", err)
	}
	if err := runTool("umount", probe.DataDir); err != nil {
		t.Fatal(err)
	}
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
	if err != nil {
		t.Fatal(err)
	}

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
	if position.Term == 0 || position.Applied == 0 {
		n.t.Fatalf("the status lacks the term or the index: %+v", position)
	}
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
	if out, err := n.cluster.Run(append(args, "-c", n.cluster.Config)...); err != nil {
		n.t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func (n *poweredNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}
