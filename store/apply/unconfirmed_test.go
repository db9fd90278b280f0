package apply_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// unconfirmedIn returns the first unconfirmed change.
func unconfirmedIn(t *testing.T, s *storetest.Store) (record.Unconfirmed, bool) {
	t.Helper()
	v := s.View()
	defer v.Close()
	value := v.Setting(record.SettingUnconfirmed)
	if value == nil {
		return record.Unconfirmed{}, false
	}
	unconfirmed, err := record.DecodeUnconfirmed(value)
	if err != nil {
		t.Fatal(err)
	}
	return unconfirmed, true
}

func TestUnconfirmedChanges(t *testing.T) {
	const apex = "example.org."
	confirm := record.Confirm(time.Minute)
	add := func(line string) record.Op { return storetest.Add(t, line)[0] }
	for _, tt := range []struct {
		rule string
		ops  []record.Op
		want record.UnconfirmedZone // without a zone: it is refused, or needs no confirmation
		says string
	}{
		{
			"a record",
			[]record.Op{add("x.example.org. 60 A 192.0.2.1")},
			record.UnconfirmedZone{Zone: apex, From: 100, To: 101},
			"will be undone at 1970-01-01T00:0",
		},
		{
			"a zone is created",
			[]record.Op{newZone(t, record.OpZoneCreate, "new.test.", 5)},
			record.UnconfirmedZone{Zone: "new.test.", To: 5, Made: true},
			"eider confirm 01020304",
		},
		{
			"a secondary zone is created",
			[]record.Op{newZone(t, record.OpZoneCreate, "new.test.", 5), zoneSet("new.test.", record.ZoneSecondary, "{}")},
			record.UnconfirmedZone{},
			"transfers from its primaries cannot be undone",
		},
		{
			"a zone goes",
			[]record.Op{{Kind: record.OpZoneDelete, Owner: name(apex)}},
			record.UnconfirmedZone{Zone: apex, From: 100, Deleted: true},
			"",
		},
		{
			"a setting",
			[]record.Op{zoneSet(apex, record.ZoneSerialPolicy, "unixtime")},
			record.UnconfirmedZone{Zone: apex, From: 100, To: 100},
			"",
		},
		{"nothing changes", []record.Op{add("www.example.org. 300 A 192.0.2.10")}, record.UnconfirmedZone{}, ""},
		{"signing", []record.Op{zoneSet(apex, record.ZoneDNSSEC, "on")}, record.UnconfirmedZone{}, "signing starts and stops in steps"},
		{
			"a member of a catalog is deleted",
			[]record.Op{{Kind: record.OpZoneDelete, Owner: name("member.test.")}},
			record.UnconfirmedZone{},
			"follow a catalog immediately",
		},
		{
			"a setting without a zone",
			[]record.Op{{Kind: record.OpSetting, Type: record.SettingKept, Data: [][]byte{record.KeptBounds{Age: 5}.Append(nil)}}},
			record.UnconfirmedZone{},
			"it affects no zone",
		},
	} {
		s := storetest.New(t)
		s.LoadText(exampleZone)
		for _, apex := range []string{"cat.test.", "member.test."} {
			s.Must(newZone(t, record.OpZoneCreate, apex, 5))
		}
		s.Must(zoneSet("cat.test.", record.ZoneCatalog, "producer"))
		s.Must(member("member.test.", "cat.test.", ""))
		before := digest(s.Store)
		res := s.Apply(record.Change{ID: record.RequestID{1, 2, 3, 4}, By: "user ann", Ops: append(tt.ops, confirm)})[0]
		unconfirmed, open := unconfirmedIn(t, s)
		if !strings.Contains(res.Reason, tt.says) || open != (tt.want.Zone != "") ||
			(res.Status == record.Refused && before != digest(s.Store) && open) {
			t.Errorf("%s: %v, on trial: %v", tt.rule, res, open)
		}
		if !open {
			continue
		}
		z := unconfirmed.Zones
		if len(z) != 1 || z[0].Zone != tt.want.Zone || z[0].From != tt.want.From || z[0].To != tt.want.To ||
			z[0].Made != tt.want.Made || z[0].Deleted != tt.want.Deleted || unconfirmed.By != "user ann" {
			t.Errorf("%s: %+v, want %+v", tt.rule, unconfirmed, tt.want)
		}
	}
}

// The history contains unconfirmed changes, even if the zone has a short journal.
func TestJournalsKeepUnconfirmedChanges(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.Must(zoneSet("example.org.", record.ZoneJournal, string(record.JournalBounds{Count: 2}.Append(nil))))
	kept := func() (n int) {
		v := s.View()
		defer v.Close()
		for range v.History(name("example.org.")) {
			n++
		}
		return n
	}
	s.Apply(record.Change{
		ID:  record.RequestID{1},
		Ops: append(storetest.Add(t, "a.example.org. 60 A 192.0.2.1"), record.Confirm(time.Minute)),
	})
	for _, line := range []string{"b", "c", "d", "e"} {
		s.Must(storetest.Add(t, line+".example.org. 60 A 192.0.2.1")...)
	}
	if n := kept(); n < 5 {
		t.Errorf("%d changes are stored, want the 5 since the unconfirmed one", n)
	}
	s.Must(record.Op{Kind: record.OpSetting, Type: record.SettingUnconfirmed})
	s.Must(storetest.Add(t, "f.example.org. 60 A 192.0.2.1")...)
	if n := kept(); n != 2 {
		t.Errorf("%d changes are stored afterwards, want 2", n)
	}
}

// A change that exceeds the journal of its zone is stored completely until it is confirmed, or
// refused. From record.RetainReplacedLevel on, the previous version is retained instead.
func TestLargeUnconfirmedChange(t *testing.T) {
	const apex = "example.org."
	s := storetest.NewAt(t, record.RetainReplacedLevel-1)
	s.LoadText(exampleZone)
	s.Must(zoneSet(apex, record.ZoneJournal, string(record.JournalBounds{Bytes: 400}.Append(nil))))
	seen := map[uint32]map[string]bool{}
	first := lookAt(t, s, apex, seen)
	s.Apply(record.Change{
		ID:  record.RequestID{1},
		Ops: append(storetest.Add(t, "a.example.org. 60 A 192.0.2.1"), record.Confirm(time.Minute)),
	})
	var ops []record.Op
	for i := range 40 {
		ops = append(ops, storetest.Add(t, fmt.Sprintf("h%d.example.org. 60 A 192.0.2.1", i))...)
	}
	s.Must(ops...)
	lookAt(t, s, apex, seen)
	v := s.View()
	defer v.Close()
	if _, leads := v.Journal(name(apex), first); !leads {
		t.Error("there are no diffs from before the unconfirmed change")
	}
}
