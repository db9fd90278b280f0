// Package accounts authenticates operators, and manages their tokens, user accounts and web
// sessions.
package accounts

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Options configures a Manager. Only Log is required.
type Options struct {
	Tokens      *tokens.Store           // nil: there are no tokens and users
	Sessions    *tokens.Signer          // signs web sessions; nil: the web interface is disabled
	NeedsFactor func(callers.Role) bool // reports whether users with a role need a second factor; nil: never
	Cluster     string                  // cluster name, shown by authenticator apps
	Keys        *pki.Keeper             // verifies operator certificates; nil: these are not accepted
	Log         *slog.Logger

	HTTPSURL func() string // returns a URL that overrides that of SetWebURL, or ""; may be nil

	// SSORole maps the groups of a user of the identity provider to a role ("" if none applies), the
	// groups it is based on, and the lifetime of sessions. It is nil without an identity provider.
	SSORole func(groups []string) (role callers.Role, basis []string, lifetime time.Duration)
}

// Manager authenticates callers, and manages tokens, users and sessions. Its methods are safe for
// concurrent use.
type Manager struct {
	opts        Options
	ctx         context.Context
	users       *tokens.UserStore // nil without opts.Tokens, like sessionList
	sessionList *tokens.SessionList
	webURL      atomic.Pointer[string]
	refused     atomic.Uint64

	failedSignIns atomic.Uint64
	failureLog    access.LogLimiter
}

// NewManager returns a Manager. Its updates of the session list in the background end with ctx.
func NewManager(ctx context.Context, o Options) *Manager {
	m := &Manager{opts: o, ctx: ctx}
	m.SetWebURL("")
	if o.Tokens != nil {
		m.users = tokens.NewUserStore(o.Tokens)
		m.sessionList = tokens.NewSessionList(o.Tokens)
	}
	return m
}

// now returns the time by which credentials expire.
func (m *Manager) now() time.Time {
	if m.opts.Tokens == nil || m.opts.Tokens.Now == nil {
		return time.Now()
	}
	return m.opts.Tokens.Now()
}

// SetWebURL sets the URL of this node's web interface; empty: it is disabled.
func (m *Manager) SetWebURL(url string) { m.webURL.Store(&url) }

// WebURL returns the URL of this node's web interface, or "" if it is disabled.
func (m *Manager) WebURL() string {
	if m.opts.HTTPSURL != nil {
		return cmp.Or(m.opts.HTTPSURL(), *m.webURL.Load())
	}
	return *m.webURL.Load()
}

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
func (m *Manager) VerifyToken(text, from string) (operator.Caller, error) {
	t, err := m.findToken(text)
	if err != nil {
		return operator.Caller{}, err
	}
	caller := tokenCaller(t, from)
	caller.Credential = m.credential(caller, "", func() (operator.Caller, error) { return m.VerifyToken(text, from) })
	return caller, nil
}

// AuthenticateToken is VerifyToken for the start of a request. It refuses an unknown token only if this
// node is current; otherwise the error is callers.ErrUnconfirmed.
func (m *Manager) AuthenticateToken(text, from string) (operator.Caller, error) {
	return withCurrentData(m, func() (operator.Caller, error) { return m.VerifyToken(text, from) })
}

// withCurrentData calls verify. If that does not find its token or user, it catches up and tries again.
func withCurrentData[T any](m *Manager, verify func() (T, error)) (T, error) {
	out, err := verify()
	if isUnknown := errors.Is(err, ErrInvalidToken) || errors.Is(err, errSessionInvalid); !isUnknown || m.opts.Tokens == nil {
		return out, err
	}
	if err := m.opts.Tokens.AwaitCurrent(); err != nil {
		return out, err
	}
	return verify()
}

// Redeem is like AuthenticateToken, but counts invalid tokens in Refused.
func (m *Manager) Redeem(text, from string) (operator.Caller, error) {
	c, err := m.AuthenticateToken(text, from)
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
	return tokens.Token{}, ErrInvalidToken
}

func tokenCaller(t tokens.Token, from string) operator.Caller {
	return operator.Caller{
		Who: operator.TokenCaller.Author(t.Name), Role: t.Role, From: from, Token: t.Name, TokenMark: t.Mark, WaitAll: t.WaitAll,
	}
}

// Errors of authentication.
var (
	ErrNoCredentials = errors.New("authentication required: use an operator certificate (--cert) or a token (--token-file); " +
		"create them with `eider certificate operator` or `eider token add`")
	ErrInvalidCertificate = errors.New("invalid certificate: its CA is no longer trusted by the cluster")
	ErrRevokedCertificate = errors.New("invalid certificate: it was revoked; `eider certificate revoked` lists the revocations")
	ErrInvalidToken       = errors.New("invalid token: it was removed, has expired or belongs to another cluster")
)

// Operator returns the caller of a connection with an operator certificate, which the handshake
// verified (pki.Keeper.AdminServer). It verifies the certificate again, since its CA may have been
// removed while the connection was open.
func (m *Manager) Operator(conn *tls.ConnectionState, from string) (operator.Caller, error) {
	name, err := pki.NameOf(conn.PeerCertificates[0])
	namesOperator := err == nil && name.Role == pki.RoleOperator
	if !namesOperator || m.opts.Keys == nil || !m.opts.Keys.Trusts(*conn, pki.RoleOperator) {
		m.CountRefusal()
		return operator.Caller{}, ErrInvalidCertificate
	}

	caller, err := m.VerifyOperator(tokens.CertificateOf(name.ID, conn.PeerCertificates[0]), from)
	if err != nil {
		m.CountRefusal()
	}
	return caller, err
}

