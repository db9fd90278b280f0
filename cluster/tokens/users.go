package tokens

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// invitationLifetime is the validity of an invitation link.
const invitationLifetime = 72 * time.Hour

// SSOPrefix is the prefix of users that an identity provider has authenticated. The cluster does
// not store them, and no stored user can have such a name.
const SSOPrefix = "sso/"

// IsUserRole reports whether a role can be assigned to users.
func IsUserRole(role Role) bool { return role == Admin || role == Read || role == Rules }

func checkUserRole(role Role) error {
	if !IsUserRole(role) {
		return fmt.Errorf("invalid role %.40q for a user; valid roles: admin, read, rules", role)
	}
	return nil
}

// User is an account that signs in with a name and password.
type User struct {
	Name string    `json:"name"`
	Role Role      `json:"role"`
	Made time.Time `json:"made"` // time of creation

	Invited  time.Time `json:"invited,omitzero"` // the invitation link is valid until then
	Password bool      `json:"password"`         // has a password

	Factor bool `json:"factor,omitempty"`      // has a second factor
	Paper  int  `json:"paper_codes,omitempty"` // number of unused recovery codes

	Mark Mark `json:"-"` // changes with the password and the second factor
}

// storedUser is the value of a setting.
type storedUser struct {
	Name          string        `json:"name"`
	Role          Role          `json:"role"`
	Made          time.Time     `json:"made"`
	InviteExpires time.Time     `json:"until,omitzero"` // expiration of the invitation
	Invite        []byte        `json:"invite,omitempty"`
	PasswordHash  *passwordHash `json:"secret,omitempty"`
	Factor        *secondFactor `json:"factor,omitempty"` // requires its own feature level
}

func (u *storedUser) user() User {
	out := User{Name: u.Name, Role: u.Role, Made: u.Made, Invited: u.InviteExpires, Password: u.PasswordHash != nil}
	if out.Mark = computeMark(u); u.Factor != nil {
		out.Factor, out.Paper = true, len(u.Factor.RecoveryHashes)
	}
	return out
}

// renewInvitation generates a new invitation and removes the password.
func (u *storedUser) renewInvitation(now time.Time) Secret {
	secret := New()
	hash := secret.hash()
	u.Invite, u.InviteExpires, u.PasswordHash = hash[:], now.Add(invitationLifetime).UTC().Truncate(time.Second), nil
	return secret
}

// UserStore reads and changes the users of the cluster, on any node. It is safe for concurrent use.
type UserStore struct {
	store    *Store
	attempts attemptLimiter
}

// NewUserStore returns the users that are stored through k.
func NewUserStore(store *Store) *UserStore {
	return &UserStore{store: store, attempts: newAttemptLimiter()}
}

func readUser(view Reader, slot uint16) (u storedUser, ok bool) {
	b := view.Setting(record.SettingUser + record.Setting(slot))
	return u, b != nil && json.Unmarshal(b, &u) == nil
}

// find returns the first user that matches.
func (s *UserStore) find(matches func(*storedUser) bool) (found storedUser, ok bool) {
	view := s.store.View()
	if view == nil {
		return found, false
	}
	defer view.Close()
	for i := range userList.slotCount(view) {
		if u, exists := readUser(view, i); exists && matches(&u) {
			return u, true
		}
	}
	return found, false
}

// Named returns the user with this name.
func (s *UserStore) Named(name string) (User, bool) {
	found, ok := s.find(func(u *storedUser) bool { return u.Name == name })
	return found.user(), ok
}

// Unchanged returns a precondition that fails once the user with this name is changed or removed.
func (s *UserStore) Unchanged(name string) record.Precondition {
	return s.store.unchanged(userList, func(view Reader) (uint16, bool) { return userList.slotOf(view, name) })
}

