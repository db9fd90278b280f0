package nodes_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/testenv"
)

// smallDiskSize is enough for a node with a small zone, and quick to fill.
const smallDiskSize = "48m"

// mountSmallDisks mounts a small file system on the data directory of each node.
func mountSmallDisks(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	for _, node := range c.Nodes {
		mountSmallDisk(t, node.DataDir)
	}
}

func mountSmallDisk(t *testing.T, dir string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(dir, 0o700))
	if err := syscall.Mount("eider-test", dir, "tmpfs", 0, "mode=0700,size="+smallDiskSize); err != nil {
		t.Skipf("no permission to mount a small disk: %v", err)
	}
	t.Cleanup(func() { // after the nodes were killed
		assert.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH))
	})
}

func ballastPath(node *eidertest.Node) string { return filepath.Join(node.DataDir, "ballast") }

func fillDisk(t *testing.T, node *eidertest.Node) {
	t.Helper()
	fillDiskWith(t, ballastPath(node))
}

// fillDiskWith grows a file until its disk is completely full.
func fillDiskWith(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	require.NoError(t, err)
	defer f.Close()
	for block := make([]byte, 1<<20); len(block) > 0; {
		if _, err := f.Write(block); errors.Is(err, syscall.ENOSPC) {
			block = block[:len(block)/2]
		} else {
			require.NoError(t, err)
		}
	}
}

// growRaftLog adds and removes a 25 KB record and returns both responses. On a full disk, the log
// files still have free space for a while.
func growRaftLog(node *eidertest.Node) (added, removed string, err error) {
	if added, err = node.Line("ADD: big.zone.test TXT " + strings.Repeat(fmt.Sprintf("%q ", strings.Repeat("x", 250)), 100)); err == nil {
		removed, err = node.Line("REMOVE: big.zone.test TXT")
	}
	return added, removed, err
}

// The disk of a follower, of the leader or of all nodes fills up. No process exits and no query is
// lost. Changes are committed by the other nodes or refused with a reason. The cluster recovers
// automatically when space is freed.
func TestFullDisks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c, err := eidertest.New(Binary, dir, 3, nil)
	require.NoError(t, err)
	mountSmallDisks(t, c)
	t.Cleanup(c.StopAll) // runs before the file systems are unmounted
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))

	for i, node := range c.Nodes {
		require.NoError(t, node.Own(map[string]any{"stale_answer": "answer"})) // on a busy host, a node may lag for long
		args := []string{}
		if i == 0 {
			args = []string{"-z", ZoneFile(c)}
		}
		require.NoError(t, node.Start(args...))
	}

	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}

	isCorrect := func(m *dns.Msg) bool {
		return m.Rcode == dns.RcodeSuccess && len(m.Answer) == 1 && strings.HasSuffix(m.Answer[0].String(), "192.0.2.80")
	}
	var probes []*eidertest.Probe
	for _, node := range c.Nodes {
		p, err := node.Probe(100, "www.zone.test.", dns.TypeA, isCorrect)
		require.NoError(t, err)
		probes = append(probes, p)
	}

	waitAccepted := func(what string, node *eidertest.Node, name string) {
		t.Helper()
		testenv.Until(t, what, func() bool {
			got, err := node.Line("ADD: " + name + ".zone.test A 192.0.2.9")
			return err == nil && (strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED"))
		})
	}

	// The disk of a follower is full.
	leader := LeaderIndex(t, c)
	full := c.Nodes[(leader+1)%3]
	other := c.Nodes[(leader+2)%3]
	fillDisk(t, full)
	waitAccepted("a change while a follower's disk is full", other, "one")
	require.NoError(t, os.Remove(ballastPath(full)))
	waitAccepted("a change on the follower after space was freed", full, "one-after")

	// The disk of the leader is full.
	leader = LeaderIndex(t, c)
	full = c.Nodes[leader]
	other = c.Nodes[(leader+1)%3]
	fillDisk(t, full)

	testenv.Until(t, "another leader", func() bool {
		_, _, err := growRaftLog(other)
		return err == nil && LeaderIndex(t, c) != leader
	})

	waitAccepted("a change while the former leader's disk is full", other, "leader")
	require.NoError(t, os.Remove(ballastPath(full)))
	waitAccepted("a change on the former leader", full, "leader-after")

	// All disks are full.
	quarantine := filepath.Join(c.Nodes[0].DataDir, datadir.QuarantineDir)
	require.NoError(t, os.MkdirAll(quarantine, 0o700))
	for _, node := range c.Nodes {
		fillDisk(t, node)
	}

	for _, node := range c.Nodes {
		testenv.Until(t, "a change is refused with a reason", func() bool {
			added, removed, err := growRaftLog(node)
			return err == nil && (strings.HasPrefix(added, "UNAVAILABLE: ") || strings.HasPrefix(removed, "UNAVAILABLE: "))
		})
	}

	// On one node, a quarantined file occupies the space. The node deletes it automatically.
	require.NoError(t, os.Rename(ballastPath(c.Nodes[0]), filepath.Join(quarantine, "store.db-20260101T000000.000000")))
	for _, node := range c.Nodes[1:] {
		require.NoError(t, os.Remove(ballastPath(node)))
	}
	for _, node := range c.Nodes {
		waitAccepted("a change after space was freed on all nodes", node, "all-"+node.ID)
	}

	for i, node := range c.Nodes {
		for _, name := range []string{"one", "one-after", "leader", "leader-after", "all-0", "all-1", "all-2"} {
			WaitData(t, node, name+".zone.test.", dns.TypeA, "192.0.2.9")
		}
		require.NoError(t, probes[i].Stop())
		assert.True(t, node.Running(), "node %s exited:\n%s", node.ID, Tail(node.Log(), 2000))
	}

	testenv.Until(t, "the quarantined file is deleted", func() bool { // as soon as a write needs the space
		_, _, _ = growRaftLog(c.Nodes[0])
		entries, err := os.ReadDir(quarantine)
		return err == nil && len(entries) == 0
	})

	RequireSameStores(t, c)
}

