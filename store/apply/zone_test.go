package apply_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// newZone returns an op that creates a zone with a serial.
func newZone(t testing.TB, k record.OpKind, apex string, serial uint32) record.Op {
	t.Helper()
	soa := storetest.Op(t, k, fmt.Sprintf("%s 300 SOA ns.%s admin.%s %d 3600 600 86400 60", apex, apex, apex, serial))
	ns := storetest.Op(t, k, fmt.Sprintf("%s 300 NS ns.%s", apex, apex))
	soa.Data = append(soa.Data, ns.Data...)
	soa.Type = 0
	return soa
}

func wantResult(t *testing.T, res record.Result, status record.Status, cause record.Cause, serial uint32) {
	t.Helper()
	require.Equal(t, status, res.Status, res.Reason)
	require.Equal(t, cause, res.Cause, res.Reason)
	if serial != 0 {
		require.NotEmpty(t, res.Zones)
		require.Equal(t, serial, res.Zones[0].Serial)
	}
}

func TestZones(t *testing.T) {
	type step struct {
		ops    []record.Op
		status record.Status
		cause  record.Cause
		serial uint32
	}

	one := func(op record.Op) []record.Op { return []record.Op{op} }
	create := func(serial uint32) []record.Op { return one(newZone(t, record.OpZoneCreate, "z.test.", serial)) }
	absent := func(serial uint32) []record.Op {
		return flagged(record.OpIfAbsent, create(serial))
	}

	ensure := func(owner string) record.Op {
		op := newZone(t, record.OpZoneEnsure, "z.test.", 1)
		op.Zone = name("z.test.")
		op.Name = name(owner)
		return op
	}

	remove := one(record.DeleteZoneOp(name("z.test.")))
	add := storetest.Add(t, "x.z.test 60 A 192.0.2.1")
	withoutNS := create(1)
	withoutNS[0].Data = withoutNS[0].Data[:1]

	tests := []struct {
		rule  string
		steps []step
	}{
		{rule: "create", steps: []step{{ops: create(5), status: record.OK, serial: 5}}},
		{
			rule: "create: the zone exists",
			steps: []step{
				{ops: create(5), status: record.OK, serial: 5},
				{ops: create(5), status: record.Refused, cause: record.CauseExists},
			},
		},
		{rule: "create: without a name server", steps: []step{{ops: withoutNS, status: record.Refused, cause: record.CauseRule}}},
		{
			rule:  "create, then add in the same change: the given serial",
			steps: []step{{ops: append(create(5), add...), status: record.OK, serial: 5}},
		},
		{
			rule:  "create, then add in the next change",
			steps: []step{{ops: create(5), status: record.OK, serial: 5}, {ops: add, status: record.OK, serial: 6}},
		},
		{
			rule: "delete",
			steps: []step{
				{ops: create(5), status: record.OK, serial: 5},
				{ops: remove, status: record.OK, serial: 5},
				{ops: add, status: record.Refused, cause: record.CauseNoZone},
			},
		},
		{rule: "delete: no such zone", steps: []step{{ops: remove, status: record.NotFound}}},
		{
			rule: "create again: continues after the tombstone",
			steps: []step{
				{ops: create(5), status: record.OK, serial: 5},
				{ops: add, status: record.OK, serial: 6},
				{ops: remove, status: record.OK, serial: 6},
				{ops: create(3), status: record.OK, serial: 7},
			},
		},
		{
			rule: "create again: a later serial is used",
			steps: []step{
				{ops: create(5), status: record.OK, serial: 5},
				{ops: remove, status: record.OK, serial: 5},
				{ops: create(90), status: record.OK, serial: 90},
			},
		},
		{
			rule:  "RFC 1982: the increment skips 0",
			steps: []step{{ops: create(0xffffffff), status: record.OK, serial: 0xffffffff}, {ops: add, status: record.OK, serial: 1}},
		},
		{
			rule: "delete and create in one change",
			steps: []step{
				{ops: create(5), status: record.OK, serial: 5},
				{ops: append(remove[:1:1], create(1)...), status: record.OK, serial: 6},
				{ops: add, status: record.OK, serial: 7},
			},
		},
		{rule: "OpIfAbsent: creates", steps: []step{{ops: absent(5), status: record.OK, serial: 5}}},
		{
			rule:  "OpIfAbsent: the zone exists",
			steps: []step{{ops: create(5), status: record.OK, serial: 5}, {ops: absent(9), status: record.Unchanged, serial: 5}},
		},
		{
			rule: "OpIfAbsent: the zone was deleted",
			steps: []step{
				{ops: create(5), status: record.OK, serial: 5},
				{ops: remove, status: record.OK, serial: 5},
				{ops: absent(9), status: record.Unchanged, serial: 5},
			},
		},
		{
			rule: "OpIfAbsent ends the change",
			steps: []step{
				{ops: create(5), status: record.OK, serial: 5},
				{ops: append(add[:1:1], absent(9)...), status: record.Unchanged, serial: 5},
			},
		},
		{
			rule:  "ensure: creates the zone for the next ADD",
			steps: []step{{ops: append(one(ensure("x.z.test.")), add...), status: record.OK, serial: 1}},
		},
		{
			rule: "ensure: does nothing if a zone contains the name",
			steps: []step{
				{ops: create(5), status: record.OK, serial: 5},
				{ops: append(one(ensure("x.z.test.")), add...), status: record.OK, serial: 6},
			},
		},
		{
			rule:  "ensure: the owner must be in the zone",
			steps: []step{{ops: one(ensure("x.y.test.")), status: record.Refused, cause: record.CauseNotZone}},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			for i, st := range tt.steps {
				res := applyChange(s, st.ops...)
				t.Logf("step %d: %+v", i, res)
				wantResult(t, res, st.status, st.cause, st.serial)
			}
		})
	}
}