// CheckRuleSubject returns an error unless the token or user that an access rule names exists and
// has the role "rules".
func (m *Manager) CheckRuleSubject(ctx context.Context, rule access.Rule) error {
	if rule.Token != "" && rule.Token != access.AnyToken && m.opts.Tokens != nil {
		t, ok := m.opts.Tokens.Named(rule.Token)
		if !ok && m.opts.Tokens.CatchUp != nil { // another node may have created it a moment ago
			m.opts.Tokens.CatchUp(ctx)
			t, ok = m.opts.Tokens.Named(rule.Token)
		}
		switch {
		case !ok:
			return m.missingTokenError(rule.Token)
		case t.Role != callers.Rules:
			return fmt.Errorf("token %s has the role %s; access rules apply only to the role %s", t.Name, t.Role, callers.Rules)
		}
	}
	if rule.User != "" && !strings.HasPrefix(rule.User, tokens.SSOPrefix) && m.users != nil {
		user, ok := m.users.Named(rule.User)
		if !ok && m.opts.Tokens.CatchUp != nil {
			m.opts.Tokens.CatchUp(ctx)
			user, ok = m.users.Named(rule.User)
		}
		switch {
		case !ok:
			return &access.NotFoundError{
				What: fmt.Sprintf("user %s; add the user first: %s",
					rule.User, suggest.Command("eider user add %v --role rules", rule.User)),
			}
		case user.Role != callers.Rules:
			return fmt.Errorf("user %s has the role %s; access rules apply only to the role %s", user.Name, user.Role, callers.Rules)
		}
	}
	return nil
}

// credential returns the Credential of a caller that authenticate has returned. sessionID is empty
// if the caller has no session.
func (m *Manager) credential(caller operator.Caller, sessionID string, authenticate func() (operator.Caller, error)) operator.Credential {
	if !m.HasAccounts() {
		return nil
	}
	return func() ([]record.Precondition, error) {
		// Preconditions are read first, so that they fail after any change that authenticate misses.
		var pre []record.Precondition
		switch {
		case caller.Token != "":
			pre = append(pre, m.opts.Tokens.Unchanged(caller.Token))
		case caller.Certificate != nil:
			pre = append(pre, m.opts.Tokens.RevocationsUnchanged())
		case caller.User != "" && !strings.HasPrefix(caller.User, tokens.SSOPrefix):
			pre = append(pre, m.users.Unchanged(caller.User))
		}
		if sessionID != "" {
			pre = append(pre, m.sessionList.Unchanged(sessionID))
		}
		current, err := authenticate()
		switch {
		case err != nil:
			return nil, fmt.Errorf("%w: %w", operator.ErrRevoked, err)
		case current.Role != caller.Role && current.Role != callers.Admin:
			return nil, fmt.Errorf("%w: %s now has the role %s", operator.ErrDemoted, caller.Who, current.Role)
		}
		return pre, nil
	}
}

// VerifyOperator returns the caller of a certificate that a trusted CA has signed, unless it is
// revoked. from is the client's address.
func (m *Manager) VerifyOperator(cert callers.Certificate, from string) (operator.Caller, error) {
	caller, err := m.operatorCaller(cert)
	if err != nil {
		return operator.Caller{}, err
	}
	caller.From = from
	caller.Credential = m.credential(caller, "", func() (operator.Caller, error) { return m.operatorCaller(cert) })
	return caller, nil
}

func (m *Manager) operatorCaller(cert callers.Certificate) (operator.Caller, error) {
	if m.HasAccounts() && m.opts.Tokens.IsRevoked(cert) {
		return operator.Caller{}, ErrRevokedCertificate
	}
	return operator.Caller{Who: operator.OperatorCaller.Author(cert.Operator), Role: callers.Admin, Certificate: &cert}, nil
}

// RevokeCertificates revokes the certificate of an operator with a serial, or all if serial is
// empty. This also ends the web sessions that were started with them.
func (m *Manager) RevokeCertificates(ctx context.Context, name, serial string) (record.Result, error) {
	return m.opts.Tokens.Revoke(ctx, tokens.Revocation{Operator: name, Serial: serial, By: operator.CallerOf(ctx).Who})
}

// missingTokenError explains why there is no valid token with a name.
func (m *Manager) missingTokenError(name string) error {
	all, err := m.opts.Tokens.List()
	if err == nil && slices.ContainsFunc(all, func(t tokens.Token) bool { return t.Name == name }) {
		return fmt.Errorf("token %s has expired; renew it first: %s", name, suggest.Command("eider token rotate %v", name))
	}

	create := suggest.Command("eider token add %v --role rules", name)
	return &access.NotFoundError{What: fmt.Sprintf("token %s; create it first: %s", name, create)}
}

// CutBearer returns the value of an Authorization header without the scheme Bearer (RFC 6750 section
// 2.1), and reports whether it has that scheme, in any case (RFC 9110 section 11.1).
func CutBearer(header string) (token string, found bool) {
	scheme, token, found := strings.Cut(header, " ")
	if !found || !strings.EqualFold(scheme, "Bearer") {
		return header, false
	}
	return strings.TrimLeft(token, " "), true
}
