package apply_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// If the signing of a zone ends in the entry that deletes it, it is restored without signatures.
// Secondaries of the signed version get correct diffs, or transfer the whole zone.
func TestJournalWhenSigningEnds(t *testing.T) {
	const apex = "example.org."
	off := zoneSet(apex, record.ZoneDNSSEC)
	remove := record.Op{Kind: record.OpZoneDelete, Owner: name(apex)}
	back := record.Op{Kind: record.OpZoneUndelete, Owner: name(apex)}
	one := func(ops ...record.Op) []record.Op { return ops }
	add := storetest.Add(t, "more.example.org. 60 A 192.0.2.1")
	load := []record.Op{{Kind: record.OpLoadBegin, Owner: name(apex), Load: record.LoadID{7}}}
	for _, line := range []string{
		"example.org. 3600 SOA ns.example.org. admin.example.org. 1 1 1 1 1",
		"example.org. 3600 NS ns.example.org.",
	} {
		op := storetest.Op(t, record.OpLoadAdd, line)
		op.Load = record.LoadID{7}
		load = append(load, op)
	}
	load = append(load, record.Op{Kind: record.OpLoadCommit, Owner: name(apex), Load: record.LoadID{7}})
	type entry = [][]record.Op // its changes
	for _, tt := range []struct {
		rule    string
		entries []entry
		leads   bool // there are diffs from the signed version
	}{
		{"signing has ended", []entry{{one(off)}}, true},
		{"deleted and restored", []entry{{one(remove)}, {one(back)}}, true},
		{"signing has ended, then deleted and restored", []entry{{one(off)}, {one(remove)}, {one(back)}}, true},
		{"all in one entry", []entry{{one(off), one(remove), one(back)}}, false},
		{"restored later", []entry{{one(off), one(remove)}, {one(back)}}, false},
		{"changed in between", []entry{{one(off), add, one(remove)}, {one(back)}}, false},
		{"signing ends and the zone is deleted in one change", []entry{{one(off, remove)}, {one(back)}}, false},
		{"restored and changed together", []entry{{one(off, remove)}, {append(one(back), add...)}}, false},
		{"restored and deleted together", []entry{{one(off, remove)}, {one(back, remove)}, {one(back)}}, false},
		{"restored and loaded together", []entry{{one(off, remove)}, {append(one(back), load...)}}, true},
		{"the same, and deleted again", []entry{{one(off, remove)}, {append(append(one(back), load...), remove)}, {one(back)}}, false},
		{"loaded instead", []entry{{one(off, remove)}, {load}}, true},
		{"signed again", []entry{{one(off, remove)}, {one(back)}, {one(zoneSet(apex, record.ZoneDNSSEC, "on"))}}, false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			s.Must(zoneSet(apex, record.ZoneDNSSEC, "on"))
			seen := map[uint32]map[string]bool{}
			first := lookAt(t, s, apex, seen)
			for i, changes := range append(tt.entries, entry{storetest.Add(t, "last.example.org. 60 A 192.0.2.1")}) {
				var entry []record.Change
				for _, ops := range changes {
					entry = append(entry, record.Change{Ops: ops})
				}
				for _, res := range s.Apply(entry...) {
					if res.Status != record.OK {
						t.Fatalf("entry %d: %v: %s", i, res.Status, res.Reason)
					}
				}
				lookAt(t, s, apex, seen)
			}
			v := s.View()
			defer v.Close()
			if _, leads := v.Journal(name(apex), first); leads != tt.leads {
				t.Errorf("there are diffs from the signed zone: %v, want %v", leads, tt.leads)
			}
		})
	}
}

// The removal of signatures is not data: the history does not show it, and a rollback does not
// restore them.
func TestHistoryWhenSigningEnds(t *testing.T) {
	const apex = "example.org."
	remove := record.Op{Kind: record.OpZoneDelete, Owner: name(apex)}
	replace := storetest.Op(t, record.OpReplaceRRset, "www.example.org. 300 A 192.0.2.77")
	for _, tt := range []struct {
		rule  string
		after []record.Op // further changes of the entry that ends signing
	}{
		{"changed in the same entry", []record.Op{replace}},
		{"deleted and created again, too", []record.Op{replace, remove}},
		{"deleted and created again", []record.Op{remove}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			s.Must(zoneSet(apex, record.ZoneDNSSEC, "on"))
			entry := []record.Change{{Ops: []record.Op{zoneSet(apex, record.ZoneDNSSEC)}}}
			for _, op := range tt.after {
				entry = append(entry, record.Change{Ops: []record.Op{op}})
			}
			s.Apply(entry...)
			s.LoadText(exampleZone)
			v := s.View()
			defer v.Close()
			for d := range v.History(name(apex)) {
				for _, set := range slices.Concat(d.Removed, d.Added) {
					if len(set.Sigs) > 0 || set.Type.IsSignerOutput() {
						t.Errorf("%d to %d: %v %v with %d signatures", d.From, d.To, set.Owner, set.Type, len(set.Sigs))
					}
				}
			}
		})
	}
}

// Below feature level 5, the state machine has the same results as the releases of that level.
func TestEndOfSigningBelowLevelFive(t *testing.T) {
	const apex = "example.org."
	for level := uint16(4); level <= 5; level++ {
		s := storetest.NewAt(t, level)
		s.LoadText(exampleZone)
		s.Must(zoneSet(apex, record.ZoneDNSSEC, "on"))
		s.Must(zoneSet(apex, record.ZoneDNSSEC), record.Op{Kind: record.OpZoneDelete, Owner: name(apex)})
		s.Must(record.Op{Kind: record.OpZoneUndelete, Owner: name(apex)})
		v := s.View()
		defer v.Close()
		history := slices.Collect(v.History(name(apex)))
		if last := history[len(history)-1]; last.Start != (level == 5) || last.Like != 0 != last.Start || last.To != last.From+1 {
			t.Errorf("at level %d, it was restored with %+v", level, last)
		}
	}
}

// lookAt records the content of a zone with its signatures, if it exists. The diffs from each
// recorded serial must lead to that content, unless there are none.
func lookAt(t *testing.T, s *storetest.Store, apex string, seen map[uint32]map[string]bool) (serial uint32) {
	t.Helper()
	v := s.View()
	defer v.Close()
	z, ok := v.FindZone(name(apex))
	if !ok {
		return 0
	}
	if err := storetest.CheckSigned(v, z); err != nil {
		t.Error(err)
	}
	now := map[string]bool{}
	for set := range v.RRsets(z.ID, "") {
		patchRecords(now, set, true)
	}
	seen[z.Serial] = now
	for from, then := range seen {
		diffs, ok := v.Journal(name(apex), from)
		if !ok {
			continue
		}
		got := maps.Clone(then)
		for d := range diffs {
			patchDiff(got, &d)
		}
		if !maps.Equal(got, now) {
			t.Errorf("the diffs from %d to %d lead to %d records and signatures, but the zone has %d", from, z.Serial, len(got), len(now))
		}
	}
	return z.Serial
}

func patchDiff(records map[string]bool, d *store.Diff) {
	for _, set := range d.Removed {
		patchRecords(records, set, false)
	}
	for _, set := range d.Added {
		patchRecords(records, set, true)
	}
}

func patchRecords(records map[string]bool, set record.RRset, add bool) {
	for what, list := range map[string][][]byte{"record": set.Data, "signature": set.Sigs} {
		for _, d := range list {
			r := fmt.Sprintf("%v %d %v %s %x", set.Owner.Lower(), set.TTL, set.Type, what, d)
			if add {
				records[r] = true
			} else {
				delete(records, r)
			}
		}
	}
}
