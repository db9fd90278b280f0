package apply_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	require.NoError(t, err)
	return unconfirmed, true
}

func TestUnconfirmedChanges(t *testing.T) {
	const apex = "example.org."
	confirm := record.Confirm(time.Minute)
	add := func(line string) record.Op { return storetest.Add(t, line)[0] }
	tests := []struct {
		rule       string
		ops        []record.Op
		want       record.UnconfirmedZone // without a zone: it is refused, or needs no confirmation
		wantReason string
	}{
		{
			rule:       "a record",
			ops:        []record.Op{add("x.example.org. 60 A 192.0.2.1")},
			want:       record.UnconfirmedZone{Zone: apex, From: 100, To: 101},
			wantReason: "will be undone at 1970-01-01T00:0",
		},
		{
			rule:       "a zone is created",
			ops:        []record.Op{newZone(t, record.OpZoneCreate, "new.test.", 5)},
			want:       record.UnconfirmedZone{Zone: "new.test.", To: 5, Made: true},
			wantReason: "eider confirm 01020304",
		},
		{
			rule:       "a secondary zone is created",
			ops:        []record.Op{newZone(t, record.OpZoneCreate, "new.test.", 5), zoneSet("new.test.", record.ZoneSecondary, "{}")},
			want:       record.UnconfirmedZone{},
			wantReason: "transfers from its primaries cannot be undone",
		},
		{
			rule: "a zone goes",
			ops:  []record.Op{record.DeleteZoneOp(name(apex))},
			want: record.UnconfirmedZone{Zone: apex, From: 100, Deleted: true},
		},
		{
			rule: "a setting",
			ops:  []record.Op{zoneSet(apex, record.ZoneSerialPolicy, "unixtime")},
			want: record.UnconfirmedZone{Zone: apex, From: 100, To: 100},
		},
		{rule: "nothing changes", ops: []record.Op{add("www.example.org. 300 A 192.0.2.10")}, want: record.UnconfirmedZone{}},
		{
			rule:       "signing",
			ops:        []record.Op{zoneSet(apex, record.ZoneDNSSEC, "on")},
			want:       record.UnconfirmedZone{},
			wantReason: "signing starts and stops in steps",
		},
		{
			rule:       "a member of a catalog is deleted",
			ops:        []record.Op{record.DeleteZoneOp(name("member.test."))},
			want:       record.UnconfirmedZone{},
			wantReason: "follow a catalog immediately",
		},
		{
			rule:       "a setting without a zone",
			ops:        []record.Op{record.SetSettingOp(record.SettingRetention, record.RetentionBounds{Age: 5}.Append(nil))},
			want:       record.UnconfirmedZone{},
			wantReason: "it affects no zone",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			createEmptyZones(t, s, "cat.test.", "member.test.")
			s.Must(zoneSet("cat.test.", record.ZoneCatalog, "producer"))
			s.Must(member("member.test.", "cat.test.", ""))

			res := s.Apply(record.Change{ID: record.RequestID{1, 2, 3, 4}, By: "user ann", Ops: append(tt.ops, confirm)})[0]

			unconfirmed, isPending := unconfirmedIn(t, s)
			assert.Contains(t, res.Reason, tt.wantReason)
			require.Equal(t, tt.want.Zone != "", isPending)
			if res.Status == record.Refused {
				assert.False(t, isPending)
			}
			if !isPending {
				return
			}

			require.Len(t, unconfirmed.Zones, 1)
			zone := unconfirmed.Zones[0]
			assert.Equal(t, tt.want.Zone, zone.Zone)
			assert.Equal(t, tt.want.From, zone.From)
			assert.Equal(t, tt.want.To, zone.To)
			assert.Equal(t, tt.want.Made, zone.Made)
			assert.Equal(t, tt.want.Deleted, zone.Deleted)
			assert.Equal(t, "user ann", unconfirmed.By)
		})
	}
}

// The history contains unconfirmed changes, even if the zone has a short journal.
func TestJournalsKeepUnconfirmedChanges(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.Must(zoneSet("example.org.", record.ZoneJournal, string(record.JournalBounds{Count: 2}.Append(nil))))

	historyLength := func() int {
		v := s.View()
		defer v.Close()
		return len(slices.Collect(v.History(name("example.org."))))
	}

	s.Apply(record.Change{
		ID:  record.RequestID{1},
		Ops: append(storetest.Add(t, "a.example.org. 60 A 192.0.2.1"), record.Confirm(time.Minute)),
	})

	for _, line := range []string{"b", "c", "d", "e"} {
		s.Must(storetest.Add(t, line+".example.org. 60 A 192.0.2.1")...)
	}
	assert.GreaterOrEqual(t, historyLength(), 5, "before the confirmation")

	s.Must(record.DeleteSettingOp(record.SettingUnconfirmed))
	s.Must(storetest.Add(t, "f.example.org. 60 A 192.0.2.1")...)
	assert.Equal(t, 2, historyLength(), "after the confirmation")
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
	_, hasDiffs := v.Journal(name(apex), first)
	assert.True(t, hasDiffs, "there are no diffs from before the unconfirmed change")
}
