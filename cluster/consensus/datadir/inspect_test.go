package datadir

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// openLog opens the log of a stopped node. kind is the storage of new entries.
func openLog(t *testing.T, dir, kind string) *raftlog.Store {
	t.Helper()
	st, err := raftlog.Open(t.Context(),
		raftlog.Options{Dir: dir, Kind: kind, KeepEntries: 10_000, StallAfter: time.Hour, Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	return st
}

// entries returns entries without changes, with the given range of indexes.
func entries(t *testing.T, from, to uint64) (list []*raft.Log) {
	t.Helper()
	data, err := (&record.Entry{Level: 1}).AppendBinary(nil)
	require.NoError(t, err)
	for i := from; i <= to; i++ {
		list = append(list, &raft.Log{Index: i, Term: 1, Data: data})
	}
	return list
}

// stoppedNode creates the files of a node that was started twice and then stopped.
func stoppedNode(t *testing.T, id string, c *config.Config) (dir string) {
	t.Helper()
	dir = t.TempDir()
	s, err := OpenIdentity(dir, dir, id, c)
	require.NoError(t, err)

	logs := openLog(t, dir, c.Nodes[0].LogStore)
	logID := NewToken()
	boot := NewToken()
	next := NewToken()
	require.NoError(t, logs.SetID(logID))
	require.NoError(t, logs.Mark(boot, Token{}))
	require.NoError(t, logs.Mark(next, boot))
	require.NoError(t, logs.SetUint64([]byte(raftlog.KeyCurrentTerm), 1))
	require.NoError(t, logs.StoreLogs(entries(t, 1, 3)))
	require.NoError(t, logs.Close())

	require.NoError(t, s.Change(func(i *Identity) {
		i.LogID = logID
		i.StartMark = boot
		i.Admitted = true
	}))

	h, err := raftlog.OpenHint(dir, logID)
	require.NoError(t, err)
	require.NoError(t, h.Write(3))
	require.NoError(t, h.Close())
	return dir
}

func testConfig(n int) *config.Config {
	c := config.Default()
	c.Nodes = nil
	for i := range n {
		c.Nodes = append(c.Nodes, config.Node{ID: fmt.Sprint(i), RaftLoc: fmt.Sprintf("127.0.0.1:%d", 1000+i), Voter: true})
	}
	return c
}

// movedUntilAdmission returns the files that a start moves at once, or after a leader has admitted the node.
func movedUntilAdmission(t *testing.T, found *Inspection) []clusterinfo.Quarantined {
	t.Helper()
	if found.Held() == nil {
		return found.Quarantined
	}
	later, err := found.LeaveBehind(slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return append(found.Quarantined, later...)
}

func TestInspectQuarantinesUnusableFiles(t *testing.T) {
	t.Parallel()
	flip := func(name string, at int) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			b, err := os.ReadFile(filepath.Join(dir, name))
			require.NoError(t, err)
			if at < 0 {
				at = bytes.Index(b, []byte(`"incarnation": "`)) + 17
			}
			b[at] ^= 1
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
		}
	}

	replace := func(name string) func(t *testing.T, dir string) { // with the file of another node
		return func(t *testing.T, dir string) {
			b, err := os.ReadFile(filepath.Join(stoppedNode(t, "1", testConfig(3)), name))
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
		}
	}

	tests := []struct {
		rule   string
		damage func(t *testing.T, dir string)
		aside  []string
	}{
		{rule: "valid files remain", damage: func(*testing.T, string) {}},
		{
			rule: "empty directory",
			damage: func(t *testing.T, dir string) {
				for _, name := range []string{IdentityFile, raftlog.File, raftlog.HintFile} {
					require.NoError(t, os.Remove(filepath.Join(dir, name)))
				}
			},
		},
		{
			rule: "log with damaged pages",
			damage: func(t *testing.T, dir string) {
				b, err := os.ReadFile(filepath.Join(dir, raftlog.File))
				require.NoError(t, err)
				clear(b[2*os.Getpagesize():]) // everything except the meta pages
				require.NoError(t, os.WriteFile(filepath.Join(dir, raftlog.File), b, 0o600))
			},
			aside: []string{raftlog.File},
		},
		{
			rule:   "log with one damaged meta page, which may lack a vote",
			damage: flip(raftlog.File, 16),
			aside:  []string{raftlog.File},
		},
		{rule: "log of another node", damage: replace(raftlog.File), aside: []string{raftlog.File}},
		{
			rule: "log that is a directory",
			damage: func(t *testing.T, dir string) {
				require.NoError(t, os.Remove(filepath.Join(dir, raftlog.File)))
				require.NoError(t, os.Mkdir(filepath.Join(dir, raftlog.File), 0o700))
			},
			aside: []string{raftlog.File},
		},
		{
			rule:   "missing log",
			damage: func(t *testing.T, dir string) { require.NoError(t, os.Remove(filepath.Join(dir, raftlog.File))) },
		},
		{rule: "identity that is not valid JSON", damage: flip(IdentityFile, 0), aside: []string{IdentityFile, raftlog.File}},
		{rule: "identity with a changed digit", damage: flip(IdentityFile, -1), aside: []string{IdentityFile, raftlog.File}},
		{rule: "identity of another node", damage: replace(IdentityFile), aside: []string{IdentityFile, raftlog.File}},
		{
			rule: "identity of another cluster",
			damage: func(t *testing.T, dir string) {
				b, err := os.ReadFile(filepath.Join(stoppedNode(t, "0", testConfig(5)), IdentityFile))
				require.NoError(t, err)
				require.NoError(t, os.WriteFile(filepath.Join(dir, IdentityFile), b, 0o600))
			},
			aside: []string{IdentityFile, raftlog.File},
		},
		{
			rule:   "log without an identity",
			damage: func(t *testing.T, dir string) { require.NoError(t, os.Remove(filepath.Join(dir, IdentityFile))) },
			aside:  []string{raftlog.File},
		},
		{rule: "commit hint with a wrong checksum", damage: flip(raftlog.HintFile, 7), aside: []string{raftlog.HintFile}},
		{rule: "commit hint of another log", damage: replace(raftlog.HintFile), aside: []string{raftlog.HintFile}},
		{
			rule: "log restored from an older copy",
			damage: func(t *testing.T, dir string) {
				s := &IdentityStore{Path: filepath.Join(dir, IdentityFile)}
				var err error
				s.id, err = ReadIdentity(s.Path)
				require.NoError(t, err)
				require.NoError(t, s.Change(func(i *Identity) { i.StartMark = NewToken() }))
			},
			aside: []string{IdentityFile, raftlog.File},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			c := testConfig(3)
			dir := stoppedNode(t, "0", c)
			tt.damage(t, dir)

			found, err := Inspect(dir, "0", c, false, nil, StoreFacts{})
			require.NoError(t, err)

			var aside []string
			for _, a := range movedUntilAdmission(t, found) {
				aside = append(aside, a.File)
				_, err := os.Stat(a.To)
				assert.NoError(t, err)
				assert.Contains(t, a.To, filepath.Join(dir, QuarantineDir))
				_, err = os.Stat(filepath.Join(dir, a.File))
				assert.ErrorIs(t, err, os.ErrNotExist)
			}
			assert.Equal(t, tt.aside, aside)
			assert.NotZero(t, found.Cluster, "the cluster of the state")

			again, err := Inspect(dir, "0", c, false, nil, StoreFacts{})
			require.NoError(t, err)
			assert.Empty(t, again.Quarantined, "second inspection")
		})
	}
}

