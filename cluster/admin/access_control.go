package admin

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// WithCaller returns a context whose changes are attributed to a caller.
func WithCaller(ctx context.Context, caller Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, caller)
}

// Operator returns the caller of a connection with an operator certificate, which the handshake
// verified (pki.Keeper.AdminServer). It verifies the certificate again, since its CA may have been
// removed while the connection was open.
func (m *Manager) Operator(conn *tls.ConnectionState, from string) (Caller, error) {
	name, err := pki.NameOf(conn.PeerCertificates[0])
	if err != nil || name.Role != pki.RoleOperator || m.opts.Keys == nil || !m.opts.Keys.Trusts(*conn, pki.RoleOperator) {
		m.CountRefusal()
		return Caller{}, errInvalidCertificate
	}
	return Caller{Who: "operator " + name.ID, Role: tokens.Admin, From: from}, nil
}

// Rules lists the access rules.
func (s *Server) Rules() ([]access.Rule, error) {
	if s.access == nil {
		return nil, errNoKeys
	}
	return s.access.Rules()
}

// AddRule adds an access rule that passes CheckRuleSubject.
func (s *Server) AddRule(ctx context.Context, rule access.Rule) (id int, res record.Result, err error) {
	if s.access == nil {
		return 0, res, errNoKeys
	}
	if err := s.CheckRuleSubject(ctx, rule); err != nil {
		return 0, res, err
	}
	return s.access.AddRule(ctx, rule)
}

// RemoveRule removes the access rule with an ID.
func (s *Server) RemoveRule(ctx context.Context, id int) (record.Result, error) {
	if s.access == nil {
		return record.Result{}, errNoKeys
	}
	return s.access.RemoveRule(ctx, id)
}

// Tokens lists the tokens without their secrets.
func (m *Manager) Tokens() ([]tokens.Token, error) { return m.opts.Tokens.List() }

// AddToken creates a token and returns it with its secret.
func (m *Manager) AddToken(ctx context.Context, in NewToken) (NewToken, error) {
	var life time.Duration
	if in.Life != "" {
		var err error
		if life, err = time.ParseDuration(in.Life); err != nil || life <= 0 {
			return NewToken{}, fmt.Errorf("life: invalid duration %q; it must be positive, for example \"2160h\"", truncate(in.Life))
		}
	}
	secret, res, err := m.opts.Tokens.AddToken(ctx, tokens.Token{Name: in.Name, Role: in.Role, WaitAll: in.WaitAll}, life)
	if err != nil {
		return NewToken{}, err
	}
	out := NewToken{Name: in.Name, Role: in.Role, WaitAll: in.WaitAll, Token: secret.Text(), Index: res.Index}
	if life > 0 {
		out.Expires = time.Now().Add(life).UTC().Truncate(time.Second)
	}
	return out, nil
}

// RemoveToken removes a token.
func (m *Manager) RemoveToken(ctx context.Context, name string) (record.Result, error) {
	return m.opts.Tokens.Remove(ctx, name)
}

// People lists the users.
func (m *Manager) People() ([]tokens.User, error) { return m.users.List() }

// RemovePerson removes a user.
func (m *Manager) RemovePerson(ctx context.Context, name string) (record.Result, error) {
	return m.users.Remove(ctx, name)
}

// CheckRuleSubject returns an error unless the token or user that an access rule names exists and
// has the role "rules".
func (m *Manager) CheckRuleSubject(ctx context.Context, rule access.Rule) error {
	if rule.Token != "" && m.opts.Tokens != nil {
		t, ok := m.opts.Tokens.Named(rule.Token)
		if !ok && m.opts.Tokens.CatchUp != nil { // another node may have created it a moment ago
			m.opts.Tokens.CatchUp(ctx)
			t, ok = m.opts.Tokens.Named(rule.Token)
		}
		switch {
		case !ok:
			return &access.NotFoundError{What: fmt.Sprintf("token %s; create it first: eider token add %s --role rules", rule.Token, rule.Token)}
		case t.Role != tokens.Rules:
			return fmt.Errorf("token %s has the role %s; access rules apply only to the role %s", t.Name, t.Role, tokens.Rules)
		}
	}
	if rule.Person != "" && !strings.HasPrefix(rule.Person, tokens.SSOPrefix) && m.users != nil {
		p, ok := m.users.Named(rule.Person)
		if !ok && m.opts.Tokens.CatchUp != nil {
			m.opts.Tokens.CatchUp(ctx)
			p, ok = m.users.Named(rule.Person)
		}
		switch {
		case !ok:
			return &access.NotFoundError{What: fmt.Sprintf("user %s; add the user first: eider person add %s --role rules", rule.Person, rule.Person)}
		case p.Role != tokens.Rules:
			return fmt.Errorf("user %s has the role %s; access rules apply only to the role %s", p.Name, p.Role, tokens.Rules)
		}
	}
	return nil
}
