package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func keptBounds(b record.RetentionBounds) record.Op {
	return record.SetSettingOp(record.SettingRetention, b.Append(nil))
}

func deleteZone(apex string) record.Op {
	return record.DeleteZoneOp(name(apex))
}

func undelete(apex string, serial uint32) record.Op {
	return record.UndeleteZoneOp(name(apex), serial)
}

func wantRefused(t *testing.T, s *storetest.Store, why string, ops ...record.Op) {
	t.Helper()
	res := s.Apply(record.Change{Ops: ops})[0]
	assert.Equal(t, record.Refused, res.Status)
	assert.Contains(t, res.Reason, why)
}

// storeWithConfiguredZone returns a store in which example.org has settings, a history, and the
// group "blue" in the catalog cat.test.
func storeWithConfiguredZone(t *testing.T) *storetest.Store {
	t.Helper()
	const apex = "example.org."
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.Must(newZone(t, record.OpZoneCreate, "cat.test.", 1))
	s.Must(zoneSet("cat.test.", record.ZoneCatalog, record.CatalogProducer))
	s.Must(zoneSet(apex, record.ZoneNotify, "someone"), zoneSet(apex, record.ZoneSerialPolicy, "increment"),
		member(apex, "cat.test.", "blue"))
	s.Must(storetest.Add(t, "more.example.org. 60 A 192.0.2.7")...)
	return s
}

func TestDeletedZoneIsRetained(t *testing.T) {
	const apex = "example.org."
	s := storeWithConfiguredZone(t)
	before := s.View()
	defer before.Close()
	zone, _ := before.FindZone(name(apex))
	require.Contains(t, storetest.Dump(before, "cat.test."), "blue")

	s.Apply(record.Change{By: "bob", Ops: []record.Op{deleteZone(apex)}})

	v := s.View()
	defer v.Close()
	_, ok := v.ZoneOf(name("www." + apex))
	assert.False(t, ok, "a deleted zone was found")
	assert.NotContains(t, storetest.Dump(v, "cat.test."), "blue")
	assert.NoError(t, store.CheckIndex(v))

	versions := slices.Collect(v.Retained())
	require.Len(t, versions, 1)
	assert.True(t, versions[0].Deleted)
	assert.Equal(t, "bob", versions[0].By)
	assert.Equal(t, zone.Serial, versions[0].Serial)
	assert.EqualValues(t, 13, versions[0].Records)
	assert.Equal(t, "someone", string(versions[0].Setting(record.ZoneNotify)))
}

func TestUndeleteNeedsARetainedVersion(t *testing.T) {
	const apex = "example.org."
	s := storeWithConfiguredZone(t)
	s.Must(deleteZone(apex))

	wantRefused(t, s, "none.test.: no deleted version is stored", undelete("none.test.", 0))
	wantRefused(t, s, "no version deleted at serial 7 is stored", undelete(apex, 7))

	s.Must(undelete(apex, 0))
	wantRefused(t, s, "it exists, and no deleted version is stored", undelete(apex, 0))
}

// A restored zone has its previous records, history, settings and catalog.
func TestUndelete(t *testing.T) {
	const apex = "example.org."
	s := storeWithConfiguredZone(t)
	before := s.View()
	defer before.Close()
	serial := s.Must(deleteZone(apex)).Zones[0].Serial

	s.Must(undelete(apex, 0))

	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name(apex))
	assert.Equal(t, serial+1, z.Serial)
	want := strings.Replace(storetest.Dump(before, apex), fmt.Sprint(serial), fmt.Sprint(serial+1), 1)
	assert.Equal(t, want, storetest.Dump(v, apex))
	assert.Contains(t, storetest.Dump(v, "cat.test."), "blue")
	assert.Equal(t, "someone", string(v.ZoneSetting(name(apex), record.ZoneNotify)))
	assert.Equal(t, "increment", string(v.ZoneSetting(name(apex), record.ZoneSerialPolicy)))

	diffs, ok := v.Journal(name(apex), serial-1) // secondaries continue with the next diff
	require.True(t, ok, "its history was not restored")
	assert.Len(t, slices.Collect(diffs), 2)
}

func TestUndeleteOfARecreatedZoneNeedsTheSerial(t *testing.T) {
	s := storetest.New(t)
	s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5))
	s.Must(storetest.Add(t, "one.z.test. 60 A 192.0.2.1")...)
	s.Must(deleteZone("z.test."))
	s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5))
	wantRefused(t, s, "eider zone undelete --force=replace --serial 6 z.test.", undelete("z.test.", 0))

	s.Must(deleteZone("z.test.")) // at 7
	s.Must(undelete("z.test.", 6))

	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name("z.test."))
	assert.EqualValues(t, 8, z.Serial)
	assert.Contains(t, storetest.Dump(v, "z.test."), "192.0.2.1")
}

// Serials of primaries and of valid external signatures are not changed.
func TestUndeleteKeepsExternalSerials(t *testing.T) {
	const apex = "example.org."
	sig := "example.org. 3600 RRSIG SOA 13 2 3600 20300101000000 20200101000000 12345 example.org. AAAA"
	tests := []struct {
		rule         string
		ops          []record.Op
		wantIncrease uint32
	}{
		{rule: "a primary zone", ops: nil, wantIncrease: 1},
		{rule: "a secondary one", ops: []record.Op{zoneSet(apex, record.ZoneSecondary, "primaries")}, wantIncrease: 0},
		{rule: "a signed one", ops: storetest.Add(t, sig), wantIncrease: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			if tt.ops != nil {
				s.Must(tt.ops...)
			}
			before := s.Must(deleteZone(apex)).Zones[0].Serial

			res := s.Must(undelete(apex, 0))

			assert.Equal(t, before+tt.wantIncrease, res.Zones[0].Serial)
		})
	}
}

// The limits depend on the times of entries, and apply to existing versions.
func TestRetentionLimits(t *testing.T) {
	kept := func(s *storetest.Store) (out string) {
		v := s.View()
		defer v.Close()
		for zv := range v.Retained() {
			out += strings.TrimSuffix(zv.Apex.String(), ".test.")
		}
		return out
	}

	tests := []struct {
		rule   string
		bounds record.RetentionBounds
		late   bool // set after the zones were deleted
		want   string
	}{
		{rule: "the defaults", bounds: record.DefaultRetention, want: "abc"},
		{rule: "nothing", bounds: record.RetentionBounds{Octets: 1 << 20}, want: ""},
		{rule: "no retention", bounds: record.RetentionBounds{Octets: 1 << 20}, late: true, want: ""},
		{rule: "age: entries are a second apart", bounds: record.RetentionBounds{Age: 5, Octets: 1 << 20}, want: "bc"},
		{rule: "size: the oldest are dropped", bounds: record.RetentionBounds{Age: 1000, Octets: 1500}, want: "bc"},
		{rule: "size, set later", bounds: record.RetentionBounds{Age: 1000, Octets: 1500}, late: true, want: "bc"},
		{rule: "size: a single version exceeds it", bounds: record.RetentionBounds{Age: 1000, Octets: 50}, want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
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

			assert.Equal(t, tt.want, kept(s))
			v := s.View()
			assert.NoError(t, store.CheckKept(v))
			v.Close()
		})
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
	n, size := v.RetainedTotal()
	assert.Zero(t, n)
	assert.Zero(t, size)
	assert.Empty(t, slices.Collect(v.History(name("example.org."))))
}
