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
)

// The node reaches the requested consistency level before it reads, or returns the reason why it
// cannot.
func TestReadLevels(t *testing.T) {
	f := newFakeCluster("example.com")
	var waited uint64
	var confirmed int

	_, c := newListeningServer(t, f, func(o *Options) {
		o.Wait = func(ctx context.Context, index uint64) error {
			waited = index
			if index > 1000 {
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		}

		o.ReadIndex = func(context.Context) (uint64, error) {
			confirmed++
			if confirmed > 1 {
				return 0, errors.New("no leader is known")
			}
			return 1, nil
		}
	})

	read := func(l client.Level) error {
		_, err := c.WithLevel(l).Zones(t.Context(), func(client.ZoneInfo) error { return nil })
		return err
	}
	var reqErr *client.RequestError

	t.Run("a read without a level does not wait", func(t *testing.T) {
		require.NoError(t, read(client.Level{}))
		assert.Zero(t, waited)
		assert.Zero(t, confirmed)
	})

	t.Run("a session waits for its index", func(t *testing.T) {
		require.NoError(t, read(client.Level{Consistency: client.Session, Index: 7}))
		assert.EqualValues(t, 7, waited)
	})

	t.Run("a linearizable read asks the leader", func(t *testing.T) {
		require.NoError(t, read(client.Level{Consistency: client.Linearizable}))
		assert.Equal(t, 1, confirmed)
	})

	t.Run("an index that is never reached", func(t *testing.T) {
		err := read(client.Level{Consistency: client.Session, Index: 5000, Wait: 10 * time.Millisecond})
		require.ErrorAs(t, err, &reqErr)
		assert.Equal(t, http.StatusServiceUnavailable, reqErr.Status)
	})

	t.Run("no leader", func(t *testing.T) {
		require.ErrorAs(t, read(client.Level{Consistency: client.Linearizable}), &reqErr)
		assert.Contains(t, reqErr.Text, "no leader is known")
	})

	t.Run("an unknown level", func(t *testing.T) {
		require.ErrorAs(t, read(client.Level{Consistency: "strong"}), &reqErr)
		assert.Equal(t, http.StatusBadRequest, reqErr.Status)
	})
}
