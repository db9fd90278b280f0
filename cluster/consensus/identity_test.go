package consensus_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
)

var discardLog = slog.New(slog.DiscardHandler)

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// waitNode waits until the status of node i meets a condition.
func waitNode(c *clustertest.Cluster, i int, condition string, holds func(consensus.Status) bool) {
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
	require.NoError(t, os.Rename(c.Dir(i), old))
	c.Restart(i)
	waitNode(c, i, "votes", func(s consensus.Status) bool { return s.Voter && s.Leader != "" && isClosed(c.Node(i).CaughtUp()) })
	time.Sleep(2 * time.Second)
	return old
}

// swapDisk stops node i, and exchanges its data directory with another.
func swapDisk(t *testing.T, c *clustertest.Cluster, i int, other string) {
	c.Kill(i)
	require.NoError(t, os.Rename(c.Dir(i), other+".next"))
	require.NoError(t, os.Rename(other, c.Dir(i)))
	require.NoError(t, os.Rename(other+".next", other))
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
		require.NoError(t, err)
	}

	c.Wipe(2)
	c.LoseLargeMessages(0, 2, 30_000)
	c.LoseLargeMessages(1, 2, 30_000)
	c.Restart(2)
	waitNode(c, 2, "has a past state", func(s consensus.Status) bool { return s.Applied > 1 })
	return c
}

func TestPastStatesAreNotServed(t *testing.T) {
	tests := map[string]func(*testing.T, *clustertest.Cluster){
		"until it has caught up": func(_ *testing.T, c *clustertest.Cluster) { c.Heal() },
		"until it is recovered": func(t *testing.T, c *clustertest.Cluster) {
			c.Kill(0)
			c.Kill(1)
			assert.True(t, c.Node(2).Disks(t.Context())[2].IsIncomplete)
			recoverNode(t, c, 2)
		},
	}

	for name, finish := range tests {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := stallCatchUp(t)
			for range 2 {
				require.False(t, isClosed(c.Node(2).CaughtUp()), "a past state is served")
				require.True(t, c.Node(2).Status().IsCatchingUp)
				c.Stop(2) // with a checkpoint
				c.Restart(2)
			}

			finish(t, c)
			waitNode(c, 2, "serves", func(s consensus.Status) bool { return isClosed(c.Node(2).CaughtUp()) && !s.IsCatchingUp })

			onAllNodes(c, c.Kill)
			c.Restart(2)
			assert.True(t, isClosed(c.Node(2).CaughtUp()), "the complete state is not served after a cold start")
		})
	}
}

func TestLostStoreIsServedFromTheLogOnlyUpToAKnownIndex(t *testing.T) {
	for _, hasHint := range []bool{true, false} {
		runInVirtualTime(t, fmt.Sprint("hint=", hasHint), func(t *testing.T) {
			c := startSettled(t, clustertest.Options{})
			onAllNodes(c, c.Kill)
			require.NoError(t, os.RemoveAll(filepath.Join(c.Dir(0), "snapshots")))
			if !hasHint {
				require.NoError(t, os.Remove(filepath.Join(c.Dir(0), raftlog.HintFile)))
			}

			c.Restart(0)
			time.Sleep(5 * time.Second)
			assert.Equal(t, hasHint, isClosed(c.Node(0).CaughtUp()), "served without a quorum")

			c.Restart(1)
			waitNode(c, 0, "serves", func(consensus.Status) bool { return isClosed(c.Node(0).CaughtUp()) })
		})
	}
}

// startWithRaftDirs starts three nodes, each with its log in a separate directory, and kills them.
func startWithRaftDirs(t *testing.T, tuning consensus.Tuning) *clustertest.Cluster {
	c := startCluster(t, clustertest.Options{Late: 3, Tuning: tuning})
	for i := range 3 {
		c.Config.Nodes[i].RaftDir = c.Dir(i) + "-log"
		c.Restart(i)
	}

	c.WaitVoters(3)
	propose(t, c.Node(0), 5)
	time.Sleep(time.Second)
	onAllNodes(c, c.Kill)
	return c
}

