package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/store/boltfile"
	"github.com/eider-dns/eider/store/record"
)

// openLog opens the log of a stopped node. kind is the storage of new entries.
func openLog(t *testing.T, dir, kind string) *raftlog.Store {
	t.Helper()
	l, err := raftlog.Open(t.Context(),
		raftlog.Options{Dir: dir, Kind: kind, KeepEntries: 10_000, StallAfter: time.Hour, Log: slog.New(slog.DiscardHandler)})
	must(t, err)
	return l
}

// entries returns entries without changes, with the given range of indexes.
func entries(t *testing.T, from, to uint64) (list []*raft.Log) {
	t.Helper()
	data, err := (&record.Entry{Level: 1}).AppendBinary(nil)
	must(t, err)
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
	must(t, err)
	logs := openLog(t, dir, c.Nodes[0].LogStore)
	logID := NewToken()
	boot := NewToken()
	next := NewToken()
	must(t, logs.SetID(logID))
	must(t, logs.Mark(boot, Token{}))
	must(t, logs.Mark(next, boot))
	must(t, logs.SetUint64([]byte(raftlog.KeyCurrentTerm), 1))
	must(t, logs.StoreLogs(entries(t, 1, 3)))
	must(t, logs.Close())
	must(t, s.Change(func(i *Identity) { i.LogID, i.StartMark, i.Admitted = logID, boot, true }))
	h, err := raftlog.OpenHint(dir, logID)
	must(t, err)
	must(t, h.Write(3))
	must(t, h.Close())
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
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
func movedUntilAdmission(t *testing.T, found *Inspection) []Aside {
	t.Helper()
	if found.Held() == nil {
		return found.Aside
	}
	later, err := found.LeaveBehind(slog.New(slog.DiscardHandler))
	must(t, err)
	return append(found.Aside, later...)
}

func TestInspectQuarantinesUnusableFiles(t *testing.T) {
	t.Parallel()
	flip := func(name string, at int) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			b, err := os.ReadFile(filepath.Join(dir, name))
			must(t, err)
			if at < 0 {
				at = bytes.Index(b, []byte(`"incarnation": "`)) + 17
			}
			b[at] ^= 1
			must(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
		}
	}
	replace := func(name string) func(t *testing.T, dir string) { // with the file of another node
		return func(t *testing.T, dir string) {
			b, err := os.ReadFile(filepath.Join(stoppedNode(t, "1", testConfig(3)), name))
			must(t, err)
			must(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
		}
	}
	for _, tt := range []struct {
		rule  string
		do    func(t *testing.T, dir string)
		aside []string
		known bool // whether the cluster of the state is known
	}{
		{"valid files remain", func(*testing.T, string) {}, nil, true},
		{"empty directory", func(t *testing.T, dir string) {
			for _, name := range []string{IdentityFile, raftlog.File, raftlog.HintFile} {
				must(t, os.Remove(filepath.Join(dir, name)))
			}
		}, nil, true},
		{"log with damaged pages", func(t *testing.T, dir string) {
			b, err := os.ReadFile(filepath.Join(dir, raftlog.File))
			must(t, err)
			clear(b[2*os.Getpagesize():]) // everything except the meta pages
			must(t, os.WriteFile(filepath.Join(dir, raftlog.File), b, 0o600))
		}, []string{raftlog.File}, true},
		{"log with one damaged meta page, which may lack a vote", flip(raftlog.File, 16), []string{raftlog.File}, true},
		{"log of another node", replace(raftlog.File), []string{raftlog.File}, true},
		{"log that is a directory", func(t *testing.T, dir string) {
			must(t, os.Remove(filepath.Join(dir, raftlog.File)))
			must(t, os.Mkdir(filepath.Join(dir, raftlog.File), 0o700))
		}, []string{raftlog.File}, true},
		{
			"missing log",
			func(t *testing.T, dir string) { must(t, os.Remove(filepath.Join(dir, raftlog.File))) }, nil, true,
		},
		{"identity that is not valid JSON", flip(IdentityFile, 0), []string{IdentityFile, raftlog.File}, true},
		{"identity with a changed digit", flip(IdentityFile, -1), []string{IdentityFile, raftlog.File}, true},
		{"identity of another node", replace(IdentityFile), []string{IdentityFile, raftlog.File}, true},
		{"identity of another cluster", func(t *testing.T, dir string) {
			b, err := os.ReadFile(filepath.Join(stoppedNode(t, "0", testConfig(5)), IdentityFile))
			must(t, err)
			must(t, os.WriteFile(filepath.Join(dir, IdentityFile), b, 0o600))
		}, []string{IdentityFile, raftlog.File}, true},
		{
			"log without an identity", func(t *testing.T, dir string) { must(t, os.Remove(filepath.Join(dir, IdentityFile))) },
			[]string{raftlog.File},
			true,
		},
		{"commit hint with a wrong checksum", flip(raftlog.HintFile, 7), []string{raftlog.HintFile}, true},
		{"commit hint of another log", replace(raftlog.HintFile), []string{raftlog.HintFile}, true},
		{"log restored from an older copy", func(t *testing.T, dir string) {
			s := &IdentityStore{Path: filepath.Join(dir, IdentityFile)}
			var err error
			s.id, err = ReadIdentity(s.Path)
			must(t, err)
			must(t, s.Change(func(i *Identity) { i.StartMark = NewToken() }))
		}, []string{IdentityFile, raftlog.File}, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := testConfig(3)
			dir := stoppedNode(t, "0", c)
			tt.do(t, dir)
			found, err := Inspect(dir, "0", c, false, nil)
			if err != nil {
				t.Fatal(err)
			}
			var aside []string
			for _, a := range movedUntilAdmission(t, found) {
				aside = append(aside, a.File)
				if _, err := os.Stat(a.To); err != nil || !strings.HasPrefix(a.To, filepath.Join(dir, QuarantineDir)) {
					t.Errorf("%s is not at %s: %v", a.File, a.To, err)
				}
				if _, err := os.Stat(filepath.Join(dir, a.File)); err == nil {
					t.Errorf("%s was not moved", a.File)
				}
			}
			if !slices.Equal(aside, tt.aside) {
				t.Errorf("quarantined %v, want %v: %+v", aside, tt.aside, found.Aside)
			}
			if tt.known != (found.Cluster != Token{}) && tt.rule != "empty directory" {
				t.Errorf("cluster %x", found.Cluster)
			}
			if again, err := Inspect(dir, "0", c, false, nil); err != nil || len(again.Aside) > 0 {
				t.Errorf("second inspection: %+v, %v", again, err)
			}
		})
	}
}

