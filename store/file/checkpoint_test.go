package file

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/store/disk/disktest"
	"github.com/eider-dns/eider/store/tree"
)

// testFile is a map that a test writes and checkpoints. Its keys belong to no content.
type testFile struct {
	*File
	tree.Tree
	index uint64
}

func openTestFile(t *testing.T, o Options) *testFile {
	t.Helper()
	o.Check = func(_, _ []byte) error { return nil }
	o.InUse = func(*tree.Node) map[uint32]bool { return nil }
	f, err := Open(filepath.Join(t.TempDir(), "store.db"), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
	m, _, err := f.Load(t.Context(), func(_, _ []byte) {})
	if err != nil {
		t.Fatal(err)
	}
	return &testFile{File: f, Tree: m}
}

// state returns the current map at the next index.
func (c *testFile) state() State {
	c.index++
	return State{Root: c.Freeze(), Entries: c.Entries, At: Meta{Index: c.index}}
}

func (c *testFile) checkpoint() error {
	_, err := c.Fold(c.state())
	return err
}

func (c *testFile) checkContent(t *testing.T, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	_, _, err := c.read(t.Context(), c.db.Load(), func(key, val []byte) { got[string(key)] = string(val) })
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("the file holds %v, %v, want %v", got, err, want)
	}
}

// A commit whose last sync fails may reach the file anyway. The next checkpoint must detect this, since
// it only knows the earlier state: a key that the failed commit added, and that was deleted later,
// would remain forever.
func TestCheckpointDetectsFailedCommitThatReachedDisk(t *testing.T) {
	c := openTestFile(t, Options{})
	if err := c.checkpoint(); err != nil {
		t.Fatal(err)
	}
	checkpointed, sum, durable := c.checkpointed, c.sum, c.durable.Load()
	c.Put([]byte("S1"), []byte("gone soon"))
	if err := c.checkpoint(); err != nil {
		t.Fatal(err)
	}
	c.checkpointed, c.sum = checkpointed, sum // as if it had failed
	c.durable.Store(durable)
	c.Delete([]byte("S1"))
	c.Put([]byte("S2"), []byte("stays"))
	if err := c.checkpoint(); !errors.Is(err, ErrDamaged) {
		t.Fatalf("next fold: got %v, want ErrDamaged", err)
	}
	if err := c.Rewrite(c.state(), func(string) {}); err != nil {
		t.Fatal(err)
	}
	if err := c.checkpoint(); err != nil {
		t.Errorf("fold after the rewrite: %v", err)
	}
	c.checkContent(t, map[string]string{"S2": "stays"})
}

// The content of a replacement file, rewritten or received from another node, is only durable once
// the rename is.
func TestReplacementIsDurableAfterDirectorySync(t *testing.T) {
	sent := openTestFile(t, Options{})
	sent.index = 100
	sent.Put([]byte("S"), []byte("sent"))
	if err := sent.checkpoint(); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		rule string
		do   func(t *testing.T, c *testFile) error
		want uint64
	}{
		{"rewritten", func(_ *testing.T, c *testFile) error { return c.Rewrite(c.state(), func(string) {}) }, 2},
		{"sent", func(t *testing.T, c *testFile) error {
			copied, err := sent.Snapshot()
			if err != nil {
				t.Fatal(err)
			}
			defer copied.Close()
			received := c.path + "-received"
			if err := os.Link(copied.Name(), received); err != nil {
				t.Fatal(err)
			}
			if _, _, err := c.Replace(received, func(_, _ []byte) {}); err != nil {
				return err
			}
			return c.SyncName()
		}, 101},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			for n := 1; ; n++ { // until the sync of the directory fails
				d := new(disktest.Disk)
				c := openTestFile(t, Options{Disk: d})
				if err := c.checkpoint(); err != nil {
					t.Fatal(err)
				}
				d.Arm(n, false)
				err := tt.do(t, c)
				if d.Disarm() == "" {
					t.Fatalf("none of %d calls left a file without a durable name", n-1)
				}
				if c.unsyncedRename == nil {
					continue
				}
				if got := c.Durable().Index; err == nil || got != 1 {
					t.Errorf("error %v, durable index %d; want an error and index 1", err, got)
				}
				if err := c.SyncName(); err != nil || c.Durable().Index != tt.want {
					t.Errorf("index %d is durable in the end, want %d: %v", c.Durable().Index, tt.want, err)
				}
				return
			}
		})
	}
}