func TestLateAndSwappedVolumesLoseNothing(t *testing.T) {
	tests := map[string]func(c *clustertest.Cluster, i int) (own, instead string){
		"late raft_dir": func(c *clustertest.Cluster, i int) (string, string) { return c.Dir(i) + "-log", "" },
		"late data_dir": func(c *clustertest.Cluster, i int) (string, string) { return c.Dir(i), "" },
		"swapped raft_dir": func(c *clustertest.Cluster, i int) (string, string) {
			return c.Dir(i) + "-log", c.Dir((i+1)%3) + "-log"
		},
		"swapped data_dir": func(c *clustertest.Cluster, i int) (string, string) { return c.Dir(i), c.Dir((i + 1) % 3) },
	}

	for name, volume := range tests {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startWithRaftDirs(t, consensus.Tuning{})
			for i := range 3 {
				own, _ := volume(c, i)
				require.NoError(t, os.Rename(own, own+".volume"))
			}

			for i := range 3 {
				if own, instead := volume(c, i); instead != "" {
					require.NoError(t, os.Symlink(instead+".volume", own))
				}
			}

			for range 2 {
				onAllNodes(c, c.Restart)
				time.Sleep(10 * time.Second)

				for i := range 3 {
					s := c.Node(i).Status()
					assert.Equal(t, "joining", s.State, "node %d", i)
					assert.Empty(t, s.Quarantined, "node %d", i)
					assert.Contains(t, s.Reason, c.Dir(i), "node %d", i)
					c.Kill(i)
				}
			}

			for i := range 3 {
				own, _ := volume(c, i)
				require.NoError(t, os.RemoveAll(own))
				require.NoError(t, os.Rename(own+".volume", own))
			}

			onAllNodes(c, c.Restart)
			propose(t, c.Node(0), 1)
			assert.Equal(t, 6, c.Ledger(0).Count())
		})
	}
}

func TestLogsThatVanishUnderRunningNodesMayReturn(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startWithRaftDirs(t, consensus.Tuning{})
		onAllNodes(c, c.Restart)
		propose(t, c.Node(0), 1)

		c.Partition() // no leader admits a node before the others have noticed
		for i := range 3 {
			require.NoError(t, os.Rename(c.Dir(i)+"-log", c.Dir(i)+"-volume"))
			require.NoError(t, os.Mkdir(c.Dir(i)+"-log", 0o700))
		}

		for i := range 3 {
			waitNode(c, i, "waits", func(s consensus.Status) bool { return s.State == "joining" })
		}
		c.Heal()

		for i := range 3 {
			require.NoError(t, os.Remove(c.Dir(i)+"-log"))
			require.NoError(t, os.Rename(c.Dir(i)+"-volume", c.Dir(i)+"-log"))
			waitNode(c, i, "asks for a restart", func(s consensus.Status) bool { return s.State == "failed" })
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
		path := filepath.Join(c.Dir(2), raftlog.File)
		before := c.Node(2).Status().Incarnation
		content, err := os.ReadFile(path)
		require.NoError(t, err)

		c.Partition([]int{0, 1})
		require.NoError(t, os.Remove(path))
		waitNode(c, 2, "waits", func(s consensus.Status) bool { return s.State == "joining" })

		c.Kill(2)
		require.NoError(t, os.WriteFile(path, content, 0o600))
		c.Restart(2)

		assert.NotEqual(t, before, c.Node(2).Status().Incarnation, "the node has resumed its incarnation")
	})
}

func TestRecoveryFromAnOlderLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startWithRaftDirs(t, snapshotEveryEntry)
		changeLog(t, c.Dir(0)+"-log", func(st *raftlog.Store) error { return st.Mark(datadir.NewToken(), datadir.NewToken()) })

		require.NoError(t, consensus.RecoverDisk(c.Dir(0), datadir.LogDir(c.Dir(0)), c.Checkpoint(0), discardLog))
		c.Restart(0)
		propose(t, c.Node(0), 1)
	})
}

func TestRecoveryOutlivesALateLog(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startWithRaftDirs(t, snapshotEveryEntry)
		dir := c.Dir(0) + "-log"
		require.NoError(t, os.Rename(dir, dir+".volume"))
		require.NoError(t, os.Mkdir(dir, 0o700))
		require.NoError(t, consensus.RecoverDisk(c.Dir(0), datadir.LogDir(c.Dir(0)), c.Checkpoint(0), discardLog))

		c.Restart(0)
		propose(t, c.Node(0), 1)

		c.Stop(0)
		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.Rename(dir+".volume", dir))
		require.NoError(t, c.TryRestart(0, func(own *config.Config) { own.Nodes = own.Nodes[:1] })) // Inspect cannot read a Ledger
		propose(t, c.Node(0), 1)
		assert.Equal(t, 7, c.Ledger(0).Count())
	})
}

