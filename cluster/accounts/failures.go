package accounts

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/cluster/internal/fairshare"
	"github.com/eider-dns/eider/cluster/tokens"
)

// FailedSignIns returns the number of failed sign-ins since the start.
func (m *Manager) FailedSignIns() uint64 { return m.failedSignIns.Load() }

// reportFailure counts and logs the error of a sign-in, which may be nil. name is the user, if the
// request has one. examples/fail2ban.conf depends on the line.
func (m *Manager) reportFailure(ctx context.Context, name string, err error) {
	reason, wasHashed := "other", false
	switch {
	case err == nil, errors.Is(err, tokens.ErrCodeRequired): // the first step of a sign-in with a second factor
		return
	case errors.Is(err, tokens.ErrWrongCredentials):
		reason, wasHashed = "password", true
	case errors.Is(err, tokens.ErrWrongCode):
		reason, wasHashed = "code", true
	case errors.Is(err, tokens.ErrTooManyAttempts), errors.Is(err, tokens.ErrTooManyCodes):
		reason = "limit"
	}
	m.failedSignIns.Add(1)
	// Hashing limits the rate of guesses, so a flood of other failures cannot hide them.
	if !wasHashed && !m.failureLog.Allow(time.Now()) {
		return
	}
	origin, key := fairshare.OriginOf(ctx), "client"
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