// A voter whose disk stays full stops answering, and does not flap while Raft restarts. It answers
// again as the last survivor.
func TestLongFullDiskSilencesOnlyAMinority(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c, err := eidertest.New(Binary, t.TempDir(), 3, nil)
	require.NoError(t, err)
	mountSmallDisks(t, c)
	t.Cleanup(c.StopAll) // runs before the file systems are unmounted
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, c.StartAll("-z", ZoneFile(c)))
	Run(t, c, "cluster", "wait", "--all", "--zone", "zone.test")
	RunLines(t, c, "acl add --zone zone.test --prefix 127.0.0.1 --allow transfer", "cluster wait --all")
	full := FollowerOf(t, c)
	others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *eidertest.Node) bool { return n == full })
	responds := func(n *eidertest.Node, rcode int) bool {
		r, err := n.Ask("udp", "www.zone.test.", dns.TypeA)
		return err == nil && r.Rcode == rcode
	}

	fillDisk(t, full)
	testenv.Until(t, "the log of the full disk stops growing", func() bool {
		_, _, _ = growRaftLog(others[0])
		var status struct{ Error string }
		return full.Get("/v1/status", &status) == nil && status.Error != ""
	})
	_, _, _ = growRaftLog(others[0])
	testenv.Until(t, "the node answers SERVFAIL", func() bool { return responds(full, dns.RcodeServerFailure) })

	transfer, err := full.Ask("tcp", "zone.test.", dns.TypeAXFR)
	require.NoError(t, err)
	assert.Equal(t, dns.RcodeServerFailure, transfer.Rcode)
	code, _ := Readiness(full)
	assert.Equal(t, 503, code)
	for _, node := range others {
		assert.True(t, responds(node, dns.RcodeSuccess), "node %s", node.ID)
		node.Kill()
	}
	assert.NotContains(t, full.Log(), "answering queries again")
	testenv.Until(t, "the last survivor answers", func() bool { return responds(full, dns.RcodeSuccess) })
}

