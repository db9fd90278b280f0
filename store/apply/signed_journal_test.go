package apply_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// If the signing of a zone ends in the entry that deletes it, it is restored without signatures.
// Secondaries of the signed version get correct diffs, or transfer the whole zone.
func TestJournalWhenSigningEnds(t *testing.T) {
	const apex = "example.org."
	off := zoneSet(apex, record.ZoneDNSSEC)
	remove := record.DeleteZoneOp(name(apex))
	undelete := record.UndeleteZoneOp(name(apex), 0)
	change := func(ops ...record.Op) []record.Op { return ops }
	add := storetest.Add(t, "more.example.org. 60 A 192.0.2.1")
	load := wholeLoad(t, record.LoadID{7}, apex,
		"example.org. 3600 SOA ns.example.org. admin.example.org. 1 1 1 1 1",
		"example.org. 3600 NS ns.example.org.")

	type entry = [][]record.Op // its changes
	tests := []struct {
		rule     string
		entries  []entry
		hasDiffs bool // there are diffs from the signed version
	}{
		{rule: "signing has ended", entries: []entry{{change(off)}}, hasDiffs: true},
		{rule: "deleted and restored", entries: []entry{{change(remove)}, {change(undelete)}}, hasDiffs: true},
		{
			rule:     "signing has ended, then deleted and restored",
			entries:  []entry{{change(off)}, {change(remove)}, {change(undelete)}},
			hasDiffs: true,
		},
		{rule: "all in one entry", entries: []entry{{change(off), change(remove), change(undelete)}}, hasDiffs: false},
		{rule: "restored later", entries: []entry{{change(off), change(remove)}, {change(undelete)}}, hasDiffs: false},
		{rule: "changed in between", entries: []entry{{change(off), add, change(remove)}, {change(undelete)}}, hasDiffs: false},
		{
			rule:     "signing ends and the zone is deleted in one change",
			entries:  []entry{{change(off, remove)}, {change(undelete)}},
			hasDiffs: false,
		},
		{
			rule:     "restored and changed together",
			entries:  []entry{{change(off, remove)}, {append(change(undelete), add...)}},
			hasDiffs: false,
		},
		{
			rule:     "restored and deleted together",
			entries:  []entry{{change(off, remove)}, {change(undelete, remove)}, {change(undelete)}},
			hasDiffs: false,
		},
		{
			rule:     "restored and loaded together",
			entries:  []entry{{change(off, remove)}, {append(change(undelete), load...)}},
			hasDiffs: true,
		},
		{
			rule:     "the same, and deleted again",
			entries:  []entry{{change(off, remove)}, {append(append(change(undelete), load...), remove)}, {change(undelete)}},
			hasDiffs: false,
		},
		{rule: "loaded instead", entries: []entry{{change(off, remove)}, {load}}, hasDiffs: true},
		{
			rule:     "signed again",
			entries:  []entry{{change(off, remove)}, {change(undelete)}, {change(zoneSet(apex, record.ZoneDNSSEC, "on"))}},
			hasDiffs: false,
		},
	}

	for _, tt := range tests {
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
					require.Equal(t, record.OK, res.Status, "entry %d", i)
				}
				lookAt(t, s, apex, seen)
			}

			v := s.View()
			defer v.Close()
			_, hasDiffs := v.Journal(name(apex), first)
			assert.Equal(t, tt.hasDiffs, hasDiffs)
		})
	}
}

// The removal of signatures is not data: the history does not show it, and a rollback does not
// restore them.
func TestHistoryWhenSigningEnds(t *testing.T) {
	const apex = "example.org."
	remove := record.DeleteZoneOp(name(apex))
	replace := storetest.Op(t, record.OpReplaceRRset, "www.example.org. 300 A 192.0.2.77")
	tests := []struct {
		rule  string
		after []record.Op // further changes of the entry that ends signing
	}{
		{rule: "changed in the same entry", after: []record.Op{replace}},
		{rule: "deleted and created again, too", after: []record.Op{replace, remove}},
		{rule: "deleted and created again", after: []record.Op{remove}},
	}

	for _, tt := range tests {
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
					where := fmt.Sprintf("%v %v in the diff from %d", set.Name, set.Type, d.From)
					assert.Empty(t, set.Sigs, where)
					assert.False(t, set.Type.IsSignerOutput(), where)
				}
			}
		})
	}
}

// Below feature level 5, the state machine has the same results as the releases of that level.
func TestEndOfSigningBelowLevelFive(t *testing.T) {
	const apex = "example.org."
	for level := uint16(4); level <= 5; level++ {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			s := storetest.NewAt(t, level)
			s.LoadText(exampleZone)
			s.Must(zoneSet(apex, record.ZoneDNSSEC, "on"))

			s.Must(zoneSet(apex, record.ZoneDNSSEC), record.DeleteZoneOp(name(apex)))
			s.Must(record.UndeleteZoneOp(name(apex), 0))

			v := s.View()
			defer v.Close()
			history := slices.Collect(v.History(name(apex)))
			last := history[len(history)-1]
			assert.Equal(t, level == 5, last.Start)
			assert.Equal(t, last.Start, last.Like != 0)
			assert.Equal(t, last.From+1, last.To)
		})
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
	assert.NoError(t, storetest.CheckSigned(v, z))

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
		assert.Equal(t, now, got, "the diffs from %d", from)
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
			r := fmt.Sprintf("%v %d %v %s %x", set.Name.Lower(), set.TTL, set.Type, what, d)
			if add {
				records[r] = true
			} else {
				delete(records, r)
			}
		}
	}
}
