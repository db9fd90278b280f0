package admin

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
)

func TestRotateCookiesPassesOnTheDeadlineAndTheResult(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster(), func(o *Options) {
		o.RotateCookies = func(ctx context.Context) (record.Result, error) {
			deadline, ok := ctx.Deadline()
			assert.True(t, ok, "the context has a deadline")
			assert.LessOrEqual(t, time.Until(deadline), testTimeout)
			return record.Result{Status: record.OK, Index: 77}, nil
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()

	result, err := c.RotateCookies(ctx)

	require.NoError(t, err)
	assert.EqualValues(t, 77, result.Index)
}

func TestFailedCookieRotationIsUnavailable(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster(), func(o *Options) {
		o.RotateCookies = func(context.Context) (record.Result, error) { return record.Result{}, errors.New("no quorum") }
	})

	_, err := c.RotateCookies(t.Context())

	var answered *client.RequestError
	require.ErrorAs(t, err, &answered)
	assert.Equal(t, http.StatusServiceUnavailable, answered.Status)
	assert.Equal(t, "no quorum", answered.Text)
}

func TestRotateCookiesWithoutSecretsIsNotFound(t *testing.T) {
	_, c := newListeningServer(t, newFakeCluster())

	_, err := c.RotateCookies(t.Context())

	var answered *client.RequestError
	require.ErrorAs(t, err, &answered)
	assert.Equal(t, http.StatusNotFound, answered.Status)
}
