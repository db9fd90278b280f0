package endpoint

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestParallelEditsSucceed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var queue record.EditQueue
		var version atomic.Int64
		edit := func() error {
			var seen int64
			build := func() (record.Change, error) {
				seen = version.Load()
				return record.Change{}, nil
			}
			propose := func(context.Context, []record.Change) ([]record.Result, error) {
				time.Sleep(time.Millisecond)
				if !version.CompareAndSwap(seen, seen+1) {
					return []record.Result{{Status: record.Refused, Cause: record.CauseSetting}}, nil
				}
				return []record.Result{{Status: record.OK}}, nil
			}

			_, err := queue.Edit(t.Context(), "rules", propose, nil, build)
			return err
		}

		var clients sync.WaitGroup
		for range 5 * record.MaxAttempts {
			clients.Go(func() {
				assert.NoError(t, edit())
			})
		}

		clients.Wait()
	})
}

func TestEditThatAlwaysLosesMayBeRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var queue record.EditQueue
		build := func() (record.Change, error) { return record.Change{}, nil }
		lose := func(context.Context, []record.Change) ([]record.Result, error) {
			time.Sleep(time.Millisecond)
			return []record.Result{{Status: record.Refused, Cause: record.CauseSetting}}, nil
		}

		_, err := queue.Edit(t.Context(), "rules", lose, nil, build)

		var refusal *Error
		require.ErrorAs(t, AccessError(err), &refusal)
		assert.Equal(t, http.StatusServiceUnavailable, refusal.Status)
	})
}
