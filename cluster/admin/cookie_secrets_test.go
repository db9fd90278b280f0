package admin

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
)

func TestRotateCookies(t *testing.T) {
	var rotateErr error
	_, c := newListeningServer(t, newFakeCluster(), func(o *Options) {
		o.RotateCookies = func(ctx context.Context) (record.Result, error) {
			if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > testTimeout {
				t.Error("the client's deadline is missing")
			}
			return record.Result{Status: record.OK, Index: 77}, rotateErr
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	if result, err := c.RotateCookies(ctx); err != nil || result.Index != 77 {
		t.Errorf("got %+v, %v", result, err)
	}
	rotateErr = errors.New("no quorum")
	var answered *client.RequestError
	_, err := c.RotateCookies(ctx)
	if !errors.As(err, &answered) || answered.Status != http.StatusServiceUnavailable || answered.Text != "no quorum" {
		t.Errorf("without a quorum: %v", err)
	}
	_, c = newListeningServer(t, newFakeCluster())
	if _, err := c.RotateCookies(ctx); !errors.As(err, &answered) || answered.Status != http.StatusNotFound {
		t.Errorf("without secrets: %v", err)
	}
}
