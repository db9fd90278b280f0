package migrate

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/client"
)

func TestOnlyARefusedBatchIsAddedOneByOne(t *testing.T) {
	keys := []client.Key{{Name: "a."}, {Name: "b."}, {Name: "c."}}
	for _, tt := range []struct {
		name        string
		batchStatus int    // 0: success
		refusedKey  string // when it is added alone
		wantAlone   []string
		wantAdded   int
	}{
		{name: "accepted", wantAdded: 3},
		{name: "unknown route", batchStatus: http.StatusNotFound, wantAlone: []string{"a.", "b.", "c."}, wantAdded: 3},
		{name: "refused key", batchStatus: http.StatusConflict, refusedKey: "b.", wantAlone: []string{"a.", "b."}, wantAdded: 1},
		{name: "unknown outcome", batchStatus: http.StatusGatewayTimeout},
	} {
		t.Run(tt.name, func(t *testing.T) {
			addAll := func(context.Context, []client.Key) (done client.Changed, err error) {
				if tt.batchStatus != 0 {
					err = &client.RequestError{Status: tt.batchStatus}
				}
				return done, err
			}
			var alone []string
			addOne := func(_ context.Context, k client.Key) (done client.Changed, err error) {
				alone = append(alone, k.Name)
				if k.Name == tt.refusedKey {
					err = errors.New("refused")
				}
				return done, err
			}

			added, err := addInBatches(t.Context(), &Importer{}, keys, addAll, addOne)

			assert.Equal(t, tt.wantAlone, alone)
			assert.Equal(t, tt.wantAdded, added)
			assert.Equal(t, tt.wantAdded < len(keys), err != nil, "error: %v", err)
		})
	}
}
