package consensus_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/clustertest"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/internal/nodecerts"
	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/store/record"
)

var discardLog = slog.New(slog.DiscardHandler)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// waitNode waits until the status of node i meets a condition.
func waitNode(c *clustertest.Cluster, i int, condition string, holds func(cluster.Status) bool) {
	c.Until(fmt.Sprintf("node %d %s", i, condition), func() error {
		if s := c.Node(i).Status(); !holds(s) {
			return fmt.Errorf("it is %s: %s", s.State, s.Reason)
		}
		return nil
	})
}

// startSettled starts a cluster whose nodes all have a change, the table of members and each other's incarnations.
func startSettled(t *testing.T, o clustertest.Options) *clustertest.Cluster {
	c := startCluster(t, o)
	propose(t, c.Node(0), 1)
	time.Sleep(time.Second)
	c.WaitEqual()
	return c
}

// replaceDisk gives node i an empty disk, waits until it votes, and returns the directory of the old one.
func replaceDisk(t *testing.T, c *clustertest.Cluster, i int) (old string) {
	c.Stop(i)
	old = filepath.Join(filepath.Dir(c.Dir(i)), fmt.Sprint("old-", i, "-", time.Now().UnixNano()))
	check(t, os.Rename(c.Dir(i), old))
	c.Restart(i)
	waitNode(c, i, "votes", func(s cluster.Status) bool { return s.Voter && s.Leader != "" && isClosed(c.Node(i).CaughtUp()) })
	time.Sleep(2 * time.Second)
	return old
}

// swapDisk stops node i, and exchanges its data directory with another.
func swapDisk(t *testing.T, c *clustertest.Cluster, i int, other string) {
	c.Kill(i)
	check(t, os.Rename(c.Dir(i), other+".next"), os.Rename(other, c.Dir(i)), os.Rename(other+".next", other))
}

// stallCatchUp empties node 2, and lets it receive only the first part of the log.
func stallCatchUp(t *testing.T) *clustertest.Cluster {
	c := startSettled(t, clustertest.Options{})
	c.Kill(2)
	for i := range 70 { // more than one message
		change := newChange()
		if i == 69 {
			change.Ops[0].Data = [][]byte{make([]byte, 60_000)}
		}
		_, err := c.Node(0).Propose(t.Context(), []record.Change{change})
		check(t, err)
	}
	c.Wipe(2)
	c.LoseLargeMessages(0, 2, 30_000)
	c.LoseLargeMessages(1, 2, 30_000)
	c.Restart(2)
	waitNode(c, 2, "has a past state", func(s cluster.Status) bool { return s.Applied > 1 })
	return c
}

func TestPastStatesAreNotServed(t *testing.T) {
	for name, finish := range map[string]func(*testing.T, *clustertest.Cluster){
		"until it has caught up": func(_ *testing.T, c *clustertest.Cluster) { c.Heal() },
		"until it is recovered": func(t *testing.T, c *clustertest.Cluster) {
			c.Kill(0)
			c.Kill(1)
			if disks := c.Node(2).Disks(t.Context()); !disks[2].IsIncomplete {
				t.Errorf("the preview of the recovery has %+v", disks[2])
			}
			recoverNode(t, c, 2)
		},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := stallCatchUp(t)
			for range 2 {
				if s := c.Node(2).Status(); isClosed(c.Node(2).CaughtUp()) || !s.IsCatchingUp {
					t.Fatalf("the state at index %d is served", s.Applied)
				}
				c.Stop(2) // with a checkpoint
				c.Restart(2)
			}
			finish(t, c)
			waitNode(c, 2, "serves", func(s cluster.Status) bool { return isClosed(c.Node(2).CaughtUp()) && !s.IsCatchingUp })
			c.Kill(0)
			c.Kill(1)
			c.Kill(2)
			c.Restart(2)
			if !isClosed(c.Node(2).CaughtUp()) {
				t.Error("the complete state is not served after a cold start")
			}
		})
	}
}

