package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
)

const (
	// sessionLifetime is the lifetime of a web session.
	sessionLifetime = 12 * time.Hour
	// linkLifetime is the lifetime of a sign-in link, which may remain visible on a screen.
	linkLifetime = 10 * time.Minute
	// nonceSize is the length of the Nonce of a session in bytes.
	nonceSize = 8
	// signInPath is the page for sign-in links. Browsers do not send the part after #, so it does
	// not appear in proxy logs.
	signInPath = "/ui/#link="
)

// SignIn contains the credentials to start a session: a link, a token, a name and password,
// optionally with a new password, or an invitation with the password to set.
type SignIn struct {
	Link     string `json:"link,omitempty"`
	Token    string `json:"token,omitempty"`
	Name     string `json:"name,omitempty"`
	Invite   string `json:"invite,omitempty"`
	Password string `json:"password,omitempty"`
	Fresh    string `json:"new_password,omitempty"` // with Name and Password: replaces the password
	Code     string `json:"code,omitempty"`         // second factor, if the user has one
}

// SignedIn is a caller with a session.
type SignedIn struct {
	operator.Caller
	Until time.Time
	Text  string // session token, valid on all nodes
}

var (
	errNoSessions     = errors.New("sign-in is disabled on this node")
	errSessionInvalid = errors.New("invalid session: the user was removed or the password was changed; sign in again")
	errNoSignInMethod = errors.New(`missing credentials: expected {"link": ".."} from ` + "`eider web`" +
		`, {"token": ".."}, or {"name": "..", "password": ".."}`)
)

// SignIn starts a session. from is the client's address. It needs a quorum to set a password, and to
// verify the code of a second factor.
func (m *Manager) SignIn(ctx context.Context, in SignIn, from string) (SignedIn, error) {
	if m.opts.Sessions == nil {
		return SignedIn{}, errNoSessions
	}

	session, err := m.verifySignIn(ctx, in)
	if err != nil {
		m.CountRefusal()
		m.reportFailure(ctx, in.Name, err)
		return SignedIn{}, err
	}

	session.Until = time.Time{} // a link has a shorter lifetime
	return m.startSession(session, from)
}

// startSession sets the nonce of a session, and its expiration unless it has one, and signs it.
func (m *Manager) startSession(session tokens.Session, from string) (SignedIn, error) {
	if session.Until.IsZero() {
		session.Until = m.now().Add(sessionLifetime)
	}
	session.Until = session.Until.UTC().Truncate(time.Second)
	session.Nonce = make([]byte, nonceSize)
	_, _ = rand.Read(session.Nonce) // never fails

	if m.sessionList != nil {
		m.sessionList.Start(&session)
	}

	text, err := m.opts.Sessions.Sign(tokens.ForSession, session)
	if err != nil {
		return SignedIn{}, err
	}
	return m.Resume(text, from)
}

// verifySignIn verifies the first kind of credentials that in has, and returns a session that is not
// signed yet. The session of a link has the expiration of the link; the others have none. With an
// invitation or a new password, it also stores the password.
func (m *Manager) verifySignIn(ctx context.Context, in SignIn) (tokens.Session, error) {
	switch {
	case in.Link != "":
		return m.opts.Sessions.Verify(tokens.ForLink, in.Link, m.now())
	case in.Token != "":
		t, err := withCurrentData(m, func() (tokens.Token, error) { return m.findToken(in.Token) })
		return tokens.Session{Kind: tokens.ByToken, Name: t.Name, Mark: t.Mark[:]}, err
	case in.Invite != "" && m.users != nil:
		secret, err := tokens.Parse(in.Invite)
		if err != nil {
			return tokens.Session{}, err
		}
		return userSession(m.users.SetPasswordWithCode(withAuthor(ctx, "invitation"), secret, in.Password, in.Code))
	case in.Name != "" && in.Fresh != "" && m.users != nil:
		ctx := withAuthor(ctx, operator.UserCaller.Author(in.Name))
		return userSession(m.users.ChangePasswordWithCode(ctx, in.Name, in.Password, in.Fresh, in.Code))
	case in.Name != "" && m.users != nil:
		return userSession(m.users.SignIn(ctx, in.Name, in.Password, in.Code))
	}
	return tokens.Session{}, errNoSignInMethod
}

