package nodes_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Two of three nodes are lost under load. The survivor is recovered as a single voter and keeps
// every change it acknowledged. The lost nodes rejoin automatically.
func TestRecoverFromLostQuorum(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name string
		live bool
	}{
		{name: "online recovery", live: true},
		{name: "offline recovery", live: false},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, 3, nil)
			load := startWorkload(t, c.Nodes...)
			load.WaitProgress()
			survivor := c.Nodes[(LeaderIndex(t, c)+1)%3]
			lost := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *eidertest.Node) bool { return n == survivor })
			MustFail(t, c, "there is nothing to recover", "cluster", "recover", "--yes", SocketOption(survivor))

			load.Remove(lost...)
			for _, n := range lost {
				n.Kill()
			}
			load.DiscardAcksOf(lost...)

			if tt.live {
				recoverLive(t, c, survivor, lost[0])
			} else {
				load.Remove(survivor)
				survivor.Kill()
				recoverOffline(t, c, survivor)
				require.NoError(t, survivor.Start())
				WaitData(t, survivor, "www.zone.test.", dns.TypeA, "192.0.2.80")
				load.Add(survivor)
			}

			testenv.Until(t, "the survivor is the only voter", func() bool { return VoterIDs(survivor) == survivor.ID })
			load.WaitProgress()
			for _, n := range lost { // a majority of the old configuration, which must not take effect
				require.NoError(t, n.Start())
			}

			for _, n := range lost {
				testenv.Until(t, "node "+n.ID+" learns of the recovery", func() bool {
					return strings.Contains(n.Log(), "left behind by a recovery")
				})

				testenv.Until(t, "node "+n.ID+" has rejoined", func() bool {
					var m MemberList
					return n.Get("/v1/members", &m) == nil && m.Epoch == 1
				})

				WaitData(t, n, "www.zone.test.", dns.TypeA, "192.0.2.80")
				load.Add(n)
			}

			testenv.Until(t, "three voters again", func() bool { return VoterIDs(survivor) == "0 1 2" })
			load.WaitProgress()
			load.StopAndVerify(c.Nodes...)
		})
	}
}

func recoverLive(t *testing.T, c *eidertest.Cluster, survivor, lost *eidertest.Node) {
	t.Helper()
	testenv.Until(t, "the survivor detects the loss of the leader", func() bool {
		out, err := c.Run("cluster", "recover", SocketOption(survivor))
		return err == nil && strings.Contains(out, "to recover from node "+survivor.ID)
	})
	MustFail(t, c, "is in use", "cluster", "recover", survivor.DataDir)
	out := RunEider(t, c, "cluster", "recover", "--yes", SocketOption(survivor))
	assert.Contains(t, out, "epoch=1", "cluster recover printed %q", out)
	var status struct{ Leader string }
	require.NoError(t, survivor.Get("/v1/status", &status))
	assert.Equal(t, survivor.ID, status.Leader, "cluster recover returned before the election; the leader is %q", status.Leader)
}

func recoverOffline(t *testing.T, c *eidertest.Cluster, survivor *eidertest.Node) {
	t.Helper()
	out := RunEider(t, c, "cluster", "recover", survivor.DataDir)
	assert.Contains(t, out, "most recent")
	assert.Contains(t, out, "nothing was changed")
	RunEider(t, c, "cluster", "recover", "--yes", survivor.DataDir)
	MustFail(t, c, "none of these", "cluster", "recover", t.TempDir())
}

// Before a recovery, every running or stopped node shows a checksum. Equal content has equal
// checksums.
func TestRecoverShowsChecksums(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"auto_zone": true})
	WantLine(t, c.Nodes[0], "ADD: state.zone.test A 192.0.2.1", "OK")

	sums := func(args ...string) map[string]int {
		t.Helper()
		out := RunEider(t, c, append([]string{"cluster", "recover", "--json"}, args...)...)
		var disks []struct {
			Checkpoint uint64 `json:"checkpoint"`
			Sum        uint64 `json:"state_sum"`
		}

		require.NoError(t, json.Unmarshal([]byte(out), &disks))
		seen := map[string]int{}
		for _, d := range disks {
			if d.Sum != 0 {
				seen[fmt.Sprintf("%d %x", d.Checkpoint, d.Sum)]++
			}
		}
		return seen
	}

	for _, n := range c.Nodes {
		n.Stop() // writes a checkpoint
	}
	stopped := sums(c.Nodes[0].DataDir, c.Nodes[1].DataDir, c.Nodes[2].DataDir)
	for _, n := range c.Nodes {
		require.NoError(t, n.Start())
	}
	LeaderIndex(t, c)

	changed := time.Time{}
	testenv.Until(t, "all running nodes show one checksum", func() bool {
		// Nodes write checkpoints at different times, possibly between two entries of an election.
		// A new change aligns them.
		if time.Since(changed) > 5*time.Second {
			WantLine(t, c.Nodes[0], fmt.Sprintf("ADD: state.zone.test TXT %d", time.Now().UnixNano()), "OK")
			changed = time.Now()
		}
		seen := sums(SocketOption(c.Nodes[0]))
		return len(seen) == 1 && slices.Contains(slices.Collect(maps.Values(seen)), 3)
	})

	out := RunEider(t, c, "cluster", "recover", SocketOption(c.Nodes[0]))
	assert.NotContains(t, out, "differs at index", "equal content is reported as different")

	checksumsAtIndex := map[string]int{}
	for k, n := range stopped { // nodes may stop at different indexes, but each index has one checksum
		index, _, _ := strings.Cut(k, " ")
		checksumsAtIndex[index]++
		assert.LessOrEqual(t, checksumsAtIndex[index], 1, "stopped nodes show %v", stopped)
		assert.Positive(t, n, "stopped nodes show %v", stopped)
	}
	assert.NotEmpty(t, stopped, "stopped nodes show no checksum")
}

