package store

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func open(tb testing.TB) *Store {
	tb.Helper()
	s, err := Open(filepath.Join(tb.TempDir(), "store.db"), Options{NoSync: true})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { s.Close() })
	if err := s.Load(context.Background()); err != nil {
		tb.Fatal(err)
	}
	return s
}

func encode(tb testing.TB, c record.Change) []byte {
	tb.Helper()
	b, err := c.AppendBinary(nil)
	if err != nil {
		tb.Fatal(err)
	}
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
	return record.Change{Ops: []record.Op{{
		Kind: record.OpZoneCreate, Owner: record.MustName(apex), TTL: 300,
		Data: [][]byte{soaOf(apex, 1), []byte(record.MustName("ns." + apex))},
	}}}
}

func addA(owner string, n int) record.Change {
	return record.Change{Ops: []record.Op{{
		Kind: record.OpAdd, Owner: record.MustName(owner), Type: record.TypeA, TTL: 60,
		Data: [][]byte{{10, byte(n >> 16), byte(n >> 8), byte(n)}},
	}}}
}

// After a failed checkpoint, all changes stay dirty, and the next checkpoint writes them.
func TestFailedCheckpointLosesNothing(t *testing.T) {
	s := open(t)
	s.Apply([]Entry{{Index: 1, Term: 1, Changes: [][]byte{encode(t, createZone("a.test."))}}})
	if err := s.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
	s.Apply([]Entry{{Index: 2, Term: 1, Changes: [][]byte{encode(t, addA("x.a.test.", 1))}}})
	s.file.Close() // the next commit fails
	if err := s.Fold(LogPosition{}); err == nil {
		t.Fatal("a fold into a closed file succeeded")
	}
	if s.Dirty() == 0 || s.Durable().Index != 1 {
		t.Fatalf("after a failed fold: dirty %d, durable %d", s.Dirty(), s.Durable().Index)
	}
	if err := s.Fold(LogPosition{}); err != nil {
		t.Fatalf("the fold after a failed one: %v", err)
	}
	if s.Dirty() != 0 || s.Durable().Index != 2 {
		t.Fatalf("after the fold: dirty %d, durable %d", s.Dirty(), s.Durable().Index)
	}
	want := s.View().Digest()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	again, err := Open(s.path, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	if err := again.Load(context.Background()); err != nil {
		t.Fatal(err)
	}
	if again.View().Digest() != want {
		t.Fatal("the file has other content")
	}
}

func TestJournalBounds(t *testing.T) {
	s := open(t)
	index := uint64(0)
	apply := func(changes ...record.Change) {
		index++
		e := Entry{Index: index}
		for _, c := range changes {
			e.Changes = append(e.Changes, encode(t, c))
		}
		for _, res := range s.Apply([]Entry{e})[0] {
			if res.Status != record.OK {
				t.Fatalf("the change returned %+v, want OK", res)
			}
		}
	}
	count := func(apex string) (n int, size int) {
		v := s.View()
		z, _ := v.FindZone(record.MustName(apex))
		for _, val := range readerOf(v).From(layout.AppendJournal(nil, z.ID, 0), layout.AppendID(nil, layout.Journal, z.ID)) {
			n++
			size += len(val)
		}
		val, _ := readerOf(v).Get(layout.AppendID(nil, layout.Journal, z.ID))
		if h, _ := journal.DecodeHead(val); int(h.Count) != n || int(h.Bytes) != size {
			t.Errorf("%s: %d diffs of %d bytes, the head says %+v", apex, n, size, h)
		}
		return n, size
	}
	total := func() {
		v := s.View()
		var size, order, diffs uint64
		for key, val := range readerOf(v).Prefix([]byte{layout.Journal}) {
			if len(key) > layout.IDLen {
				size += uint64(len(val))
				diffs++
			}
		}
		for range readerOf(v).Prefix([]byte{layout.Order}) {
			order++
		}
		if size != s.machine.Counters().JournalBytes || order != diffs || size > MaxJournal {
			t.Errorf("%d bytes in %d diffs, counted %d bytes, %d in order", size, diffs, s.machine.Counters().JournalBytes, order)
		}
	}
	apply(createZone("a.test."), createZone("b.test."))
	for i := range MaxZoneDiffs + 10 {
		apply(addA("x.a.test.", i%900),
			record.Change{Ops: []record.Op{{Kind: record.OpRemoveRRset, Owner: record.MustName("x.a.test."), Type: record.TypeA}}})
	}
	if n, _ := count("a.test."); n != MaxZoneDiffs {
		t.Errorf("by count: %d diffs kept, want %d", n, MaxZoneDiffs)
	}
	total()
	text := func(owner string, fill byte) record.Change {
		op := record.Op{Kind: record.OpReplaceRRset, Owner: record.MustName(owner), Type: 65400, TTL: 60}
		for i := range 3 {
			op.Data = append(op.Data, append(make([]byte, 20000), fill, byte(i)))
		}
		return record.Change{Ops: []record.Op{op}}
	}
	for i := range 40 {
		apply(text("x.b.test.", byte(i)))
	}
	if n, size := count("b.test."); size > MaxZoneJournal || n < 5 || n == 40 {
		t.Errorf("by size: %d diffs of %d bytes kept", n, size)
	}
	total()
	before, _ := count("b.test.")
	var big record.Change
	for i := range 3 {
		big.Ops = append(big.Ops, text(fmt.Sprintf("y%d.b.test.", i), 1).Ops...)
	}
	apply(big)
	if n, _ := count("b.test."); n > before+1 || n == 0 {
		t.Errorf("a diff within the bound: %d kept after %d", n, before)
	}
	v := s.View()
	z, _ := v.FindZone(record.MustName("b.test."))
	if _, ok := v.Journal(record.MustName("b.test."), z.Serial); !ok {
		t.Error("the journal has no diffs from the current serial")
	}
	if _, ok := v.Journal(record.MustName("b.test."), 1); ok {
		t.Error("the journal has diffs from a serial whose diff was dropped")
	}
	apply(record.Change{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: record.MustName("b.test.")}}})
	total()
}