func TestLostStoreIsServedFromTheLogOnlyUpToAKnownIndex(t *testing.T) {
	for _, hasHint := range []bool{true, false} {
		runInVirtualTime(t, fmt.Sprint("hint=", hasHint), func(t *testing.T) {
			c := startSettled(t, clustertest.Options{})
			for i := range 3 {
				c.Kill(i)
			}
			check(t, os.RemoveAll(filepath.Join(c.Dir(0), "snapshots")))
			if !hasHint {
				check(t, os.Remove(filepath.Join(c.Dir(0), raftlog.HintFile)))
			}
			c.Restart(0)
			time.Sleep(5 * time.Second)
			if isClosed(c.Node(0).CaughtUp()) != hasHint {
				t.Errorf("served without a quorum: %v", !hasHint)
			}
			c.Restart(1)
			waitNode(c, 0, "serves", func(cluster.Status) bool { return isClosed(c.Node(0).CaughtUp()) })
		})
	}
}

// startWithRaftDirs starts three nodes, each with its log in a separate directory, and kills them.
func startWithRaftDirs(t *testing.T, tuning cluster.Tuning) *clustertest.Cluster {
	c := startCluster(t, clustertest.Options{Late: 3, Tuning: tuning})
	for i := range 3 {
		c.Config.Nodes[i].RaftDir = c.Dir(i) + "-log"
		c.Restart(i)
	}
	c.WaitVoters(3)
	propose(t, c.Node(0), 5)
	time.Sleep(time.Second)
	for i := range 3 {
		c.Kill(i)
	}
	return c
}

func TestLateAndSwappedVolumesLoseNothing(t *testing.T) {
	for name, volume := range map[string]func(c *clustertest.Cluster, i int) (own, instead string){
		"late raft_dir": func(c *clustertest.Cluster, i int) (string, string) { return c.Dir(i) + "-log", "" },
		"late data_dir": func(c *clustertest.Cluster, i int) (string, string) { return c.Dir(i), "" },
		"swapped raft_dir": func(c *clustertest.Cluster, i int) (string, string) {
			return c.Dir(i) + "-log", c.Dir((i+1)%3) + "-log"
		},
		"swapped data_dir": func(c *clustertest.Cluster, i int) (string, string) { return c.Dir(i), c.Dir((i + 1) % 3) },
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startWithRaftDirs(t, cluster.Tuning{})
			for i := range 3 {
				own, _ := volume(c, i)
				check(t, os.Rename(own, own+".volume"))
			}
			for i := range 3 {
				if own, instead := volume(c, i); instead != "" {
					check(t, os.Symlink(instead+".volume", own))
				}
			}
			for range 2 {
				for i := range 3 {
					c.Restart(i)
				}
				time.Sleep(10 * time.Second)
				for i := range 3 {
					own, _ := volume(c, i)
					if s := c.Node(i).Status(); s.State != "joining" || len(s.Aside) > 0 || !strings.Contains(s.Reason, c.Dir(i)) {
						t.Errorf("without %s, node %d is %s (%s), and has moved %v", own, i, s.State, s.Reason, s.Aside)
					}
					c.Kill(i)
				}
			}
			for i := range 3 {
				own, _ := volume(c, i)
				check(t, os.RemoveAll(own), os.Rename(own+".volume", own))
			}
			for i := range 3 {
				c.Restart(i)
			}
			propose(t, c.Node(0), 1)
			if count := c.Ledger(0).Count(); count != 6 {
				t.Errorf("%d of 6 changes remain", count)
			}
		})
	}
}

func TestLogsThatVanishUnderRunningNodesMayReturn(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startWithRaftDirs(t, cluster.Tuning{})
		for i := range 3 {
			c.Restart(i)
		}
		propose(t, c.Node(0), 1)
		c.Partition() // no leader admits a node before the others have noticed
		for i := range 3 {
			check(t, os.Rename(c.Dir(i)+"-log", c.Dir(i)+"-volume"), os.Mkdir(c.Dir(i)+"-log", 0o700))
		}
		for i := range 3 {
			waitNode(c, i, "waits", func(s cluster.Status) bool { return s.State == "joining" })
		}
		c.Heal()
		for i := range 3 {
			check(t, os.Remove(c.Dir(i)+"-log"), os.Rename(c.Dir(i)+"-volume", c.Dir(i)+"-log"))
			waitNode(c, i, "asks for a restart", func(s cluster.Status) bool { return s.State == "failed" })
			c.Kill(i)
			c.Restart(i)
		}
		propose(t, c.Node(0), 1)
	})
}