// List returns all users, sorted by name.
func (s *UserStore) List() ([]User, error) {
	view := s.store.View()
	if view == nil {
		return nil, errNoView
	}
	defer view.Close()
	out := []User{}
	for i := range userList.slotCount(view) {
		if u, ok := readUser(view, i); ok {
			out = append(out, u.user())
		}
	}
	slices.SortFunc(out, func(a, b User) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

// NoUserError reports that a user does not exist.
type NoUserError struct{ Name string }

func (e *NoUserError) Error() string { return fmt.Sprintf("user %q does not exist", e.Name) }

// Add adds a user, who sets a password with the returned secret.
func (s *UserStore) Add(ctx context.Context, name string, role Role) (User, Secret, record.Result, error) {
	if checkName(name) != nil {
		return User{}, Secret{}, record.Result{}, fmt.Errorf("invalid user name %.80q; use 1 to %d letters, digits, '.', '-' or '_'; for example \"alice\"", name, MaxName)
	}
	if err := checkUserRole(role); err != nil {
		return User{}, Secret{}, record.Result{}, err
	}
	now := s.store.now()
	created := storedUser{Name: name, Role: role, Made: now.UTC().Truncate(time.Second)}
	secret := created.renewInvitation(now)
	value, err := json.Marshal(created)
	if err != nil {
		return User{}, Secret{}, record.Result{}, err
	}
	res, err := s.store.edit(ctx, userList, func(view Reader, list *listState) (record.Op, error) {
		for i := range list.slots {
			if u, ok := readUser(view, i); ok && u.Name == name {
				return record.Op{}, fmt.Errorf("the user %q already exists; `eider user reset %s` lets them set a new password", name, name)
			}
		}
		return list.add(view, value)
	})
	return created.user(), secret, res, err
}

// update replaces the user that matches by the result of edit, or removes the user if that is nil.
func (s *UserStore) update(ctx context.Context, missing error, matches func(*storedUser) bool, edit func(*storedUser) *storedUser) (record.Result, error) {
	return s.store.edit(ctx, userList, func(view Reader, list *listState) (record.Op, error) {
		for i := range list.slots {
			u, ok := readUser(view, i)
			if !ok || !matches(&u) {
				continue
			}
			updated := edit(&u)
			if updated == nil {
				return list.set(i, nil), nil
			}
			return list.setUser(i, updated)
		}
		return record.Op{}, missing
	})
}

// Remove removes a user and ends their sessions.
func (s *UserStore) Remove(ctx context.Context, name string) (record.Result, error) {
	return s.update(ctx, &NoUserError{name}, func(u *storedUser) bool { return u.Name == name }, func(*storedUser) *storedUser { return nil })
}

// Reset removes the password of a user, which ends their sessions. It returns the secret for
// setting a new one.
func (s *UserStore) Reset(ctx context.Context, name string) (out User, secret Secret, res record.Result, err error) {
	res, err = s.update(ctx, &NoUserError{name}, func(u *storedUser) bool { return u.Name == name }, func(u *storedUser) *storedUser {
		secret = u.renewInvitation(s.store.now())
		out = u.user()
		return u
	})
	return out, secret, res, err
}

// SetRole changes the role of a user. Sessions stay valid and get the new role.
func (s *UserStore) SetRole(ctx context.Context, name string, role Role) (record.Result, error) {
	if err := checkUserRole(role); err != nil {
		return record.Result{}, err
	}
	return s.update(ctx, &NoUserError{name}, func(u *storedUser) bool { return u.Name == name }, func(u *storedUser) *storedUser {
		u.Role = role
		return u
	})
}

// hasInvitation returns a condition for the user with this valid invitation.
func (s *UserStore) hasInvitation(secret Secret) func(*storedUser) bool {
	hash := secret.hash()
	return func(u *storedUser) bool {
		return subtle.ConstantTimeCompare(u.Invite, hash[:]) == 1 && s.store.now().Before(u.InviteExpires)
	}
}

// setUser returns the op that stores a user in a slot.
func (list *listState) setUser(slot uint16, u *storedUser) (record.Op, error) {
	value, err := json.Marshal(u)
	return list.set(slot, value), err
}

// SetPassword sets the password of the user with this invitation, which is then invalid. For users
// with a second factor, call SetPasswordWithCode.
func (s *UserStore) SetPassword(ctx context.Context, secret Secret, password string) (out User, err error) {
	return s.SetPasswordWithCode(ctx, secret, password, "")
}

// SetPasswordWithCode is like SetPassword, with a code of the second factor.
func (s *UserStore) SetPasswordWithCode(ctx context.Context, secret Secret, password, code string) (out User, err error) {
	matches := s.hasInvitation(secret)
	if _, ok := s.find(matches); !ok && s.store.CatchUp != nil { // the user may have been added on another node a moment ago
		s.store.CatchUp(ctx)
	}
	if _, ok := s.find(matches); !ok {
		return out, errInvalidInvitation
	}
	created, err := s.attempts.hashPassword(ctx, password)
	if err != nil {
		return out, err
	}
	if err := s.verifyFactor(ctx, matches, code); err != nil {
		return out, err
	}
	_, err = s.update(ctx, errInvalidInvitation, matches, func(u *storedUser) *storedUser {
		u.PasswordHash, u.Invite, u.InviteExpires = created, nil, time.Time{}
		out = u.user()
		return u
	})
	return out, err
}

// ChangePassword replaces the password of a user who knows the old one. Their other sessions end.
// For users with a second factor, call ChangePasswordWithCode.
func (s *UserStore) ChangePassword(ctx context.Context, name, old, password string) (out User, err error) {
	return s.ChangePasswordWithCode(ctx, name, old, password, "")
}

// ChangePasswordWithCode is like ChangePassword, with a code of the second factor.
func (s *UserStore) ChangePasswordWithCode(ctx context.Context, name, old, password, code string) (out User, err error) {
	user, err := s.CheckPassword(ctx, name, old)
	if err != nil {
		return out, err
	}
	created, err := s.attempts.hashPassword(ctx, password)
	if err != nil {
		return out, err
	}
	if err := s.verifyFactor(ctx, unchangedSince(user), code); err != nil {
		return out, err
	}
	_, err = s.update(ctx, errCredentialsChanged, unchangedSince(user), func(u *storedUser) *storedUser {
		u.PasswordHash = created
		out = u.user()
		return u
	})
	return out, err
}

// CheckPassword returns the user with this name if the password is correct. It ignores second
// factors; SignIn checks them. Errors are ErrTooManyAttempts, or do not reveal whether the name or
// the password was wrong.
func (s *UserStore) CheckPassword(ctx context.Context, name, password string) (User, error) {
	found, _ := s.find(func(u *storedUser) bool { return u.Name == name })
	if err := s.attempts.verify(ctx, name, found.PasswordHash, password, s.store.now()); err != nil {
		return User{}, err
	}
	return found.user(), nil
}
