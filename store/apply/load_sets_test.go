package apply_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// loaded returns the RRsets of a zone in canonical order. Some of them are invalid at their
// position.
func loaded(t *testing.T, r *rand.Rand, apex string, n int) (sets []record.RRset) {
	t.Helper()
	add := func(owner string, t record.Type, data ...[]byte) {
		sets = append(sets, record.RRset{Owner: name(owner), Type: t, TTL: uint32(60 * (1 + r.IntN(2))), Data: data})
	}
	add(apex, record.TypeSOA, storetest.Op(t, record.OpAdd, apex+" 60 SOA ns. h. 7 1 1 1 1").Data...)
	add(apex, record.TypeNS, []byte(name("ns."+apex)))
	odd := r.IntN(3) == 0
	for i := range n {
		owner := fmt.Sprintf("%s%d.%s", []string{"h", "H", "www.h", "*.h", "a.b.h"}[r.IntN(5)], i, apex)
		switch k := r.IntN(20); {
		case k < 2:
			add(owner, record.TypeCNAME, []byte(name("h1."+apex)))
		case k == 2:
			add(owner, record.TypeNS, []byte(name("ns1."+owner)), []byte(name("ns2."+owner)))
		case k == 3 && odd:
			add(owner, record.TypeDNAME, []byte(name("other.test.")))
			if r.IntN(2) == 0 {
				add("below."+owner, record.TypeA, []byte{192, 0, 2, 1})
			}
		case k == 4 && odd:
			add(owner, record.TypeCNAME, []byte(name("h1."+apex)))
			add(owner, record.TypeTXT, []byte{1, 'x'})
		default:
			add(owner, record.TypeA, []byte{192, 0, 2, 1}, []byte{192, 0, 2, byte(2 + i&63)})
			if k < 10 {
				add(owner, record.TypeTXT, bytes.Repeat([]byte{100}, 101*(1+r.IntN(3))))
			}
		}
	}
	slices.SortStableFunc(sets, func(a, b record.RRset) int {
		return cmp.Or(bytes.Compare(a.Owner.Key(), b.Owner.Key()), cmp.Compare(a.Type, b.Type))
	})
	return sets
}

// OpLoadSets has the same result as adding the RRsets one by one, or the same reason for refusing
// them, in any order and partition.
func TestLoadSetsEqualLoadAdds(t *testing.T) {
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 4))
		apex := []string{"a.test.", "A.Test.", "org."}[r.IntN(3)]
		sets := loaded(t, r, apex, 1+r.IntN(500))
		one := storetest.New(t)
		many := storetest.New(t)
		for _, s := range [2]*storetest.Store{one, many} {
			s.LoadText("$ORIGIN zz.test.\n@ 60 SOA ns h 1 1 1 1 1\n@ 60 NS ns\n") // sorts after the load in the tree
		}
		id := record.LoadID{1, byte(seed)}
		begin := record.Op{Kind: record.OpLoadBegin, Owner: name(apex), Load: id, Flags: record.OpLenient * uint8(r.IntN(2))}
		for _, s := range [2]*storetest.Store{one, many} {
			s.Must(begin, record.Op{Kind: record.OpLoadSets, Owner: name(apex), Load: id}) // no RRsets
		}
		var parts [][]record.RRset
		most := 1 + r.IntN(len(sets))
		for rest := sets; len(rest) > 0; {
			n := 1 + r.IntN(min(most, len(rest)))
			parts = append(parts, rest[:n])
			rest = rest[n:]
		}
		if r.IntN(4) == 0 {
			r.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
		}
		for _, part := range parts {
			adds := []record.Op(nil)
			load := record.Op{Kind: record.OpLoadSets, Owner: name(apex), Load: id}
			for _, set := range part {
				adds = append(adds,
					record.Op{Kind: record.OpLoadAdd, Load: id, Owner: set.Owner, Type: set.Type, TTL: set.TTL, Data: set.Data})
				d, ok := record.AppendImportedSet(nil, name(apex), &set)
				if !ok {
					t.Fatalf("cannot encode the RRset %v %v", set.Owner, set.Type)
				}
				load.Data = append(load.Data, d)
			}
			a := one.Apply(record.Change{Ops: adds})[0]
			b := many.Apply(record.Change{Ops: []record.Op{load}})[0]
			if a.Status != b.Status || a.Reason != b.Reason {
				t.Fatalf("seed %d: one by one %+v, together %+v", seed, a, b)
			}
		}
		commit := record.Op{Kind: record.OpLoadCommit, Owner: name(apex), Load: id}
		a, b := one.Apply(record.Change{Ops: []record.Op{commit}})[0], many.Apply(record.Change{Ops: []record.Op{commit}})[0]
		if a.Status != b.Status || a.Reason != b.Reason {
			t.Fatalf("seed %d: one by one %+v, together %+v", seed, a, b)
		}
		va := one.View()
		vb := many.View()
		if err := checkIndex(vb); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		if va.Digest() != vb.Digest() {
			t.Errorf("seed %d: the states differ", seed)
		}
		va.Close()
		vb.Close()
	}
}

// After an OpLoadSets with any data, the store is consistent.
func TestDamagedLoadSets(t *testing.T) {
	s := storetest.New(t)
	r := rand.New(rand.NewPCG(5, 6))
	apex := name("a.test.")
	id := record.LoadID{1}
	s.Must(record.Op{Kind: record.OpLoadBegin, Owner: apex, Load: id})
	refused := 0
	for i := range 600 {
		op := record.Op{Kind: record.OpLoadSets, Owner: apex, Load: id}
		for j := range 20 {
			set := record.RRset{
				Owner: name(fmt.Sprintf("h%03d-%d.a.test.", i, j)),
				Type:  record.TypeNS,
				TTL:   60,
				Data:  [][]byte{[]byte(apex), []byte(name("b.test."))},
			}
			d, _ := record.AppendImportedSet(nil, apex, &set)
			op.Data = append(op.Data, d)
		}
		at := r.IntN(len(op.Data))
		switch r.IntN(6) {
		case 0:
			op.Data[at] = op.Data[at][:r.IntN(len(op.Data[at]))]
		case 1:
			op.Data[at] = op.Data[r.IntN(len(op.Data))]
		case 2:
			op.Load[3] = 1
		case 3:
			op.Owner = name("test.")
		default:
			op.Data[at][r.IntN(len(op.Data[at]))] ^= 1 << r.IntN(8)
		}
		if s.Apply(record.Change{Ops: []record.Op{op}})[0].Status == record.Refused {
			refused++
		}
	}
	if refused == 0 || refused == 600 {
		t.Errorf("%d of 600 were refused", refused)
	}
}
