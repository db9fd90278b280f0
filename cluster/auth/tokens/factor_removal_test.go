package tokens

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A session is valid while its user has the same Mark.
func TestRemovedFactorRevivesNoSession(t *testing.T) {
	state := storetest.New(t)
	users := NewUserStore(&Store{
		View: func() Reader { return state.View() },
		Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
			return state.Apply(changes...), nil
		},
	})
	users.attempts.rounds = 10

	_, invitation, _, err := users.Add(t.Context(), "alice", callers.Admin)
	require.NoError(t, err)
	user, err := users.SetPassword(t.Context(), invitation, longEnough)
	require.NoError(t, err)

	var endedMarks []callers.Mark
	for _, secret := range []string{"first phone", "second phone"} {
		withFactor, err := users.changeFactor(t.Context(), user, &secondFactor{Sealed: []byte(secret)})
		require.NoError(t, err)
		endedMarks = append(endedMarks, user.Mark, withFactor.Mark)

		_, err = users.RemoveLostFactor(t.Context(), "alice")
		require.NoError(t, err)

		user, _ = users.Named("alice")
		assert.NotContains(t, endedMarks, user.Mark, "after the removal of the %s", secret)
	}
}
