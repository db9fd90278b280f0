package apply_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// loaded returns the RRsets of a zone in canonical order. Some of them are invalid at their
// position.
func loaded(t *testing.T, r *rand.Rand, apex string, n int) (sets []record.RRset) {
	t.Helper()
	add := func(owner string, t record.Type, data ...[]byte) {
		sets = append(sets, record.RRset{Name: name(owner), Type: t, TTL: uint32(60 * (1 + r.IntN(2))), Data: data})
	}
	add(apex, record.TypeSOA, storetest.Op(t, record.OpAdd, apex+" 60 SOA ns. h. 7 1 1 1 1").Data...)
	add(apex, record.TypeNS, []byte(name("ns."+apex)))
	mayBeInvalid := r.IntN(3) == 0

	for i := range n {
		owner := fmt.Sprintf("%s%d.%s", []string{"h", "H", "www.h", "*.h", "a.b.h"}[r.IntN(5)], i, apex)
		switch k := r.IntN(20); {
		case k < 2:
			add(owner, record.TypeCNAME, []byte(name("h1."+apex)))
		case k == 2:
			add(owner, record.TypeNS, []byte(name("ns1."+owner)), []byte(name("ns2."+owner)))

		case k == 3 && mayBeInvalid:
			add(owner, record.TypeDNAME, []byte(name("other.test.")))
			if r.IntN(2) == 0 {
				add("below."+owner, record.TypeA, []byte{192, 0, 2, 1})
			}

		case k == 4 && mayBeInvalid:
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
		return cmp.Or(bytes.Compare(a.Name.Key(), b.Name.Key()), cmp.Compare(a.Type, b.Type))
	})
	return sets
}

// randomParts splits sets into parts of random sizes, and sometimes shuffles those.
func randomParts(r *rand.Rand, sets []record.RRset) (parts [][]record.RRset) {
	maxSize := 1 + r.IntN(len(sets))
	for rest := sets; len(rest) > 0; {
		n := 1 + r.IntN(min(maxSize, len(rest)))
		parts = append(parts, rest[:n])
		rest = rest[n:]
	}

	if r.IntN(4) == 0 {
		r.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	}
	return parts
}

// OpLoadSets has the same result as adding the RRsets one by one, or the same reason for refusing
// them, in any order and partition.
func TestLoadSetsEqualLoadAdds(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 4))
			apex := []string{"a.test.", "A.Test.", "org."}[r.IntN(3)]
			sets := loaded(t, r, apex, 1+r.IntN(500))
			byAdds := storetest.New(t)
			bySets := storetest.New(t)
			for _, s := range [2]*storetest.Store{byAdds, bySets} {
				s.LoadText("$ORIGIN zz.test.\n@ 60 SOA ns h 1 1 1 1 1\n@ 60 NS ns\n") // sorts after the load in the tree
			}

			id := record.LoadID{1, byte(seed)}
			begin := record.BeginLoadOp(id, name(apex)).WithFlags(record.OpLenient * uint8(r.IntN(2)))
			for _, s := range [2]*storetest.Store{byAdds, bySets} {
				s.Must(begin, record.LoadSetsOp(id, name(apex))) // no RRsets
			}

			for _, part := range randomParts(r, sets) {
				var adds []record.Op
				load := record.LoadSetsOp(id, name(apex))
				for _, set := range part {
					adds = append(adds,
						record.LoadAddOp(id, set.Name, set.Type, set.TTL, set.Data...))
					d, ok := record.AppendImportedSet(nil, name(apex), &set)
					require.True(t, ok, "cannot encode the RRset %v %v", set.Name, set.Type)
					load.Data = append(load.Data, d)
				}

				want := applyChange(byAdds, adds...)
				got := applyChange(bySets, load)
				require.Equal(t, want.Status, got.Status)
				require.Equal(t, want.Reason, got.Reason)
			}

			commit := record.CommitLoadOp(id, name(apex), 0)
			want := applyChange(byAdds, commit)
			got := applyChange(bySets, commit)
			require.Equal(t, want.Status, got.Status)
			require.Equal(t, want.Reason, got.Reason)

			v := bySets.View()
			defer v.Close()
			assert.NoError(t, checkIndex(v))
			assert.Equal(t, digest(byAdds.Store), v.Digest())
		})
	}
}

// After an OpLoadSets with any data, the store is consistent.
func TestDamagedLoadSets(t *testing.T) {
	s := storetest.New(t)
	r := rand.New(rand.NewPCG(5, 6))
	apex := name("a.test.")
	id := record.LoadID{1}
	s.Must(record.BeginLoadOp(id, apex))

	const attempts = 600
	refused := 0
	for i := range attempts {
		op := record.LoadSetsOp(id, apex)
		for j := range 20 {
			set := record.RRset{
				Name: name(fmt.Sprintf("h%03d-%d.a.test.", i, j)),
				Type: record.TypeNS,
				TTL:  60,
				Data: [][]byte{[]byte(apex), []byte(name("b.test."))},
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
			op.Name = name("test.")
		default:
			op.Data[at][r.IntN(len(op.Data[at]))] ^= 1 << r.IntN(8)
		}

		if applyChange(s, op).Status == record.Refused {
			refused++
		}
	}

	assert.Positive(t, refused)
	assert.Less(t, refused, attempts)
}
