package view_test

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// The diffs of all zones are returned in reverse order, from memory and from the file.
func TestRecent(t *testing.T) {
	s := storetest.New(t)
	var want []string
	for i := range 20 {
		s.Apply(record.Change{By: "maker", Ops: []record.Op{newZone(t, record.OpZoneCreate, fmt.Sprintf("z%d.test.", i), 1)}})
		want = append(want, fmt.Sprintf("z%d.test. maker 0>1", i))
	}
	for i := range 60 {
		apex := fmt.Sprintf("z%d.test.", i*7%20)
		res := s.Apply(record.Change{By: fmt.Sprint("who ", i), Ops: storetest.Add(t, fmt.Sprintf("h%d.%s 60 A 192.0.2.1", i, apex))})[0]
		want = append(want, fmt.Sprintf("%s who %d %d>%d", apex, i, res.Zones[0].Serial-1, res.Zones[0].Serial))
	}
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: name("z3.test.")})
	want = append(want, "z3.test.  4>4") // the journal of a deleted zone is retained
	slices.Reverse(want)
	if err := s.Fold(store.LogPosition{}); err != nil {
		t.Fatal(err)
	}
	copied := filepath.Join(t.TempDir(), "copy.db")
	snapshotTo(t, s.Store, copied)
	file, err := store.Open(copied, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for how, v := range map[string]*store.View{"memory": s.View(), "file": file.View()} {
		show := func(apex record.Name) (got []string) {
			for k := range v.Recent(apex) {
				d, ok := k.Diff()
				if !ok || d.By != k.By || d.Time != k.Time {
					t.Errorf("%s: %+v is not %+v", how, k, d)
				}
				got = append(got, fmt.Sprintf("%s %s %d>%d", k.Zone, k.By, d.From, d.To))
			}
			return got
		}
		if got := show(""); !slices.Equal(got, want) {
			t.Errorf("%s: got\n%q\nwant\n%q", how, got, want)
		}
		of := slices.DeleteFunc(slices.Clone(want), func(w string) bool { return w[:8] != "z7.test." })
		if got := show(name("Z7.test.")); len(of) != 4 || !slices.Equal(got, of) {
			t.Errorf("%s, one zone: got %q, want %q", how, got, of)
		}
		for range v.Recent("") {
			break
		}
		v.Close()
	}
}

// Since returns each later change once, in order, or reports that some may be missing.
func TestSince(t *testing.T) {
	s := storetest.New(t)
	for _, zone := range []string{"a.test.", "b.test."} {
		s.Must(record.Op{Kind: record.OpZoneCreate, Owner: name(zone), TTL: 60, Data: apexData(zone, 1)})
	}
	set := func(zone string, i int) record.Result {
		return s.Must(record.Op{
			Kind:  record.OpReplaceRRset,
			Owner: name("www." + zone),
			Type:  record.TypeA,
			TTL:   60,
			Data:  [][]byte{{192, 0, byte(i >> 8), byte(i)}},
		})
	}
	var made []record.Result
	for i := range 20 {
		made = append(made, set([]string{"a.test.", "b.test."}[i%2], i))
	}
	v := s.View()
	defer v.Close()
	for i, from := range made {
		list, whole := v.Since(from.Index)
		if !whole || len(list) != len(made)-i-1 {
			t.Fatalf("behind %d: %d changes, %v", from.Index, len(list), whole)
		}
		for j, k := range list {
			if want := made[i+1+j]; k.Index != want.Index || k.To != want.Zones[0].Serial || !k.Zone.Equal(want.Zones[0].Zone) {
				t.Errorf("after %d: change %d is %+v, want %+v", from.Index, j, k, want)
			}
		}
	}
	if list, whole := v.Since(0); !whole || len(list) != len(made)+2 { // with the creation of both zones
		t.Errorf("from the beginning: %d, %v", len(list), whole)
	}
	before := s.View()
	defer before.Close()
	set("b.test.", 999)
	after := s.View()
	defer after.Close()
	for _, before := range []*store.View{before, before.ZonesOnly()} {
		if zones, ok := after.ZonesSince(before); !ok || len(zones) != 1 || zones[0].Apex.String() != "b.test." {
			t.Errorf("changed zones: %v, %v", zones, ok)
		}
	}
	for i := range store.MaxZoneDiffs + 10 {
		set("a.test.", i)
	}
	last := s.View()
	defer last.Close()
	if _, whole := last.Since(made[0].Index); whole {
		t.Error("missing diffs are not reported")
	}
	if list, whole := last.Since(last.Index() - 5); !whole || len(list) != 5 {
		t.Errorf("the last five: %d, %v", len(list), whole)
	}
	if list, whole := last.Since(last.Index()); !whole || len(list) != 0 {
		t.Errorf("nothing: %d, %v", len(list), whole)
	}
}