// Secondaries may hold serials that the lost nodes issued, so a recovered cluster never reuses
// them.
func TestRecoveryNeverReusesSerials(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	survivor := c.Nodes[0]
	other := c.Nodes[1]
	survivor.Kill()
	LeaderIndex(t, c)
	WantLine(t, other, "ADD: lost1.zone.test A 192.0.2.1", "OK")
	serial := serialInResponse(t, WantLine(t, other, "ADD: lost2.zone.test A 192.0.2.1", "OK"))
	other.Kill()
	c.Nodes[2].Kill()
	RunEider(t, c, "cluster", "recover", "--yes", survivor.DataDir)
	require.NoError(t, survivor.Start())
	testenv.Until(t, "the survivor is the only voter", func() bool { return VoterIDs(survivor) == survivor.ID })
	testenv.Until(t, "the serial increases without a change", func() bool {
		return int(ZoneSerial(t, survivor, "zone.test.")) > serial+1000
	})
	got := serialInResponse(t, WantLine(t, survivor, "ADD: new.zone.test A 192.0.2.1", "OK"))
	assert.Greater(t, got, serial+1000, "serial %d after a recovery is too close to the earlier %d", got, serial)
}

// serialInResponse returns the serial in the response to an admin line.
func serialInResponse(t *testing.T, response string) int {
	t.Helper()
	_, text, _ := strings.Cut(response, "serial=")
	text, _, _ = strings.Cut(text, " ")
	serial, err := strconv.Atoi(strings.TrimSpace(text))
	require.NoError(t, err)
	return serial
}

// A removed node stays removed after a recovery. It exits instead of serving old data while it
// waits for approval.
func TestRemovedNodeStaysOutAfterRecovery(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	survivor := c.Nodes[0]
	removed := c.Nodes[2]
	removed.Kill()
	LeaderIndex(t, c)
	Run(t, c, "cluster", "remove", removed.ID, "-n", survivor.ID)
	testenv.Until(t, "the node is removed", func() bool { return !strings.Contains(VoterIDs(survivor), removed.ID) })
	c.Nodes[1].Kill()
	survivor.Kill()
	RunEider(t, c, "cluster", "recover", "--yes", survivor.DataDir)
	require.NoError(t, survivor.Start())
	testenv.Until(t, "the survivor is the only voter", func() bool { return VoterIDs(survivor) == survivor.ID })
	require.NoError(t, removed.Start())
	require.True(t, removed.Wait(eidertest.Patience), "the removed node keeps running")
	_, err := removed.Stop()
	require.NoError(t, err)
	assert.Contains(t, removed.Log(), "removed from the cluster")
}

func TestRecoveryUsesOnlyALogThatIsNamed(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	_, err := node.Stop()
	require.NoError(t, err)
	logDir := t.TempDir()
	moveLog := func(from, to string) {
		for _, name := range []string{"raft.db", "raft.wal"} {
			require.NoError(t, os.Rename(filepath.Join(from, name), filepath.Join(to, name)))
		}
	}
	moveLog(node.DataDir, logDir)
	setLogStores(t, c, []string{""}, []string{logDir})
	require.NoError(t, node.Start())
	waitWritable(t, node, "ADD: last.zone.test A 192.0.2.1")
	node.Kill()

	copied := t.TempDir()
	for _, name := range []string{"identity.json", "store.db"} {
		content, err := os.ReadFile(filepath.Join(node.DataDir, name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(copied, name), content, 0o600))
	}
	MustFail(t, c, "if it is a copy", "cluster", "recover", "--yes", "-c", c.Config, copied)
	MustFail(t, c, "may be more recent", "cluster", "recover", "--yes", "-c", c.Config, copied, node.DataDir)
	require.NoError(t, os.Mkdir(filepath.Join(copied, "raft.wal"), 0o700))
	WantTexts(t, RunEider(t, c, "cluster", "recover", "--yes", copied), "has no log", "set its raft_dir")

	volume := t.TempDir()
	moveLog(logDir, volume)
	MustFail(t, c, "mount the volume", "cluster", "recover", "--yes", "--raft-dir", logDir, node.DataDir)
	moveLog(volume, logDir)
	RunEider(t, c, "cluster", "recover", "--yes", "-c", c.Config, node.DataDir)
	require.NoError(t, node.Start())
	WaitData(t, node, "last.zone.test.", dns.TypeA, "192.0.2.1")

	// The directory of a running node cannot be compared either.
	WantTexts(t, RunEider(t, c, "cluster", "recover", copied, node.DataDir), "may be more recent")
	MustFail(t, c, "may be more recent", "cluster", "recover", "--yes", copied, node.DataDir)
}