// withAuthor names a caller who has no session yet in the history.
func withAuthor(ctx context.Context, author string) context.Context {
	caller := operator.CallerOf(ctx)
	caller.Who = author
	return operator.WithCaller(ctx, caller)
}

func userSession(user tokens.User, err error) (tokens.Session, error) {
	return tokens.Session{Kind: tokens.ByPassword, Name: user.Name, Mark: user.Mark[:]}, err
}

// Resume returns the caller of a session. from is the client's address. It verifies that the token
// or user still exists. If a session seems invalid, this node may lack a recent change, so it
// catches up and tries again.
func (m *Manager) Resume(text, from string) (SignedIn, error) {
	return withCurrentData(m, func() (SignedIn, error) { return m.resume(text, from) })
}

// resume is one attempt of Resume, with the data that this node has now.
func (m *Manager) resume(text, from string) (SignedIn, error) {
	if m.opts.Sessions == nil {
		return SignedIn{}, errNoSessions
	}

	session, err := m.opts.Sessions.Verify(tokens.ForSession, text, m.now())
	if err != nil {
		return SignedIn{}, err
	}
	if m.sessionList != nil && m.sessionList.IsEnded(tokens.SessionID(text), &session) {
		return SignedIn{}, errSessionEnded
	}

	caller, err := m.ownerOf(&session)
	if err != nil {
		return SignedIn{}, err
	}

	caller.From = from
	caller.Credential = m.credential(caller, tokens.SessionID(text), func() (operator.Caller, error) {
		current, err := m.resume(text, from)
		return current.Caller, err
	})
	return SignedIn{Caller: caller, Until: session.Until, Text: text}, nil
}

// ownerOf returns the owner of a session, if the token, user or group behind it is still valid.
func (m *Manager) ownerOf(session *tokens.Session) (out operator.Caller, err error) {
	switch session.Kind {
	case tokens.ByLink:
		if kind, name := operator.ParseAuthor(session.Name); kind == operator.OperatorCaller {
			return m.operatorCaller(tokens.CertificateFromMark(name, session.Mark))
		}
		out.Who = session.Name
		out.Role = callers.Admin
	case tokens.ByToken:
		t, ok := m.opts.Tokens.OfSession(session)
		if !ok {
			return operator.Caller{}, ErrInvalidToken
		}
		out = tokenCaller(t, "")
	case tokens.ByPassword:
		if m.users == nil {
			return operator.Caller{}, errSessionInvalid
		}
		user, ok := m.users.Named(session.Name)
		if !ok || string(user.Mark[:]) != string(session.Mark) || user.Name == "" { // a nameless caller is an operator
			return operator.Caller{}, errSessionInvalid
		}
		out.Who = operator.UserCaller.Author(user.Name)
		out.Role = user.Role
		out.User = user.Name
		if !user.Factor && m.opts.NeedsFactor != nil && m.opts.NeedsFactor(user.Role) {
			out.Role = callers.FactorRequired
		}
	case tokens.BySSO:
		if m.opts.SSORole == nil {
			return operator.Caller{}, ErrNoGroup
		}
		out.User = tokens.SSOPrefix + session.Name
		out.Who = operator.UserCaller.Author(out.User)
		out.Role, out.Groups, _ = m.opts.SSORole(session.Groups)
		if out.Role == "" {
			return operator.Caller{}, ErrNoGroup
		}
	default:
		return operator.Caller{}, ErrNoCredentials
	}
	return out, nil
}

