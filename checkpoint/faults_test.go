package checkpoint

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/disk/disktest"
	"github.com/eider-dns/eider/store/storetest"
)

// If any call to the disk fails while a checkpoint is transferred to another node and installed,
// the operation returns an error. The receiving node then has either its previous state or the new
// one, and the next attempt succeeds.
func TestDiskErrorsDuringInstall(t *testing.T) {
	t.Parallel()
	d := new(disktest.Disk)
	onDisk := func() *testFSM {
		path := filepath.Join(t.TempDir(), "store.db")
		st, err := store.Open(path, store.Options{NoSync: true, Disk: d})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { st.Close() })
		if err := st.Load(t.Context()); err != nil {
			t.Fatal(err)
		}
		f, err := New(st, Options{Dir: filepath.Dir(path), FoldAge: time.Hour, Disk: d})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := f.Close(); err != nil {
				t.Errorf("close: %v", err)
			}
		})
		return &testFSM{f, &storetest.Store{Store: st, Path: path}, filepath.Dir(path)}
	}
	from := onDisk()
	from.fill(t)
	takeSnapshot(t, from, 3)
	for n, failed := 1, "some"; failed != ""; n++ {
		to := onDisk()
		before := digest(to.store.Store)
		d.Arm(n, false)
		err := send(from, to)
		failed = d.Disarm()
		if (err != nil && !strings.Contains(err.Error(), disktest.ErrFault.Error())) || (err != nil && failed == "") {
			t.Errorf("call %d, %s: got %v", n, failed, err)
		}
		want := before
		applied := uint64(0)
		if to.Applied() != 0 {
			want = digest(from.store.Store)
			applied = 3
		}
		if digest(to.store.Store) != want || to.Applied() != applied || (err == nil && applied == 0) {
			t.Errorf("call %d, %s: neither the old nor the new state: applied %d, %v", n, failed, to.Applied(), err)
		}
		err = send(from, to)
		if err != nil || to.Applied() != 3 || to.Durable() != 3 || digest(to.store.Store) != digest(from.store.Store) {
			t.Errorf("call %d, %s: next attempt: applied %d, durable %d: %v", n, failed, to.Applied(), to.Durable(), err)
		}
		if name, ok := strings.CutPrefix(failed, "remove "); ok { // removed at the next start
			_ = os.Remove(name)
		}
		for _, m := range []*testFSM{from, to} {
			if left, _ := filepath.Glob(filepath.Join(m.dir, "*")); len(left) != 1 {
				t.Errorf("call %d, %s: leftover files: %v", n, failed, left)
			}
		}
	}
}

// send transfers a checkpoint to another node like Raft.
func send(from, to *testFSM) (err error) {
	meta, body, err := from.Snapshots().Open(ownID)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, body.Close()) }()
	sink, err := to.Snapshots().Create(1, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	if _, err := io.Copy(sink, body); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	_, received, err := to.Snapshots().Open(sink.ID())
	if err != nil {
		return err
	}
	return errors.Join(to.Restore(received), received.Close())
}