// If all files belong to another node, the directory was probably specified by mistake. For the
// only node of a cluster, no other node could replace the files. In both cases, they remain in
// place.
func TestInspectKeepsForeignDirectoriesAndSingleNodes(t *testing.T) {
	_, err := Inspect(stoppedNode(t, "0", testConfig(3)), "1", testConfig(3), false, nil, StoreFacts{})
	assert.ErrorIs(t, err, ErrForeign, "directory of another node")
	other := testConfig(3)
	other.Cluster = "another"
	_, err = Inspect(stoppedNode(t, "0", testConfig(3)), "0", other, false, nil, StoreFacts{})
	assert.ErrorIs(t, err, ErrForeign, "directory of another cluster")
	for _, name := range []string{raftlog.File, IdentityFile} {
		dir := stoppedNode(t, "0", testConfig(1))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("nonsense"), 0o600))
		_, err := Inspect(dir, "0", testConfig(1), false, nil, StoreFacts{})
		assert.ErrorIs(t, err, ErrDamaged, "single node with a damaged %s", name)
		assert.ErrorContains(t, err, "only node of its cluster", "single node with a damaged %s", name)
		_, err = os.Stat(filepath.Join(dir, name))
		assert.NoError(t, err)
	}
}

// Errors that do not depend on the content of a file must not move it to quarantine.
func TestExplainReadError(t *testing.T) {
	opening := func(err error) error {
		return fmt.Errorf("%w: read: %w",
			boltfile.ErrDamaged, &os.PathError{Op: "open", Path: filepath.Join(t.TempDir(), raftlog.File), Err: err})
	}

	tests := []struct {
		rule string
		err  error
		want bool
	}{
		{rule: "file of another user", err: opening(syscall.EACCES), want: true},
		{rule: "too many open files", err: opening(syscall.EMFILE), want: true},
		{rule: "too many open files in the system", err: opening(syscall.ENFILE), want: true},
		{rule: "out of memory", err: opening(syscall.ENOMEM), want: true},
		{rule: "read error of the disk", err: opening(syscall.EIO), want: false},
		{rule: "missing file", err: opening(syscall.ENOENT), want: false},
		{rule: "privileged port", err: fmt.Errorf("listen: %w", os.NewSyscallError("bind", syscall.EACCES)), want: false},
		{rule: "no error", err: nil, want: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			got := ExplainReadError(tt.err)

			if tt.want {
				assert.ErrorIs(t, got, tt.err)
			} else {
				assert.NoError(t, got)
			}
		})
	}
}
