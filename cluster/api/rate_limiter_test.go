package api

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/api/endpoint"
)

// A caller can submit 1,000 changes at once, then 100 per second. Further changes wait, or are
// rejected if they would wait too long. Other callers are not affected.
func TestRateLimit(t *testing.T) {
	limiter := &rateLimiter{}
	now := time.Date(2026, 12, 20, 0, 0, 0, 0, time.UTC)
	t.Run("a burst does not wait", func(t *testing.T) {
		for i := range changeBurst {
			wait, ok := limiter.reserve("acme", now)
			require.True(t, ok, "change %d", i+1)
			require.Zero(t, wait, "change %d", i+1)
		}
	})

	t.Run("further changes wait in turn", func(t *testing.T) {
		for i := range int(endpoint.WriteLeaderWait / changeInterval) {
			wait, ok := limiter.reserve("acme", now)
			require.True(t, ok, "change %d", i+1)
			require.Equal(t, time.Duration(i+1)*changeInterval, wait)
		}
	})

	t.Run("a change that would wait too long is rejected", func(t *testing.T) {
		_, ok := limiter.reserve("acme", now)
		assert.False(t, ok)
	})

	t.Run("another caller does not wait", func(t *testing.T) {
		wait, ok := limiter.reserve("other", now)
		require.True(t, ok)
		assert.Zero(t, wait)
	})

	t.Run("the limit ends after a minute", func(t *testing.T) {
		wait, ok := limiter.reserve("acme", now.Add(time.Minute))
		require.True(t, ok)
		assert.Zero(t, wait)
	})
}
