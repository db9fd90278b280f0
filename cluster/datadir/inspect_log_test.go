package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/raftlog"
	"github.com/eider-dns/eider/cluster/raftlog/segments"
)

func copyDir(t *testing.T, to, from string) {
	t.Helper()
	must(t, os.RemoveAll(to))
	must(t, os.CopyFS(to, os.DirFS(from)))
}

func flipBit(t *testing.T, path string, at int) {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	b[at] ^= 1
	must(t, os.WriteFile(path, b, 0o600))
}

// Inspect moves unusable segments to quarantine.
func TestInspectQuarantinesUnusableSegments(t *testing.T) {
	t.Parallel()
	files := func(dir string) []string { return segments.Files(filepath.Join(dir, raftlog.SegmentsDir)) }
	for _, tt := range []struct {
		rule  string
		do    func(t *testing.T, dir string)
		aside []string
		short bool // only detected by preflight
	}{
		{"valid segments remain", func(*testing.T, string) {}, nil, false},
		{
			"missing segments", func(t *testing.T, dir string) { must(t, os.RemoveAll(filepath.Join(dir, raftlog.SegmentsDir))) },
			[]string{raftlog.File},
			false,
		},
		{
			"empty directory", func(t *testing.T, dir string) { must(t, os.Remove(files(dir)[0])) },
			[]string{raftlog.File, raftlog.SegmentsDir},
			false,
		},
		{
			"flipped bit in a header", func(t *testing.T, dir string) { flipBit(t, files(dir)[0], 20) },
			[]string{raftlog.File, raftlog.SegmentsDir},
			false,
		},
		{
			"flipped bit in the last record", func(t *testing.T, dir string) { flipBit(t, files(dir)[0], 600) },
			[]string{raftlog.File, raftlog.SegmentsDir},
			false,
		},
		{
			"truncated segment", func(t *testing.T, dir string) { must(t, os.Truncate(files(dir)[0], 700)) },
			[]string{raftlog.File, raftlog.SegmentsDir},
			false,
		},
		{"segments without records, although the last shutdown left some", func(t *testing.T, dir string) {
			b, err := os.ReadFile(files(dir)[0])
			must(t, err)
			clear(b[512:])
			must(t, os.WriteFile(files(dir)[0], b, 0o600))
		}, []string{raftlog.File, raftlog.SegmentsDir}, false},
		{"segments of another node", func(t *testing.T, dir string) {
			c := testConfig(3)
			c.Nodes[0].LogStore = config.LogWAL
			copyDir(t, filepath.Join(dir, raftlog.SegmentsDir), filepath.Join(stoppedNode(t, "1", c), raftlog.SegmentsDir))
		}, []string{raftlog.File, raftlog.SegmentsDir}, false},
		{
			"missing raft.db", func(t *testing.T, dir string) { must(t, os.Remove(filepath.Join(dir, raftlog.File))) },
			[]string{raftlog.SegmentsDir},
			false,
		},
		{
			"damaged raft.db", func(t *testing.T, dir string) { must(t, os.Truncate(filepath.Join(dir, raftlog.File), 9000)) },
			[]string{raftlog.File, raftlog.SegmentsDir},
			false,
		},
		{"raft.db lists segments that are missing", func(t *testing.T, dir string) {
			must(t, os.RemoveAll(filepath.Join(dir, raftlog.SegmentsDir)))
			must(t, os.WriteFile(filepath.Join(dir, raftlog.SegmentsDir), nil, 0o600))
		}, []string{raftlog.File, raftlog.SegmentsDir}, false},
		{"applied entries at the end are lost after a crash", func(t *testing.T, dir string) {
			id, err := ReadIdentity(filepath.Join(dir, IdentityFile))
			must(t, err)
			h, err := raftlog.OpenHint(dir, id.LogID)
			must(t, err)
			must(t, errors.Join(h.Write(4), h.Close()))
		}, nil, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := testConfig(3)
			c.Nodes[0].LogStore = config.LogWAL
			dir := stoppedNode(t, "0", c)
			tt.do(t, dir)
			findings, err := CheckDisk(dir, "", Checkpoint{}, [16]byte{})
			must(t, err)
			bad := slices.ContainsFunc(findings, func(f Finding) bool { return !f.OK })
			if strays := slices.Equal(tt.aside, []string{raftlog.SegmentsDir}); bad != (len(tt.aside) > 0 || tt.short) && !strays {
				t.Errorf("CheckDisk returned %+v", findings)
			}
			found, err := Inspect(dir, "0", c, false, nil)
			must(t, err)
			var aside []string
			for _, a := range movedUntilAdmission(t, found) {
				aside = append(aside, a.File)
			}
			if !slices.Equal(aside, tt.aside) {
				t.Errorf("quarantined %v, want %v: %+v", aside, tt.aside, found.Aside)
			}
			if again, err := Inspect(dir, "0", c, false, nil); err != nil || len(again.Aside) > 0 {
				t.Errorf("second inspection: %+v, %v", again, err)
			}
		})
	}
}