// ErrNoGroup: the identity provider knows the user, but no group of the user has a role.
var ErrNoGroup = errors.New("no group of this user has a role")

// SignInWithSSO starts a session for a user authenticated by the identity provider.
func (m *Manager) SignInWithSSO(name string, groups []string, from string) (SignedIn, error) {
	if m.opts.Sessions == nil || m.opts.SSORole == nil {
		return SignedIn{}, errNoSessions
	}

	role, validGroups, lifetime := m.opts.SSORole(groups)
	if role == "" {
		m.CountRefusal()
		return SignedIn{}, fmt.Errorf("%s: %w", name, ErrNoGroup)
	}
	return m.startSession(tokens.Session{Kind: tokens.BySSO, Name: name, Groups: validGroups, Until: m.now().Add(lifetime)}, from)
}

// WebLink is a link that signs in to the web interface.
type WebLink struct {
	Link  string    `json:"link"`
	Who   string    `json:"who"`   // user who is signed in
	Until time.Time `json:"until"` // expiration of the link
}

// NewLink creates a sign-in link for an administrator. It requires HasWeb.
func (m *Manager) NewLink(c operator.Caller) (WebLink, error) {
	session := tokens.Session{Kind: tokens.ByLink, Name: c.Who, Until: m.now().Add(linkLifetime).UTC().Truncate(time.Second)}

	name := c.Token
	if kind, author := operator.ParseAuthor(c.Who); kind == operator.TokenCaller { // a caller may set only Who
		name = author
	}
	if name != "" && m.opts.Tokens != nil { // the link becomes invalid with the token
		t, ok := m.opts.Tokens.Named(name)
		if !ok {
			return WebLink{}, ErrInvalidToken
		}
		mark := cmp.Or(c.TokenMark, t.Mark) // an old secret gets no session that outlasts it
		session.Kind = tokens.ByToken
		session.Name = name
		session.Mark = mark[:]
	}
	if c.Certificate != nil { // the link becomes invalid with the certificate
		session.Mark = c.Certificate.Mark()
	}

	text, err := m.opts.Sessions.Sign(tokens.ForLink, session)
	return WebLink{Link: m.WebURL() + signInPath + text, Who: c.Who, Until: session.Until}, err
}

// FailedSignIns returns the number of failed sign-ins since the start.
func (m *Manager) FailedSignIns() uint64 { return m.failedSignIns.Load() }

// reportFailure counts and logs the error of a sign-in, which may be nil. name is the user, if the
// request has one. examples/fail2ban.conf depends on the line.
func (m *Manager) reportFailure(ctx context.Context, name string, err error) {
	reason := "other"
	wasHashed := false // the attempt has cost a password hash
	switch {
	case err == nil, errors.Is(err, tokens.ErrCodeRequired): // the first step of a sign-in with a second factor
		return
	case errors.Is(err, tokens.ErrWrongCredentials):
		reason = "password"
		wasHashed = true
	case errors.Is(err, tokens.ErrWrongCode):
		reason = "code"
		wasHashed = true
	case errors.Is(err, tokens.ErrTooManyAttempts), errors.Is(err, tokens.ErrTooManyCodes):
		reason = "limit"
	}

	m.failedSignIns.Add(1)
	// Hashing limits the rate of guesses, so a flood of other failures cannot hide them.
	if !wasHashed && !m.failureLog.Allow(time.Now()) {
		return
	}

	origin := fairshare.OriginOf(ctx)
	key := "client"
	if origin.IsProxy {
		key = "proxy"
	}
	attrs := []slog.Attr{slog.String(key, origin.Addr.String()), slog.String("reason", reason)}
	if m.users != nil {
		if _, ok := m.users.Named(name); ok { // another text may be a password in the wrong field
			attrs = append(attrs, slog.String("user", name))
		}
	}
	m.opts.Log.LogAttrs(ctx, slog.LevelInfo, "sign-in failed", attrs...) // repeated warnings would be omitted
}
