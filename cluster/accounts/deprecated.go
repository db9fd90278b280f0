package accounts

import (
	"context"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/record"
)

// Deprecated: Use UserOf.
func (m *Manager) Person(caller operator.Caller) (tokens.User, bool) { return m.UserOf(caller) }

// Deprecated: Use DisableFactor.
func (m *Manager) DropFactor(ctx context.Context, caller operator.Caller, in FactorProof) (session SignedIn, err error) {
	return m.DisableFactor(ctx, caller, in)
}

// Deprecated: Use RemoveLostFactor.
func (m *Manager) ForgetFactor(ctx context.Context, name string) (record.Result, error) {
	return m.RemoveLostFactor(ctx, name)
}

// Deprecated: Use SignInWithSSO.
func (m *Manager) SignInElsewhere(name string, groups []string, from string) (SignedIn, error) {
	return m.SignInWithSSO(name, groups, from)
}

// Deprecated: Use NewUser.
type NewPerson = NewUser