// The node has written to its log after it was copied, so the copy must not vote.
func TestLogThatReturnsAsACopyIsNotUsed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		path, before := filepath.Join(c.Dir(2), raftlog.File), c.Node(2).Status().Incarnation
		content, err := os.ReadFile(path)
		c.Partition([]int{0, 1})
		check(t, err, os.Remove(path))
		waitNode(c, 2, "waits", func(s cluster.Status) bool { return s.State == "joining" })
		c.Kill(2)
		check(t, os.WriteFile(path, content, 0o600))
		c.Restart(2)
		if c.Node(2).Status().Incarnation == before {
			t.Error("the node has resumed its incarnation")
		}
	})
}

func TestRecoveryFromAnOlderLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startWithRaftDirs(t, snapshotEveryEntry)
		changeLog(t, c.Dir(0)+"-log", func(l *raftlog.Store) error { return l.Mark(datadir.NewToken(), datadir.NewToken()) })
		check(t, cluster.RecoverDisk(c.Dir(0), c.Checkpoint(0), discardLog))
		c.Restart(0)
		propose(t, c.Node(0), 1)
	})
}

func TestRecoveryOutlivesALateLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startWithRaftDirs(t, snapshotEveryEntry)
		dir := c.Dir(0) + "-log"
		check(t, os.Rename(dir, dir+".volume"), os.Mkdir(dir, 0o700), cluster.RecoverDisk(c.Dir(0), c.Checkpoint(0), discardLog))
		c.Restart(0)
		propose(t, c.Node(0), 1)
		c.Stop(0)
		check(t, os.RemoveAll(dir), os.Rename(dir+".volume", dir))
		check(t, c.TryRestart(0, func(own *config.Config) { own.Nodes = own.Nodes[:1] })) // Inspect cannot read a Ledger
		propose(t, c.Node(0), 1)
		if count := c.Ledger(0).Count(); count != 7 {
			t.Errorf("%d of 7 changes remain", count)
		}
	})
}

// Each case leaves the files of a node that crashed after another write. The leader has already admitted
// the new incarnation, whose files are those in next, so the first case is also a lost response.
func TestCrashAtEachWriteOfAnAdmission(t *testing.T) {
	writes := []struct {
		name string
		do   func(t *testing.T, dir, next string)
	}{
		{"none", func(*testing.T, string, string) {}},
		{"identity moved", func(t *testing.T, dir, _ string) { check(t, os.Remove(filepath.Join(dir, datadir.IdentityFile))) }},
		{"log moved", func(t *testing.T, dir, _ string) { check(t, os.Remove(filepath.Join(dir, raftlog.File))) }},
		{"segments moved", func(t *testing.T, dir, _ string) { check(t, os.RemoveAll(filepath.Join(dir, raftlog.SegmentsDir))) }},
		{"log created", func(t *testing.T, dir, _ string) { changeLog(t, dir, func(*raftlog.Store) error { return nil }) }},
		{"ID of the log", func(t *testing.T, dir, next string) {
			changeLog(t, dir, func(l *raftlog.Store) error { return l.SetID(readIdentity(t, next).LogID) })
		}},
		{"identity", func(t *testing.T, dir, next string) {
			id := readIdentity(t, next)
			id.StartMark = datadir.Token{}
			check(t, id.Write(filepath.Join(dir, datadir.IdentityFile)))
		}},
		{"start mark in the log", func(t *testing.T, dir, _ string) {
			changeLog(t, dir, func(l *raftlog.Store) error { return l.Mark(datadir.NewToken(), datadir.Token{}) })
		}},
	}
	for last := range writes {
		runInVirtualTime(t, writes[last].name, func(t *testing.T) {
			c := startSettled(t, clustertest.Options{})
			c.Lead(0)
			c.Stop(2)
			id := readIdentity(t, c.Dir(2))
			id.StartMark = datadir.NewToken() // an older copy, so that both files are moved
			crashed := c.Dir(2) + "-crashed"
			check(t, id.Write(filepath.Join(c.Dir(2), datadir.IdentityFile)), os.CopyFS(crashed, os.DirFS(c.Dir(2))))
			c.Cut(0, 2) // it is admitted, but receives no entry
			c.Restart(2)
			waitNode(c, 2, "is admitted", func(s cluster.Status) bool { return s.State == "follower" })
			swapDisk(t, c, 2, crashed)
			for _, write := range writes[:last+1] {
				write.do(t, c.Dir(2), crashed)
			}
			c.Heal()
			c.Restart(2)
			propose(t, c.Node(2), 1)
			c.WaitVoters(3)
			if c.Node(2).Status().Incarnation == id.Incarnation.String() {
				t.Error("the node votes with its old incarnation and a new log")
			}
		})
	}
}

