package btree

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type difference struct{ old, val string }

// diffByIteration computes the differences by iterating over both roots.
func diffByIteration(from, to *Node) map[string]difference {
	diffs := map[string]difference{}
	var c Cursor
	for ok := c.First(from); ok; ok = c.Next() {
		k := c.AppendKey(nil)
		if val, _ := to.Get(k); !bytes.Equal(val, c.Val()) {
			diffs[string(k)] = difference{old: string(c.Val()), val: string(val)}
		}
	}

	for ok := c.First(to); ok; ok = c.Next() {
		k := c.AppendKey(nil)
		if old, ok := from.Get(k); !ok {
			diffs[string(k)] = difference{old: string(old), val: string(c.Val())}
		}
	}
	return diffs
}

// diffFrom collects the results of DiffFrom.
func diffFrom(t *testing.T, from, to *Node, start []byte) map[string]difference {
	t.Helper()
	diffs := map[string]difference{}
	calls := 0
	err := DiffFrom(from, to, start, func(key, old, val []byte, _, _ bool) error {
		diffs[string(key)] = difference{old: string(old), val: string(val)}
		calls++
		return nil
	})

	require.NoError(t, err)
	require.Equal(t, len(diffs), calls, "a key was reported twice")
	return diffs
}

// Diff finds few and many changes, changes at the ends, and structural changes in multi-level
// trees.
func TestDiffOfLargeTrees(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	key := func(i int) []byte { return binary.BigEndian.AppendUint32([]byte("key"), uint32(i)) }

	tests := []struct {
		rule   string
		change func(tr *Tree, rnd *rand.Rand)
	}{
		{rule: "nothing", change: func(*Tree, *rand.Rand) {}},
		{rule: "one in the middle", change: func(tr *Tree, _ *rand.Rand) { tr.Put(key(100_000), []byte("new")) }},
		{rule: "the first", change: func(tr *Tree, _ *rand.Rand) { tr.Put(key(0), []byte("new")) }},
		{rule: "the last", change: func(tr *Tree, _ *rand.Rand) { tr.Delete(key(199_999)) }},
		{rule: "before the first", change: func(tr *Tree, _ *rand.Rand) { tr.Put([]byte("a"), []byte("new")) }},
		{
			rule: "a thousand anywhere",
			change: func(tr *Tree, rnd *rand.Rand) {
				for range 1000 {
					tr.Put(key(rnd.IntN(200_000)), fmt.Append(nil, rnd.IntN(1000)))
					tr.Delete(key(rnd.IntN(200_000)))
				}
			},
		},
		{rule: "a deleted range", change: func(tr *Tree, _ *rand.Rand) { tr.DeleteRange(key(50_000), key(150_000)) }},
		{rule: "nearly all deleted", change: func(tr *Tree, _ *rand.Rand) { tr.DeleteRange(key(10), key(199_990)) }},
		{
			rule: "many inserts at one position",
			change: func(tr *Tree, _ *rand.Rand) {
				for i := range 50_000 {
					tr.Put(binary.BigEndian.AppendUint32(key(70_000), uint32(i)), []byte("new"))
				}
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var b Builder
			for i := range 200_000 {
				b.Add(key(i), key(i))
			}
			tr := b.Finish()

			from := tr.Freeze()
			tt.change(&tr, rand.New(rand.NewPCG(1, 2)))
			to := tr.Freeze()

			want := diffByIteration(from, to)
			assert.Equal(t, want, diffFrom(t, from, to, nil))

			for _, i := range []int{0, 49_999, 70_000, 199_999} { // From drops the earlier pages
				start := key(i)
				maps.DeleteFunc(want, func(k string, _ difference) bool { return k < string(start) })
				assert.Equal(t, want, diffFrom(t, from.From(start), to, start), "from key %d", i)
			}
		})
	}
}
