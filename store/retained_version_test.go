package store_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func keptBounds(b record.KeptBounds) record.Op {
	return record.Op{Kind: record.OpSetting, Type: record.SettingKept, Data: [][]byte{b.Append(nil)}}
}

func deleteZone(apex string) record.Op {
	return record.Op{Kind: record.OpZoneDelete, Owner: name(apex)}
}

func undelete(apex string, serial uint32) record.Op {
	return record.Op{Kind: record.OpZoneUndelete, Owner: name(apex), TTL: serial}
}

func wantRefused(t *testing.T, s *storetest.Store, why string, ops ...record.Op) {
	t.Helper()
	if res := s.Apply(record.Change{Ops: ops})[0]; res.Status != record.Refused || !strings.Contains(res.Reason, why) {
		t.Errorf("got %v: %s, want a refusal with %q", res.Status, res.Reason, why)
	}
}

// A restored zone has its previous records, history, settings and catalog.
func TestUndelete(t *testing.T) {
	const apex = "example.org."
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.Must(newZone(t, record.OpZoneCreate, "cat.test.", 1))
	s.Must(zoneSet("cat.test.", record.ZoneCatalog, record.CatalogProducer))
	s.Must(zoneSet(apex, record.ZoneNotify, "someone"), zoneSet(apex, record.ZoneSerialPolicy, "increment"),
		member(apex, "cat.test.", "blue"))
	s.Must(storetest.Add(t, "more.example.org. 60 A 192.0.2.7")...)
	state := func() (dump, cat string, serial uint32) {
		v := s.View()
		defer v.Close()
		z, _ := v.FindZone(name(apex))
		dump, _, _ = strings.Cut(storetest.Dump(v, apex), "SOA")
		_, rest, _ := strings.Cut(storetest.Dump(v, apex), "\n")
		return dump + rest, storetest.Dump(v, "cat.test."), z.Serial
	}
	was, listed, serial := state()
	if !strings.Contains(listed, "blue") {
		t.Fatalf("it is in no catalog: %s", listed)
	}
	s.Apply(record.Change{By: "bob", Ops: []record.Op{deleteZone(apex)}})
	v := s.View()
	if _, ok := v.ZoneOf(name("www." + apex)); ok || (store.IndexGarbage(v) > 0 && store.CheckIndex(v) != nil) {
		t.Error("a deleted zone was found")
	}
	kept := slices.Collect(v.Kept())
	if len(kept) != 1 || !kept[0].Deleted || kept[0].By != "bob" || kept[0].Serial != serial ||
		kept[0].Records < 5 || string(kept[0].Setting(record.ZoneNotify)) != "someone" {
		t.Errorf("kept is %+v", kept)
	}
	if _, in, _ := state(); strings.Contains(in, "blue") {
		t.Error("a deleted zone is in its catalog")
	}
	v.Close()
	wantRefused(t, s, "none.test.: no deleted version is stored", undelete("none.test.", 0))
	wantRefused(t, s, "no version deleted at serial 7 is stored", undelete(apex, 7))
	s.Must(undelete(apex, 0))
	if got, in, now := state(); got != was || now != serial+1 || !strings.Contains(in, "blue") {
		t.Errorf("serial %d after %d, catalog %s, content\n%s\nwant\n%s", now, serial, in, got, was)
	}
	wantRefused(t, s, "it exists, and no deleted version is stored", undelete(apex, 0))
	v = s.View()
	defer v.Close()
	if v.ZoneSetting(name(apex), record.ZoneNotify) == nil || v.ZoneSetting(name(apex), record.ZoneSerialPolicy) == nil {
		t.Error("its settings were not restored")
	}
	diffs, ok := v.Journal(name(apex), serial-1) // secondaries continue with the next diff
	if !ok || len(slices.Collect(diffs)) != 2 {
		t.Error("its history was not restored")
	}
}

