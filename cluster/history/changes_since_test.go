package history_test

import (
	"testing"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const apexData = " 300 SOA ns h 1 3600 600 86400 60\n@ 300 NS ns\n"

// A zone with an empty journal is not reported as changed.
func TestAfterWithoutJournal(t *testing.T) {
	s := storetest.New(t)
	withoutJournal := record.MustName("silent.test")
	other := record.MustName("other.test")
	for _, apex := range []record.Name{withoutJournal, other} {
		s.LoadText("$ORIGIN " + apex.String() + "\n@" + apexData)
	}
	before := s.Must(record.Op{
		Kind:  record.OpZoneSetting,
		Owner: withoutJournal,
		Type:  record.ZoneJournal,
		Data:  [][]byte{record.JournalBounds{Bytes: 1}.Append(nil)},
	})
	s.Must(record.Op{Kind: record.OpAdd, Owner: other.Below("www"), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}}})
	v := s.View()
	defer v.Close()
	if z, ok := v.FindZone(withoutJournal); !ok {
		t.Fatal("zone not found")
	} else if _, found := v.LastDiff(z); found {
		t.Fatal("the journal is not empty")
	}
	list, complete := history.After(v, before.Index)
	if !complete || len(list) != 1 || list[0].Zone != other.String() || list[0].Added != 1 {
		t.Errorf("after index %d: %+v, %v", before.Index, list, complete)
	}
	if by, at := history.LastChange(v, other.Below("www"), record.TypeA); at.IsZero() {
		t.Errorf("last change of the RRset: %q, %v", by, at)
	}
}

// A rollback restores the letter case of a removed name and changes nothing else.
func TestRollbackKeepsLetterCase(t *testing.T) {
	s := storetest.New(t)
	apex := record.MustName("letters.test")
	s.LoadText("$ORIGIN letters.test.\n@" + apexData + "MiXed 60 A 192.0.2.1\nMiXed 60 A 192.0.2.2\nother 60 A 192.0.2.3\n")
	mixed := record.MustName("mixed.letters.test")
	v := s.View()
	before, _ := v.FindZone(apex)
	v.Close()
	s.Must(record.Op{Kind: record.OpRemoveRRset, Owner: mixed, Type: record.TypeA})
	s.Must(record.Op{Kind: record.OpAdd, Owner: apex.Below("new"), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 2}}})
	v = s.View()
	after, _ := v.FindZone(apex)
	rollback, err := history.Rollback(v, after, before.Serial)
	v.Close()
	if err != nil || len(rollback.Ops) != 3 {
		t.Fatalf("Rollback = %+v, %v; want two ops on records, and OpRestoring", rollback, err)
	}
	s.Must(rollback.Ops...)
	v = s.View()
	defer v.Close()
	for set := range v.RRsets(after.ID, mixed) {
		if set.Owner != record.MustName("MiXed.letters.test") || len(set.Data) != 2 {
			t.Errorf("got %v with %d records", set.Owner, len(set.Data))
		}
		break
	}
}
