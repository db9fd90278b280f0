package apply_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func chainEntries(t *testing.T, n int) []store.Entry {
	t.Helper()
	entries := make([]store.Entry, n)
	for i := range entries {
		ops := []record.Op{{Kind: record.OpZoneCreate, Name: record.MustName(fmt.Sprintf("z%d.test.", i/2))}}
		b, err := (&record.Change{ID: record.RequestID{byte(i / 3), byte(i / 3 >> 8), 1}, Ops: ops}).AppendBinary(nil)
		require.NoError(t, err)
		entries[i] = store.Entry{Index: uint64(2*i + 2), Term: 1, Time: int64(i), Level: record.LatestLevel(), Changes: [][]byte{b, b}}
	}

	return entries
}

func chainOf(s *store.Store) string {
	c := s.Current().Chain
	b, _ := c.AppendBinary(nil)
	return string(b)
}

// The hash chain only depends on the entries, not on batches, checkpoints, restarts and snapshots.
func TestChainDependsOnEntries(t *testing.T) {
	entries := chainEntries(t, 600)
	oneByOne := storetest.NewAt(t, record.Level1) // without entries, like the other store
	for i := range entries {
		oneByOne.Store.Apply(entries[i : i+1])
	}

	path := filepath.Join(t.TempDir(), "other.db")
	batched := storetest.Reopen(t, path)
	for i := 0; i < len(entries); i += 7 {
		batched.Apply(entries[max(i-3, 0):min(i+7, len(entries))]) // some of them again
		if i%70 != 0 {
			continue
		}

		batched.Advance(batched.Applied()+1, 1)
		require.NoError(t, batched.Checkpoint(store.LogPosition{}))
		if i%140 == 0 {
			require.NoError(t, batched.Close())
			batched = storetest.Reopen(t, path)
			continue
		}

		installed := storetest.New(t)
		copied := filepath.Join(t.TempDir(), "copy")
		snapshotTo(t, batched, copied)
		require.NoError(t, installed.Replace(copied))
		require.Equal(t, chainOf(batched), chainOf(installed.Store), "an installed snapshot has another chain")
	}
	defer batched.Close()

	assert.Equal(t, chainOf(oneByOne.Store), chainOf(batched), "the same entries lead to two chains")
	assert.Equal(t, digest(oneByOne.Store), digest(batched), "the same entries lead to two states")
}

func TestChainShowsTheFirstDifferentEntry(t *testing.T) {
	original := storetest.New(t)
	original.Store.Apply(chainEntries(t, 3))

	entries := chainEntries(t, 3)
	entries[2].Changes = entries[2].Changes[:1]
	diverged := storetest.New(t)
	diverged.Store.Apply(entries[:1])
	diverged.Store.Apply(entries)

	agreement, index := compare(diverged.Store, original.Store)

	assert.Equal(t, record.Differ, agreement)
	assert.EqualValues(t, 6, index)
}

func TestChainsOfEqualStoresAgree(t *testing.T) {
	a := storetest.New(t)
	b := storetest.New(t)
	entries := chainEntries(t, 400)
	a.Store.Apply(entries)
	b.Store.Apply(entries)

	agreement, _ := compare(a.Store, b.Store)
	assert.Equal(t, record.Agree, agreement)
}

// The chain covers results: if two nodes have different results for an entry, they have diverged.
func TestChainCoversResults(t *testing.T) {
	entries := chainEntries(t, 400)
	a := storetest.Reopen(t, filepath.Join(t.TempDir(), "store.db"))
	defer a.Close()
	a.Apply(entries[:399])

	// b has other data at the same index. The next entry reveals it.
	b := storetest.New(t)
	b.Store.Apply(entries[:398])
	last := entries[399]
	last.Index = entries[398].Index
	b.Store.Apply([]store.Entry{last})

	next := store.Entry{Index: 5000, Term: 1, Changes: entries[399].Changes}
	a.Apply([]store.Entry{next})
	b.Store.Apply([]store.Entry{next})

	agreement, _ := compare(a, b.Store)
	assert.Equal(t, record.Differ, agreement, "one entry, two results")
}

func compare(a, b *store.Store) (record.Agreement, uint64) {
	x := a.Current().Chain
	y := b.Current().Chain
	return x.Compare(&y)
}