func TestUndeleteOfOneMadeAgain(t *testing.T) {
	s := storetest.New(t)
	s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5))
	s.Must(storetest.Add(t, "one.z.test. 60 A 192.0.2.1")...)
	s.Must(deleteZone("z.test."))
	s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5))
	wantRefused(t, s, "eider zone undelete --serial 6 z.test.", undelete("z.test.", 0))
	s.Must(deleteZone("z.test.")) // at 7
	s.Must(undelete("z.test.", 6))
	v := s.View()
	defer v.Close()
	if z, _ := v.FindZone(name("z.test.")); z.Serial != 8 || !strings.Contains(storetest.Dump(v, "z.test."), "192.0.2.1") {
		t.Errorf("serial %d: %s", z.Serial, storetest.Dump(v, "z.test."))
	}
}

// Serials of primaries and of valid external signatures are not changed.
func TestUndeleteKeepsExternalSerials(t *testing.T) {
	const apex = "example.org."
	sig := "example.org. 3600 RRSIG SOA 13 2 3600 20300101000000 20200101000000 12345 example.org. AAAA"
	for _, tt := range []struct {
		rule  string
		ops   []record.Op
		later uint32
	}{
		{"a primary zone", nil, 1},
		{"a secondary one", []record.Op{zoneSet(apex, record.ZoneSecondary, "primaries")}, 0},
		{"a signed one", storetest.Add(t, sig), 0},
	} {
		s := storetest.New(t)
		s.LoadText(exampleZone)
		if tt.ops != nil {
			s.Must(tt.ops...)
		}
		before := s.Must(deleteZone(apex)).Zones[0].Serial
		if after := s.Must(undelete(apex, 0)).Zones[0].Serial; after != before+tt.later {
			t.Errorf("%s: serial %d after %d", tt.rule, after, before)
		}
	}
}

// The limits depend on the times of entries, and apply to existing versions.
func TestRetentionLimits(t *testing.T) {
	kept := func(s *storetest.Store) (out string) {
		v := s.View()
		defer v.Close()
		for k := range v.Kept() {
			out += strings.TrimSuffix(k.Apex.String(), ".test.")
		}
		return out
	}
	for _, tt := range []struct {
		rule   string
		bounds record.KeptBounds
		late   bool // set after the zones were deleted
		want   string
	}{
		{"the defaults", record.DefaultKept, false, "abc"},
		{"nothing", record.KeptBounds{Octets: 1 << 20}, false, ""},
		{"no retention", record.KeptBounds{Octets: 1 << 20}, true, ""},
		{"age: entries are a second apart", record.KeptBounds{Age: 5, Octets: 1 << 20}, false, "bc"},
		{"size: the oldest are dropped", record.KeptBounds{Age: 1000, Octets: 1500}, false, "bc"},
		{"size, set later", record.KeptBounds{Age: 1000, Octets: 1500}, true, "bc"},
		{"size: a single version exceeds it", record.KeptBounds{Age: 1000, Octets: 50}, false, ""},
	} {
		s := storetest.New(t)
		if !tt.late {
			s.Must(keptBounds(tt.bounds))
		}
		for _, z := range []string{"a.test.", "b.test.", "c.test."} {
			s.Must(newZone(t, record.OpZoneCreate, z, 1))
			s.Must(deleteZone(z))
		}
		if tt.late {
			s.Must(keptBounds(tt.bounds))
		}
		s.Must(newZone(t, record.OpZoneCreate, "last.test.", 1))
		if got := kept(s); got != tt.want {
			t.Errorf("%s: %q are retained, want %q", tt.rule, got, tt.want)
		}
		v := s.View()
		if err := store.CheckKept(v); err != nil {
			t.Errorf("%s: CheckKept: %v", tt.rule, err)
		}
		v.Close()
	}
}

// Below level 4, deleted zones are not retained, as in the first release, and a load starts a new
// history.
func TestNoRetentionBelowLevelFour(t *testing.T) {
	s := storetest.NewAt(t, record.Level3)
	s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5))
	s.Must(storetest.Add(t, "one.z.test. 60 A 192.0.2.1")...)
	s.Must(deleteZone("z.test."))
	s.LoadText(exampleZone)
	s.LoadText(exampleZone)
	v := s.View()
	defer v.Close()
	if n, octets := v.KeptTotal(); n != 0 || octets != 0 || len(slices.Collect(v.History(name("example.org.")))) != 0 {
		t.Errorf("%d versions with %d bytes are retained", n, octets)
	}
}