// A first start writes the identity, creates the log, stores its ID in both, and then bootstraps.
func TestCrashAtEachWriteOfAFirstStart(t *testing.T) {
	for writes := 1; writes <= 5; writes++ {
		runInVirtualTime(t, fmt.Sprint(writes), func(t *testing.T) {
			c := startCluster(t, clustertest.Options{Nodes: 1, Late: 1})
			dir := c.Dir(0)
			logID := datadir.NewToken()
			check(t, os.MkdirAll(dir, 0o700))
			s, err := datadir.OpenIdentity(dir, dir, "0", c.Config)
			check(t, err)
			for _, write := range []func(*raftlog.Store) error{
				func(*raftlog.Store) error { return nil },
				func(l *raftlog.Store) error { return l.SetID(logID) },
				func(*raftlog.Store) error { return s.Change(func(i *datadir.Identity) { i.LogID = logID }) },
				func(l *raftlog.Store) error { return l.Mark(datadir.NewToken(), datadir.Token{}) },
			}[:writes-1] {
				changeLog(t, dir, write)
			}
			c.Restart(0)
			propose(t, c.Node(0), 1)
		})
	}
}

func readIdentity(t *testing.T, dir string) datadir.Identity {
	id, err := datadir.ReadIdentity(filepath.Join(dir, datadir.IdentityFile))
	check(t, err)
	return id
}

func changeLog(t *testing.T, dir string, change func(*raftlog.Store) error) {
	l, err := raftlog.Open(t.Context(), raftlog.Options{Dir: dir, Kind: config.LogWAL, StallAfter: time.Hour, Log: discardLog})
	check(t, err)
	check(t, change(l), l.Close())
}

func TestLostResponseToAnAdmission(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		c.Lead(0)
		replaceDisk(t, c, 2)
		c.Kill(2)
		id := readIdentity(t, c.Dir(2))
		c.Wipe(2)
		id.Admitted = false
		id.AdmittedAt = 0
		id.CatchUpTo = 0
		id.LogID = datadir.Token{}
		id.StartMark = datadir.Token{}
		check(t, os.Mkdir(c.Dir(2), 0o700), id.Write(filepath.Join(c.Dir(2), datadir.IdentityFile)))
		before := c.Node(0).Members(t.Context()).Index
		c.Restart(2)
		propose(t, c.Node(2), 1)
		if after := readIdentity(t, c.Dir(2)); c.Node(0).Members(t.Context()).Index != before || after.CatchUpTo < before {
			t.Errorf("the repeated request has changed the members, or set no index: %+v", after)
		}
	})
}

