package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/cluster/consensus/raftlog/segments"
)

func copyDir(t *testing.T, to, from string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(to))
	require.NoError(t, os.CopyFS(to, os.DirFS(from)))
}

func flipBit(t *testing.T, path string, at int) {
	t.Helper()
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	b[at] ^= 1
	require.NoError(t, os.WriteFile(path, b, 0o600))
}

// Inspect moves unusable segments to quarantine.
func TestInspectQuarantinesUnusableSegments(t *testing.T) {
	t.Parallel()
	files := func(dir string) []string { return segments.Files(filepath.Join(dir, raftlog.SegmentsDir)) }
	tests := []struct {
		rule         string
		damage       func(t *testing.T, dir string)
		aside        []string
		lacksEntries bool // only detected by preflight
	}{
		{rule: "valid segments remain", damage: func(*testing.T, string) {}},
		{
			rule: "missing segments",
			damage: func(t *testing.T, dir string) {
				require.NoError(t, os.RemoveAll(filepath.Join(dir, raftlog.SegmentsDir)))
			},
			aside:        []string{raftlog.File},
			lacksEntries: false,
		},
		{
			rule:         "empty directory",
			damage:       func(t *testing.T, dir string) { require.NoError(t, os.Remove(files(dir)[0])) },
			aside:        []string{raftlog.File, raftlog.SegmentsDir},
			lacksEntries: false,
		},
		{
			rule:         "flipped bit in a header",
			damage:       func(t *testing.T, dir string) { flipBit(t, files(dir)[0], 20) },
			aside:        []string{raftlog.File, raftlog.SegmentsDir},
			lacksEntries: false,
		},
		{
			rule:         "flipped bit in the last record",
			damage:       func(t *testing.T, dir string) { flipBit(t, files(dir)[0], 600) },
			aside:        []string{raftlog.File, raftlog.SegmentsDir},
			lacksEntries: false,
		},
		{
			rule:         "truncated segment",
			damage:       func(t *testing.T, dir string) { require.NoError(t, os.Truncate(files(dir)[0], 700)) },
			aside:        []string{raftlog.File, raftlog.SegmentsDir},
			lacksEntries: false,
		},
		{
			rule: "segments without records, although the last shutdown left some",
			damage: func(t *testing.T, dir string) {
				b, err := os.ReadFile(files(dir)[0])
				require.NoError(t, err)
				clear(b[512:])
				require.NoError(t, os.WriteFile(files(dir)[0], b, 0o600))
			},
			aside: []string{raftlog.File, raftlog.SegmentsDir},
		},
		{
			rule: "segments of another node",
			damage: func(t *testing.T, dir string) {
				c := testConfig(3)
				c.Nodes[0].LogStore = config.LogWAL
				copyDir(t, filepath.Join(dir, raftlog.SegmentsDir), filepath.Join(stoppedNode(t, "1", c), raftlog.SegmentsDir))
			},
			aside: []string{raftlog.File, raftlog.SegmentsDir},
		},
		{
			rule:         "missing raft.db",
			damage:       func(t *testing.T, dir string) { require.NoError(t, os.Remove(filepath.Join(dir, raftlog.File))) },
			aside:        []string{raftlog.SegmentsDir},
			lacksEntries: false,
		},
		{
			rule: "damaged raft.db",
			damage: func(t *testing.T, dir string) {
				require.NoError(t, os.Truncate(filepath.Join(dir, raftlog.File), 9000))
			},
			aside:        []string{raftlog.File, raftlog.SegmentsDir},
			lacksEntries: false,
		},
		{
			rule: "raft.db lists segments that are missing",
			damage: func(t *testing.T, dir string) {
				require.NoError(t, os.RemoveAll(filepath.Join(dir, raftlog.SegmentsDir)))
				require.NoError(t, os.WriteFile(filepath.Join(dir, raftlog.SegmentsDir), nil, 0o600))
			},
			aside: []string{raftlog.File, raftlog.SegmentsDir},
		},
		{
			rule: "applied entries at the end are lost after a crash",
			damage: func(t *testing.T, dir string) {
				id, err := ReadIdentity(filepath.Join(dir, IdentityFile))
				require.NoError(t, err)
				h, err := raftlog.OpenHint(dir, id.LogID)
				require.NoError(t, err)
				require.NoError(t, errors.Join(h.Write(4), h.Close()))
			},
			lacksEntries: true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := testConfig(3)
			c.Nodes[0].LogStore = config.LogWAL
			dir := stoppedNode(t, "0", c)
			tt.damage(t, dir)

			ofStore, findings, err := CheckDisk(dir, "", StoreCheck{})
			require.NoError(t, err)
			isReported := !ofStore.OK || slices.ContainsFunc(findings, func(f Finding) bool { return !f.OK })
			if hasOnlyStraySegments := slices.Equal(tt.aside, []string{raftlog.SegmentsDir}); !hasOnlyStraySegments {
				assert.Equal(t, len(tt.aside) > 0 || tt.lacksEntries, isReported, "whether CheckDisk reports it")
			}

			found, err := Inspect(dir, "0", c, false, nil, StoreFacts{})
			require.NoError(t, err)
			var aside []string
			for _, a := range movedUntilAdmission(t, found) {
				aside = append(aside, a.File)
			}
			assert.Equal(t, tt.aside, aside)

			again, err := Inspect(dir, "0", c, false, nil, StoreFacts{})
			require.NoError(t, err)
			assert.Empty(t, again.Quarantined, "second inspection")
		})
	}
}

