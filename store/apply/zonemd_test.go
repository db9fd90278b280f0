package apply_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// verify verifies the ZONEMD record of a zone and returns its serial.
func verify(t *testing.T, s *storetest.Store, apex string) (zonemd.Outcome, uint32) {
	t.Helper()
	v := s.View()
	defer v.Close()

	z, ok := v.FindZone(name(apex))
	require.True(t, ok, "no zone")

	outcome, err := zonemd.Verify(z.Apex, v.RRsets(z.ID, ""))
	assert.NoError(t, err)
	return outcome, z.Serial
}

// A generated ZONEMD record is valid for every serial and included in the diff.
func TestZONEMDIsGenerated(t *testing.T) {
	const apex = "z.test."
	s := storetest.New(t)
	s.Must(newZone(t, record.OpZoneCreate, apex, 5))

	load := func(serial string, more ...string) []record.Op {
		id := record.LoadID{serial[0], serial[1], 3}
		apexLines := []string{"z.test. 60 SOA a. b. " + serial + " 1 1 1 1", "z.test. 60 NS a."}
		return wholeLoad(t, id, apex, append(apexLines, more...)...)
	}

	key := "z.test. 60 DNSKEY 257 3 13 AAAA"
	wrong := storetest.Op(t, record.OpReplaceRRset, fmt.Sprintf("z.test. 60 ZONEMD 7 1 1 %096d", 0))
	steps := []struct {
		rule   string
		ops    []record.Op
		want   zonemd.Outcome
		serial uint32
		status record.Status
	}{
		{rule: "not enabled", ops: storetest.Add(t, "a.z.test. 60 A 192.0.2.1"), want: zonemd.Absent, serial: 6, status: record.OK},
		{
			rule:   "enabled: generated at once",
			ops:    []record.Op{zoneSet(apex, record.ZoneZONEMD, "sha384")},
			want:   zonemd.Verified,
			serial: 7,
			status: record.OK,
		},
		{
			rule:   "enabled again",
			ops:    []record.Op{zoneSet(apex, record.ZoneZONEMD, "sha384")},
			want:   zonemd.Verified,
			serial: 7,
			status: record.Unchanged,
		},
		{rule: "a change", ops: storetest.Add(t, "b.z.test. 60 A 192.0.2.1"), want: zonemd.Verified, serial: 8, status: record.OK},
		{
			rule:   "a change without effect",
			ops:    storetest.Add(t, "b.z.test. 60 A 192.0.2.1"),
			want:   zonemd.Verified,
			serial: 8,
			status: record.Unchanged,
		},
		{
			rule:   "a change of the SOA",
			ops:    storetest.Add(t, "z.test. 60 SOA x. y. 20 1 1 1 1"),
			want:   zonemd.Verified,
			serial: 20,
			status: record.OK,
		},
		{
			rule:   "the other algorithm",
			ops:    []record.Op{zoneSet(apex, record.ZoneZONEMD, "sha512")},
			want:   zonemd.Verified,
			serial: 21,
			status: record.OK,
		},
		{rule: "a user's ZONEMD record is replaced", ops: []record.Op{wrong}, want: zonemd.Verified, serial: 22, status: record.OK},
		{
			rule:   "removed by a user: generated again",
			ops:    []record.Op{record.RemoveRRsetOp("", name(apex), record.TypeZONEMD)},
			want:   zonemd.Verified,
			serial: 23,
			status: record.OK,
		},
		{rule: "a load", ops: load("90", "c.z.test. 60 A 192.0.2.1"), want: zonemd.Verified, serial: 90, status: record.OK},
		{
			rule: "with another setting in one change",
			ops: append(storetest.Add(t, "d.z.test. 60 A 192.0.2.1"),
				zoneSet(apex, record.ZoneJournal, string(record.JournalBounds{Count: 50}.Append(nil)))),
			want:   zonemd.Verified,
			serial: 91,
			status: record.OK,
		},
		{rule: "disabled: removed", ops: []record.Op{zoneSet(apex, record.ZoneZONEMD)}, want: zonemd.Absent, serial: 92, status: record.OK},
		{
			rule:   "and no longer generated",
			ops:    storetest.Add(t, "e.z.test. 60 A 192.0.2.1"),
			want:   zonemd.Absent,
			serial: 93,
			status: record.OK,
		},
		{
			rule:   "not generated for a signed zone",
			ops:    append(storetest.Add(t, key), zoneSet(apex, record.ZoneZONEMD, "sha384")),
			want:   zonemd.Absent,
			serial: 94,
			status: record.OK,
		},
		{
			rule:   "until signing has ended",
			ops:    []record.Op{record.RemoveRRsetOp("", name(apex), record.TypeDNSKEY)},
			want:   zonemd.Verified,
			serial: 95,
			status: record.OK,
		},
	}

	for _, step := range steps {
		require.Equal(t, step.status, applyChange(s, step.ops...).Status, step.rule)
		outcome, serial := verify(t, s, apex)
		assert.Equal(t, step.want, outcome, step.rule)
		assert.Equal(t, step.serial, serial, step.rule)
	}

	v := s.View()
	defer v.Close()
	diffs, ok := v.Journal(name(apex), 94)
	require.True(t, ok, "no journal")

	for d := range diffs {
		require.Len(t, d.Added, 2, "the diff of the last change")
		assert.Equal(t, record.TypeZONEMD, d.Added[1].Type)
		assert.Len(t, d.Removed, 2)
	}
}