// The log can be in a separate directory, and its files remain there.
func TestRaftDir(t *testing.T) {
	t.Parallel()
	c := testConfig(3)
	dir := stoppedNode(t, "0", c)
	logDir := filepath.Join(t.TempDir(), "log")
	must(t, os.Mkdir(logDir, 0o700))
	c.Nodes[0].RaftDir = logDir
	if _, err := Inspect(dir, "0", c, false, nil); err == nil || !strings.Contains(err.Error(), "move raft.db there") {
		t.Fatalf("log in the previous directory: %v", err)
	}
	must(t, os.Rename(filepath.Join(dir, raftlog.File), filepath.Join(logDir, raftlog.File)))
	if found, err := Inspect(dir, "0", c, false, nil); err != nil || len(found.Aside) > 0 {
		t.Fatalf("after moving it: %+v, %v", found, err)
	}
	s, err := OpenIdentity(dir, logDir, "0", c)
	must(t, err)
	must(t, s.Change(func(i *Identity) { i.RaftDir = logDir }))
	findings, err := CheckDisk(dir, "", Checkpoint{}, [16]byte{})
	must(t, err)
	i := slices.IndexFunc(findings, func(f Finding) bool { return f.File == filepath.Join(logDir, raftlog.File) })
	if i < 0 || !findings[i].OK {
		t.Errorf("CheckDisk did not find the log: %+v", findings)
	}
	if got := LogDir(dir); got != logDir {
		t.Errorf("LogDir returned %s, want %s", got, logDir)
	}
	other := testConfig(3)
	other.Nodes[1].RaftDir = logDir
	// Its own log is in the previous directory, and this directory contains that of another node.
	found, err := Inspect(stoppedNode(t, "1", other), "1", other, false, nil)
	must(t, err)
	if moved := movedUntilAdmission(t, found); len(moved) != 1 || moved[0].File != raftlog.File || !strings.HasPrefix(moved[0].To, logDir) {
		t.Errorf("log of another node: %+v", moved)
	}
	if _, err := os.Lstat(filepath.Join(logDir, raftlog.File)); err == nil {
		t.Error("the log was not moved")
	}
}

// After a clean shutdown, Inspect does not read the whole log. Damage is then detected when the log
// is opened.
func TestDamageAfterCleanShutdown(t *testing.T) {
	c := testConfig(3)
	c.Nodes[0].LogStore = config.LogWAL
	dir := stoppedNode(t, "0", c)
	must(t, os.Remove(filepath.Join(dir, raftlog.File)))
	found, err := Inspect(dir, "0", c, true, nil)
	must(t, err)
	if moved := movedUntilAdmission(t, found); len(moved) != 1 || moved[0].File != raftlog.SegmentsDir {
		t.Errorf("its segments: %+v", moved)
	}
}

// If only a part of the log was moved to a new directory, Inspect reports this instead of treating
// the rest as damaged.
func TestPartlyMovedLogIsRejected(t *testing.T) {
	c := testConfig(3)
	c.Nodes[0].LogStore = config.LogWAL
	dir := stoppedNode(t, "0", c)
	to := t.TempDir()
	c.Nodes[0].RaftDir = to
	must(t, os.Rename(filepath.Join(dir, raftlog.File), filepath.Join(to, raftlog.File)))
	if found, err := Inspect(dir, "0", c, false, nil); err == nil {
		t.Fatalf("only raft.db was moved: %+v", found)
	}
	must(t, os.Rename(filepath.Join(dir, raftlog.SegmentsDir), filepath.Join(to, raftlog.SegmentsDir)))
	if found, err := Inspect(dir, "0", c, false, nil); err != nil || len(found.Aside) > 0 {
		t.Errorf("both were moved: %+v, %v", found, err)
	}
}
