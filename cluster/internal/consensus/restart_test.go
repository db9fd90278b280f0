package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/clustertest"
	"github.com/eider-dns/eider/cluster/config"
)

func TestRestartWithoutQuorumRestoresAppliedState(t *testing.T) {
	inVirtualTime(t, testRestartWithoutQuorumRestoresAppliedState)
}

func testRestartWithoutQuorumRestoresAppliedState(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	at := follower(c)
	changes := propose(t, c.Node(at), 500)
	for i := range 3 {
		c.Kill(i)
	}
	c.Restart(at)
	if n := c.Ledger(at).Count(); n != len(changes) {
		t.Errorf("after the crash, the node has %d of the %d changes it had acknowledged", n, len(changes))
	}
	// -1 if it was killed before it stored its last contact
	if s := c.Node(at).Status(); s.Leader != "" || s.Applied == 0 || s.StalenessMS == 0 {
		t.Errorf("status %+v", s)
	}
	c.Restart((at + 1) % 3)
	propose(t, c.Node(at), 1)
	c.Restart((at + 2) % 3)
}

func TestOneOfNRestarts(t *testing.T) { inVirtualTime(t, testOneOfNRestarts) }

func testOneOfNRestarts(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	at := follower(c)
	c.Stop(at)
	propose(t, c.Node(c.WaitLeader()), 10)
	c.Restart(at)
	c.WaitLeader()
	propose(t, c.Node(at), 1)
}

// When a leader has shut down, another one has taken over, and its checkpoint contains everything
// it had applied. The shutdown only waits briefly for both, so single attempts may fail on a busy
// host.
func TestShutdownTransfersLeadership(t *testing.T) { inVirtualTime(t, testShutdownTransfersLeadership) }

func testShutdownTransfersLeadership(t *testing.T) {
	c := startCluster(t, clustertest.Options{Timeouts: defaultTimeouts})
	c.Until("a clean shutdown transfers leadership and writes a checkpoint", func() error {
		leader := c.WaitLeader()
		propose(t, c.Node(leader), 10)
		applied := c.Node(leader).Applied()
		c.Stop(leader)
		next := c.Node((leader+1)%3).IsLeader() || c.Node((leader+2)%3).IsLeader()
		at := c.Checkpoint(leader).Index
		c.Restart(leader)
		if !next || at < applied {
			return fmt.Errorf("new leader: %t; checkpoint at index %d, applied %d", next, at, applied)
		}
		return nil
	})
}

// After a failed write, Raft is closed and opened again, while the process keeps answering queries.
func TestFailedLogRestartsRaft(t *testing.T) { inVirtualTime(t, testFailedLogRestartsRaft) }

func testFailedLogRestartsRaft(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	leader := c.WaitLeader()
	propose(t, c.Node(leader), 5)
	c.Node(leader).FailLog()
	c.Until("the node steps down", func() error {
		if c.Node(leader).IsLeader() {
			return errors.New("it is still the leader")
		}
		return nil
	})
	propose(t, c.Node((leader+1)%3), 5)
	c.WaitLeader()
	propose(t, c.Node(leader), 1)
}

// A single node does not wait for the heartbeat timeout.
func TestSingleNodeLeadsImmediately(t *testing.T) { inVirtualTime(t, testSingleNodeLeadsImmediately) }

func testSingleNodeLeadsImmediately(t *testing.T) {
	patient := defaultTimeouts
	patient.Heartbeat = clustertest.Patience
	patient.Election = clustertest.Patience
	start := time.Now()
	c := startCluster(t, clustertest.Options{Nodes: 1, Timeouts: patient})
	propose(t, c.Node(0), 1)
	if took := time.Since(start); took > patient.Heartbeat {
		t.Errorf("the first change on a single node took %v", took)
	}
}

func TestForeignDataDirectory(t *testing.T) { inVirtualTime(t, testForeignDataDirectory) }

func testForeignDataDirectory(t *testing.T) {
	c := startCluster(t, clustertest.Options{})
	c.WaitLeader()
	c.Kill(0)
	err := c.TryRestart(0, func(own *config.Config) { own.Nodes[0].ID = "7" })
	if !errors.Is(err, cluster.ErrForeign) {
		t.Errorf("another id: %v", err)
	}
	err = c.TryRestart(0, func(own *config.Config) { own.Cluster = "another" })
	if !errors.Is(err, cluster.ErrForeign) {
		t.Errorf("another cluster: %v", err)
	}
	c.Restart(0)
	c.WaitVoters(3)
}

