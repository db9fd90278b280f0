package view_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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

	s.Must(record.DeleteZoneOp(name("z3.test.")))
	want = append(want, "z3.test.  4>4") // the journal of a deleted zone is retained
	slices.Reverse(want)

	for source, v := range map[string]*store.View{"memory": memoryView(t, s), "file": fileView(t, s)} {
		t.Run(source, func(t *testing.T) {
			show := func(apex record.Name) (got []string) {
				for e := range v.Recent(apex) {
					d, ok := e.Diff()
					require.True(t, ok)
					assert.Equal(t, e.By, d.By)
					assert.Equal(t, e.Time, d.Time)
					got = append(got, fmt.Sprintf("%s %s %d>%d", e.Zone, e.By, d.From, d.To))
				}
				return got
			}

			assert.Equal(t, want, show(""))

			wantOfZone := slices.DeleteFunc(slices.Clone(want), func(w string) bool { return !strings.HasPrefix(w, "z7.test.") })
			require.Len(t, wantOfZone, 4)
			assert.Equal(t, wantOfZone, show(name("Z7.test.")))

			for range v.Recent("") {
				break // the iterator must stop, or the loop panics
			}
		})
	}
}

// storeWithTwoZones returns a store with the empty zones a.test and b.test.
func storeWithTwoZones(t *testing.T) *storetest.Store {
	t.Helper()
	s := storetest.New(t)
	for _, zone := range []string{"a.test.", "b.test."} {
		s.Must(record.CreateZoneOp(name(zone), 60, apexData(zone, 1)))
	}
	return s
}

// setAddress gives www in a zone the address with the number i.
func setAddress(s *storetest.Store, zone string, i int) record.Result {
	return s.Must(record.ReplaceOp("", name("www."+zone), record.TypeA, 60, []byte{192, 0, byte(i >> 8), byte(i)}))
}

func TestSinceReturnsEachLaterChangeInOrder(t *testing.T) {
	s := storeWithTwoZones(t)
	var results []record.Result
	for i := range 20 {
		results = append(results, setAddress(s, []string{"a.test.", "b.test."}[i%2], i))
	}
	v := memoryView(t, s)

	for i, from := range results {
		list, whole := v.Since(from.Index)
		require.True(t, whole, "after %d", from.Index)
		require.Len(t, list, len(results)-i-1, "after %d", from.Index)

		for j, e := range list {
			want := results[i+1+j]
			assert.Equal(t, want.Index, e.Index, "change %d after %d", j, from.Index)
			assert.Equal(t, want.Zones[0].Serial, e.To, "change %d after %d", j, from.Index)
			assert.True(t, e.Zone.Equal(want.Zones[0].Zone), "change %d after %d", j, from.Index)
		}
	}

	list, whole := v.Since(0)
	assert.True(t, whole)
	assert.Len(t, list, len(results)+2, "with the creation of both zones")
}

func TestZonesSinceReturnsTheChangedZones(t *testing.T) {
	s := storeWithTwoZones(t)
	setAddress(s, "a.test.", 1)
	before := memoryView(t, s)

	setAddress(s, "b.test.", 999)

	after := memoryView(t, s)
	for _, before := range []*store.View{before, before.ZonesOnly()} {
		zones, ok := after.ZonesSince(before)
		require.True(t, ok, "changed zones")
		require.Len(t, zones, 1)
		assert.Equal(t, "b.test.", zones[0].Apex.String())
	}
}

func TestSinceReportsDiffsThatLeftTheJournal(t *testing.T) {
	s := storeWithTwoZones(t)
	s.Must(record.SetZoneSettingOp(record.MustName("a.test."), record.ZoneJournal, record.JournalBounds{Count: 10}.Append(nil)))
	first := setAddress(s, "a.test.", 1)
	setAddress(s, "b.test.", 1)
	for i := range 20 {
		setAddress(s, "a.test.", i)
	}
	v := memoryView(t, s)

	_, whole := v.Since(first.Index)
	assert.False(t, whole)

	list, whole := v.Since(v.Index() - 5)
	assert.True(t, whole, "the last five")
	assert.Len(t, list, 5)

	list, whole = v.Since(v.Index())
	assert.True(t, whole)
	assert.Empty(t, list)
}

// If a deleted zone is not retained, its journal is deleted, too. Since does not return the
// deletion, but reports that changes may be missing.
func TestSinceWithoutDeletedZone(t *testing.T) {
	s := storeWithTwoZones(t)
	s.Must(record.SetSettingOp(record.SettingRetention, record.RetentionBounds{}.Append(nil)))
	before := setAddress(s, "a.test.", 1)

	s.Must(record.DeleteZoneOp(name("b.test.")))

	_, whole := memoryView(t, s).Since(before.Index)
	assert.False(t, whole)
}

// A diff that is too large for the journal leaves a gap, even if it is the first of its zone.
func TestSinceWithDroppedDiff(t *testing.T) {
	s := storeWithTwoZones(t)
	s.Must(record.SetZoneSettingOp(name("a.test."), record.ZoneJournal, record.JournalBounds{Bytes: 1}.Append(nil)))

	before := setAddress(s, "b.test.", 1)
	lost := setAddress(s, "a.test.", 1)
	_, whole := memoryView(t, s).Since(before.Index)
	assert.False(t, whole, "a change without a diff is not reported")

	setAddress(s, "b.test.", 2)
	now := memoryView(t, s)
	_, whole = now.Since(before.Index)
	assert.False(t, whole, "nor after further changes")

	list, whole := now.Since(lost.Index + 1)
	assert.True(t, whole, "after the gap")
	assert.Empty(t, list)
}

// Repeated calls of ChangeBefore return each existing zone once, the last changed one first, from
// memory and from the file.
func TestChangeBefore(t *testing.T) {
	s := storetest.New(t)
	var want []string // ordered by last change
	touch := func(apex string) {
		want = append(slices.DeleteFunc(want, func(z string) bool { return z == apex }), apex)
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

	s.Must(record.DeleteZoneOp(name("z3.test.")))
	want = slices.DeleteFunc(want, func(z string) bool { return z == "z3.test." })
	slices.Reverse(want)

	for source, v := range map[string]*store.View{"memory": memoryView(t, s), "file": fileView(t, s)} {
		t.Run(source, func(t *testing.T) {
			var got []string
			before := uint64(math.MaxUint64)
			for seq := uint64(math.MaxUint64); ; {
				zone, at, index, when, ok := v.ChangeBefore(seq)
				if !ok {
					break
				}
				require.Less(t, at, seq)
				require.LessOrEqual(t, index, before)

				seq = at
				before = index
				if zone.Apex == "" {
					continue
				}

				got = append(got, zone.Apex.String())
				lastIndex, lastTime, ok := v.LastChange(zone)
				require.True(t, ok)
				assert.Equal(t, index, lastIndex)
				assert.Equal(t, when, lastTime)
				assert.Equal(t, int64(index)*1e9, when)
			}

			assert.Equal(t, want, got)
		})
	}
}
