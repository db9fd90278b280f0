package store_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A node that catches up applies many entries in one batch. The goroutine of an index cannot start
// its build during that time.
func TestApplyNeverWaitsForAnIndexThatHasNotStarted(t *testing.T) {
	storetest.LowerThresholds(t)
	const hosts = 600
	var entries []store.Entry
	add := func(ops ...record.Op) {
		change, err := (&record.Change{Ops: ops}).AppendProposal(nil)
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, store.Entry{Index: uint64(len(entries) + 1), Term: 1, Changes: [][]byte{change}})
	}
	for _, zone := range []string{"a.test.", "b.test."} {
		add(newZone(t, record.OpZoneCreate, zone, 1))
		for i := range hosts {
			add(storetest.Add(t, fmt.Sprintf("h%d.%s 60 A 192.0.2.1", i, zone))...)
		}
	}
	for _, row := range []struct {
		name   string
		batch  int
		isHeld bool
	}{
		{"two zones in one batch", len(entries), false},
		{"a zone in each batch", hosts + 1, false},
		{"batches that overlap the builds", hosts * 2 / 3, false},
		{"no goroutine ever starts", 20, true},
	} {
		t.Run(row.name, func(t *testing.T) {
			s, err := store.Open(filepath.Join(t.TempDir(), "store.db"), store.Options{NoSync: true})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if row.isHeld {
				store.HoldIndexes(s)
			}
			if err := s.Load(t.Context()); err != nil {
				t.Fatal(err)
			}
			for batch := range slices.Chunk(entries, row.batch) {
				for _, results := range s.Apply(batch) {
					if results[0].Status != record.OK {
						t.Fatalf("the change returned %+v, want OK", results[0])
					}
				}
				if err := store.CheckIndex(s.View()); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}
