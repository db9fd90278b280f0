package apply_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// If the first release may apply a change, its result is stored only under its own id, as there.
// With an author, all nodes are newer, and it is also stored under the id of its first sender.
func TestResultsAreStoredAsInFirstRelease(t *testing.T) {
	hash := [11]byte{1, 2, 3}
	for _, tt := range []struct {
		rule, by string
		want     record.Status // of the same change without a sender, after one with a sender
	}{
		{"with an author, it is the same request", "ann", record.OK},
		{"without an author, it is another request, which changes nothing", "", record.Unchanged},
	} {
		s := storetest.NewAt(t, record.Level1)
		s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5))
		ask := func(sender uint32) record.Result {
			return s.Apply(record.Change{ID: record.SenderID(hash, sender), By: tt.by, Ops: addTo(t, 1)})[0]
		}
		if res := ask(7); res.Status != record.OK {
			t.Fatalf("%s: the change returned %+v, want OK", tt.rule, res)
		}
		if res := ask(0); res.Status != tt.want {
			t.Errorf("%s: got %v, want %v", tt.rule, res.Status, tt.want)
		}
	}
}

// Below feature level 3, the state machine follows the rules of the first release, which may apply
// the same entries.
func TestRulesOfLevelThree(t *testing.T) {
	setting := func(zone string, n record.ZoneSetting, value string) record.Op {
		return record.Op{Kind: record.OpZoneSetting, Name: record.MustName(zone), Type: n, Data: [][]byte{[]byte(value)}}
	}
	digested := exampleZone + "@ 300 ZONEMD 100 1 1 " + strings.Repeat("ab", 48) + "\n"
	has := func(s *storetest.Store, apex string, what string) bool {
		v := s.View()
		defer v.Close()
		return strings.Contains(storetest.Dump(v, apex), what)
	}
	for _, tt := range []struct {
		rule string
		does func(t *testing.T, s *storetest.Store) bool
	}{
		{"a catalog with members can be deleted", func(t *testing.T, s *storetest.Store) bool {
			s.Must(newZone(t, record.OpZoneCreate, "cat.test.", 1))
			s.Must(setting("cat.test.", record.ZoneCatalog, record.CatalogProducer))
			s.Must(newZone(t, record.OpZoneCreate, "m.test.", 1))
			s.Must(record.Op{
				Kind: record.OpZoneSetting,
				Name: record.MustName("m.test."),
				Type: record.ZoneMember,
				Data: [][]byte{record.Member{Catalog: record.MustName("cat.test.")}.Encode()},
			})
			res := s.Apply(record.Change{Ops: []record.Op{{Kind: record.OpZoneDelete, Name: record.MustName("cat.test.")}}})[0]
			if res.Status != record.OK {
				s.Must(record.Op{Kind: record.OpZoneDelete, Name: record.MustName("m.test.")},
					record.Op{Kind: record.OpZoneDelete, Name: record.MustName("cat.test.")})
			}
			return res.Status == record.OK
		}},
		{"a ZONEMD record for another serial stays when the zone changes", func(t *testing.T, s *storetest.Store) bool {
			s.LoadText(digested)
			if !has(s, "example.org.", "ZONEMD") {
				t.Error("it was removed from a zone with its serial")
			}
			s.Must(storetest.Add(t, "more.example.org. 60 A 192.0.2.1")...)
			return has(s, "example.org.", "ZONEMD")
		}},
		{"the same after the zone is loaded again", func(t *testing.T, s *storetest.Store) bool {
			s.LoadText(digested)
			s.LoadText(digested)
			return has(s, "example.org.", "ZONEMD")
		}},
		{"a ZONEMD record is generated for a zone with large records", func(t *testing.T, s *storetest.Store) bool {
			var ops []record.Op
			s.LoadText(exampleZone)
			for i := range 40 {
				ops = append(ops[:0], storetest.Add(t, "t"+string(rune('a'+i%26))+string(rune('a'+i/26))+
					".example.org. 60 TXT"+strings.Repeat(" "+strings.Repeat("x", 250), 200))...)
				s.Must(ops...)
			}
			s.Must(setting("example.org.", record.ZoneZONEMD, "sha384"))
			return has(s, "example.org.", "ZONEMD")
		}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			for _, raised := range []bool{false, true} {
				s := storetest.NewAt(t, record.Level1)
				if raised {
					s.RaiseLevel(record.Level3)
				}
				if got := tt.does(t, s); got == raised {
					t.Errorf("at level 3: %v: %v", raised, got)
				}
			}
		})
	}
}
