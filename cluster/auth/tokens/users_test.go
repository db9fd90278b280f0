package tokens

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator/callers"
)

func TestUserPasswords(t *testing.T) {
	k, s, now := newTestStore()
	p := NewUserStore(k)
	p.attempts.rounds = 10
	ctx := t.Context()
	const good = "correct horse battery"

	signIn := func(password string) error {
		_, err := p.CheckPassword(ctx, "alice", password)
		return err
	}

	_, invite, _, err := p.Add(ctx, "alice", callers.Admin)
	require.NoError(t, err)

	t.Run("an invited user cannot sign in yet", func(t *testing.T) {
		assert.Error(t, signIn(""))
	})

	t.Run("a short password is refused", func(t *testing.T) {
		_, err = p.SetPassword(ctx, invite, "too short")
		assert.Error(t, err)
	})

	t.Run("a password needs the invitation", func(t *testing.T) {
		_, err = p.SetPassword(ctx, New(), good)
		assert.Error(t, err)
	})

	alice, err := p.SetPassword(ctx, invite, good)
	require.NoError(t, err)
	require.True(t, alice.Password)

	t.Run("an invitation works once", func(t *testing.T) {
		_, err = p.SetPassword(ctx, invite, "another password")
		assert.Error(t, err)
	})

	t.Run("only the right password is accepted", func(t *testing.T) {
		user, err := p.CheckPassword(ctx, "alice", good)
		require.NoError(t, err)
		assert.Equal(t, "alice", user.Name)
		assert.Error(t, signIn(good+"x"))
	})

	t.Run("no secret is stored", func(t *testing.T) {
		for _, v := range s.values {
			assert.NotContains(t, v, "correct")
			assert.NotContains(t, v, invite.Text())
		}
	})

	t.Run("a reset ends the password and the sessions", func(t *testing.T) {
		_, invite, _, err = p.Reset(ctx, "alice")
		require.NoError(t, err)

		assert.Error(t, signIn(good))
		after, _ := p.Named("alice")
		assert.NotEqual(t, alice.Mark, after.Mark)
	})

	t.Run("an invitation expires", func(t *testing.T) {
		*now = now.Add(invitationLifetime)
		_, err = p.SetPassword(ctx, invite, good)
		assert.Error(t, err)
	})

	t.Run("a user is removed only once", func(t *testing.T) {
		_, err = p.Remove(ctx, "alice")
		require.NoError(t, err)

		var missing *NoUserError
		_, err = p.Remove(ctx, "alice")
		assert.ErrorAs(t, err, &missing)
	})
}

// The number of wrong passwords per minute is limited for each name, whether the user exists or
// not. Correct passwords are not counted.
func TestWrongPasswordsAreLimited(t *testing.T) {
	k, _, now := newTestStore()
	p := NewUserStore(k)
	p.attempts.rounds = 10
	_, invite, _, err := p.Add(t.Context(), "alice", callers.Read)
	require.NoError(t, err)
	_, err = p.SetPassword(t.Context(), invite, "correct horse battery")
	require.NoError(t, err)

	for range 2 * maxFailures {
		_, err := p.CheckPassword(t.Context(), "alice", "correct horse battery")
		require.NoError(t, err)
	}

	for _, name := range []string{"alice", "nobody"} {
		for i := range 2 * maxFailures {
			_, err := p.CheckPassword(t.Context(), name, "wrong")
			assert.Equal(t, i >= maxFailures, errors.Is(err, ErrTooManyAttempts), "%s, attempt %d", name, i+1)
		}
	}

	*now = now.Add(time.Minute)
	_, err = p.CheckPassword(t.Context(), "alice", "correct horse battery")
	assert.NoError(t, err, "after a minute")
}
