// Package storetest opens stores and views for tests, from records in presentation format, and
// verifies them when the test ends. Only tests may import it.
package storetest

import (
	"bytes"
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Store is a store for one test.
type Store struct {
	*store.Store
	tb    testing.TB
	Path  string
	index uint64

	keepsChangeLevels bool // Apply does not adapt changes to the level of the store; see Open
}

// New returns a store without zones at the current feature level, in a temporary directory. Its
// first entry has set the level. When the test ends, it checkpoints and closes the store and
// verifies its file.
func New(tb testing.TB) *Store {
	tb.Helper()
	return NewAt(tb, record.LatestLevel())
}

// NewAt is like New, for a test of an earlier feature level. A store at record.Level1 has no entries.
func NewAt(tb testing.TB, level uint16) *Store {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), "store.db")
	s := &Store{Store: Reopen(tb, path), tb: tb, Path: path}
	tb.Cleanup(func() {
		if err := s.Checkpoint(store.LogPosition{}); err != nil {
			tb.Errorf("fold at the end: %v", err)
		}
		if err := s.Close(); err != nil {
			tb.Errorf("close: %v", err)
		}
		if _, err := store.Verify(path); err != nil {
			tb.Errorf("verify at the end: %v", err)
		}
	})

	if level > record.Level1 {
		s.RaiseLevel(level)
	}
	return s
}

// RaiseLevel applies an entry that sets the feature level, like the end of an upgrade.
func (s *Store) RaiseLevel(level uint16) {
	s.tb.Helper()
	if current := s.Current().Level; level < current {
		s.tb.Fatalf("cannot lower the feature level from %d to %d; create the store with NewAt", current, level)
	}
	s.Must(record.SetSettingOp(record.SettingLevel, binary.BigEndian.AppendUint16(nil, level)))
}

// Reopen opens and loads the store at path. The caller must close it.
func Reopen(tb testing.TB, path string) *store.Store {
	tb.Helper()
	s, err := store.Open(path, store.Options{NoSync: true, Panicked: func(reason string, stack []byte) {
		tb.Errorf("a change panicked: %s\n%s", reason, stack)
	}})
	if err != nil {
		tb.Fatal(err)
	}
	if err := s.Load(context.Background()); err != nil {
		tb.Fatal(err)
	}
	return s
}

// FlipBits flips a bit in every occurrence of text in the file at path, including freed pages. It fails
// the test if there is none.
func FlipBits(tb testing.TB, path string, text []byte) {
	tb.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		tb.Fatal(err)
	}
	defer f.Close()
	found := false
	for at := 0; ; at++ {
		i := bytes.Index(b[at:], text)
		if i < 0 {
			break
		}
		at += i
		found = true
		if _, err := f.WriteAt([]byte{b[at] ^ 4}, int64(at)); err != nil {
			tb.Fatal(err)
		}
	}
	if !found {
		tb.Fatalf("%q is not in %s", text, path)
	}
}

// Apply applies changes as the next log entry. Signed zones are signed by Sign. The changes state
// the feature level of the store, like those of a node. One that needs a higher level raises it.
func (s *Store) Apply(changes ...record.Change) []record.Result {
	s.tb.Helper()
	s.index = max(s.index, s.Current().Index) + 1
	entry := store.Entry{Index: s.index, Term: 1, Time: int64(s.index) * 1e9}
	level := s.Current().Level
	for _, c := range changes {
		if level >= record.FirstStatedLevel && !s.keepsChangeLevels {
			c, _ = c.AtLevel(level)
		}

		b, err := c.AppendProposal(nil)
		if err != nil {
			s.tb.Fatal(err)
		}
		entry.Changes = append(entry.Changes, b)
		entry.Level = max(entry.Level, record.Level(b))
	}

	p, err := s.PreviewEntry(entry.Changes, entry.Time)
	if err != nil || p.Changes != len(changes) {
		s.tb.Fatalf("%d of %d changes previewed: %v", p.Changes, len(changes), err)
	}
	for _, c := range Sign(p) {
		b, err := c.AppendBinary(nil)
		if err != nil {
			s.tb.Fatal(err)
		}
		entry.Changes = append(entry.Changes, b)
		entry.Level = max(entry.Level, record.Level(b))
	}
	return record.FormatReasons(s.Store.Apply([]store.Entry{entry})[0][:len(changes)])
}

// Must applies one change of these ops, which must be OK or Unchanged.
func (s *Store) Must(ops ...record.Op) record.Result {
	s.tb.Helper()
	res := s.Apply(record.Change{Ops: ops})[0]
	if res.Status != record.OK && res.Status != record.Unchanged {
		s.tb.Fatalf("%v: %s", res.Status, res.Reason)
	}
	return res
}

// maxLoadBytes keeps the changes of a load under record.MaxChange.
const maxLoadBytes = record.MaxChange / 2

// LoadZones loads one zone for each SOA in sets. Each RRset goes into the closest zone that
// encloses its owner. Loads are lenient (record.OpLenient).
func (s *Store) LoadZones(sets []record.RRset) {
	s.tb.Helper()
	var apexes []record.Name
	for _, set := range sets {
		if set.Type == record.TypeSOA {
			apexes = append(apexes, set.Name)
		}
	}

	for i, apex := range apexes {
		id := record.LoadID{'t', byte(i), byte(i >> 8), byte(s.index), byte(s.index >> 8), 1}
		s.Must(record.BeginLoadOp(id, apex).WithFlags(record.OpLenient))

		var ops []record.Op
		size := 0
		for _, set := range sets {
			if !belongsTo(apex, apexes, set) {
				continue
			}
			for _, part := range [2]record.Op{
				record.LoadAddOp(id, set.Name, set.Type, set.TTL, set.Data...),
				record.LoadAddOp(id, set.Name, record.TypeRRSIG, set.TTL, set.Sigs...),
			} {
				if len(part.Data) == 0 {
					continue
				}
				ops = append(ops, part)
				for _, d := range part.Data {
					size += len(d) + 2*record.MaxName
				}
			}

			if size > maxLoadBytes {
				s.Must(ops...)
				ops = nil
				size = 0
			}
		}
		s.Must(append(ops, record.Op{Kind: record.OpLoadCommit, Load: id})...)
	}
}

// belongsTo reports whether a set belongs to the zone apex. A DS RRset belongs to the parent zone.
func belongsTo(apex record.Name, apexes []record.Name, set record.RRset) bool {
	best := record.Name("")
	for _, a := range apexes {
		belongsToParent := set.Type == record.TypeDS && set.Name.Equal(a)
		if set.Name.In(a) && len(a) > len(best) && !belongsToParent {
			best = a
		}
	}
	return best != "" && best.Equal(apex)
}
