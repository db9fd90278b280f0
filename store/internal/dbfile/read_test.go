package dbfile

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
)

// Reading a file in parallel ranges yields the same map as reading it sequentially.
func TestParallelReadIsComplete(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	tests := []struct {
		rule   string
		spaces []byte
		ids    uint32
	}{
		{rule: "no key", spaces: nil, ids: 1},
		{rule: "no content", spaces: []byte{keyformat.Setting, keyformat.Zone}, ids: 1},
		{rule: "the last space", spaces: []byte{keyformat.Journal, keyformat.Zone}, ids: 1000},
		{rule: "no journal", spaces: []byte{keyformat.RRset}, ids: 50},
		{rule: "one content", spaces: []byte{keyformat.Journal, keyformat.RRset, keyformat.Zone}, ids: 1},
		{rule: "few contents", spaces: []byte{keyformat.Journal, keyformat.RRset, keyformat.Zone}, ids: 5},
		{
			rule: "many contents",
			spaces: []byte{
				keyformat.Setting,
				keyformat.Journal,
				keyformat.Order,
				keyformat.Annotation,
				keyformat.RRset,
				keyformat.NSEC,
				keyformat.Zone,
			},
			ids: 3000,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			f := openTestFile(t, Options{NoSync: true})
			want := map[string]string{}
			for i := range 5000 * min(1, len(tt.spaces)) {
				key := binary.BigEndian.AppendUint32([]byte{tt.spaces[r.IntN(len(tt.spaces))]}, 7+r.Uint32N(tt.ids))
				key = append(key, fmt.Sprintf("host%d", i)...)
				f.Put(key, key[1:])
				want[string(key)] = string(key[1:])
			}
			require.NoError(t, f.checkpoint())

			f.parallelKeys = 0
			read, _, err := f.read(t.Context(), f.db.Load(), nil)
			require.NoError(t, err)
			keys := slices.Sorted(maps.Keys(want))
			assert.Equal(t, len(keys), read.Entries)

			var gotKeys []string
			got := map[string]string{}
			var cursor btree.Cursor
			for ok := cursor.First(read.Root); ok; ok = cursor.Next() {
				key := string(cursor.AppendKey(nil))
				gotKeys = append(gotKeys, key)
				got[key] = string(cursor.Val())
			}
			assert.Equal(t, keys, gotKeys)
			assert.Equal(t, want, got)
		})
	}
}
