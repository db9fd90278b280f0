package tokens

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestRotatedTokensAreRestored(t *testing.T) {
	open := func() *Store {
		s := storetest.New(t)
		return &Store{
			View:    func() Reader { return s.View() },
			Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) { return s.Apply(c...), nil },
		}
	}

	source := open()
	target := open()
	old, _, err := source.Add(t.Context(), "ci", callers.Admin, 0)
	require.NoError(t, err)

	done, err := source.Rotate(t.Context(), "ci", time.Hour, nil)
	require.NoError(t, err)
	current := target.View()
	saved := source.View()
	defer current.Close()
	defer saved.Close()

	changes := tokenList.PlanRestore(current, saved, true).Changes
	_, err = target.Propose(t.Context(), changes)
	require.NoError(t, err)

	for secret, expires := range map[Secret]time.Time{old: done.Token.PreviousExpires, done.Secret: {}} {
		found, ok := target.Find(secret)
		require.True(t, ok, "restored %v", expires)
		assert.WithinDuration(t, expires, found.Expires, 0)
	}
}