func TestSecondProcessOnSameDirectory(t *testing.T) {
	inVirtualTime(t, testSecondProcessOnSameDirectory)
}

func testSecondProcessOnSameDirectory(t *testing.T) {
	c := startCluster(t, clustertest.Options{Nodes: 1})
	c.WaitLeader()
	m, err := clustertest.NewLedger(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	_, err = cluster.Open(context.Background(),
		cluster.Options{ID: "0", Config: c.Config, StateMachine: m.StateMachine, Snapshots: m.Snapshots, Dir: c.Dir(0)})
	if err == nil {
		t.Fatal("started two nodes with the same directory")
	}
	t.Log(err)
}

// If the log is lost, its votes are lost, too, and the node must be readmitted. Until then, it
// reports that it is a non-voter, although it was a voter according to its checkpoint.
func TestNodeWithLostLogRejoins(t *testing.T) { inVirtualTime(t, testNodeWithLostLogRejoins) }

func testNodeWithLostLogRejoins(t *testing.T) {
	c := startCluster(t, clustertest.Options{Tuning: snapshotEveryEntry})
	at := follower(c)
	propose(t, c.Node(at), 5)
	c.WaitDurable(at)
	c.Stop(at)
	propose(t, c.Node((at+1)%3), 50)
	if err := os.Remove(filepath.Join(c.Dir(at), "raft.db")); err != nil {
		t.Fatal(err)
	}
	c.Restart(at)
	c.Until("the node is a voter", func() error {
		st := c.Node(at).Status()
		if st.Voter &&
			!slices.ContainsFunc(c.Node(at).Members(t.Context()).Nodes, func(m cluster.Member) bool { return m.ID == st.ID && m.Voter }) {
			t.Error("the node reports that it is a voter, but the leader does not")
		} else if !st.Voter {
			return errors.New("it is a non-voter")
		}
		return nil
	})
	c.WaitVoters(3)
	propose(t, c.Node(at), 1)
}

// The only node of a cluster cannot be readmitted. It continues from its checkpoint.
func TestSingleNodeWithLostLogResumes(t *testing.T) {
	inVirtualTime(t, testSingleNodeWithLostLogResumes)
}

func testSingleNodeWithLostLogResumes(t *testing.T) {
	c := startCluster(t, clustertest.Options{Nodes: 1, Tuning: snapshotEveryEntry})
	propose(t, c.Node(0), 5)
	c.WaitDurable(0)
	term := c.Node(0).Status().Term
	c.Stop(0)
	if err := os.Remove(filepath.Join(c.Dir(0), "raft.db")); err != nil {
		t.Fatal(err)
	}
	c.Restart(0)
	propose(t, c.Node(0), 1)
	if s := c.Node(0).Status(); s.Term <= term {
		t.Errorf("term %d after %d", s.Term, term)
	}
	if n := c.Ledger(0).Count(); n != 6 {
		t.Errorf("%d changes, want 6", n)
	}
}

// If the checkpoint is older than the start of the log, Raft would panic. Therefore, the node is
// readmitted, and moves the log to quarantine. (In segments, such a short log is a single file,
// which is restored completely.)
func TestGapBetweenCheckpointAndLog(t *testing.T) { inVirtualTime(t, testGapBetweenCheckpointAndLog) }

func testGapBetweenCheckpointAndLog(t *testing.T) {
	c := startCluster(t, clustertest.Options{LogStore: config.LogBolt, Tuning: shortLogTuning})
	leader := c.WaitLeader()
	at := (leader + 1) % 3
	c.Until("the log is trimmed", func() error {
		propose(t, c.Node(leader), 1)
		if s := c.Node(at).Status(); s.FirstIndex < 10 {
			return fmt.Errorf("it starts at %d", s.FirstIndex)
		}
		return nil
	})
	c.Stop(at)
	if err := os.RemoveAll(filepath.Join(c.Dir(at), "snapshots")); err != nil {
		t.Fatal(err)
	}
	c.Restart(at)
	propose(t, c.Node(at), 1)
	s := c.Node(at).Status()
	if len(s.Aside) != 1 || s.Aside[0].File != "raft.db" || !strings.Contains(s.Aside[0].Why, "does not match the checkpoint") {
		t.Errorf("status %+v", s)
	}
	c.WaitVoters(3)
	propose(t, c.Node(at), 1)
}
