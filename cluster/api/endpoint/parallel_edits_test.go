package endpoint

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/store/record"
)

func TestParallelEditsSucceedOrMayBeRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var queue record.EditQueue
		var version atomic.Int64
		edit := func(isAlwaysLate bool) error {
			var seen int64
			_, err := queue.Edit(t.Context(), "rules", func(context.Context, []record.Change) ([]record.Result, error) {
				time.Sleep(time.Millisecond)
				if isAlwaysLate || !version.CompareAndSwap(seen, seen+1) {
					return []record.Result{{Status: record.Refused, Cause: record.CauseSetting}}, nil
				}
				return []record.Result{{Status: record.OK}}, nil
			}, nil, func() (record.Change, error) {
				seen = version.Load()
				return record.Change{}, nil
			})
			return err
		}
		var clients sync.WaitGroup
		for range 5 * record.MaxAttempts {
			clients.Go(func() {
				if err := edit(false); err != nil {
					t.Error(err)
				}
			})
		}
		clients.Wait()
		var e *Error
		if err := AccessError(edit(true)); !errors.As(err, &e) || e.Status != http.StatusServiceUnavailable {
			t.Errorf("an edit that always loses: %#v", err)
		}
	})
}