// Each case leaves the files of a node that crashed after another write. The leader has already admitted
// the new incarnation, whose files are those in next, so the first case is also a lost response.
func TestCrashAtEachWriteOfAnAdmission(t *testing.T) {
	writes := []struct {
		name string
		do   func(t *testing.T, dir, next string)
	}{
		{name: "none", do: func(*testing.T, string, string) {}},
		{
			name: "identity moved",
			do: func(t *testing.T, dir, _ string) {
				require.NoError(t, os.Remove(filepath.Join(dir, datadir.IdentityFile)))
			},
		},
		{name: "log moved", do: func(t *testing.T, dir, _ string) { require.NoError(t, os.Remove(filepath.Join(dir, raftlog.File))) }},
		{
			name: "segments moved",
			do: func(t *testing.T, dir, _ string) {
				require.NoError(t, os.RemoveAll(filepath.Join(dir, raftlog.SegmentsDir)))
			},
		},
		{name: "log created", do: func(t *testing.T, dir, _ string) { changeLog(t, dir, func(*raftlog.Store) error { return nil }) }},
		{
			name: "ID of the log",
			do: func(t *testing.T, dir, next string) {
				changeLog(t, dir, func(st *raftlog.Store) error { return st.SetID(readIdentity(t, next).LogID) })
			},
		},
		{
			name: "identity",
			do: func(t *testing.T, dir, next string) {
				id := readIdentity(t, next)
				id.StartMark = datadir.Token{}
				require.NoError(t, id.Write(filepath.Join(dir, datadir.IdentityFile)))
			},
		},
		{
			name: "start mark in the log",
			do: func(t *testing.T, dir, _ string) {
				changeLog(t, dir, func(st *raftlog.Store) error { return st.Mark(datadir.NewToken(), datadir.Token{}) })
			},
		},
	}

	for last := range writes {
		runInVirtualTime(t, writes[last].name, func(t *testing.T) {
			c := startSettled(t, clustertest.Options{})
			c.Lead(0)
			c.Stop(2)

			id := readIdentity(t, c.Dir(2))
			id.StartMark = datadir.NewToken() // an older copy, so that both files are moved
			crashed := c.Dir(2) + "-crashed"
			require.NoError(t, id.Write(filepath.Join(c.Dir(2), datadir.IdentityFile)))
			require.NoError(t, os.CopyFS(crashed, os.DirFS(c.Dir(2))))

			c.Cut(0, 2) // it is admitted, but receives no entry
			c.Restart(2)
			waitNode(c, 2, "is admitted", func(s consensus.Status) bool { return s.State == "follower" })

			swapDisk(t, c, 2, crashed)
			for _, write := range writes[:last+1] {
				write.do(t, c.Dir(2), crashed)
			}

			c.Heal()
			c.Restart(2)
			propose(t, c.Node(2), 1)
			c.WaitVoters(3)
			assert.NotEqual(t, id.Incarnation.String(), c.Node(2).Status().Incarnation,
				"the node votes with its old incarnation and a new log")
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
			require.NoError(t, os.MkdirAll(dir, 0o700))
			s, err := datadir.OpenIdentity(dir, dir, "0", c.Config)
			require.NoError(t, err)

			for _, write := range []func(*raftlog.Store) error{
				func(*raftlog.Store) error { return nil },
				func(st *raftlog.Store) error { return st.SetID(logID) },
				func(*raftlog.Store) error { return s.Change(func(i *datadir.Identity) { i.LogID = logID }) },
				func(st *raftlog.Store) error { return st.Mark(datadir.NewToken(), datadir.Token{}) },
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
	require.NoError(t, err)
	return id
}

func changeLog(t *testing.T, dir string, change func(*raftlog.Store) error) {
	st, err := raftlog.Open(t.Context(), raftlog.Options{Dir: dir, Kind: config.LogWAL, StallAfter: time.Hour, Log: discardLog})
	require.NoError(t, err)
	require.NoError(t, change(st))
	require.NoError(t, st.Close())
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
		require.NoError(t, os.Mkdir(c.Dir(2), 0o700))
		require.NoError(t, id.Write(filepath.Join(c.Dir(2), datadir.IdentityFile)))

		before := c.Node(0).Members(t.Context()).Index
		c.Restart(2)
		propose(t, c.Node(2), 1)

		after := readIdentity(t, c.Dir(2))
		assert.Equal(t, before, c.Node(0).Members(t.Context()).Index, "the repeated request has changed the members")
		assert.GreaterOrEqual(t, after.CatchUpTo, before)
	})
}

func TestReplacedHostDoesNotEvictItsSuccessor(t *testing.T) {
	tests := map[string]func(*testing.T, *clustertest.Cluster){
		"with its disk": func(*testing.T, *clustertest.Cluster) {},
		"without its log": func(t *testing.T, c *clustertest.Cluster) {
			require.NoError(t, os.Remove(filepath.Join(c.Dir(2), raftlog.File)))
		},
		"with no disk": func(_ *testing.T, c *clustertest.Cluster) { c.Wipe(2) },
	}

	for name, prepare := range tests {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startSettled(t, clustertest.Options{TLS: true})
			c.Lead(0)
			c.Stop(2)
			oldFiles := c.Config.Nodes[2]

			c.Move(2, hostAddress(10))
			node := &c.Config.Nodes[2]
			if name == "with no disk" { // only the certificate is evidence
				node.CertFile += ".new"
				node.KeyFile += ".new"
				c.Certify(c.CA(), 2, time.Hour)
			}

			old := replaceDisk(t, c, 2)
			newFiles := *node

			swapDisk(t, c, 2, old)
			*node = oldFiles
			prepare(t, c)
			c.Restart(2)
			waitNode(c, 2, "is refused", func(s consensus.Status) bool { return s.IsReplaced })
			waitNode(c, 0, "reports it", func(s consensus.Status) bool { return len(s.RefusedHosts) == 1 })
			assert.True(t, c.Node(2).WasReplaced())
			assert.False(t, c.Node(1).WasReplaced())

			swapDisk(t, c, 2, old)
			*node = newFiles
			c.Restart(2)
			propose(t, c.Node(2), 1)
			waitAddresses(t, c, 0)
			waitNode(c, 0, "reports nothing", func(s consensus.Status) bool { return len(s.RefusedHosts) == 0 })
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
			waitNode(c, 2, "is refused", func(s consensus.Status) bool { return s.IsReplaced })
			_, err := c.Node(2).Recover(t.Context(), false)
			assert.ErrorContains(t, err, "second cluster")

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
		require.NoError(t, id.Write(filepath.Join(c.Dir(0), datadir.IdentityFile)))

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
		require.NoError(t, id.Write(filepath.Join(c.Dir(3), datadir.IdentityFile)))

		wantFollowsSuccessor(t, c, 3, o)
	})
}

// wantFollowsSuccessor starts the replaced host of node 2, and then node i with that host's address for node 2.
func wantFollowsSuccessor(t *testing.T, c *clustertest.Cluster, i int, replacedHost consensus.Options) {
	t.Helper()
	replaced, err := consensus.Open(t.Context(), replacedHost)
	require.NoError(t, err)
	defer replaced.Shutdown(context.Background()) //nolint:errcheck // it is not a member

	require.NoError(t, c.TryRestart(i, func(own *config.Config) { own.Nodes[2].RaftLoc = hostAddress(10) }))
	waitNode(c, i, "follows the successor", func(s consensus.Status) bool { return s.Leader == "2" })
}

// admitWithoutEntries empties a node, and kills it after node 0 has admitted it, but before it receives an entry.
func admitWithoutEntries(c *clustertest.Cluster, i int) {
	c.Lead(0)
	c.Kill(i)
	c.Wipe(i)
	c.Cut(0, i)
	c.Restart(i)
	waitNode(c, i, "is admitted", func(s consensus.Status) bool { return s.State == "follower" })
	c.Kill(i)
	c.Heal()
}

// remove removes node 2.
func remove(t *testing.T, c *clustertest.Cluster, leader int) {
	_, err := c.Node(leader).ChangeMembers(t.Context(), consensus.MemberOp{Kind: consensus.MemberRemove, ID: "2"})
	require.NoError(t, err)
	time.Sleep(time.Second) // the leader updates the list of certificates
}

// revoke revokes the certificates of node 2.
func revoke(t *testing.T, c *clustertest.Cluster, leader int) {
	selected, err := nodecerts.Select(c.Ledger(leader), "2", "")
	require.NoError(t, err)
	change, err := nodecerts.Revoke(c.Ledger(leader), selected, nil, time.Now(), "root")
	require.NoError(t, err)

	_, err = c.Node(leader).Propose(t.Context(), []record.Change{change})
	require.NoError(t, err)
}

// The leader still has its lease when the node asks, but could not commit the removal of its old disk.
func TestAdmissionWithoutQuorumKeepsTheOldVote(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		c.Lead(0)
		volume := c.Dir(1) + "-volume"
		require.NoError(t, os.Mkdir(volume, 0o700))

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
			require.False(t, c.Node(1).HasLeader(), "a leader lacks a committed change")
			require.False(t, c.Node(2).HasLeader())
		}

		c.Restart(0)
		propose(t, c.Node(2), 1)
		assert.Equal(t, 3, c.Ledger(2).Count())
	})
}

