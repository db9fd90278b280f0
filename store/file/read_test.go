package file

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/tree"
)

// Reading a file in parallel ranges yields the same map as reading it sequentially.
func TestParallelReadIsComplete(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, tt := range []struct {
		rule   string
		spaces []byte
		ids    uint32
	}{
		{"no key", nil, 1},
		{"no content", []byte{layout.Setting, layout.Zone}, 1},
		{"the last space", []byte{layout.Journal, layout.Zone}, 1000},
		{"no journal", []byte{layout.RRset}, 50},
		{"one content", []byte{layout.Journal, layout.RRset, layout.Zone}, 1},
		{"few contents", []byte{layout.Journal, layout.RRset, layout.Zone}, 5},
		{"many contents", []byte{layout.Setting, layout.Journal, layout.Order, layout.Note, layout.RRset, layout.NSEC, layout.Zone}, 3000},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := openTestFile(t, Options{NoSync: true})
			want := map[string]string{}
			for i := range 5000 * min(1, len(tt.spaces)) {
				key := binary.BigEndian.AppendUint32([]byte{tt.spaces[r.IntN(len(tt.spaces))]}, 7+r.Uint32N(tt.ids))
				key = append(key, fmt.Sprintf("host%d", i)...)
				c.Put(key, key[1:])
				want[string(key)] = string(key[1:])
			}
			if err := c.checkpoint(); err != nil {
				t.Fatal(err)
			}
			c.parallelKeys = 0
			read, _, err := c.read(t.Context(), c.db.Load(), nil)
			if err != nil || read.Entries != len(want) {
				t.Fatalf("%d keys, %v; want %d", read.Entries, err, len(want))
			}
			keys := slices.Sorted(maps.Keys(want))
			var at tree.Cursor
			for ok := at.First(read.Root); ok; ok = at.Next() {
				if string(at.AppendKey(nil)) != keys[0] || string(at.Val()) != want[keys[0]] {
					t.Fatalf("got %q, want %q", at.AppendKey(nil), keys[0])
				}
				keys = keys[1:]
			}
			if len(keys) > 0 {
				t.Errorf("%d keys are missing", len(keys))
			}
		})
	}
}
