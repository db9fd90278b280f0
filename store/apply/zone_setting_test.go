package apply_test

import (
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func zoneSet(apex string, n record.ZoneSetting, value ...string) record.Op {
	op := record.DeleteZoneSettingOp(name(apex), n)
	for _, v := range value {
		op.Data = append(op.Data, []byte(v))
	}
	return op
}

func TestZoneSettings(t *testing.T) {
	const apex = "example.org."
	is := func(value ...string) []record.Precondition {
		op := zoneSet(apex, record.ZoneNotify, value...)
		return []record.Precondition{{Kind: record.PreZoneSettingIs, Name: op.Name, Type: op.Type, Data: op.Data}}
	}

	a := zoneSet(apex, record.ZoneNotify, "a")
	b := zoneSet("EXAMPLE.org.", record.ZoneNotify, "b")
	none := zoneSet(apex, record.ZoneNotify)
	elsewhere := zoneSet("example.net.", record.ZoneNotify, "a")
	withFlags := a.WithFlags(record.OpKeepTTL)

	withoutNumber := a
	withoutNumber.Type = 0
	withoutOwner := a
	withoutOwner.Name = ""
	noZone := is()
	noZone[0].Name = name("example.net.")

	runOps(t, []opsRow{
		{rule: "a first value", ops: []record.Op{a}, status: record.OK},
		{rule: "another value, the apex in another case", before: []record.Op{a}, ops: []record.Op{b}, status: record.OK},
		{rule: "the same value", before: []record.Op{a}, ops: []record.Op{a}, status: record.Unchanged},
		{rule: "taken away", before: []record.Op{a}, ops: []record.Op{none}, status: record.OK},
		{rule: "no value to remove", ops: []record.Op{none}, status: record.NotFound},
		{rule: "no such zone", ops: []record.Op{elsewhere}, status: record.Refused, cause: record.CauseNoZone},
		{
			rule:   "a name in a zone that is not an apex",
			ops:    []record.Op{zoneSet("www.example.org.", record.ZoneNotify, "a")},
			status: record.Refused,
			cause:  record.CauseNoZone,
		},
		{rule: "no value yet, as expected", pre: is(), ops: []record.Op{a}, status: record.OK},
		{
			rule:   "a value already",
			before: []record.Op{a},
			pre:    is(),
			ops:    []record.Op{b},
			status: record.Refused,
			cause:  record.CauseSetting,
		},
		{rule: "the expected value", before: []record.Op{a}, pre: is("a"), ops: []record.Op{b}, status: record.OK},
		{rule: "a precondition for an unknown zone", pre: noZone, ops: []record.Op{a}, status: record.Refused, cause: record.CauseNoZone},
		{
			rule:   "two values",
			ops:    []record.Op{zoneSet(apex, record.ZoneNotify, "a", "b")},
			status: record.Refused,
			cause:  record.CauseFormat,
		},
		{rule: "an empty value", ops: []record.Op{zoneSet(apex, record.ZoneNotify, "")}, status: record.Refused, cause: record.CauseFormat},
		{
			rule:   "too long a value",
			ops:    []record.Op{zoneSet(apex, record.ZoneNotify, string(make([]byte, record.MaxSetting+1)))},
			status: record.Refused,
			cause:  record.CauseFormat,
		},
		{rule: "flags", ops: []record.Op{withFlags}, status: record.Refused, cause: record.CauseFormat},
		{rule: "no number", ops: []record.Op{withoutNumber}, status: record.Refused, cause: record.CauseFormat},
		{rule: "no owner", ops: []record.Op{withoutOwner}, status: record.Refused, cause: record.CauseFormat},
		{
			rule:   "an unknown policy",
			ops:    []record.Op{zoneSet(apex, record.ZoneSerialPolicy, "lunar")},
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "reverted with a refused change",
			ops:    []record.Op{a, record.RemoveNameOp("", name("else.where."))},
			status: record.Refused,
			cause:  record.CauseNoZone,
		},
	})
}

// View.Settings changes with every setting of a zone and after a snapshot. The attached value is
// created before the view is published.
func TestAttachedValues(t *testing.T) {
	var attachedTo atomic.Pointer[store.View]
	path := filepath.Join(t.TempDir(), "a.db")
	s, err := store.Open(path, store.Options{NoSync: true, Attach: func(v *store.View) any { attachedTo.Store(v); return v.Index() }})
	require.NoError(t, err)
	defer s.Close()

	lastSettings := uint64(0)
	index := uint64(0)
	assertView := func(rule string, changesSettings bool) {
		t.Helper()
		v := s.View()
		defer v.Close()
		assert.Equal(t, changesSettings, v.Settings() != lastSettings, rule)
		lastSettings = v.Settings()
		assert.Equal(t, v.Index(), v.Attached(), rule)
	}

	apply := func(rule string, changesSettings bool, ops ...record.Op) {
		t.Helper()
		index++
		b, err := (&record.Change{Ops: ops}).AppendBinary(nil)
		require.NoError(t, err)
		res := s.Apply([]store.Entry{{Index: index, Term: 1, Time: 1, Changes: [][]byte{b}}})[0][0]
		require.Equal(t, record.OK, res.Status, rule)

		assertView(rule, changesSettings)
	}

	catalogs := func() uint64 { v := s.View(); defer v.Close(); return v.Catalogs() }
	assertView("from the file", false)
	require.NoError(t, s.Load(t.Context()))
	assertView("in memory", true)

	soa := storetest.RData(record.TypeSOA, ". . 0 0 0 0 0")
	apply("a zone without settings", false,
		record.CreateZoneOp(name("example.org."), 0, [][]byte{soa, []byte(record.Root)}))
	apply("a setting", true, zoneSet("example.org.", record.ZoneNotify, "a"))
	apply("a record", false, storetest.Add(t, "www.example.org. 60 A 192.0.2.1")...)
	apply("another value", true, zoneSet("example.org.", record.ZoneNotify, "b"))
	apply("taken away", true, zoneSet("example.org.", record.ZoneNotify))
	apply("a setting again", true, zoneSet("example.org.", record.ZoneNotify, "c"))

	s.Advance(index+1, 1)
	v := s.View()
	assert.Equal(t, lastSettings, v.Settings(), "an entry without changes")
	assert.Equal(t, index, v.Attached())

	index++
	before := catalogs()
	apply("a catalog", true, zoneSet("example.org.", record.ZoneCatalog, "producer"))
	assert.NotEqual(t, before, catalogs(), "a catalog does not count as one")

	before = catalogs()
	apply("a setting of it", true, zoneSet("example.org.", record.ZoneNotify, "d"))
	assert.Equal(t, before, catalogs(), "another setting counts as a catalog")

	apply("the zone is deleted", true, record.DeleteZoneOp(name("example.org.")))
	assert.NotEqual(t, before, catalogs(), "a deleted catalog is not counted")

	v = s.View()
	defer v.Close()
	assert.Same(t, v, attachedTo.Load(), "the published view differs from the one that was passed to Attach")
}

// Settings of a zone stay when its content is replaced, do not change its serial, are deleted with
// it, and do not affect parent and child zones.
func TestZoneSettingsFollowZone(t *testing.T) {
	s := storetest.New(t)
	zones := []string{"test.", "z.test.", "a.z.test.", "."}
	want := map[string]string{}
	for _, z := range zones {
		create := newZone(t, record.OpZoneCreate, "z.test.", 5)
		create.Name = name(z)
		s.Must(create, zoneSet(z, record.ZoneNotify, z), zoneSet(z, record.ZoneRefresh, "s"))
		want[z] = z
	}

	assertSettings := func(v *store.View, when string) {
		t.Helper()
		defer v.Close()
		for _, z := range zones {
			assert.Equal(t, want[z], string(v.ZoneSetting(name(z), record.ZoneNotify)), "%s: %s", when, z)
		}
	}

	assertSettings(s.View(), "after create")

	res := s.Must(zoneSet("z.test.", record.ZoneNotify, "other"))
	want["z.test."] = "other"
	assertSettings(s.View(), "after set")
	assert.Empty(t, res.Zones, "changing a setting changed the serial")
	z, _ := viewZone(s, "z.test.")
	assert.EqualValues(t, 5, z.Serial)

	s.Must(wholeLoad(t, record.LoadID{9}, "z.test.", "z.test. 60 SOA a. b. 3 1 1 1 1", "z.test. 60 NS a.")...)
	assertSettings(s.View(), "after a load")

	before := digest(s.Store)
	refused := s.Apply(record.Change{Ops: []record.Op{
		record.DeleteZoneOp(name("z.test.")),
		record.RemoveNameOp("", name("else.where.")),
		{Kind: record.OpZoneCreate, Name: name("q.")},
	}})[0]
	assert.Equal(t, record.Refused, refused.Status, "a refused delete")
	assert.Equal(t, before, digest(s.Store))

	s.Must(record.DeleteZoneOp(name("z.test.")))
	want["z.test."] = ""
	assertSettings(s.View(), "after delete")

	s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5))
	assertSettings(s.View(), "after the zone was created again")

	require.NoError(t, s.Checkpoint(store.LogPosition{}))
	path := t.TempDir() + "/copy"
	snapshotTo(t, s.Store, path)
	reopened, err := store.Open(path, store.Options{NoSync: true})
	require.NoError(t, err)
	defer reopened.Close()
	assertSettings(reopened.View(), "in the file")

	require.NoError(t, reopened.Load(t.Context()))
	assertSettings(reopened.View(), "after a start")
	assert.Equal(t, digest(s.Store), digest(reopened), "the digests differ")
}

