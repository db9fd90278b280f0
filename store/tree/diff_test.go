package tree

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
)

// Diff finds few and many changes, changes at the ends, and structural changes in multi-level
// trees.
func TestExtendedDiffOfLargeTrees(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	key := func(i int) []byte { return binary.BigEndian.AppendUint32([]byte("key"), uint32(i)) }
	for _, tt := range []struct {
		rule   string
		change func(tr *Tree, rnd *rand.Rand)
	}{
		{"nothing", func(*Tree, *rand.Rand) {}},
		{"one in the middle", func(tr *Tree, _ *rand.Rand) { tr.Put(key(100_000), []byte("new")) }},
		{"the first", func(tr *Tree, _ *rand.Rand) { tr.Put(key(0), []byte("new")) }},
		{"the last", func(tr *Tree, _ *rand.Rand) { tr.Delete(key(199_999)) }},
		{"before the first", func(tr *Tree, _ *rand.Rand) { tr.Put([]byte("a"), []byte("new")) }},
		{"a thousand anywhere", func(tr *Tree, rnd *rand.Rand) {
			for range 1000 {
				tr.Put(key(rnd.IntN(200_000)), fmt.Append(nil, rnd.IntN(1000)))
				tr.Delete(key(rnd.IntN(200_000)))
			}
		}},
		{"a deleted range", func(tr *Tree, _ *rand.Rand) { tr.DeleteRange(key(50_000), key(150_000)) }},
		{"nearly all deleted", func(tr *Tree, _ *rand.Rand) { tr.DeleteRange(key(10), key(199_990)) }},
		{"many inserts at one position", func(tr *Tree, _ *rand.Rand) {
			for i := range 50_000 {
				tr.Put(binary.BigEndian.AppendUint32(key(70_000), uint32(i)), []byte("new"))
			}
		}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			var b Builder
			for i := range 200_000 {
				b.Add(key(i), key(i))
			}
			tr := b.Finish()
			from := tr.Freeze()
			tt.change(&tr, rand.New(rand.NewPCG(1, 2)))
			to := tr.Freeze()
			// Compute the expected differences by iterating over both roots.
			type entry struct{ old, val string }
			want := map[string]entry{}
			var c Cursor
			for ok := c.First(from); ok; ok = c.Next() {
				k := c.AppendKey(nil)
				if val, _ := to.Get(k); !bytes.Equal(val, c.Val()) {
					want[string(k)] = entry{string(c.Val()), string(val)}
				}
			}
			for ok := c.First(to); ok; ok = c.Next() {
				k := c.AppendKey(nil)
				if old, ok := from.Get(k); !ok {
					want[string(k)] = entry{string(old), string(c.Val())}
				}
			}
			check := func(from *Node, start []byte) {
				want := maps.Clone(want)
				maps.DeleteFunc(want, func(key string, _ entry) bool { return key < string(start) })
				if err := DiffFrom(from, to, start, func(key, old, val []byte, _, _ bool) error {
					if got := (entry{string(old), string(val)}); want[string(key)] != got {
						t.Fatalf("%x: got %q, want %q", key, got, want[string(key)])
					}
					delete(want, string(key))
					return nil
				}); err != nil {
					t.Fatal(err)
				}
				if len(want) > 0 {
					t.Fatalf("%d differences were missed", len(want))
				}
			}
			check(from, nil)
			for _, i := range []int{0, 49_999, 70_000, 199_999} { // From drops the earlier pages
				check(from.From(key(i)), key(i))
			}
		})
	}
}
