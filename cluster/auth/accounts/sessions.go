package accounts

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/util/phrase"
)

const (
	// maxUserAgentSize is the longest User-Agent that is stored, in bytes.
	maxUserAgentSize = 256
	// registerTimeout is the maximum time to add a session to the cluster's list. The session is valid
	// even if it is not listed.
	registerTimeout = 10 * time.Second
	// signOutTimeout is the maximum time that signing out waits for the cluster.
	signOutTimeout = time.Second
	// signOutRetry is the interval between attempts to end a session while no quorum is available.
	signOutRetry = 5 * time.Second
)

var errSessionEnded = errors.New("this session was ended; sign in again")

// BrowserSession is a session of a user of the web interface.
type BrowserSession struct {
	ID         string    `json:"id"`
	Who        string    `json:"who"`   // the user, as in the zone history
	SignedInAt time.Time `json:"begun"` // time of the sign-in
	Until      time.Time `json:"until"`
	From       string    `json:"from,omitempty"`    // address of the client, or of a proxy in front of the node
	Browser    string    `json:"browser,omitempty"` // User-Agent header
	Current    bool      `json:"current,omitempty"` // the session that sent this request
}

// RegisterSession adds a session to the cluster's list, unless it is listed already. It does not
// wait for the cluster, since signing in needs no quorum.
func (m *Manager) RegisterSession(signedIn SignedIn, userAgent string) {
	id := tokens.SessionID(signedIn.Text)
	session, err := m.opts.Sessions.Verify(tokens.ForSession, signedIn.Text, m.now())
	if err != nil || m.sessionList == nil || m.sessionList.Has(id) {
		return
	}
	from, _, _ := net.SplitHostPort(signedIn.From)
	entry := tokens.ListedSession{
		ID: id, Until: session.Until, Session: &session, SignedInAt: m.now().UTC().Truncate(time.Second), From: from,
		Browser: userAgent[:min(len(userAgent), maxUserAgentSize)],
	}
	go func() {
		ctx, cancel := context.WithTimeout(operator.WithCaller(m.ctx, signedIn.Caller), registerTimeout)
		defer cancel()
		if err := m.sessionList.Add(ctx, entry); err != nil {
			m.opts.Log.Info("session not listed", slog.String("who", signedIn.Who), slog.Any("err", err))
		}
	}()
}

// SignOut ends a session. If no quorum is available, the session ends on this node immediately and
// on the other nodes once a quorum is available again.
func (m *Manager) SignOut(ctx context.Context, signedIn SignedIn) {
	if m.sessionList == nil {
		return
	}
	session, err := m.opts.Sessions.Verify(tokens.ForSession, signedIn.Text, m.now())
	if err != nil {
		return // it has expired
	}
	id := tokens.SessionID(signedIn.Text)
	m.sessionList.EndLocally(id, signedIn.Until)
	signedIn.Credential = nil // it is invalid on this node now, and the other nodes must learn that
	end := func(ctx context.Context) bool {
		ctx, cancel := context.WithTimeout(operator.WithCaller(ctx, signedIn.Caller), signOutTimeout)
		defer cancel()
		return m.sessionList.EndSession(ctx, id, &session, signedIn.Until) == nil
	}
	if end(ctx) {
		return
	}
	m.opts.Log.Warn("session ended on this node only, retrying", slog.String("who", signedIn.Who))
	go func() {
		retry := time.NewTicker(signOutRetry)
		defer retry.Stop()
		for m.now().Before(signedIn.Until) {
			select {
			case <-retry.C:
			case <-m.ctx.Done():
				return
			}
			if end(m.ctx) {
				return
			}
		}
	}()
}

// Sessions returns the valid sessions that the caller may end, newest first: administrators may end
// all sessions, other users their own.
func (m *Manager) Sessions(caller operator.Caller) ([]BrowserSession, error) {
	out := []BrowserSession{}
	if m.sessionList == nil {
		return out, nil
	}
	active, err := m.sessionList.Active()
	for i := range active {
		e := &active[i]
		owner, err := m.ownerOf(e.Session)
		if err != nil || (owner.Who != caller.Who && caller.Role != callers.Admin) {
			continue // its token, user or group was removed, or it belongs to another user
		}
		out = append(out, BrowserSession{
			ID: e.ID, Who: owner.Who, SignedInAt: e.SignedInAt, Until: e.Until, From: e.From, Browser: e.Browser,
		})
	}
	return out, err
}

// NoSessionError reports a session that does not exist or that the caller may not end.
type NoSessionError struct{ ID string }

func (e *NoSessionError) Error() string { return "no such session: " + phrase.Truncate(e.ID) }

// EndSession ends a session on every node, if the caller may end it.
func (m *Manager) EndSession(ctx context.Context, caller operator.Caller, id string) error {
	sessions, err := m.Sessions(caller)
	if err != nil {
		return err
	}
	for i := range sessions {
		if sessions[i].ID == id {
			return m.sessionList.End(operator.WithCaller(ctx, caller), id, sessions[i].Until)
		}
	}
	return &NoSessionError{id}
}
