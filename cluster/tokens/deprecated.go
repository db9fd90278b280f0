package tokens

import (
	"context"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// ErrCode is the former name of ErrCodeRequired.
//
// Deprecated: use ErrCodeRequired.
var ErrCode = ErrCodeRequired

// ErrCodes is the former name of ErrTooManyCodes.
//
// Deprecated: use ErrTooManyCodes.
var ErrCodes = ErrTooManyCodes

// ErrTries is the former name of ErrTooManyAttempts.
//
// Deprecated: use ErrTooManyAttempts.
var ErrTries = ErrTooManyAttempts

// ErrPassword is the former name of ErrInvalidPassword.
//
// Deprecated: use ErrInvalidPassword.
var ErrPassword = ErrInvalidPassword

// Elsewhere is the former name of SSOPrefix.
//
// Deprecated: use SSOPrefix.
const Elsewhere = SSOPrefix

// OfPerson is the former name of IsUserRole.
//
// Deprecated: use IsUserRole.
func OfPerson(role Role) bool { return IsUserRole(role) }

// Person is the former name of User.
//
// Deprecated: use User.
type Person = User

// People is the former name of UserStore.
//
// Deprecated: use UserStore.
type People = UserStore

// NewPeople is the former name of NewUserStore.
//
// Deprecated: use NewUserStore.
func NewPeople(s *Keeper) *People { return NewUserStore(s) }

// NoPersonError is the former name of NoUserError.
//
// Deprecated: use NoUserError.
type NoPersonError = NoUserError

// ByPerson is the former name of ByPassword.
//
// Deprecated: use ByPassword.
const ByPerson = ByPassword

// Unready is the former name of FactorRequired.
//
// Deprecated: use FactorRequired.
const Unready = FactorRequired

// Keeper is the former name of Store.
//
// Deprecated: use Store.
type Keeper = Store

// Deprecated: Use Verify.
func (s *Signer) Open(purpose Purpose, text string, now time.Time) (out Session, err error) {
	return s.Verify(purpose, text, now)
}

// Deprecated: Use Purpose.
type Use = Purpose

// Deprecated: Use CheckPassword.
func (s *UserStore) Check(ctx context.Context, name, password string) (User, error) {
	return s.CheckPassword(ctx, name, password)
}

// Deprecated: Use SetPasswordWithCode.
func (s *UserStore) SetPasswordWith(ctx context.Context, secret Secret, password, code string) (out User, err error) {
	return s.SetPasswordWithCode(ctx, secret, password, code)
}

// Deprecated: Use ChangePasswordWithCode.
func (s *UserStore) ChangePasswordWith(ctx context.Context, name, old, password, code string) (out User, err error) {
	return s.ChangePasswordWithCode(ctx, name, old, password, code)
}

// Deprecated: Use DisableFactor.
func (s *UserStore) DropFactor(ctx context.Context, name, password, code string) (user User, err error) {
	return s.DisableFactor(ctx, name, password, code)
}

// Deprecated: Use RemoveLostFactor.
func (s *UserStore) ForgetFactor(ctx context.Context, name string) (record.Result, error) {
	return s.RemoveLostFactor(ctx, name)
}