func TestReplacedHostDoesNotEvictItsSuccessor(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, *clustertest.Cluster){
		"with its disk":   func(*testing.T, *clustertest.Cluster) {},
		"without its log": func(t *testing.T, c *clustertest.Cluster) { check(t, os.Remove(filepath.Join(c.Dir(2), raftlog.File))) },
		"with no disk":    func(_ *testing.T, c *clustertest.Cluster) { c.Wipe(2) },
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startSettled(t, clustertest.Options{TLS: true})
			c.Lead(0)
			c.Stop(2)
			oldFiles := c.Config.Nodes[2]
			c.Move(2, hostAddress(10))
			node := &c.Config.Nodes[2]
			if name == "with no disk" { // only the certificate is evidence
				node.CertFile = node.CertFile + ".new"
				node.KeyFile = node.KeyFile + ".new"
				c.Certify(c.CA(), 2, time.Hour)
			}
			old := replaceDisk(t, c, 2)
			newFiles := *node

			swapDisk(t, c, 2, old)
			*node = oldFiles
			prepare(t, c)
			c.Restart(2)
			waitNode(c, 2, "is refused", func(s cluster.Status) bool { return s.IsReplaced })
			waitNode(c, 0, "reports it", func(s cluster.Status) bool { return len(s.RefusedHosts) == 1 })

			swapDisk(t, c, 2, old)
			*node = newFiles
			c.Restart(2)
			propose(t, c.Node(2), 1)
			waitAddresses(t, c, 0)
			waitNode(c, 0, "reports nothing", func(s cluster.Status) bool { return len(s.RefusedHosts) == 0 })
		})
	}
}

func TestReplacedHostLearnsItAfterRemovalOrRevocation(t *testing.T) {
	for _, isRevoked := range []bool{false, true} {
		runInVirtualTime(t, fmt.Sprint("revoked=", isRevoked), func(t *testing.T) {
			c := startSettled(t, clustertest.Options{TLS: true})
			swapDisk(t, c, 2, replaceDisk(t, c, 2))
			leader := c.WaitLeader()
			remove(t, c, leader)
			if isRevoked {
				revoke(t, c, leader)
			}
			c.Restart(2)
			waitNode(c, 2, "is refused", func(s cluster.Status) bool { return s.IsReplaced })
			if _, err := c.Node(2).Recover(t.Context(), false); err == nil || !strings.Contains(err.Error(), "second cluster") {
				t.Errorf("recovery: %v", err)
			}
			c.Kill(2)
		})
	}
}

// A new member stores the incarnation of the first host that calls with an ID. That may be a replaced one.
func TestReplacedHostDoesNotHideItsLeadingSuccessor(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		c.Stop(2)
		o := copyNode(t, c, 10)
		replaceDisk(t, c, 2)
		c.Lead(2)
		c.Stop(0)
		id := readIdentity(t, c.Dir(0))
		id.Nodes["2"] = readIdentity(t, o.Dir).Incarnation
		check(t, id.Write(filepath.Join(c.Dir(0), datadir.IdentityFile)))
		wantFollowsSuccessor(t, c, 0, o)
	})
}

// An empty member has no founding in its store, and knows only the address of the replaced host.
func TestReplacedHostDoesNotHideTheLeaderFromAnEmptyMember(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{Nodes: 4, Voters: 3})
		c.Stop(2)
		o := copyNode(t, c, 10)
		replaceDisk(t, c, 2)
		admitWithoutEntries(c, 3)
		c.Lead(2)
		id := readIdentity(t, c.Dir(3))
		id.Nodes = map[string]datadir.Token{"2": readIdentity(t, o.Dir).Incarnation}
		check(t, id.Write(filepath.Join(c.Dir(3), datadir.IdentityFile)))
		wantFollowsSuccessor(t, c, 3, o)
	})
}

// wantFollowsSuccessor starts the replaced host of node 2, and then node i with that host's address for node 2.
func wantFollowsSuccessor(t *testing.T, c *clustertest.Cluster, i int, replacedHost cluster.Options) {
	t.Helper()
	replaced, err := cluster.Open(t.Context(), replacedHost)
	check(t, err)
	defer replaced.Shutdown(context.Background()) //nolint:errcheck // it is not a member
	check(t, c.TryRestart(i, func(own *config.Config) { own.Nodes[2].RaftLoc = hostAddress(10) }))
	waitNode(c, i, "follows the successor", func(s cluster.Status) bool { return s.Leader == "2" })
}

