package store_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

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
		require.NoError(t, err)
		entries = append(entries, store.Entry{Index: uint64(len(entries) + 1), Term: 1, Changes: [][]byte{change}})
	}

	for _, zone := range []string{"a.test.", "b.test."} {
		add(newZone(t, record.OpZoneCreate, zone, 1))
		for i := range hosts {
			add(storetest.Add(t, fmt.Sprintf("h%d.%s 60 A 192.0.2.1", i, zone))...)
		}
	}

	tests := []struct {
		name      string
		batchSize int
		isHeld    bool
	}{
		{name: "two zones in one batch", batchSize: len(entries), isHeld: false},
		{name: "a zone in each batch", batchSize: hosts + 1, isHeld: false},
		{name: "batches that overlap the builds", batchSize: hosts * 2 / 3, isHeld: false},
		{name: "no goroutine ever starts", batchSize: 20, isHeld: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s, err := store.Open(filepath.Join(t.TempDir(), "store.db"), store.Options{NoSync: true})
			require.NoError(t, err)
			defer s.Close()

			if tt.isHeld {
				store.HoldIndexes(s)
			}
			require.NoError(t, s.Load(t.Context()))

			for batch := range slices.Chunk(entries, tt.batchSize) {
				for _, results := range s.Apply(batch) {
					require.Equal(t, record.OK, results[0].Status, results[0].Reason)
				}
				require.NoError(t, store.CheckIndex(s.View()))
			}
		})
	}
}
