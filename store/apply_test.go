package store

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func open(tb testing.TB) *Store {
	tb.Helper()
	s, err := Open(filepath.Join(tb.TempDir(), "store.db"), Options{NoSync: true})
	require.NoError(tb, err)
	tb.Cleanup(func() { s.Close() })
	require.NoError(tb, s.Load(context.Background()))
	return s
}

func encode(tb testing.TB, c record.Change) []byte {
	tb.Helper()
	b, err := c.AppendBinary(nil)
	require.NoError(tb, err)
	return b
}

func soaOf(apex string, serial uint32) []byte {
	soa, err := zonefile.ParseRData(record.TypeSOA, fmt.Sprintf("ns.%[1]v admin.%[1]v %[2]d 1 1 1 1", record.MustName(apex), serial))
	if err != nil {
		panic(err)
	}
	return soa
}

func createZone(apex string) record.Change {
	return record.Change{
		Ops: []record.Op{record.CreateZoneOp(record.MustName(apex), 300, [][]byte{soaOf(apex, 1), []byte(record.MustName("ns." + apex))})},
	}
}

func addA(owner string, n int) record.Change {
	return record.Change{
		Ops: []record.Op{record.AddOp("", record.MustName(owner), record.TypeA, 60, []byte{10, byte(n >> 16), byte(n >> 8), byte(n)})},
	}
}

// applyAll applies changes as the next entry. All of them must be OK.
func applyAll(tb testing.TB, s *Store, changes ...record.Change) {
	tb.Helper()
	entry := Entry{Index: s.Applied() + 1}
	for _, c := range changes {
		entry.Changes = append(entry.Changes, encode(tb, c))
	}

	for _, res := range s.Apply([]Entry{entry})[0] {
		require.Equal(tb, record.OK, res.Status, res.Reason)
	}
}

// beginLoad returns the ops that begin a load, and add the SOA and the NS record of its zone.
func beginLoad(id record.LoadID, apex string) []record.Op {
	zone := record.MustName(apex)
	return []record.Op{
		record.BeginLoadOp(id, zone),
		record.LoadAddOp(id, zone, record.TypeSOA, 0, soaOf(apex, 1)),
		record.LoadAddOp(id, zone, record.TypeNS, 0, []byte(record.MustName("ns."+apex))),
	}
}

func zoneDeletion(apex string) record.Change {
	return record.Change{Ops: []record.Op{record.DeleteZoneOp(record.MustName(apex))}}
}

// After a failed checkpoint, all changes stay dirty, and the next checkpoint writes them.
func TestFailedCheckpointLosesNothing(t *testing.T) {
	s := open(t)
	s.Apply([]Entry{{Index: 1, Term: 1, Changes: [][]byte{encode(t, createZone("a.test."))}}})
	require.NoError(t, s.Checkpoint(LogPosition{}))
	s.Apply([]Entry{{Index: 2, Term: 1, Changes: [][]byte{encode(t, addA("x.a.test.", 1))}}})

	s.file.Close() // the next commit fails
	require.Error(t, s.Checkpoint(LogPosition{}))
	assert.NotZero(t, s.Dirty())
	assert.EqualValues(t, 1, s.Durable().Index)

	require.NoError(t, s.Checkpoint(LogPosition{}))
	assert.Zero(t, s.Dirty())
	assert.EqualValues(t, 2, s.Durable().Index)

	want := s.View().Digest()
	require.NoError(t, s.Close())
	reopened, err := Open(s.path, Options{})
	require.NoError(t, err)
	defer reopened.Close()

	require.NoError(t, reopened.Load(context.Background()))
	require.Equal(t, want, reopened.View().Digest(), "the file has other content")
}

// journalSize returns the number and the size of the diffs of a zone, and compares them with the
// head of its journal.
func journalSize(t *testing.T, s *Store, apex string) (n, size int) {
	t.Helper()
	v := s.View()
	z, _ := v.FindZone(record.MustName(apex))
	for _, val := range readerOf(v).From(keyformat.AppendJournal(nil, z.ID, 0), keyformat.AppendID(nil, keyformat.Journal, z.ID)) {
		n++
		size += len(val)
	}

	val, _ := readerOf(v).Get(keyformat.AppendID(nil, keyformat.Journal, z.ID))
	h, _ := journal.DecodeHead(val)
	assert.Equal(t, n, int(h.Count), apex)
	assert.Equal(t, size, int(h.Bytes), apex)
	return n, size
}

// assertJournalTotals compares the diffs of all zones with their counter and their global order.
func assertJournalTotals(t *testing.T, s *Store) {
	t.Helper()
	v := s.View()
	var size, order, diffs uint64
	for key, val := range readerOf(v).Prefix([]byte{keyformat.Journal}) {
		if len(key) > keyformat.IDLen {
			size += uint64(len(val))
			diffs++
		}
	}

	for range readerOf(v).Prefix([]byte{keyformat.Order}) {
		order++
	}

	assert.Equal(t, s.machine.Counters().JournalBytes, size)
	assert.Equal(t, diffs, order)
	assert.LessOrEqual(t, size, uint64(MaxJournal))
}

func TestJournalIsBoundedByCount(t *testing.T) {
	s := open(t)
	applyAll(t, s, createZone("a.test."))
	removal := record.Change{Ops: []record.Op{record.RemoveRRsetOp("", record.MustName("x.a.test."), record.TypeA)}}

	for i := range MaxZoneDiffs + 10 {
		applyAll(t, s, addA("x.a.test.", i%900), removal)
	}

	count, _ := journalSize(t, s, "a.test.")
	assert.Equal(t, MaxZoneDiffs, count)
	assertJournalTotals(t, s)
}

