package store_test

import (
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// During a rolling upgrade, nodes may go back, and a new leader sends snapshots to old nodes. Files
// therefore keep the format of the first release until a new feature is used.
func TestFileHasOldestSufficientFormat(t *testing.T) {
	s := storetest.NewAt(t, record.Level1)
	step := func(rule string, want byte, c record.Change) {
		t.Helper()
		if res := s.Apply(c)[0]; res.Status != record.OK {
			t.Fatalf("%s: the change returned %+v, want OK", rule, res)
		}
		if err := s.Checkpoint(store.LogPosition{}); err != nil {
			t.Fatal(err)
		}
		if got := formatOf(t, s.Store); got != want {
			t.Errorf("%s: the file has format %d, want %d", rule, got, want)
		}
	}
	step("a zone", 1, record.Change{Ops: []record.Op{newZone(t, record.OpZoneCreate, "z.test.", 5)}})
	step("a record", 1, record.Change{Ops: addTo(t, 1)})
	step("a record with its author", 2, record.Change{By: "ann", Ops: addTo(t, 2)})
	step("a record without, later", 2, record.Change{Ops: addTo(t, 3)})

	path := filepath.Join(t.TempDir(), "copy")
	snapshotTo(t, s.Store, path)
	again := storetest.Reopen(t, path)
	defer again.Close()
	if err := again.Checkpoint(store.LogPosition{Index: again.Applied() + 1, Term: 1}); err != nil {
		t.Fatal(err)
	}
	if got := formatOf(t, again); got != 2 {
		t.Errorf("after a restart the file has format %d, want 2", got)
	}
	other := storetest.NewAt(t, record.Level1)
	path = filepath.Join(t.TempDir(), "sent")
	snapshotTo(t, again, path)
	if err := other.Replace(path); err != nil {
		t.Fatal(err)
	}
	if err := other.Checkpoint(store.LogPosition{Index: other.Applied() + 1, Term: 1}); err != nil {
		t.Fatal(err)
	}
	if got := formatOf(t, other.Store); got != 2 {
		t.Errorf("after a snapshot from another node the file has format %d, want 2", got)
	}
}
