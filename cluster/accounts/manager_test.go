package accounts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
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

// Removing a token invalidates it, its sessions and the sessions of its sign-in links.
func TestSessionsEndWithTheirToken(t *testing.T) {
	m := newTestManager(t)
	token, err := m.AddToken(t.Context(), NewToken{Name: "ci", Role: tokens.Admin})
	if err != nil {
		t.Fatal(err)
	}
	caller, err := m.Redeem(token.Token, "192.0.2.1:5")
	if err != nil || caller.Who != "token ci" || caller.Token != "ci" || caller.Role != tokens.Admin || caller.From != "192.0.2.1:5" {
		t.Fatalf("Redeem = %+v, %v; want the admin token ci from 192.0.2.1:5", caller, err)
	}
	link, err := m.NewLink(caller)
	if err != nil {
		t.Fatal(err)
	}
	var sessions []string
	for _, in := range []SignIn{{Token: token.Token}, {Link: strings.TrimPrefix(link.Link, m.WebURL()+signInPath)}} {
		session, err := m.SignIn(t.Context(), in, "")
		if err != nil || session.Token != "ci" {
			t.Fatalf("signed in as %+v, %v; want the token ci", session.Caller, err)
		}
		sessions = append(sessions, session.Text)
	}
	if _, err := m.RemoveToken(t.Context(), "ci"); err != nil {
		t.Fatal(err)
	}
	for _, text := range sessions {
		if _, err := m.Resume(text, ""); !errors.Is(err, ErrInvalidToken) {
			t.Errorf("a session of the removed token: %v", err)
		}
	}
	if _, err := m.Redeem(token.Token, ""); !errors.Is(err, ErrInvalidToken) || m.Refused() != 1 {
		t.Errorf("the removed token: %v, %d refusals", err, m.Refused())
	}
}

func TestLinkIsBoundToTheTokenInWho(t *testing.T) {
	m := newTestManager(t)
	caller := operator.Caller{Who: "token dash"}
	if _, err := m.NewLink(caller); !errors.Is(err, ErrInvalidToken) {
		t.Errorf("a link for an unknown token: %v", err)
	}
	if _, err := m.AddToken(t.Context(), NewToken{Name: "dash", Role: tokens.Read}); err != nil {
		t.Fatal(err)
	}
	link, err := m.NewLink(caller)
	if err != nil {
		t.Fatal(err)
	}
	session, err := m.SignIn(t.Context(), SignIn{Link: strings.TrimPrefix(link.Link, m.WebURL()+signInPath)}, "")
	if err != nil || session.Token != "dash" || session.Role != tokens.Read {
		t.Fatalf("signed in as %+v, %v; want the token dash with the role read", session.Caller, err)
	}
	if _, err := m.RemoveToken(t.Context(), "dash"); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Resume(session.Text, ""); !errors.Is(err, ErrInvalidToken) {
		t.Errorf("a session of the removed token: %v", err)
	}
}

func TestRuleSubjectsNeedTheRoleRules(t *testing.T) {
	m := newTestManager(t)
	for name, role := range map[string]tokens.Role{"acme": tokens.Rules, "dash": tokens.Read} {
		if _, err := m.AddToken(t.Context(), NewToken{Name: name, Role: role}); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		rule access.Rule
		want string // part of the error
	}{
		{access.Rule{Token: "acme"}, "<nil>"},
		{access.Rule{Token: "dash"}, "has the role read"},
		{access.Rule{Token: "other"}, "create it first"},
		{access.Rule{Person: "ann"}, "add the user first"},
		{access.Rule{Person: tokens.SSOPrefix + "ann"}, "<nil>"},
	} {
		if err := m.CheckRuleSubject(t.Context(), tt.rule); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%+v: %v, want %s", tt.rule, err, tt.want)
		}
	}
}