// admitWithoutEntries empties a node, and kills it after node 0 has admitted it, but before it receives an entry.
func admitWithoutEntries(c *clustertest.Cluster, i int) {
	c.Lead(0)
	c.Kill(i)
	c.Wipe(i)
	c.Cut(0, i)
	c.Restart(i)
	waitNode(c, i, "is admitted", func(s cluster.Status) bool { return s.State == "follower" })
	c.Kill(i)
	c.Heal()
}

// remove removes node 2.
func remove(t *testing.T, c *clustertest.Cluster, leader int) {
	_, err := c.Node(leader).ChangeMembers(t.Context(), cluster.MemberOp{Kind: cluster.MemberRemove, ID: "2"})
	check(t, err)
	time.Sleep(time.Second) // the leader updates the list of certificates
}

// revoke revokes the certificates of node 2.
func revoke(t *testing.T, c *clustertest.Cluster, leader int) {
	selected, selectErr := nodecerts.Select(c.Ledger(leader), "2", "")
	change, err := nodecerts.Revoke(c.Ledger(leader), selected, nil, time.Now(), "root")
	check(t, selectErr, err)
	_, err = c.Node(leader).Propose(t.Context(), []record.Change{change})
	check(t, err)
}

// The leader still has its lease when the node asks, but could not commit the removal of its old disk.
func TestAdmissionWithoutQuorumKeepsTheOldVote(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		c.Lead(0)
		volume := c.Dir(1) + "-volume"
		check(t, os.Mkdir(volume, 0o700))
		c.Kill(2)
		swapDisk(t, c, 1, volume)
		c.Restart(1)
		time.Sleep(10 * time.Second)
		swapDisk(t, c, 1, volume)
		c.Restart(1)
		propose(t, c.Node(0), 1)
	})
}

func TestSupersededDiskReturnsAtTheStoredAddress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		swapDisk(t, c, 2, replaceDisk(t, c, 2))
		c.Restart(2)
		propose(t, c.Node(2), 1)
		c.WaitVoters(3)
	})
}

func TestMissedReadmissionsDoNotPreventAnElection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{Nodes: 5})
		c.Stop(4)
		replaceDisk(t, c, 0)
		replaceDisk(t, c, 1)
		c.Kill(2)
		c.Kill(3)
		c.Restart(4)
		propose(t, c.Node(4), 1)
	})
}

// The node is admitted, but receives nothing until the leader has a new disk.
func TestEmptyMemberAcceptsTheNewDiskOfALeader(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{Nodes: 4, Voters: 3})
		admitWithoutEntries(c, 3)
		replaceDisk(t, c, 0)
		c.Lead(0)
		c.Restart(3)
		propose(t, c.Node(3), 1)
	})
}

// Nodes 0 and 2 have committed a change that node 1 lacks. The old disk of node 2 lacks it, too, and would
// elect node 1.
func TestOldIncarnationAndLaggingVoterElectNoLeader(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		replaceDisk(t, c, 2) // so that the old incarnation has an index of admission
		old := replaceDisk(t, c, 2)
		c.Kill(1)
		propose(t, c.Node(0), 1)
		c.Kill(0)
		swapDisk(t, c, 2, old)
		c.Restart(1)
		c.Restart(2)
		for range 60 {
			time.Sleep(time.Second)
			if c.Node(1).HasLeader() || c.Node(2).HasLeader() {
				t.Fatal("a leader lacks a committed change")
			}
		}
		c.Restart(0)
		propose(t, c.Node(2), 1)
		if count := c.Ledger(2).Count(); count != 3 {
			t.Errorf("%d of 3 changes remain", count)
		}
	})
}

func TestRemovedNodeLearnsIt(t *testing.T) {
	for _, tt := range []struct {
		name                         string
		isRemoved, isRevoked, hasLog bool
	}{
		{"removed and revoked", true, true, true},
		{"removed, without its log", true, false, false},
		{"only revoked", false, true, true},
	} {
		runInVirtualTime(t, tt.name, func(t *testing.T) {
			c := startSettled(t, clustertest.Options{TLS: true})
			c.Stop(2)
			leader := c.WaitLeader()
			if tt.isRemoved {
				remove(t, c, leader)
			}
			if tt.isRevoked {
				revoke(t, c, leader)
			}
			if !tt.hasLog {
				check(t, os.Remove(filepath.Join(c.Dir(2), raftlog.File)))
			}
			c.Restart(2)
			time.Sleep(20 * time.Second)
			refused := c.Node(leader).Status().RefusedHosts
			if isClosed(c.Node(2).Removed()) != tt.isRemoved || (len(refused) == 0) != tt.isRemoved {
				t.Errorf("the node reports %q, and the leader %q", c.Node(2).Status().Reason, refused)
			}
			c.Kill(2)
		})
	}
}

