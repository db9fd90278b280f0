package accounts

import (
	"context"
	"errors"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// FactorProof is the request to enable or disable a second factor. Secret is only needed to enable
// it; Code is generated from it.
type FactorProof struct {
	Password string `json:"password"`
	Code     string `json:"code"`
	Secret   string `json:"secret,omitempty"`
}

var errNotUser = errors.New("second factors are only available to users who sign in with a password")

// NewFactor returns a new secret for a second factor. It is not stored.
func (m *Manager) NewFactor(caller operator.Caller) (tokens.Enrolment, error) {
	if _, ok := m.UserOf(caller); !ok {
		return tokens.Enrolment{}, errNotUser
	}
	return tokens.NewFactor(caller.User, "Eider "+m.opts.Cluster), nil
}

// UserOf returns the user account of a caller, if the cluster manages its password.
func (m *Manager) UserOf(caller operator.Caller) (tokens.User, bool) {
	if caller.User == "" || m.users == nil {
		return tokens.User{}, false
	}
	return m.users.Named(caller.User)
}

// SetFactor enables a second factor. It returns the recovery codes and a new session. All other
// sessions of the user end.
func (m *Manager) SetFactor(
	ctx context.Context, caller operator.Caller, in FactorProof,
) (recoveryCodes []string, session SignedIn, err error) {
	if _, ok := m.UserOf(caller); !ok {
		return nil, session, errNotUser
	}
	user, recoveryCodes, err := m.users.SetFactor(ctx, caller.User, in.Password, in.Secret, in.Code)
	if err != nil {
		m.reportFailure(ctx, caller.User, err)
		return nil, session, err
	}
	newSession, _ := userSession(user, nil)
	session, err = m.startSession(newSession, caller.From)
	return recoveryCodes, session, err
}

// DisableFactor disables the second factor and returns a new session.
func (m *Manager) DisableFactor(ctx context.Context, caller operator.Caller, in FactorProof) (session SignedIn, err error) {
	if _, ok := m.UserOf(caller); !ok {
		return session, errNotUser
	}
	newSession, err := userSession(m.users.DisableFactor(ctx, caller.User, in.Password, in.Code))
	if err != nil {
		m.reportFailure(ctx, caller.User, err)
		return session, err
	}
	return m.startSession(newSession, caller.From)
}

// RemoveLostFactor removes the second factor of a user.
func (m *Manager) RemoveLostFactor(ctx context.Context, name string) (record.Result, error) {
	return m.users.RemoveLostFactor(ctx, name)
}
