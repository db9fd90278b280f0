package tree

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// checkTree verifies that a root has exactly the content of want: forwards, backwards and by key.
func checkTree(t *rapid.T, root *Node, want map[string]string) {
	keys := slices.Sorted(maps.Keys(want))
	var c Cursor
	i := 0
	for ok := c.First(root); ok; ok = c.Next() {
		if i >= len(keys) {
			t.Fatalf("a key too many: %q", c.AppendKey(nil))
		}
		if got := string(c.AppendKey(nil)); got != keys[i] || string(c.Val()) != want[keys[i]] {
			t.Fatalf("entry %d: got %q=%.20q, want %q=%.20q", i, got, c.Val(), keys[i], want[keys[i]])
		}
		i++
	}
	if i != len(keys) {
		t.Fatalf("got %d keys, want %d", i, len(keys))
	}
	for ok := c.Prev(); ok; ok = c.Prev() {
		i--
		if got := string(c.AppendKey(nil)); got != keys[i] {
			t.Fatalf("backwards, entry %d: got %q, want %q", i, got, keys[i])
		}
	}
	if i != 0 {
		t.Fatalf("backwards, %d keys are missing", i)
	}
	for k, v := range want {
		if got, ok := root.Get([]byte(k)); !ok || string(got) != v {
			t.Fatalf("get %q: got %.20q %v, want %.20q", k, got, ok, v)
		}
	}
	if got := root.entriesBelow(); got != len(want) {
		t.Fatalf("entriesBelow: %d, want %d", got, len(want))
	}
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
		var snaps []frozen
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
						[]byte(base[:1]), fmt.Appendf(nil, "%s\x02%04d", base[1:], i),
						bytes.Repeat([]byte{'v'}, rnd.IntN(60)+rnd.IntN(2)*rnd.IntN(2)*rnd.IntN(6000)),
					})
				}
				first, last := string(items[0].appendKey(nil)), string(items[len(items)-1].appendKey(nil))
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
				if got := tr.Delete([]byte(k)); got != had {
					t.Fatalf("delete %q: %v, want %v", k, got, had)
				}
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
				if got := tr.DeleteRange([]byte(lo), []byte(hi)); got != n {
					t.Fatalf("deleteRange [%q, %q): %d, want %d", lo, hi, got, n)
				}
			},
			"freeze": func(t *rapid.T) {
				if len(snaps) < 3 {
					snaps = append(snaps, frozen{tr.Freeze(), maps.Clone(want)})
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
				if got := c.Seek(tr.Root, []byte(k)); got != (i < len(keys)) {
					t.Fatalf("seek %q: %v", k, got)
				} else if got && string(c.AppendKey(nil)) != keys[i] {
					t.Fatalf("seek %q: got %q, want %q", k, c.AppendKey(nil), keys[i])
				}
				if got := c.Prev(); got != (i > 0) || (got && string(c.AppendKey(nil)) != keys[i-1]) {
					t.Fatalf("before %q: got %v", k, got)
				}
			},
			"": func(t *rapid.T) {
				if tr.Entries != len(want) {
					t.Fatalf("entries: %d, want %d", tr.Entries, len(want))
				}
				checkTree(t, tr.Root, want)
			},
		})
		for i, s := range snaps {
			checkTree(t, s.root, s.want) // unaffected by later writes
			later := want
			root := tr.Root
			if i+1 < len(snaps) {
				later = snaps[i+1].want
				root = snaps[i+1].root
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
		if k <= last && last != "" {
			t.Fatalf("diff: %q comes after %q", k, last)
		}
		last = k
		if v, ok := before[k]; ok != had || v != string(old) {
			t.Fatalf("diff: %q had %v %.20q, want %v %.20q", k, had, old, ok, v)
		}
		if had && has && bytes.Equal(old, val) {
			t.Fatalf("diff: %q is the same", k)
		}
		delete(got, k)
		if has {
			got[k] = string(val)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(got, after) {
		t.Fatalf("the diff does not lead from %d keys to %d keys, but to %d", len(before), len(after), len(got))
	}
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
			if _, found := root.Get(key(i)); found != (i <= last) {
				t.Fatalf("root %d, key %d: found is %v", last, i, found)
			}
		}
	}
}