func TestExtendedJournalTotalBound(t *testing.T) {
	if testing.Short() {
		t.Skip("writes 64 MiB of diffs")
	}
	s := open(t)
	index := uint64(0)
	zones := MaxJournal/900_000 + 6 // with about 900 kB of diffs each
	for z := range zones {
		apex := fmt.Sprintf("z%d.test.", z)
		e := Entry{Changes: [][]byte{encode(t, createZone(apex))}}
		for i := range 10 {
			op := record.Op{
				Kind: record.OpReplaceRRset, Owner: record.MustName("x." + apex), Type: 65400, TTL: 60,
				Data: [][]byte{append(make([]byte, 50000), byte(i))},
			}
			e.Changes = append(e.Changes, encode(t, record.Change{Ops: []record.Op{op}}))
		}
		index++
		e.Index = index
		s.Apply([]Entry{e})
		if s.machine.Counters().JournalBytes > MaxJournal {
			t.Fatalf("%d bytes of diffs", s.machine.Counters().JournalBytes)
		}
	}
	v := s.View()
	first, _ := v.FindZone(record.MustName("z0.test."))
	if _, ok := v.Journal(first.Apex, 10); ok {
		t.Error("the oldest zone still has its diffs")
	}
	last, _ := v.FindZone(record.MustName(fmt.Sprintf("z%d.test.", zones-1)))
	if _, ok := v.Journal(last.Apex, 2); !ok {
		t.Error("the newest zone has lost its diffs")
	}
}

// Stored results do not depend on the batches: a result dropped by a batch is unknown within that
// batch, too.
func TestResultsAreDroppedWithinABatch(t *testing.T) {
	hash := [11]byte{1}
	entries := func() (list []Entry) {
		index := uint64(0)
		entry := func(changes ...record.Change) {
			index++
			e := Entry{Index: index, Term: 1, Time: int64(index)}
			for _, c := range changes {
				b, err := c.AppendBinary(nil)
				if err != nil {
					t.Fatal(err)
				}
				e.Changes = append(e.Changes, b)
			}
			list = append(list, e)
		}
		touch := []record.Op{{Kind: record.OpSetting, Type: 9, Data: [][]byte{{1}}}}
		entry(record.Change{ID: record.SenderID(hash, 7), By: "one", Ops: touch})
		for i := 0; i < MaxRequests; i += 1024 {
			var many []record.Change
			for k := range 1024 {
				many = append(many, record.Change{ID: record.RequestID{2, byte(i >> 16), byte(i >> 8), byte(k >> 8), byte(k)}, Ops: touch})
			}
			entry(many...)
		}
		entry(record.Change{ID: record.SenderID(hash, 9), By: "two", Ops: touch})
		return list
	}
	var digests []any
	for _, together := range []bool{true, false} {
		s := open(t)
		list := entries()
		n := len(list) - 2
		if together {
			s.Apply(list[:n])
			s.Apply(list[n:])
		} else {
			for _, e := range list {
				s.Apply([]Entry{e})
			}
		}
		v := s.View()
		digests = append(digests, v.Digest())
		v.Close()
	}
	if digests[0] != digests[1] {
		t.Errorf("applied in batches the state is %v, one by one %v", digests[0], digests[1])
	}
}

// A panic of the state machine is counted and reported.
func TestPanicsAreReported(t *testing.T) {
	s := open(t)
	var reported string
	s.options.Panicked = func(reason string, _ []byte) { reported = reason }
	s.machine.Panicked("boom", nil)
	if s.Panics() != 1 || reported != "boom" {
		t.Errorf("%d panics counted, reported %q", s.Panics(), reported)
	}
}