func TestRefusedHandshakeIsAnAnswer(t *testing.T) {
	for name, listed := range map[string]int{"the empty node calls": 3, "a member calls": 1} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startSettled(t, clustertest.Options{TLS: true})
			c.Kill(0)
			c.Wipe(0)
			other := c.NewCA()
			c.Config.CAFile += ".other" // only for node 0
			c.Trust(other)
			c.Certify(other, 0, time.Hour)
			check(t, c.TryRestart(0, func(own *config.Config) { own.Nodes, own.NoBootstrap = own.Nodes[:listed], true }))
			waitNode(c, 0, "names the cause", func(s cluster.Status) bool {
				return strings.Contains(s.Reason, "the handshake with it fails") && !strings.Contains(s.Reason, "--new-cluster")
			})
			if c.Node(0).Members(t.Context()).Refusal == "" {
				t.Error("setup would found a cluster")
			}
			c.Kill(0)
		})
	}
}

func TestRecoveryBehindPartitionIsReportedOnBothSides(t *testing.T) {
	for _, removesOthers := range []bool{false, true} {
		runInVirtualTime(t, fmt.Sprint("removed=", removesOthers), func(t *testing.T) {
			c := startSettled(t, clustertest.Options{})
			c.Lead(1)
			c.Partition([]int{0}, []int{1, 2})
			recoverNode(t, c, 0)
			time.Sleep(time.Second)
			for at, id := range map[int]string{0: "1", 1: "0"} {
				if removesOthers {
					_, err := c.Node(at).ChangeMembers(t.Context(), cluster.MemberOp{Kind: cluster.MemberRemove, ID: id})
					check(t, err)
				}
			}
			c.Heal()
			if !removesOthers { // only the old side can connect
				c.Cut(0, 1)
				c.Cut(0, 2)
				waitNode(c, 1, "reports the other side", func(s cluster.Status) bool { return s.SecondCluster != "" })
				c.Heal()
			}
			for _, i := range []int{0, 1} {
				waitNode(c, i, "reports the other side", func(s cluster.Status) bool { return s.SecondCluster != "" })
			}
			propose(t, c.Node(0), 1) // its epoch is later
			c.Kill(1)
			c.Kill(2)
			waitNode(c, 0, "reports nothing", func(s cluster.Status) bool { return s.SecondCluster == "" })
		})
	}
}

func TestDiskRevertedToTheOnlyVoterRefusesChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := grownCluster{startCluster(t, clustertest.Options{Late: 3}), t}
		c.start(0)
		propose(t, c.Node(0), 1)
		time.Sleep(time.Second)
		c.Stop(0)
		early := c.Dir(0) + "-early"
		check(t, os.CopyFS(early, os.DirFS(c.Dir(0))))
		c.start(0)
		c.add(1)
		c.add(2)
		c.WaitVoters(3)
		swapDisk(t, c.Cluster, 0, early)
		c.start(0)
		c.waitForReport(true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Node(0).Propose(ctx, []record.Change{newChange()}); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("a change at the reverted node: %v", err)
		}
		c.Kill(0)
	})
}

func TestMovedNodeWithoutQuorumSaysSo(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		for i := range 3 {
			c.Kill(i)
		}
		c.Move(1, hostAddress(11))
		c.Restart(1)
		waitNode(c, 1, "has a new address", func(s cluster.Status) bool { return s.HasMoved })
		c.Restart(0)
		waitNode(c, 1, "has a stored address", func(s cluster.Status) bool {
			return !s.HasMoved && slices.Contains([]string{"0", "1"}, s.Leader)
		})
	})
}