func TestJournalIsBoundedBySize(t *testing.T) {
	s := open(t)
	applyAll(t, s, createZone("a.test."), createZone("b.test."), addA("x.a.test.", 1))
	largeRRset := func(owner string, fill byte) record.Change {
		op := record.ReplaceOp("", record.MustName(owner), 65400, 60)
		for i := range 3 {
			op.Data = append(op.Data, append(make([]byte, 20000), fill, byte(i)))
		}
		return record.Change{Ops: []record.Op{op}}
	}

	const changes = 40
	for i := range changes {
		applyAll(t, s, largeRRset("x.b.test.", byte(i)))
	}
	count, size := journalSize(t, s, "b.test.")

	t.Run("the oldest diffs are dropped", func(t *testing.T) {
		assert.LessOrEqual(t, size, MaxZoneJournal)
		assert.GreaterOrEqual(t, count, 5)
		assert.Less(t, count, changes)
		assertJournalTotals(t, s)
	})

	t.Run("a larger diff within the bound is stored", func(t *testing.T) {
		var big record.Change
		for i := range 3 {
			big.Ops = append(big.Ops, largeRRset(fmt.Sprintf("y%d.b.test.", i), 1).Ops...)
		}
		applyAll(t, s, big)

		after, _ := journalSize(t, s, "b.test.")
		assert.LessOrEqual(t, after, count+1)
		assert.NotZero(t, after)
	})

	t.Run("only recent serials have diffs", func(t *testing.T) {
		v := s.View()
		z, _ := v.FindZone(record.MustName("b.test."))
		_, ok := v.Journal(record.MustName("b.test."), z.Serial)
		assert.True(t, ok, "the journal has no diffs from the current serial")

		_, ok = v.Journal(record.MustName("b.test."), 1)
		assert.False(t, ok, "the journal has diffs from a serial whose diff was dropped")
	})

	t.Run("the totals follow a deletion", func(t *testing.T) {
		applyAll(t, s, zoneDeletion("b.test."))
		assertJournalTotals(t, s)
	})
}

func TestJournalTotalBound(t *testing.T) {
	if testing.Short() {
		t.Skip("writes 64 MiB of diffs")
	}
	s := open(t)
	zones := MaxJournal/900_000 + 6 // with about 900 kB of diffs each

	for z := range zones {
		apex := fmt.Sprintf("z%d.test.", z)
		e := Entry{Changes: [][]byte{encode(t, createZone(apex))}}
		for i := range 10 {
			op := record.ReplaceOp("", record.MustName("x."+apex), 65400, 60, append(make([]byte, 50000), byte(i)))
			e.Changes = append(e.Changes, encode(t, record.Change{Ops: []record.Op{op}}))
		}

		e.Index = s.Applied() + 1
		s.Apply([]Entry{e})
		require.LessOrEqual(t, s.machine.Counters().JournalBytes, uint64(MaxJournal))
	}

	v := s.View()
	first, _ := v.FindZone(record.MustName("z0.test."))
	_, ok := v.Journal(first.Apex, 10)
	assert.False(t, ok, "the oldest zone still has its diffs")

	last, _ := v.FindZone(record.MustName(fmt.Sprintf("z%d.test.", zones-1)))
	_, ok = v.Journal(last.Apex, 2)
	assert.True(t, ok, "the newest zone has lost its diffs")
}

// Stored results do not depend on the batches: a result dropped by a batch is unknown within that
// batch, too.
func TestResultsAreDroppedWithinABatch(t *testing.T) {
	var entries []Entry
	appendEntry := func(changes ...record.Change) {
		index := uint64(len(entries) + 1)
		e := Entry{Index: index, Term: 1, Time: int64(index)}
		for _, c := range changes {
			e.Changes = append(e.Changes, encode(t, c))
		}
		entries = append(entries, e)
	}

	hash := [11]byte{1}
	touch := []record.Op{record.SetSettingOp(9, []byte{1})}
	appendEntry(record.Change{ID: record.SenderID(hash, 7), By: "one", Ops: touch})
	for i := 0; i < MaxRequests; i += 1024 {
		var many []record.Change
		for k := range 1024 {
			many = append(many, record.Change{ID: record.RequestID{2, byte(i >> 16), byte(i >> 8), byte(k >> 8), byte(k)}, Ops: touch})
		}
		appendEntry(many...)
	}
	appendEntry(record.Change{ID: record.SenderID(hash, 9), By: "two", Ops: touch})

	batched := open(t)
	batched.Apply(entries[:len(entries)-2])
	batched.Apply(entries[len(entries)-2:])

	oneByOne := open(t)
	for _, e := range entries {
		oneByOne.Apply([]Entry{e})
	}

	assert.Equal(t, oneByOne.View().Digest(), batched.View().Digest())
}

// A panic of the state machine is counted and reported.
func TestPanicsAreReported(t *testing.T) {
	s := open(t)
	var reported string
	s.options.Panicked = func(reason string, _ []byte) { reported = reason }

	s.machine.Panicked("boom", nil)

	assert.EqualValues(t, 1, s.Panics())
	assert.Equal(t, "boom", reported)
}
