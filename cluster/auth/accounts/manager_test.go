package accounts

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func newTestManager(t *testing.T) *Manager {
	t.Helper()
	s := storetest.New(t)
	store := &tokens.Store{
		View: func() tokens.Reader { return s.View() },
		Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
			return s.Apply(changes...), nil
		},
	}
	signer := tokens.NewSigner(func(string) ([]byte, error) { return make([]byte, 32), nil })
	m := NewManager(t.Context(), Options{Tokens: store, Sessions: signer, Log: slog.New(slog.DiscardHandler)})
	m.SetWebURL("https://ns1.example.org")
	return m
}

func TestRedeemedTokenIdentifiesItsCaller(t *testing.T) {
	m := newTestManager(t)
	token, err := m.AddToken(t.Context(), NewToken{Name: "ci", Role: callers.Admin})
	require.NoError(t, err)

	caller, err := m.Redeem(token.Token, "192.0.2.1:5")

	require.NoError(t, err)
	assert.Equal(t, "token ci", caller.Who)
	assert.Equal(t, "ci", caller.Token)
	assert.Equal(t, callers.Admin, caller.Role)
	assert.Equal(t, "192.0.2.1:5", caller.From)
}

// Removing a token invalidates it, its sessions and the sessions of its sign-in links.
func TestSessionsEndWithTheirToken(t *testing.T) {
	m := newTestManager(t)
	token, err := m.AddToken(t.Context(), NewToken{Name: "ci", Role: callers.Admin})
	require.NoError(t, err)
	caller, err := m.Redeem(token.Token, "192.0.2.1:5")
	require.NoError(t, err)
	link, err := m.NewLink(caller)
	require.NoError(t, err)

	var sessions []string
	for _, in := range []SignIn{{Token: token.Token}, {Link: strings.TrimPrefix(link.Link, m.WebURL()+signInPath)}} {
		session, err := m.SignIn(t.Context(), in, "")
		require.NoError(t, err)
		require.Equal(t, "ci", session.Token)
		sessions = append(sessions, session.Text)
	}

	_, err = m.RemoveToken(t.Context(), "ci")
	require.NoError(t, err)

	for _, text := range sessions {
		_, err := m.Resume(text, "")
		assert.ErrorIs(t, err, ErrInvalidToken, "a session of the removed token")
	}

	_, err = m.Redeem(token.Token, "")
	assert.ErrorIs(t, err, ErrInvalidToken, "the removed token")
	assert.EqualValues(t, 1, m.Refused())
}

func TestLinkIsBoundToTheTokenInWho(t *testing.T) {
	m := newTestManager(t)
	caller := operator.Caller{Who: "token dash"}

	_, err := m.NewLink(caller)
	assert.ErrorIs(t, err, ErrInvalidToken, "a link for an unknown token")

	_, err = m.AddToken(t.Context(), NewToken{Name: "dash", Role: callers.Read})
	require.NoError(t, err)
	link, err := m.NewLink(caller)
	require.NoError(t, err)

	session, err := m.SignIn(t.Context(), SignIn{Link: strings.TrimPrefix(link.Link, m.WebURL()+signInPath)}, "")
	require.NoError(t, err)
	require.Equal(t, "dash", session.Token)
	require.Equal(t, callers.Read, session.Role)

	_, err = m.RemoveToken(t.Context(), "dash")
	require.NoError(t, err)
	_, err = m.Resume(session.Text, "")
	assert.ErrorIs(t, err, ErrInvalidToken, "a session of the removed token")
}

func TestRuleSubjectsNeedTheRoleRules(t *testing.T) {
	m := newTestManager(t)
	for name, role := range map[string]callers.Role{"acme": callers.Rules, "dash": callers.Read} {
		_, err := m.AddToken(t.Context(), NewToken{Name: name, Role: role})
		require.NoError(t, err)
	}
	for _, tt := range []struct {
		rule access.Rule
		want string // part of the error
	}{
		{access.Rule{Token: "acme"}, "<nil>"},
		{access.Rule{Token: "dash"}, "has the role read"},
		{access.Rule{Token: "other"}, "create it first"},
		{access.Rule{User: "ann"}, "add the user first"},
		{access.Rule{User: tokens.SSOPrefix + "ann"}, "<nil>"},
	} {
		err := m.CheckRuleSubject(t.Context(), tt.rule)
		assert.Contains(t, fmt.Sprint(err), tt.want, "%+v", tt.rule)
	}
}
