package admin

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tokens"
)

// ManagerOptions configures a Manager. Only Log is required.
type ManagerOptions struct {
	Tokens      *tokens.Store          // nil: there are no tokens and users
	Sessions    *tokens.Signer         // signs web sessions; nil: the web interface is disabled
	NeedsFactor func(tokens.Role) bool // reports whether users with a role need a second factor; nil: never
	Cluster     string                 // cluster name, shown by authenticator apps
	Keys        *pki.Keeper            // verifies operator certificates; nil: these are not accepted
	Log         *slog.Logger

	// SSORole maps the groups of a user of the identity provider to a role ("" if none applies), the
	// groups it is based on, and the lifetime of sessions. It is nil without an identity provider.
	SSORole func(groups []string) (role tokens.Role, basis []string, life time.Duration)
}

// Manager authenticates callers, and manages tokens, users and sessions. Its methods are safe for
// concurrent use.
type Manager struct {
	opts        ManagerOptions
	ctx         context.Context
	users       *tokens.UserStore // nil without opts.Tokens, like sessionList
	sessionList *tokens.SessionList
	webURL      atomic.Pointer[string]
	refused     atomic.Uint64
}

// NewManager returns a Manager. Its updates of the session list in the background end with ctx.
func NewManager(ctx context.Context, o ManagerOptions) *Manager {
	m := &Manager{opts: o, ctx: ctx}
	m.SetWebURL("")
	if o.Tokens != nil {
		m.users, m.sessionList = tokens.NewUserStore(o.Tokens), tokens.NewSessionList(o.Tokens)
	}
	return m
}

// SetWebURL sets the URL of this node's web interface; empty: it is disabled.
func (m *Manager) SetWebURL(url string) { m.webURL.Store(&url) }

// WebURL returns the URL of this node's web interface, or "" if it is disabled.
func (m *Manager) WebURL() string { return *m.webURL.Load() }

// HasAccounts reports whether this node stores tokens and users. Otherwise, the methods that list
// or change them must not be called.
func (m *Manager) HasAccounts() bool { return m.users != nil }

// HasWeb reports whether users can sign in to the web interface of this node.
func (m *Manager) HasWeb() bool { return m.opts.Sessions != nil && m.WebURL() != "" }

// Refused returns the number of requests and connections without valid credentials since the start.
func (m *Manager) Refused() uint64 { return m.refused.Load() }

// CountRefusal increments Refused.
func (m *Manager) CountRefusal() { m.refused.Add(1) }

// VerifyToken returns the caller that a token authenticates. from is the client's address.
func (m *Manager) VerifyToken(text, from string) (Caller, error) {
	t, err := m.findToken(text)
	if err != nil {
		return Caller{}, err
	}
	return tokenCaller(t, from), nil
}

// Redeem is like VerifyToken, but counts invalid tokens in Refused.
func (m *Manager) Redeem(text, from string) (Caller, error) {
	c, err := m.VerifyToken(text, from)
	if err != nil {
		m.CountRefusal()
	}
	return c, err
}

func (m *Manager) findToken(text string) (tokens.Token, error) {
	secret, err := tokens.Parse(strings.TrimSpace(text))
	if err != nil {
		return tokens.Token{}, err
	}
	if m.opts.Tokens != nil {
		if t, ok := m.opts.Tokens.Find(secret); ok {
			return t, nil
		}
	}
	return tokens.Token{}, errInvalidToken
}

func tokenCaller(t tokens.Token, from string) Caller {
	return Caller{Who: tokenPrefix + t.Name, Role: t.Role, From: from, Token: t.Name, WaitAll: t.WaitAll}
}
