package access

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
)

func TestKeysAreAddedAllOrNone(t *testing.T) {
	algorithm, minMAC, err := tsig.ParseAlgorithm("hmac-sha256")
	require.NoError(t, err)

	for _, tt := range []struct {
		name, failure string
		keys          []string
		wantCount     int
	}{
		{name: "new keys", keys: []string{"a.", "b."}, wantCount: 3},
		{name: "an existing key", keys: []string{"a.", "k."}, failure: "already exists", wantCount: 1},
		{name: "a key twice", keys: []string{"a.", "A."}, failure: "listed twice", wantCount: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := startReplacement(t)
			var keys []*tsig.Key
			for _, name := range tt.keys {
				keys = append(keys, &tsig.Key{Name: record.MustName(name), Algorithm: algorithm, MinMAC: minMAC, Secret: secret})
			}

			_, err := r.AddKeys(t.Context(), keys)

			r.want(tt.failure, err)
			stored, err := r.Keys()
			require.NoError(t, err)
			assert.Len(t, stored, tt.wantCount)
		})
	}
}