const loadedSOA = "example.org 300 SOA ns1.example.org. admin.example.org. 50 3600 600 86400 60"

// loadLine returns the op that adds a record to a load.
func loadLine(t *testing.T, load record.LoadID, text string) record.Op {
	t.Helper()
	op := storetest.Op(t, record.OpLoadAdd, text)
	op.Load = load
	return op
}

func TestLoadReplacesTheZoneAtItsCommit(t *testing.T) {
	atCurrentLevelAnd(t, record.Level1, func(t *testing.T, level uint16) {
		s := storetest.NewAt(t, level)
		s.LoadText(exampleZone)
		apex := name("example.org.")
		load := record.LoadID{1}
		hasAddress := func(owner string) bool {
			v := s.View()
			defer v.Close()
			return v.Get(zoneID(v, apex), name(owner).Key(), record.TypeA) != nil
		}

		// A load must begin, and only once.
		wantResult(t, applyChange(s, loadLine(t, load, loadedSOA)), record.Refused, record.CauseNoZone, 0)
		require.Equal(t, record.OK, applyChange(s, record.BeginLoadOp(load, apex)).Status)
		wantResult(t, applyChange(s, record.BeginLoadOp(load, apex)), record.Refused, record.CauseExists, 0)

		// Its records are not visible yet, and must be in the zone.
		require.Equal(t, record.OK, applyChange(s, loadLine(t, load, "new.example.org 60 A 192.0.2.1")).Status)
		assert.False(t, hasAddress("new.example.org"))
		wantResult(t, applyChange(s, loadLine(t, load, "new.example.com 60 A 192.0.2.1")), record.Refused, record.CauseNotZone, 0)

		// The commit needs an SOA and an NS record.
		for _, missing := range []string{loadedSOA, "example.org 300 NS ns1.example.org."} {
			wantResult(t, applyChange(s, record.CommitLoadOp(load, apex, 0)), record.Refused, record.CauseRule, 0)
			require.Equal(t, record.OK, applyChange(s, loadLine(t, load, missing)).Status)
		}

		// The old content can change in the meantime.
		wantResult(t, applyChange(s, storetest.Add(t, "mean.example.org 60 A 192.0.2.1")...), record.OK, record.CauseNone, 101)
		assert.True(t, hasAddress("mean.example.org"))

		// The number of records must match. The loaded serial is earlier, so that of the zone is incremented.
		wantResult(t, applyChange(s, record.CommitLoadOp(load, apex, 4)), record.Refused, record.CauseRule, 0)
		wantResult(t, applyChange(s, record.CommitLoadOp(load, apex, 3)), record.OK, record.CauseNone, 102)
		assert.True(t, hasAddress("new.example.org"))
		assert.False(t, hasAddress("mean.example.org"))
		assert.False(t, hasAddress("www.example.org"))

		// The load has ended.
		wantResult(t, applyChange(s, loadLine(t, load, loadedSOA)), record.Refused, record.CauseNoZone, 0)

		v := s.View()
		defer v.Close()
		_, ok := v.Journal(name("example.org"), 100)
		require.Equal(t, level >= record.Level4, ok, "the journal reaches back beyond a load")
	})
}

func TestLoadIfAbsentEndsIfTheZoneExists(t *testing.T) {
	atCurrentLevelAnd(t, record.Level1, func(t *testing.T, level uint16) {
		s := storetest.NewAt(t, level)
		apex := name("later.test.")
		load := record.LoadID{2}
		begin := record.BeginLoadOp(load, apex).WithFlags(record.OpIfAbsent)

		// Another client creates the zone during the load.
		require.Equal(t, record.OK, applyChange(s, begin).Status)
		s.Must(newZone(t, record.OpZoneCreate, "later.test.", 9))
		wantResult(t, applyChange(s, record.CommitLoadOp(load, apex, 0)), record.Unchanged, record.CauseNone, 9)
		assert.Equal(t, record.NotFound, applyChange(s, record.AbortLoadOp(load, apex)).Status)

		// The zone exists at the beginning.
		wantResult(t, applyChange(s, begin), record.Unchanged, record.CauseNone, 9)
		assert.Equal(t, record.NotFound, applyChange(s, record.AbortLoadOp(load, apex)).Status)
	})
}