// The signer of a zone generates its digest. A previously generated one, which is for another
// serial, is removed. One that is added with the keys or later stays.
func TestZONEMDOfSignedZone(t *testing.T) {
	const apex = "z.test."
	theirs := storetest.Op(t, record.OpReplaceRRset, fmt.Sprintf("z.test. 60 ZONEMD 7 1 1 %096d", 0))
	key := storetest.Add(t, "z.test. 60 DNSKEY 257 3 13 AAAA")
	for _, together := range []bool{false, true} {
		t.Run(fmt.Sprint("added with the keys: ", together), func(t *testing.T) {
			s := storetest.New(t)
			s.Must(newZone(t, record.OpZoneCreate, apex, 5))
			s.Must(zoneSet(apex, record.ZoneZONEMD, "sha384"))

			digest := func() []byte {
				v := s.View()
				defer v.Close()
				z, _ := v.FindZone(name(apex))
				if set := v.Get(z.ID, z.Apex.Key(), record.TypeZONEMD); set != nil {
					return set.First()
				}
				return nil
			}
			require.NotNil(t, digest(), "none was generated")

			if together {
				s.Must(append(key, theirs)...)
			} else {
				s.Must(key...)
				assert.Nil(t, digest())
				s.Must(theirs)
			}

			s.Must(storetest.Add(t, "a.z.test. 60 A 192.0.2.1")...)
			assert.Equal(t, theirs.Data[0], digest())
		})
	}
}

func TestZONEMDOverRandomChanges(t *testing.T) {
	s := storetest.New(t)
	s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5), zoneSet("z.test.", record.ZoneZONEMD, "sha384"))
	r := rand.New(rand.NewPCG(3, 1))

	for i := range 300 {
		op := storetest.Op(t, record.OpAdd, fmt.Sprintf("N%d.z.test. %d TXT \"%d\"", r.IntN(9), 60+r.IntN(2), r.IntN(4)))
		switch r.IntN(4) {
		case 0:
			op = record.RemoveNameOp("", op.Name)
		case 1:
			op = storetest.Op(t, record.OpAdd,
				fmt.Sprintf("n%d.z.test. 60 RRSIG TXT 13 3 300 20300101000000 20200101000000 %d z.test. AAAA", r.IntN(9), r.IntN(3)))
		}

		s.Apply(record.Change{Ops: []record.Op{op}})
		outcome, _ := verify(t, s, "z.test.")
		require.Equal(t, zonemd.Verified, outcome, "change %d", i)
	}
}

// A zone that becomes too large loses its ZONEMD record, with a warning, and gets a new one when it
// is small enough.
func TestZONEMDIsBounded(t *testing.T) {
	s := storetest.New(t)
	s.Must(newZone(t, record.OpZoneCreate, "z.test.", 5), zoneSet("z.test.", record.ZoneZONEMD, "sha384"))
	var ops []record.Op
	for i := range store.MaxZONEMDRecords + 2 {
		ops = append(ops, storetest.Op(t, record.OpAdd, fmt.Sprintf("h%d.z.test. 60 A 10.0.%d.%d", i, i>>8, i&255)))
	}

	res := s.Must(ops...)
	outcome, _ := verify(t, s, "z.test.")
	assert.Equal(t, zonemd.Absent, outcome, "too large")
	assert.NotEmpty(t, res.Reason)

	var removes []record.Op
	for i := range 10 {
		removes = append(removes, record.RemoveNameOp("", ops[i].Name))
	}
	s.Must(removes...)
	outcome, _ = verify(t, s, "z.test.")
	assert.Equal(t, zonemd.Verified, outcome, "small again")
}

// BenchmarkZONEMD changes one record in the largest zone with a ZONEMD record, and in one without.
func BenchmarkZONEMD(b *testing.B) {
	for _, policy := range []string{"", "sha384"} {
		b.Run("policy="+policy, func(b *testing.B) {
			s := storetest.New(b)
			ops := []record.Op{newZone(b, record.OpZoneCreate, "z.test.", 5)}
			if policy != "" {
				ops = append(ops, zoneSet("z.test.", record.ZoneZONEMD, policy))
			}
			for i := range store.MaxZONEMDRecords - 10 {
				ops = append(ops, storetest.Op(b, record.OpAdd, fmt.Sprintf("h%d.z.test. 60 A 10.0.%d.%d", i, i>>8, i&255)))
			}

			s.Must(ops...)
			n := 0
			b.ReportAllocs()

			for b.Loop() {
				n++
				s.Must(record.ReplaceOp("", name("x.z.test."), record.TypeA, 60, []byte{10, byte(n >> 16), byte(n >> 8), byte(n)}))
			}
		})
	}
}