// Only the disk of raft_dir is full, with either log store. The leader steps down, keeps answering
// queries, deletes quarantined files there and catches up. It writes no log files to the data
// directory, which has space.
func TestFullRaftDir(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"bolt", "wal"} {
		t.Run("log_store="+kind, func(t *testing.T) {
			c, err := eidertest.New(Binary, t.TempDir(), 3, nil)
			require.NoError(t, err)
			var dirs []string
			for _, node := range c.Nodes {
				dirs = append(dirs, node.DataDir+"-log")
				mountSmallDisk(t, dirs[len(dirs)-1])
			}
			t.Cleanup(c.StopAll) // runs before the file systems are unmounted
			setLogStores(t, c, []string{kind, kind, kind}, dirs)
			require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
			for _, node := range c.Nodes {
				require.NoError(t, node.Start("-z", ZoneFile(c)))
			}

			for _, node := range c.Nodes {
				WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
			}

			leader := LeaderIndex(t, c)
			full := c.Nodes[leader]
			other := c.Nodes[(leader+1)%3]
			dir := dirs[leader]
			probe, err := full.Probe(100, "www.zone.test.", dns.TypeA, func(m *dns.Msg) bool {
				return m.Rcode == dns.RcodeSuccess && len(m.Answer) == 1 && strings.HasSuffix(m.Answer[0].String(), "192.0.2.80")
			})
			require.NoError(t, err)

			pid := full.Pid()
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("log of node %s (end):\n%s", full.ID, Tail(full.Log(), 4000))
				}
			})

			// The leader steps down when the disk of its log is full.
			quarantine := filepath.Join(dir, datadir.QuarantineDir)
			require.NoError(t, os.MkdirAll(quarantine, 0o700))
			fillDiskWith(t, filepath.Join(dir, "ballast"))

			testenv.Until(t, "another leader", func() bool {
				_, _, err := growRaftLog(other)
				var s NodeStatus
				return err == nil && other.Get("/v1/status", &s) == nil && s.Leader != "" && s.Leader != full.ID
			})

			waitWritable(t, other, "ADD: one.zone.test A 192.0.2.9")

			// It frees the space that a quarantined file occupies, and catches up.
			require.NoError(t, os.Rename(filepath.Join(dir, "ballast"), filepath.Join(quarantine, "raft.db-20260101T000000.000000")))
			WaitData(t, full, "one.zone.test.", dns.TypeA, "192.0.2.9")
			waitWritable(t, full, "ADD: two.zone.test A 192.0.2.9")

			testenv.Until(t, "the quarantine directory is empty", func() bool {
				list, err := os.ReadDir(quarantine)
				return err == nil && len(list) == 0
			})

			require.NoError(t, probe.Stop())
			assert.Equal(t, pid, full.Pid(), "the process exited")

			for _, name := range []string{"raft.db", "raft.wal", datadir.QuarantineDir} {
				_, err := os.Lstat(filepath.Join(full.DataDir, name))
				assert.ErrorIs(t, err, os.ErrNotExist, name)
			}

			RequireSameStores(t, c)
		})
	}
}

// If `key init-secret` fails on a full disk, it leaves no file that would block the next attempt.
func TestSecretOnFullDisk(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "small")
	mountSmallDisk(t, dir)
	fill := filepath.Join(dir, "ballast")
	fillDiskWith(t, fill)
	c := NewCluster(t, 0, nil)
	out, err := c.Run("key", "init-secret", "-d", dir)
	require.Error(t, err, "on a full disk")
	require.Contains(t, out, "no space", "on a full disk")
	entries, err := os.ReadDir(dir)
	require.NoError(t, err, "files left behind")
	assert.Len(t, entries, 1, "files left behind")
	require.NoError(t, os.Remove(fill))
	RunEider(t, c, "key", "init-secret", "-d", dir)
	out, err = c.Run("key", "init-secret", "-d", dir)
	require.Error(t, err, "second init-secret")
	assert.Contains(t, out, "already exists", "second init-secret")
}

// Health warns about a disk with less than a tenth of its size free, and less than 1 GiB.
func TestLowDiskIsReportedBeforeItIsFull(t *testing.T) {
	t.Parallel()
	c, err := eidertest.New(Binary, t.TempDir(), 1, nil)
	require.NoError(t, err)
	node := c.Nodes[0]
	node.Env = append(node.Env, "EIDER_IGNORE_LOW_DISK=")
	mountSmallDisks(t, c)
	t.Cleanup(c.StopAll) // runs before the file system is unmounted
	require.NoError(t, syscall.Mount("", node.DataDir, "", syscall.MS_REMOUNT, "size=320m"))
	require.NoError(t, node.Start())
	waitReported := func(want bool) {
		t.Helper()
		testenv.Until(t, fmt.Sprint("disk_low is reported: ", want), func() bool {
			out, _ := c.Run("cluster", "health", "-c", c.Config)
			return strings.Contains(out, "disk_low") == want && strings.Contains(out, "OK: no problems") != want
		})
	}
	waitReported(false)

	free, _ := atomicfile.FreeSpace(node.DataDir)
	ballast, err := os.Create(ballastPath(node))
	require.NoError(t, err)
	defer ballast.Close()
	require.NoError(t, syscall.Fallocate(int(ballast.Fd()), 0, 0, int64(free-28<<20)))
	waitReported(true)

	require.NoError(t, ballast.Truncate(0))
	waitReported(false)
}