func TestLoadOfADeletedZoneContinuesItsSerials(t *testing.T) {
	atCurrentLevelAnd(t, record.Level1, func(t *testing.T, level uint16) {
		s := storetest.NewAt(t, level)
		s.Must(newZone(t, record.OpZoneCreate, "z.test.", 9))
		load := wholeLoad(t, record.LoadID{3}, "z.test.", "z.test. 300 SOA a. b. 4 3600 600 86400 60", "z.test. 300 NS a.")

		res := applyChange(s, slices.Insert(load, 0, record.DeleteZoneOp(name("z.test.")))...)

		wantResult(t, res, record.OK, record.CauseNone, 10)
		assert.EqualValues(t, 10, serialOf(s))
	})
}

func TestOneLoadTooManyAbortsTheOldest(t *testing.T) {
	atCurrentLevelAnd(t, record.Level1, func(t *testing.T, level uint16) {
		s := storetest.NewAt(t, level)
		s.LoadText(exampleZone)
		apex := name("example.org.")
		for n := range byte(store.MaxLoads) {
			require.Equal(t, record.OK, applyChange(s, record.BeginLoadOp(record.LoadID{100 + n}, apex)).Status)
		}
		addToOldest := loadLine(t, record.LoadID{100}, loadedSOA)
		require.Equal(t, record.OK, applyChange(s, addToOldest).Status)

		require.Equal(t, record.OK, applyChange(s, record.BeginLoadOp(record.LoadID{99}, apex)).Status)

		wantResult(t, applyChange(s, addToOldest), record.Refused, record.CauseNoZone, 0)
		assert.Equal(t, record.OK, applyChange(s, record.AbortLoadOp(record.LoadID{101}, apex)).Status, "the second oldest is open")
	})
}

func TestRepeatedRequestIsAppliedOnce(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	change := record.Change{ID: record.RequestID{7}, Ops: storetest.Add(t, "x.example.org 60 A 192.0.2.1")}
	first := s.Apply(change)[0]
	wantResult(t, first, record.OK, record.CauseNone, 101)
	s.Must(storetest.Remove(t, "x.example.org A 192.0.2.1")...)

	again := s.Apply(change, change)

	for _, res := range again {
		assert.Equal(t, fmt.Sprint(first), fmt.Sprint(res))
	}
	assert.EqualValues(t, 102, serialOfOwned(s))
}

func TestRepeatedRequestStaysRefused(t *testing.T) {
	s := storetest.New(t)
	refused := record.Change{ID: record.RequestID{8}, Ops: storetest.Add(t, "x.example.com 60 A 192.0.2.1")}
	first := s.Apply(refused)[0]
	s.Must(newZone(t, record.OpZoneCreate, "example.com.", 1))

	res := s.Apply(refused)[0]

	assert.Equal(t, record.Refused, res.Status)
	assert.Equal(t, first.Index, res.Index)
}

func TestChangeWithoutRequestIDIsAppliedAgain(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	anonymous := record.Change{Ops: storetest.Add(t, "y.example.org 60 A 192.0.2.1")}

	wantResult(t, s.Apply(anonymous)[0], record.OK, record.CauseNone, 101)
	wantResult(t, s.Apply(anonymous)[0], record.Unchanged, record.CauseNone, 101)
}

// The oldest results are dropped first, independently of the batches.
func TestRequestsAreBounded(t *testing.T) {
	s := storetest.New(t)
	id := func(n int) record.RequestID { return record.RequestID{1, byte(n >> 16), byte(n >> 8), byte(n)} }
	first := s.Applied() + 1

	var changes []record.Change
	for n := range store.MaxRequests + 1 {
		changes = append(changes, record.Change{ID: id(n)})
	}
	for batch := range slices.Chunk(changes, 4096) {
		s.Apply(batch...)
	}

	last := s.Applied()
	res := s.Apply(record.Change{ID: id(1)}, record.Change{ID: id(0)}, record.Change{ID: id(1)})

	assert.Equal(t, first, res[0].Index, "the second oldest result was dropped")
	assert.Equal(t, last+1, res[1].Index, "the oldest result still exists")
	assert.Equal(t, last+1, res[2].Index, "the oldest result at that time still exists in the same batch")
}

func TestEntriesAppliedAreSkipped(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	before := digest(s.Store)
	c, _ := (&record.Change{Ops: storetest.Add(t, "x.example.org 60 A 192.0.2.1")}).AppendBinary(nil)

	results := s.Store.Apply([]store.Entry{
		{Index: s.Applied(), Changes: [][]byte{c}},
		{Index: s.Applied() + 2, Term: 3, Changes: [][]byte{[]byte("no change"), c}},
	})

	assert.Nil(t, results[0])
	assert.Equal(t, record.Refused, results[1][0].Status, "invalid bytes")
	assert.Equal(t, record.CauseFormat, results[1][0].Cause)
	assert.Equal(t, record.OK, results[1][1].Status, "the entry behind")
	assert.NotEqual(t, before, digest(s.Store))
}
