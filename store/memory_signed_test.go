package store

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/eider-dns/eider/store/layout"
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
	on := record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneDNSSEC, Data: [][]byte{[]byte("on")}}
	index := s.Applied()
	apply := func(first record.Op, ops []record.Op) {
		index++
		v := s.View()
		z, _ := v.FindZone(apex)
		v.Close()
		signing := record.Change{
			By:  record.SignedBy,
			Ops: ops,
			Pre: []record.Precondition{{Kind: record.PreSerialIs, Owner: apex, Serial: z.Serial + 1}},
		}
		for _, res := range s.Apply([]Entry{
			{Index: index, Level: 4, Changes: [][]byte{encode(tb, record.Change{Ops: []record.Op{first}}), encode(tb, signing)}},
		})[0] {
			if res.Status != record.OK {
				tb.Fatalf("the change returned %+v, want OK", res)
			}
		}
	}
	v := s.View()
	z, _ := v.FindZone(apex)
	content := v.Content(z.ID)
	var ops []record.Op
	for key := apex.Key(); key != nil; {
		owner, _ := record.NameFromKey(key)
		for _, ts := range content.Node(key, nil) {
			ops = append(ops, record.Op{
				Kind: record.OpSign, Flags: record.OpSigner, Zone: apex, Owner: owner, Type: ts.Type, Data: [][]byte{sig(ts.Type, owner)},
			})
		}
		next := content.After(0, key, nil)
		to := apex
		if next != nil {
			to, _ = record.NameFromKey(next)
		}
		ops = append(ops,
			record.Op{
				Kind: record.OpReplaceRRset, Flags: record.OpSigner, Zone: apex, Owner: owner,
				Type: record.TypeNSEC, TTL: 300, Data: [][]byte{append([]byte(to), 0, 6, 0x40, 0, 0, 0, 0, 3)},
			},
			record.Op{
				Kind: record.OpSign, Flags: record.OpSigner, Zone: apex, Owner: owner, Type: record.TypeNSEC,
				Data: [][]byte{sig(record.TypeNSEC, owner)},
			})
		key = next
		if len(ops) >= 384 || key == nil {
			first := on
			if z.ID != 0 {
				z.ID = 0
			} else {
				first = record.Op{Kind: record.OpTouch, Owner: apex}
			}
			apply(first, ops)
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
		case prefix[0] == layout.RRset:
			data += cap(page)
		case prefix[0] == layout.NSEC:
			nsec += cap(page)
		}
	})
	namesOf(v).EachBucket(func(bucket []byte) { index += cap(bucket) })
	return data, nsec, index
}

// README.md and docs/project/performance.md contain the memory size of signed zones.
func TestMemoryOfASignedName(t *testing.T) {
	const names = 20_000
	s := open(t)
	look := func(when string, most int) {
		t.Helper()
		v := s.View()
		defer v.Close()
		data, nsec, index := contentMemory(v)
		t.Logf("%s, octets a name: %d of data, %d of NSEC, %d in the index", when, data/names, nsec/names, index/names)
		if got := (data + nsec + index) / names; got > most {
			t.Errorf("%s: %d bytes a name, more than %d", when, got, most)
		}
	}
	plainZone(t, s, names)
	look("loaded", perPlain)
	signSteps(t, s, record.MustName("bench.test."))
	look("signed", perSigned)
	if err := s.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
	reload(t, s)
	look("read from the file", perSigned)
}

// plainZone loads a zone with a number of names, with one A record each.
func plainZone(tb testing.TB, s *Store, hosts int) {
	tb.Helper()
	id := record.LoadID{9}
	apex := record.MustName("bench.test.")
	index := s.Applied()
	ops := []record.Op{
		{Kind: record.OpLoadBegin, Owner: apex, Load: id},
		{Kind: record.OpLoadAdd, Owner: apex, Type: record.TypeSOA, Data: [][]byte{soaOf("bench.test.", 1)}, Load: id},
		{Kind: record.OpLoadAdd, Owner: apex, Type: record.TypeNS, Data: [][]byte{[]byte(record.MustName("ns.bench.test."))}, Load: id},
	}
	for i := range hosts {
		ops = append(ops, record.Op{
			Kind:  record.OpLoadAdd,
			Owner: record.MustName(benchHost(i) + ".bench.test."),
			Type:  record.TypeA,
			TTL:   3600,
			Data:  [][]byte{{10, byte(i >> 16), byte(i >> 8), byte(i)}},
			Load:  id,
		})
		if len(ops) < 1000 && i < hosts-1 {
			continue
		}
		if i == hosts-1 {
			ops = append(ops, record.Op{Kind: record.OpLoadCommit, Load: id})
		}
		index++
		if res := s.Apply([]Entry{{Index: index, Changes: [][]byte{encode(tb, record.Change{Ops: ops})}}})[0][0]; res.Status != record.OK {
			tb.Fatalf("the change returned %+v, want OK", res)
		}
		ops = ops[:0]
	}
}