func TestRemovedNodeLearnsIt(t *testing.T) {
	tests := []struct {
		name                         string
		isRemoved, isRevoked, hasLog bool
	}{
		{name: "removed and revoked", isRemoved: true, isRevoked: true, hasLog: true},
		{name: "removed, without its log", isRemoved: true},
		{name: "only revoked", isRemoved: false, isRevoked: true, hasLog: true},
	}

	for _, tt := range tests {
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
				require.NoError(t, os.Remove(filepath.Join(c.Dir(2), raftlog.File)))
			}

			c.Restart(2)
			time.Sleep(20 * time.Second)

			refused := c.Node(leader).Status().RefusedHosts
			assert.Equal(t, tt.isRemoved, isClosed(c.Node(2).Removed()))
			if tt.isRemoved {
				assert.Empty(t, refused)
			} else {
				assert.NotEmpty(t, refused)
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

			require.NoError(t, c.TryRestart(0, func(own *config.Config) {
				own.Nodes = own.Nodes[:listed]
				own.NoBootstrap = true
			}))

			waitNode(c, 0, "names the cause", func(s consensus.Status) bool {
				return strings.Contains(s.Reason, "the handshake with it fails") && !strings.Contains(s.Reason, "--new-cluster")
			})
			assert.NotEmpty(t, c.Node(0).Members(t.Context()).Refusal, "setup would found a cluster")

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
					_, err := c.Node(at).ChangeMembers(t.Context(), consensus.MemberOp{Kind: consensus.MemberRemove, ID: id})
					require.NoError(t, err)
				}
			}

			c.Heal()
			if !removesOthers { // only the old side can connect
				c.Cut(0, 1)
				c.Cut(0, 2)
				waitNode(c, 1, "reports the other side", func(s consensus.Status) bool { return s.SecondCluster != "" })
				c.Heal()
			}

			for _, i := range []int{0, 1} {
				waitNode(c, i, "reports the other side", func(s consensus.Status) bool { return s.SecondCluster != "" })
			}

			propose(t, c.Node(0), 1) // its epoch is later
			c.Kill(1)
			c.Kill(2)
			waitNode(c, 0, "reports nothing", func(s consensus.Status) bool { return s.SecondCluster == "" })
		})
	}
}

