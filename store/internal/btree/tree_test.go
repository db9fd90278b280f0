package btree

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// checkTree verifies that a root has exactly the content of want: forwards, backwards and by key.
func checkTree(t *rapid.T, root *Node, want map[string]string) {
	var c Cursor
	var forwards, backwards, wrongValues []string
	for ok := c.First(root); ok; ok = c.Next() {
		key := c.AppendKey(nil)
		forwards = append(forwards, string(key))

		val, found := root.Get(key)
		if !found || string(val) != want[string(key)] || !bytes.Equal(val, c.Val()) {
			wrongValues = append(wrongValues, string(key))
		}
	}

	for c.Prev() {
		backwards = append(backwards, string(c.AppendKey(nil)))
	}
	slices.Reverse(backwards)

	keys := slices.Sorted(maps.Keys(want))
	require.Equal(t, keys, forwards)
	require.Equal(t, keys, backwards)
	require.Empty(t, wrongValues, "keys for which Get or the cursor has another value")
	require.Equal(t, len(want), root.entriesBelow())
}

// keyGen generates keys with common prefixes of many lengths, like names.
func keyGen() *rapid.Generator[string] {
	return rapid.Custom(func(t *rapid.T) string {
		switch rapid.IntRange(0, 3).Draw(t, "form") {
		case 0:
			return rapid.StringOfN(rapid.RuneFrom([]rune("ab\x00\x01")), 1, 8, -1).Draw(t, "key")
		case 1:
			return fmt.Sprintf("r\x00org\x00example\x00host%d\x00", rapid.IntRange(0, 3000).Draw(t, "n"))
		case 2:
			return "j" + string(binary.BigEndian.AppendUint64(nil, uint64(rapid.IntRange(0, 500).Draw(t, "seq"))))
		}

		return "r" + string(rapid.SliceOfN(rapid.Byte(), 1, 40).Draw(t, "key"))
	})
}

func TestTreeIsASortedMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tr := New()
		want := map[string]string{}
		type frozen struct {
			root *Node
			want map[string]string
		}

		var snapshots []frozen
		val := func(t *rapid.T) string {
			n := rapid.SampledFrom([]int{0, 1, 20, 20, 20, 200, 3000, 9000}).Draw(t, "len")
			return string(bytes.Repeat([]byte{rapid.Byte().Draw(t, "fill")}, n))
		}

		put := func(k, v string) { tr.Put([]byte(k), []byte(v)); want[k] = v }
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) { put(keyGen().Draw(t, "key"), val(t)) },
			"run": func(t *rapid.T) { // many at once, in order or not
				seed := rapid.Uint64().Draw(t, "seed")
				rnd := rand.New(rand.NewPCG(seed, 1))
				sorted := rapid.Bool().Draw(t, "sorted")
				for i := range rapid.IntRange(1, 2000).Draw(t, "n") {
					n := i
					if !sorted {
						n = rnd.IntN(3000)
					}
					put(fmt.Sprintf("r\x00org\x00example\x00host%d\x00", n), string(bytes.Repeat([]byte{'v'}, rnd.IntN(60))))
				}
			},
			"putRun": func(t *rapid.T) { // between two neighbors
				base := keyGen().Draw(t, "key")
				rnd := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 3))
				var items []Item

				for i := range rapid.IntRange(1, 1500).Draw(t, "n") {
					items = append(items, Item{
						Prefix: []byte(base[:1]), Suffix: fmt.Appendf(nil, "%s\x02%04d", base[1:], i),
						Val: bytes.Repeat([]byte{'v'}, rnd.IntN(60)+rnd.IntN(2)*rnd.IntN(2)*rnd.IntN(6000)),
					})
				}

				first := string(items[0].appendKey(nil))
				last := string(items[len(items)-1].appendKey(nil))
				for k := range want {
					if k >= first && k <= last {
						t.Skip("the range is not empty")
					}
				}

				tr.PutRun(items)
				for i := range items {
					want[string(items[i].appendKey(nil))] = string(items[i].Val)
				}
			},
			"delete": func(t *rapid.T) {
				k := keyGen().Draw(t, "key")
				if len(want) > 0 && rapid.Bool().Draw(t, "there") {
					k = rapid.SampledFrom(slices.Sorted(maps.Keys(want))).Draw(t, "key")
				}
				_, had := want[k]
				require.Equal(t, had, tr.Delete([]byte(k)))

				delete(want, k)
			},
			"deleteMany": func(t *rapid.T) {
				seed := rapid.Uint64().Draw(t, "seed")
				rnd := rand.New(rand.NewPCG(seed, 2))
				part := rnd.IntN(100)
				for _, k := range slices.Sorted(maps.Keys(want)) {
					if rnd.IntN(100) < part {
						tr.Delete([]byte(k))
						delete(want, k)
					}
				}
			},
			"deleteRange": func(t *rapid.T) {
				lo := keyGen().Draw(t, "lo")
				hi := keyGen().Draw(t, "hi")
				n := 0
				for k := range want {
					if k >= lo && k < hi {
						delete(want, k)
						n++
					}
				}
				require.Equal(t, n, tr.DeleteRange([]byte(lo), []byte(hi)))
			},
			"freeze": func(t *rapid.T) {
				if len(snapshots) < 3 {
					snapshots = append(snapshots, frozen{root: tr.Freeze(), want: maps.Clone(want)})
				}
			},
			"build": func(t *rapid.T) { // the same content from a builder
				var b Builder
				part := new(Builder)
				for _, k := range slices.Sorted(maps.Keys(want)) {
					if rapid.IntRange(0, 200).Draw(t, "part") == 0 {
						b.Join(part)
						part = new(Builder)
					}
					part.Add([]byte(k), []byte(want[k]))
				}

				b.Join(part)
				gen := tr.generation
				tr = b.Finish()
				tr.generation = gen + 1
			},
			"seek": func(t *rapid.T) {
				k := keyGen().Draw(t, "key")
				keys := slices.Sorted(maps.Keys(want))
				i, _ := slices.BinarySearch(keys, k)

				var c Cursor
				found := c.Seek(tr.Root, []byte(k))
				require.Equal(t, i < len(keys), found, "seek %q", k)
				if found {
					require.Equal(t, keys[i], string(c.AppendKey(nil)))
				}

				found = c.Prev()
				require.Equal(t, i > 0, found, "before %q", k)
				if found {
					require.Equal(t, keys[i-1], string(c.AppendKey(nil)))
				}
			},
			"": func(t *rapid.T) {
				require.Equal(t, len(want), tr.Entries)
				checkTree(t, tr.Root, want)
			},
		})

		for i, s := range snapshots {
			checkTree(t, s.root, s.want) // unaffected by later writes
			later := want
			root := tr.Root
			if i+1 < len(snapshots) {
				later = snapshots[i+1].want
				root = snapshots[i+1].root
			}

			checkDiff(t, s.root, root, s.want, later)
		}
	})
}

func checkDiff(t *rapid.T, from, to *Node, before, after map[string]string) {
	got := maps.Clone(before)
	last := ""
	err := Diff(from, to, func(key, old, val []byte, had, has bool) error {
		k := string(key)
		require.Greater(t, k, last, "keys are reported in order")
		last = k

		wantOld, wantHad := before[k]
		require.Equal(t, wantHad, had, "key %q", k)
		require.Equal(t, wantOld, string(old), "key %q", k)
		if had && has {
			require.NotEqual(t, string(old), string(val), "key %q is unchanged", k)
		}

		delete(got, k)
		if has {
			got[k] = string(val)
		}
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, after, got, "the diff does not lead from %d keys to %d", len(before), len(after))
}

// Separators are inserted in place, but never into the arrays of a frozen root.
func TestSplitsLeaveFrozenRootsUnchanged(t *testing.T) {
	tr := New()
	val := make([]byte, PageSize/2)
	key := func(i int) []byte { return []byte{byte(255 - i)} } // each shifts all separators

	var roots []*Node
	for i := range 2 * maxFan {
		tr.Put(key(i), val)
		roots = append(roots, tr.Freeze())
	}

	for last, root := range roots {
		for i := range roots {
			_, found := root.Get(key(i))
			require.Equal(t, i <= last, found, "root %d, key %d", last, i)
		}
	}
}