// If all files belong to another node, the directory was probably specified by mistake. For the
// only node of a cluster, no other node could replace the files. In both cases, they remain in
// place.
func TestInspectKeepsForeignDirectoriesAndSingleNodes(t *testing.T) {
	if _, err := Inspect(stoppedNode(t, "0", testConfig(3)), "1", testConfig(3), false, nil); !errors.Is(err, ErrForeign) {
		t.Errorf("directory of another node: %v", err)
	}
	other := testConfig(3)
	other.Cluster = "another"
	if _, err := Inspect(stoppedNode(t, "0", testConfig(3)), "0", other, false, nil); !errors.Is(err, ErrForeign) {
		t.Errorf("directory of another cluster: %v", err)
	}
	for _, name := range []string{raftlog.File, IdentityFile} {
		dir := stoppedNode(t, "0", testConfig(1))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte("nonsense"), 0o600))
		_, err := Inspect(dir, "0", testConfig(1), false, nil)
		if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "only node of its cluster") {
			t.Errorf("single node with a damaged %s: %v", name, err)
		}
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}
}

// Errors that do not depend on the content of a file must not move it to quarantine.
func TestExplainReadError(t *testing.T) {
	opening := func(err error) error {
		return fmt.Errorf("%w: read: %w",
			boltfile.ErrDamaged, &os.PathError{Op: "open", Path: filepath.Join(t.TempDir(), raftlog.File), Err: err})
	}
	for _, tt := range []struct {
		rule string
		err  error
		want bool
	}{
		{"file of another user", opening(syscall.EACCES), true},
		{"too many open files", opening(syscall.EMFILE), true},
		{"too many open files in the system", opening(syscall.ENFILE), true},
		{"out of memory", opening(syscall.ENOMEM), true},
		{"read error of the disk", opening(syscall.EIO), false},
		{"missing file", opening(syscall.ENOENT), false},
		{"privileged port", fmt.Errorf("listen: %w", os.NewSyscallError("bind", syscall.EACCES)), false},
		{"no error", nil, false},
	} {
		if got := ExplainReadError(tt.err); (got != nil) != tt.want || (tt.want && !errors.Is(got, tt.err)) {
			t.Errorf("%s: ExplainReadError = %v, want an explanation that wraps the error: %t", tt.rule, got, tt.want)
		}
	}
}