func TestDiskRevertedToTheOnlyVoterRefusesChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := grownCluster{Cluster: startCluster(t, clustertest.Options{Late: 3}), t: t}
		c.start(0)
		propose(t, c.Node(0), 1)
		time.Sleep(time.Second)

		c.Stop(0)
		early := c.Dir(0) + "-early"
		require.NoError(t, os.CopyFS(early, os.DirFS(c.Dir(0))))

		c.start(0)
		c.add(1)
		c.add(2)
		c.WaitVoters(3)

		swapDisk(t, c.Cluster, 0, early)
		c.start(0)
		c.waitForReport(true)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		_, err := c.Node(0).Propose(ctx, []record.Change{newChange()})
		assert.ErrorIs(t, err, consensus.ErrNoLeader, "a change at the reverted node")

		c.Kill(0)
	})
}

func TestMovedNodeWithoutQuorumSaysSo(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startSettled(t, clustertest.Options{})
		onAllNodes(c, c.Kill)

		c.Move(1, hostAddress(11))
		c.Restart(1)
		waitNode(c, 1, "has a new address", func(s consensus.Status) bool { return s.HasMoved })

		c.Restart(0)
		waitNode(c, 1, "has a stored address", func(s consensus.Status) bool {
			return !s.HasMoved && slices.Contains([]string{"0", "1"}, s.Leader)
		})
	})
}
