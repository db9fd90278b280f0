package store

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// perPlain and perSigned are the maximum memory sizes of a name with one A record in bytes, before
// and after the cluster has signed its zone in steps.
const perPlain, perSigned = 110, 490

// signSteps signs the names of a zone like a leader, in steps of 256 RRsets in key order, with
// signatures of algorithm 13.
func signSteps(tb testing.TB, s *Store, apex record.Name) {
	tb.Helper()
	rnd := rand.New(rand.NewPCG(3, 4))
	sig := func(t record.Type, owner record.Name) []byte {
		b := binary.BigEndian.AppendUint16(nil, uint16(t))
		b = append(b, 13, uint8(owner.Labels()))
		b = binary.BigEndian.AppendUint32(b, 3600)
		b = binary.BigEndian.AppendUint32(b, rnd.Uint32())
		b = binary.BigEndian.AppendUint32(b, rnd.Uint32())
		b = append(append(b, 0x12, 0x34), apex...)
		for range 8 {
			b = binary.BigEndian.AppendUint64(b, rnd.Uint64())
		}

		return b
	}

	index := s.Applied()
	apply := func(first record.Op, ops []record.Op) {
		index++
		v := s.View()
		z, _ := v.FindZone(apex)
		v.Close()

		signing := record.Change{
			By:  record.SignedBy,
			Ops: ops,
			Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: z.Serial + 1}},
		}

		changes := [][]byte{encode(tb, record.Change{Ops: []record.Op{first}}), encode(tb, signing)}
		for _, res := range s.Apply([]Entry{{Index: index, Level: 4, Changes: changes}})[0] {
			require.Equal(tb, record.OK, res.Status, res.Reason)
		}
	}

	v := s.View()
	z, _ := v.FindZone(apex)
	content := v.Content(z.ID)

	// The first step starts signing. The others only raise the serial.
	first := record.SetZoneSettingOp(apex, record.ZoneDNSSEC, []byte("on"))
	var ops []record.Op
	for key := apex.Key(); key != nil; {
		owner, _ := record.NameFromKey(key)
		for _, ts := range content.Node(key, nil) {
			ops = append(ops, record.SignOp(apex, owner, ts.Type, sig(ts.Type, owner)).WithFlags(record.OpSigner))
		}

		next := content.After(0, key, nil)
		to := apex
		if next != nil {
			to, _ = record.NameFromKey(next)
		}

		nsec := append([]byte(to), 0, 6, 0x40, 0, 0, 0, 0, 3)
		ops = append(ops,
			record.ReplaceOp(apex, owner, record.TypeNSEC, 300, nsec).WithFlags(record.OpSigner),
			record.SignOp(apex, owner, record.TypeNSEC, sig(record.TypeNSEC, owner)).WithFlags(record.OpSigner))

		key = next
		if len(ops) >= 384 || key == nil {
			apply(first, ops)
			first = record.TouchOp(apex)
			ops = ops[:0]
		}
	}

	v.Close()
}

// contentMemory returns the size of the RRsets of a view in bytes: in tree pages with data, in
// those with NSEC, and in the index of names. Journals have their own limits.
func contentMemory(v *View) (data, nsec, index int) {
	view.StateOf(v).Root.EachPage(func(prefix, page []byte) {
		switch {
		case len(prefix) == 0: // contains the end of a key space
		case prefix[0] == keyformat.RRset:
			data += cap(page)
		case prefix[0] == keyformat.NSEC:
			nsec += cap(page)
		}
	})

	namesOf(v).EachBucket(func(bucket []byte) { index += cap(bucket) })
	return data, nsec, index
}

// docs/reference/limits.md contains the memory size of signed zones.
func TestMemoryOfASignedName(t *testing.T) {
	const names = 20_000
	s := open(t)
	assertSize := func(when string, limit int) {
		t.Helper()
		v := s.View()
		defer v.Close()
		data, nsec, index := contentMemory(v)
		t.Logf("%s, bytes per name: %d of data, %d of NSEC, %d in the index", when, data/names, nsec/names, index/names)
		assert.LessOrEqual(t, (data+nsec+index)/names, limit, when)
	}

	plainZone(t, s, names)
	assertSize("loaded", perPlain)

	signSteps(t, s, record.MustName("bench.test."))
	assertSize("signed", perSigned)

	require.NoError(t, s.Checkpoint(LogPosition{}))
	reload(t, s)
	assertSize("read from the file", perSigned)
}

// plainZone loads a zone with a number of names, with one A record each.
func plainZone(tb testing.TB, s *Store, hosts int) {
	tb.Helper()
	id := record.LoadID{9}
	ops := beginLoad(id, "bench.test.")
	for i := range hosts {
		owner := record.MustName(benchHost(i) + ".bench.test.")
		ops = append(ops, record.LoadAddOp(id, owner, record.TypeA, 3600, []byte{10, byte(i >> 16), byte(i >> 8), byte(i)}))
	}
	ops = append(ops, record.Op{Kind: record.OpLoadCommit, Load: id})

	for part := range slices.Chunk(ops, 1000) {
		applyAll(tb, s, record.Change{Ops: part})
	}
}