// The log can be in a separate directory, and its files remain there.
func TestRaftDir(t *testing.T) {
	t.Parallel()
	c := testConfig(3)
	dir := stoppedNode(t, "0", c)
	logDir := filepath.Join(t.TempDir(), "log")
	require.NoError(t, os.Mkdir(logDir, 0o700))
	c.Nodes[0].RaftDir = logDir

	t.Run("a log in the previous directory must be moved", func(t *testing.T) {
		_, err := Inspect(dir, "0", c, false, nil, StoreFacts{})
		require.ErrorContains(t, err, "move raft.db there")

		require.NoError(t, os.Rename(filepath.Join(dir, raftlog.File), filepath.Join(logDir, raftlog.File)))
		found, err := Inspect(dir, "0", c, false, nil, StoreFacts{})
		require.NoError(t, err)
		require.Empty(t, found.Quarantined, "after moving it")
	})

	t.Run("CheckDisk finds the log", func(t *testing.T) {
		s, err := OpenIdentity(dir, logDir, "0", c)
		require.NoError(t, err)
		require.NoError(t, s.Change(func(i *Identity) { i.RaftDir = logDir }))

		_, findings, err := CheckDisk(dir, "", StoreCheck{})
		require.NoError(t, err)
		i := slices.IndexFunc(findings, func(f Finding) bool { return f.File == filepath.Join(logDir, raftlog.File) })
		require.NotEqual(t, -1, i)
		assert.True(t, findings[i].OK)
		assert.Equal(t, logDir, LogDir(dir))
	})

	t.Run("the log of another node is quarantined in its directory", func(t *testing.T) {
		other := testConfig(3)
		other.Nodes[1].RaftDir = logDir

		// Its own log is in the previous directory, and this directory contains that of another node.
		found, err := Inspect(stoppedNode(t, "1", other), "1", other, false, nil, StoreFacts{})
		require.NoError(t, err)

		moved := movedUntilAdmission(t, found)
		require.Len(t, moved, 1)
		assert.Equal(t, raftlog.File, moved[0].File)
		assert.True(t, strings.HasPrefix(moved[0].To, logDir))
		assert.NoFileExists(t, filepath.Join(logDir, raftlog.File))
	})
}

// After a clean shutdown, Inspect does not read the whole log. Damage is then detected when the log
// is opened.
func TestDamageAfterCleanShutdown(t *testing.T) {
	c := testConfig(3)
	c.Nodes[0].LogStore = config.LogWAL
	dir := stoppedNode(t, "0", c)
	require.NoError(t, os.Remove(filepath.Join(dir, raftlog.File)))
	found, err := Inspect(dir, "0", c, true, nil, StoreFacts{})
	require.NoError(t, err)
	moved := movedUntilAdmission(t, found)
	require.Len(t, moved, 1, "its segments")
	assert.Equal(t, raftlog.SegmentsDir, moved[0].File, "its segments")
}

// If only a part of the log was moved to a new directory, Inspect reports this instead of treating
// the rest as damaged.
func TestPartlyMovedLogIsRejected(t *testing.T) {
	c := testConfig(3)
	c.Nodes[0].LogStore = config.LogWAL
	dir := stoppedNode(t, "0", c)
	to := t.TempDir()
	c.Nodes[0].RaftDir = to
	require.NoError(t, os.Rename(filepath.Join(dir, raftlog.File), filepath.Join(to, raftlog.File)))
	found, err := Inspect(dir, "0", c, false, nil, StoreFacts{})
	require.Error(t, err, "only raft.db was moved: %+v", found)
	require.NoError(t, os.Rename(filepath.Join(dir, raftlog.SegmentsDir), filepath.Join(to, raftlog.SegmentsDir)))
	found, err = Inspect(dir, "0", c, false, nil, StoreFacts{})
	require.NoError(t, err, "both were moved")
	assert.Empty(t, found.Quarantined, "both were moved")
}