func viewZone(s *storetest.Store, apex string) (record.Zone, bool) {
	v := s.View()
	defer v.Close()
	return v.FindZone(name(apex))
}

// A serial policy only depends on the time of the entry. Serials always increase, even after the
// zone is deleted, loaded or created again.
func TestSerialPolicy(t *testing.T) {
	s := storetest.New(t)
	start := time.Date(2026, 11, 21, 23, 59, 58, 0, time.UTC)
	apply := func(after time.Duration, ops ...record.Op) uint32 {
		t.Helper()
		index := s.Applied() + 1
		c := record.Change{Ops: ops}
		b, err := c.AppendBinary(nil)
		require.NoError(t, err)
		res := s.Store.Apply([]store.Entry{{Index: index, Term: 1, Time: start.Add(after).UnixNano(), Changes: [][]byte{b}}})[0][0]
		require.Equal(t, record.OK, res.Status, res.Reason)

		z, _ := viewZone(s, "z.test.")
		return z.Serial
	}

	add := func(host string) []record.Op { return storetest.Add(t, host+".z.test. 60 A 192.0.2.1") }
	apply(0, newZone(t, record.OpZoneCreate, "z.test.", 5), zoneSet("z.test.", record.ZoneSerialPolicy, "dateserial"))
	soa := storetest.Op(t, record.OpAdd, "z.test. 300 SOA ns.z.test. admin.z.test. 2030010100 3600 600 86400 60")
	load := func(serial string) []record.Op {
		id := record.LoadID{byte(s.Applied() + 1)}
		return wholeLoad(t, id, "z.test.", "z.test. 60 SOA a. b. "+serial+" 1 1 1 1", "z.test. 60 NS a.")
	}

	steps := []struct {
		rule  string
		after time.Duration
		ops   []record.Op
		want  uint32
	}{
		{rule: "the first change of a day", after: 0, ops: add("a"), want: 2026112100},
		{rule: "the second", after: time.Second, ops: add("b"), want: 2026112101},
		{rule: "another day", after: 2 * time.Second, ops: add("c"), want: 2026112200},
		{rule: "a clock that went back", after: 0, ops: add("d"), want: 2026112201},
		{rule: "a load with an older serial", after: 48 * time.Hour, ops: load("7"), want: 2026112300},
		{rule: "an SOA with a later serial is taken", after: 48 * time.Hour, ops: []record.Op{soa}, want: 2030010100},
		{rule: "and goes on from there", after: 48 * time.Hour, ops: add("e"), want: 2030010101},
		{
			rule:  "another policy whose serial is earlier",
			after: 48 * time.Hour,
			ops:   append(add("f"), zoneSet("z.test.", record.ZoneSerialPolicy, "unixtime")),
			want:  2030010102,
		},
		{
			rule:  "deleted and created again, without the policy",
			after: 48 * time.Hour,
			ops:   []record.Op{record.DeleteZoneOp(name("z.test.")), newZone(t, record.OpZoneCreate, "z.test.", 1)},
			want:  2030010103,
		},
	}

	for _, step := range steps {
		assert.Equal(t, step.want, apply(step.after, step.ops...), step.rule)
	}
}