// If a deleted zone is not retained, its journal is deleted, too. Since does not return the
// deletion, but reports that changes may be missing.
func TestSinceWithoutDeletedZone(t *testing.T) {
	s := storetest.New(t)
	s.Must(record.Op{Kind: record.OpSetting, Type: record.SettingKept, Data: [][]byte{record.KeptBounds{}.Append(nil)}})
	for _, zone := range []string{"a.test.", "b.test."} {
		s.Must(record.Op{Kind: record.OpZoneCreate, Owner: name(zone), TTL: 60, Data: apexData(zone, 1)})
	}
	before := s.Must(record.Op{
		Kind: record.OpReplaceRRset, Owner: name("www.a.test."), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}},
	})
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: name("b.test.")})
	v := s.View()
	defer v.Close()
	if list, whole := v.Since(before.Index); whole {
		t.Errorf("there are %d changes after the deletion, and none is reported as missing", len(list))
	}
}

// A diff that is too large for the journal leaves a gap, even if it is the first of its zone.
func TestSinceWithDroppedDiff(t *testing.T) {
	s := storetest.New(t)
	for _, zone := range []string{"a.test.", "b.test."} {
		s.Must(record.Op{Kind: record.OpZoneCreate, Owner: name(zone), TTL: 60, Data: apexData(zone, 1)})
	}
	s.Must(record.Op{
		Kind:  record.OpZoneSetting,
		Owner: name("a.test."),
		Type:  record.ZoneJournal,
		Data:  [][]byte{record.JournalBounds{Bytes: 1}.Append(nil)},
	})
	set := func(zone string) record.Result {
		return s.Must(record.Op{
			Kind: record.OpAdd, Owner: name("www." + zone), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}},
		})
	}
	before := set("b.test.")
	lost := set("a.test.")
	v := s.View()
	defer v.Close()
	if _, whole := v.Since(before.Index); whole {
		t.Error("a change without a diff is not reported")
	}
	s.Must(record.Op{Kind: record.OpAdd, Owner: name("ftp.b.test."), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}}})
	now := s.View()
	defer now.Close()
	if _, whole := now.Since(before.Index); whole {
		t.Error("nor after further changes")
	}
	if list, whole := now.Since(lost.Index + 1); !whole || len(list) != 0 {
		t.Errorf("behind all: %d, %v", len(list), whole)
	}
}

// Repeated calls of ChangeBefore return each existing zone once, the last changed one first, from
// memory and from the file.
func TestChangeBefore(t *testing.T) {
	s := storetest.New(t)
	var last []string // ordered by last change
	touch := func(apex string) {
		last = append(slices.DeleteFunc(last, func(z string) bool { return z == apex }), apex)
	}
	for i := range 9 {
		apex := fmt.Sprintf("z%d.test.", i)
		s.Apply(record.Change{By: "maker", Ops: []record.Op{newZone(t, record.OpZoneCreate, apex, 1)}})
		touch(apex)
	}
	for i := range 20 {
		apex := fmt.Sprintf("z%d.test.", i*4%7)
		s.Must(storetest.Add(t, fmt.Sprintf("h%d.%s 60 A 192.0.2.1", i, apex))...)
		touch(apex)
	}
	s.Must(record.Op{Kind: record.OpZoneDelete, Owner: name("z3.test.")})
	last = slices.DeleteFunc(last, func(z string) bool { return z == "z3.test." })
	slices.Reverse(last)
	if err := s.Fold(store.LogPosition{}); err != nil {
		t.Fatal(err)
	}
	copied := filepath.Join(t.TempDir(), "copy.db")
	snapshotTo(t, s.Store, copied)
	file, err := store.Open(copied, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for how, v := range map[string]*store.View{"memory": s.View(), "file": file.View()} {
		var got []string
		before := uint64(math.MaxUint64)
		for seq := uint64(math.MaxUint64); ; {
			zone, at, index, when, ok := v.ChangeBefore(seq)
			if !ok {
				break
			}
			if at >= seq || index > before {
				t.Fatalf("%s: position %d of entry %d after position %d of entry %d", how, at, index, seq, before)
			}
			seq = at
			before = index
			if zone.Apex == "" {
				continue
			}
			got = append(got, zone.Apex.String())
			if i, w, ok := v.LastChange(zone); !ok || i != index || w != when || when != int64(index)*1e9 {
				t.Errorf("%s, %s: entry %d at %d, LastChange returned %d at %d", how, zone.Apex, index, when, i, w)
			}
		}
		if !slices.Equal(got, last) {
			t.Errorf("%s: got %v, want %v", how, got, last)
		}
		v.Close()
	}
}
